//! Certificates that expire soon.

use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::WallTime;

use crate::checks::check_groups::SETUP_CHECKS;
use crate::checks::polls::{DAY, PollSequence, healthy, on_all, poll_once};
use common::scenario::{commands, evidence};
use common::simulated_cluster::START;

#[test]
fn expiring_certificate_is_reported() {
    let ends = |days: u64| {
        move |_: &str, snapshot: &mut NodeSnapshot| {
            snapshot.certificate_expiry.server = Some(WallTime(START.0 + days * DAY));
        }
    };

    let soon = PollSequence::default().poll_with(&healthy(), |name, snapshot| {
        ends(if name == "m1" { 3 } else { 300 })(name, snapshot);
    });
    assert_eq!(soon.firing_of(&SETUP_CHECKS), ["cert_expiring"]);
    assert_eq!(evidence(soon.finding("cert_expiring"), "remaining"), "3.0 d");
    assert!(
        commands(&soon, "cert_expiring")[2].ends_with("-h 10.0.0.1 -p 6379 CONFIG SET tls-cert-file FILE")
    );

    assert!(PollSequence::default().poll_with(&healthy(), ends(15)).is_clear("cert_expiring"));

    let own = PollSequence::default().poll_with(&healthy(), |_, snapshot| {
        snapshot.certificate_expiry.exporter = Some(WallTime(START.0 + DAY));
    });
    assert_eq!(own.firing_of(&SETUP_CHECKS), ["cert_expiring"]);
    assert!(
        own.finding("cert_expiring").summary().starts_with("Certificate of the exporter expires in 24.0 h")
    );
    assert!(commands(&own, "cert_expiring").is_empty());

    let client_certificate = |rest: &str, serial: &str| {
        let cluster = healthy().info("m1", "tls_client_cert_expires_in_seconds", rest);
        poll_once(&cluster.info("m1", "tls_client_cert_serial", serial))
    };
    let expiring = client_certificate("3600", "01A2");
    assert_eq!(evidence(expiring.finding("cert_expiring"), "certificate"), "client");
    assert!(client_certificate("0", "none").is_clear("cert_expiring"));

    let mute = on_all(healthy(), |c, name| c.info(name, "listener1", "name=tls,bind=*,port=6380"));
    assert!(poll_once(&mute).unknown("cert_expiring").contains("certificate"));
}
