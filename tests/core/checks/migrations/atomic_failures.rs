//! Atomic migrations that have failed or stalled, by their log.

use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::WallTime;

use crate::checks::check_groups::SETUP_CHECKS;
use crate::checks::polls::{PollSequence, healthy, poll_once};
use common::scenario::{commands, evidence};
use common::simulated_cluster::{Cluster, START, Server};

#[test]
fn failed_atomic_migration_is_reported_unless_the_slots_have_moved() {
    for server in [Server::Valkey9, Server::Redis84] {
        let atomic = |state: &str| healthy().server(server).atomic("m1", "m2", 0..=199, state);

        let failed = poll_once(&atomic("failed"));
        assert_eq!(failed.firing_of(&SETUP_CHECKS), ["migration_stalled"]);
        let finding = failed.finding("migration_stalled");
        assert_eq!(evidence(finding, "reasons"), "failed: 0-199");
        assert_eq!(finding.impact, None, "the source serves the slots");

        for state in ["snapshotting", "success", "completed", "cancelled", "canceled"] {
            assert_eq!(poll_once(&atomic(state)).firing_of(&SETUP_CHECKS), [""; 0], "{state}");
        }

        // The slots were moved later.
        let moved = atomic("failed").assign("m2", 0..=199);
        assert!(poll_once(&moved).is_clear("migration_stalled"));
    }
}

#[test]
fn cancelled_atomic_migration_has_not_failed_when_a_node_is_restarted() {
    // The node that did not cancel only sees that the connection was lost.
    for (server, knows, other) in [(Server::Valkey9, "m1", "m2"), (Server::Redis84, "m2", "m1")] {
        let cluster = healthy().server(server).atomic("m1", "m2", 0..=199, "cancelled");
        let cluster = cluster.migration_log(other, Some("failed"));
        let restarted = cluster.clone().migration_log(knows, None);
        assert!(poll_once(&restarted).is_clear("migration_stalled"), "the exporter was started later");

        let mut watch = PollSequence::default();
        for state in [cluster.clone(), cluster.kill(knows), restarted.clone()] {
            assert!(watch.poll(&state).findings("migration_stalled").is_empty());
        }
        assert!(watch.poll(&restarted).is_clear("migration_stalled"));
    }
}

#[test]
fn atomic_migration_that_failed_is_reported_after_its_source_failed_over() {
    for server in [Server::Valkey9, Server::Redis84] {
        let failed = healthy().server(server).atomic("m1", "m2", 0..=199, "failed");
        let mut watch = PollSequence::default();
        watch.poll(&failed);

        let restarted = failed.clone().promote("r1").migration_log("m1", None);
        for state in [failed.clone().promote("r1"), failed.clone().kill("m1").promote("r1"), restarted] {
            let checked = watch.poll(&state);
            assert_eq!(evidence(checked.finding("migration_stalled"), "reasons"), "failed: 0-199");
        }

        assert!(!poll_once(&failed.promote("r1")).is_clear("migration_stalled"));
    }
}

#[test]
fn user_without_permission_for_atomic_migrations_is_given_it() {
    let failed = healthy().server(Server::Valkey9).atomic("m1", "m2", 0..=199, "failed");
    let check = |cluster: &Cluster, message: &'static str| {
        let checked = PollSequence::default().poll_with(cluster, |_, snapshot| {
            for entry in snapshot.migration_log.iter_mut().flatten() {
                message.clone_into(&mut entry.message);
            }
        });
        commands(&checked, "migration_stalled")
    };

    let in_log =
        check(&failed, "-NOPERM User repl has no permissions to run the 'cluster|syncslots' command\r\n");
    assert_eq!(in_log[0], "redis-cli -h 10.0.0.2 -p 6379 ACL LOG");
    assert!(in_log[1].contains("ACL SETUSER repl '~*' +@write +select '+cluster|syncslots'"), "{in_log:#?}");

    let elsewhere = "Failed to process command during slot migration. Check logs for more information";
    assert_eq!(check(&failed.clone().info("m2", "errorstat_NOPERM", "count=3"), elsewhere).len(), 3);
    assert_eq!(check(&failed, elsewhere).len(), 1, "another error");
}

#[test]
fn equal_failures_of_atomic_migrations_are_described_once() {
    let mut failed = healthy().server(Server::Valkey9);
    for slot in 0..30 {
        failed = failed.atomic("m1", "m2", 10 * slot..=10 * slot + 3, "failed");
    }

    let checked = poll_once(&failed);
    let summary = &checked.finding("migration_stalled").summary();
    assert_eq!(summary.matches("reports that it failed").count(), 1, "{summary}");
}

#[test]
fn atomic_migration_without_acknowledgements_is_stalled() {
    let cluster = healthy().server(Server::Valkey9).atomic("m1", "m2", 0..=199, "snapshotting");
    let heard = |seconds: u64| {
        move |_: &str, snapshot: &mut NodeSnapshot| {
            for entry in snapshot.migration_log.iter_mut().flatten() {
                entry.updated_at = Some(WallTime(START.0 - seconds * 1_000_000));
            }
        }
    };

    assert_eq!(PollSequence::default().poll_with(&cluster, heard(50)).firing_of(&SETUP_CHECKS), [""; 0]);

    let silent = PollSequence::default().poll_with(&cluster, heard(70));
    assert_eq!(silent.firing_of(&SETUP_CHECKS), ["migration_stalled"]);
    assert_eq!(evidence(silent.finding("migration_stalled"), "reasons"), "silent: 0-199");

    let failed = healthy().server(Server::Valkey9).atomic("m1", "m2", 0..=199, "failed");
    assert!(PollSequence::default().poll_with(&failed, heard(3700)).is_clear("migration_stalled"));
}

#[test]
fn atomic_migration_without_received_bytes_is_stalled() {
    const A_MINUTE: usize = 13;
    let cluster = || healthy().server(Server::Redis84).atomic("m1", "m2", 0..=199, "send-bulk-and-stream");
    let received = |bytes: usize| cluster().info("m2", "total_net_repl_input_bytes", &bytes.to_string());

    let mut watch = PollSequence::default();
    for bytes in 0..2 * A_MINUTE {
        assert_eq!(watch.poll(&received(bytes)).firing_of(&SETUP_CHECKS), [""; 0], "bytes still arrive");
    }

    for _ in 1..A_MINUTE {
        assert!(
            watch.poll(&received(2 * A_MINUTE - 1)).is_clear("migration_stalled"),
            "stopped for less than a minute"
        );
    }

    let silent = watch.poll(&received(2 * A_MINUTE - 1));
    assert_eq!(evidence(silent.finding("migration_stalled"), "reasons"), "silent: 0-199");
    assert!(watch.poll(&received(3 * A_MINUTE)).is_clear("migration_stalled"), "bytes arrive again");

    // A target that does not reply receives nothing either.
    for _ in 0..A_MINUTE {
        watch.poll(&cluster().hang("m2"));
    }
    let hung = watch.poll(&cluster().hang("m2"));
    assert_eq!(evidence(hung.finding("migration_stalled"), "reasons"), "silent: 0-199");

    // A target that replies without this counter gives no result.
    let mut watch = PollSequence::default();
    for _ in 0..2 * A_MINUTE {
        let mute = cluster().info("m2", "total_net_repl_input_bytes", "?");
        assert!(watch.poll(&mute).is_clear("migration_stalled"));
    }
}
