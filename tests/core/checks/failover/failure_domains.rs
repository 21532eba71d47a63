//! Hosts and zones whose loss costs slots or the quorum.

use std::sync::Arc;

use rce_output::status::check_report::render_text;

use crate::checks::check_groups::SETUP_CHECKS;
use crate::checks::polls::{healthy, on_all, poll_once};
use common::scenario::{commands, evidence};
use common::simulated_cluster::Cluster;

#[test]
fn host_or_zone_whose_loss_costs_slots_or_quorum_is_reported() {
    let at = |cluster: Cluster, name: &str, host: &str| {
        let host = host.to_owned();
        cluster.everywhere(name, move |row| {
            let address = row.address.as_mut().unwrap();
            address.host = Arc::from(host.as_str());
        })
    };
    let port = |cluster: Cluster, name: &str| {
        cluster.everywhere(name, |row| row.address.as_mut().unwrap().port = 6380)
    };

    // A primary and its replica share a host.
    let shared = poll_once(&port(at(healthy(), "r1", "10.0.0.1"), "r1"));
    assert_eq!(shared.firing_of(&SETUP_CHECKS), ["failure_domain_risk"]);
    let finding = shared.finding("failure_domain_risk");
    assert_eq!(evidence(finding, "place"), "10.0.0.1");
    assert_eq!(evidence(finding, "slots_lost"), "0-5460");

    let replica = |primary: &str| {
        format!(
            "redis-cluster-exporter repair meet {} NEW_HOST:NEW_PORT --as-replica --yes",
            healthy().address(primary)
        )
    };
    assert_eq!(commands(&shared, "failure_domain_risk"), [replica("m1")]);

    // Two of the three primaries share a host.
    let quorum = port(at(healthy(), "m2", "10.0.0.1"), "m2");
    let checked = poll_once(&quorum);
    assert_eq!(evidence(checked.finding("failure_domain_risk"), "quorum_lost"), "yes");
    let [failover] = &commands(&checked, "failure_domain_risk")[..] else {
        panic!("one of the two is enough")
    };
    assert_eq!(failover, "redis-cluster-exporter repair promote 10.0.0.4:6379 --yes");

    // With two hosts only, a failover would move the problem to the other one.
    let mut two = quorum;
    for (name, port) in [("r1", 7001), ("r2", 7002)] {
        two = at(two, name, "10.0.0.3").everywhere(name, |row| row.address.as_mut().unwrap().port = port);
    }
    let commands = commands(&poll_once(&two), "failure_domain_risk");
    assert_eq!(commands, [replica("m1"), replica("m2")]);

    // A primary shares its host with a replica of another shard.
    assert!(poll_once(&port(at(healthy(), "r2", "10.0.0.1"), "r2")).is_clear("failure_domain_risk"));

    let zones =
        |of: fn(&str) -> &str| on_all(healthy(), move |c, name| c.info(name, "availability_zone", of(name)));
    let bad = poll_once(&zones(|name| if name.ends_with('1') { "a" } else { "b" }));
    let findings = bad.check_state("failure_domain_risk").findings();
    let places: Vec<String> = findings.iter().map(|finding| evidence(finding, "place")).collect();
    assert_eq!(places, ["b", "a"], "the zone with more slots is first");

    let good = zones(|name| match name {
        "m1" | "r3" => "a",
        "m2" | "r1" => "b",
        _ => "c",
    });
    assert!(poll_once(&good).is_clear("failure_domain_risk"));

    // All nodes are in one place.
    assert!(poll_once(&zones(|_| "a")).is_clear("failure_domain_risk"));
    let loopback = on_all(healthy(), |cluster, name| at(cluster, name, "127.0.0.1"));
    assert!(poll_once(&loopback).is_clear("failure_domain_risk"));

    assert!(poll_once(&healthy().hide("m1").hide("m2")).unknown("failure_domain_risk").contains("voting"));
}

#[test]
fn report_has_no_control_characters_of_a_zone() {
    let zone = |name: &str| if name.ends_with('1') { "a\u{1b}[8m\u{202e}" } else { "b" };
    let checked = poll_once(&on_all(healthy(), |c, name| c.info(name, "availability_zone", zone(name))));

    let report = render_text([&checked.0].into_iter());
    assert!(report.contains("a\u{fffd}[8m"), "{report:?}");
    assert!(!report.contains(['\u{1b}', '\u{202e}']), "{report:?}");
}
