//! What probes send, how often they run `password_command`, and what they add to the counters of a snapshot.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use rce_analysis::history::History;
use rce_cluster::model::errors::ErrorCause;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::new_connections::ConnectionProbe;
use rce_config::{self as config, Credentials, PasswordProgram, Poll, Secret};
use rce_polling::exporter_metrics::ClusterCounters;
use rce_polling::poll::{Poller, PollerContext};
use tokio::runtime::Runtime;

use common::fake_cluster::Served;
use common::fake_node::{FakeNode, Fault};
use common::node_client::cluster;
use common::real_servers::HANGS;
use common::simulated_cluster::Cluster;

/// A single node with a poll loop.
struct Watched {
    snapshots: Receiver<Arc<NodeSnapshot>>,
    _runtime: Runtime,
    served: Served,
    counters: Arc<ClusterCounters>,
}

impl Watched {
    fn start(slow_seconds: u64, change: impl FnOnce(&mut config::Cluster)) -> Self {
        // Without slots its keys are not counted, so the only other connection is that of the polls.
        let served = Served::start(Cluster::healthy(1, 1).unassign(0..=16383));
        let password = Some(Secret::Value(Served::password().into()));
        let credentials = Credentials { password, ..Credentials::default() };
        let mut cluster =
            config::Cluster { seeds: vec![served.node("m1").target()], credentials, ..cluster() };
        change(&mut cluster);

        let interval = Duration::from_millis(200);
        let slow_interval = Duration::from_secs(slow_seconds);
        let settings = Poll { interval, slow_interval, timeout: Duration::from_secs(20), ..Poll::default() };
        let runtime = Runtime::new().unwrap();
        let (sender, snapshots) = channel();
        let target = served.node("m1").target();
        let context = PollerContext::default();
        let counters = Arc::clone(&context.counters);
        runtime.spawn(async move {
            let mut poller = Poller::new(&Arc::new(cluster), settings, History::default(), context);
            let publish = move |result: rce_analysis::poll_result::PollResult, _: &History| {
                let mut own = result.view.members.iter().filter_map(|member| member.snapshot.clone());
                if let Some(snapshot) = own.find(|snapshot| snapshot.target == target) {
                    drop(sender.send(snapshot));
                }
            };
            poller.run(publish, std::future::pending()).await;
        });

        let watched = Self { snapshots, _runtime: runtime, served, counters };
        watched.until(|snapshot| snapshot.query_result.is_ok());
        watched
    }

    fn node(&self) -> &FakeNode {
        self.served.node("m1")
    }

    /// The first snapshot from now on that meets a condition.
    fn until(&self, holds: impl Fn(&NodeSnapshot) -> bool) -> Arc<NodeSnapshot> {
        let snapshots = std::iter::repeat_with(|| self.snapshots.recv_timeout(HANGS).expect("a poll"));
        snapshots.take(300).find(|snapshot| holds(snapshot)).expect("the expected snapshot")
    }

    fn until_failures(&self, count: u32) -> Arc<NodeSnapshot> {
        self.until(|node| matches!(node.connection_probe, ConnectionProbe::Failed { failures, .. } if failures >= count))
    }

    fn until_probed(&self) -> Arc<NodeSnapshot> {
        self.until(|snapshot| matches!(snapshot.connection_probe, ConnectionProbe::Succeeded(Some(_))))
    }

    fn count(&self, start: &str) -> usize {
        self.node().commands().iter().filter(|command| command.starts_with(start)).count()
    }
}

#[test]
fn probe_sends_only_login_and_ping_and_keeps_the_old_connection() {
    let watched = Watched::start(1, |_| {});
    watched.until(|snapshot| snapshot.exporter_connections >= 3);
    watched.until_probed();

    // A late reply on a busy machine opens further connections with a name, but those of probes have none.
    watched.until(|snapshot| snapshot.exporter_connections >= watched.count("CLIENT") as u64 + 2);
    assert_eq!((watched.count("CLIENT SETINFO"), watched.count("HELLO")), (0, 0));
    assert_eq!(watched.counters.connects.get(), 2, "the polls keep their connections to both nodes");
    assert!(watched.count("AUTH") >= 2);

    // Every command that the node has replied to is counted as the exporter's own.
    watched.until(|snapshot| {
        (snapshot.exporter_commands, snapshot.exporter_connections)
            == (watched.node().commands().len() as u64, watched.node().connections())
    });
}

#[test]
fn probes_can_be_turned_off() {
    let watched = Watched::start(0, |cluster| {
        cluster.connection_probes = false;
        cluster.stall_pings = false;
    });
    for _ in 0..5 {
        watched.until(|snapshot| snapshot.connection_probe == ConnectionProbe::Off);
    }
    assert_eq!(watched.node().connections(), 1);
}

#[test]
fn refusals_fail_probes_while_the_old_connection_works() {
    let watched = Watched::start(0, |_| {});
    for (fault, expected) in [
        (Fault::MaxClients, ErrorCause::ConnectionLimit),
        (Fault::ProtectedMode, ErrorCause::Other),
        (Fault::WrongPass, ErrorCause::WrongPassword),
    ] {
        assert_eq!(watched.until_probed().exporter_failed_logins, 0);

        watched.node().set_fault(fault);
        let snapshot = watched.until_failures(3);

        let ConnectionProbe::Failed { error, cause, .. } = &snapshot.connection_probe else { unreachable!() };
        assert_eq!((*cause, &snapshot.query_result), (expected, &Ok(())), "{error}");
        assert_eq!(snapshot.exporter_failed_logins >= 3, fault == Fault::WrongPass);

        watched.node().clear_fault();
    }
    watched.until_probed();
}

#[test]
fn probe_does_not_send_ping_to_a_node_that_denies_it() {
    let watched = Watched::start(0, |_| {});
    watched.node().set_fault(Fault::NoPerm(&["PING"]));

    let denied = watched.until(|snapshot| !snapshot.denied_commands.is_empty()).exporter_connections;
    let settled = watched.until(|snapshot| snapshot.exporter_connections >= denied + 2).exporter_connections;
    let pings = watched.count("PING");

    watched.until(|snapshot| snapshot.exporter_connections >= settled + 3);
    let denials = watched.until_probed().exporter_denials;

    assert_eq!(watched.count("PING"), pings);
    assert!((1..=pings as u64).contains(&denials), "{denials}");
}

/// Starts with a password command that prints the file `token`, and counts its runs in the file `runs`.
fn start_with_token(dir: &std::path::Path, slow_seconds: u64) -> Watched {
    std::fs::write(dir.join("token"), Served::password()).unwrap();
    let arguments =
        ["-c", "cd \"$0\" && echo >>runs && cat token", dir.to_str().unwrap()].map(str::to_owned).to_vec();
    let password_command = Some(PasswordProgram { program: "/bin/sh".to_owned(), arguments });
    Watched::start(slow_seconds, |cluster| {
        cluster.credentials = Credentials { password_command, ..Credentials::default() };
    })
}

fn count_runs(dir: &std::path::Path) -> usize {
    std::fs::read_to_string(dir.join("runs")).unwrap().lines().count()
}

#[test]
fn refused_token_is_renewed_before_a_probe_fails() {
    let dir = tempfile::tempdir().unwrap();
    let watched = start_with_token(dir.path(), 0);
    watched.until(|snapshot| snapshot.exporter_connections >= 4);
    assert_eq!(count_runs(dir.path()), 1);

    std::fs::write(dir.path().join("token"), "new").unwrap();
    for name in watched.served.names() {
        watched.served.node(&name).set_password("new");
    }

    let refused = watched.until(|snapshot| snapshot.exporter_failed_logins > 0).exporter_connections;
    let renewed = watched.until(|snapshot| {
        assert!(
            matches!(snapshot.connection_probe, ConnectionProbe::Succeeded(_)),
            "{:?}",
            snapshot.connection_probe
        );
        snapshot.exporter_connections >= refused + 3
    });

    assert_eq!(count_runs(dir.path()), 2);
    // Up to three PINGs for a late reply can log in at the same time as the probe.
    assert!((1..=4).contains(&renewed.exporter_failed_logins), "{}", renewed.exporter_failed_logins);
}

#[test]
fn token_that_stays_refused_is_not_renewed_for_every_probe() {
    let dir = tempfile::tempdir().unwrap();
    let mut watched = start_with_token(dir.path(), 3600);
    watched.node().set_fault(Fault::WrongPass);

    // This sign of trouble starts the first probe, long before it is due.
    watched.served.change(|cluster| cluster.info("m1", "rejected_connections", "1"));
    watched.until_failures(35);

    assert_eq!(count_runs(dir.path()), 2);
}
