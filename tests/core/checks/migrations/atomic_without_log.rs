//! Atomic slot migrations when the exporter may not read their log, as with the recommended ACL on Redis 8.4 and later. The
//! values are those that Redis 8.6 and Valkey 9.1 report in each state.

use std::time::Duration;

use crate::checks::polls::on_all;
use common::scenario::{Analyzer, CheckedPoll, evidence};
use common::simulated_cluster::{Cluster, Server};
use rce_cluster::commands::CommandId;

/// `migration_silent_seconds` and a poll more.
const SILENT: u64 = 65;

/// A healthy cluster whose nodes refuse the log of migrations.
fn without_log(server: Server) -> Cluster {
    let (command, text) = match server {
        Server::Valkey9 => (CommandId::SlotMigrations, "cluster|getslotmigrations"),
        _ => (CommandId::MigrationStatus, "cluster|migration|status"),
    };

    let cluster = Cluster::healthy(4, 1).server(server);
    let error = format!("NOPERM User mon has no permissions to run the '{text}' command");
    on_all(cluster, |cluster, name| cluster.refuse(name, command, &error))
}

trait Migrations {
    /// The node sends slots to another one.
    fn sends(self, node: &str) -> Self;
    /// The node has a task to import slots, and has received so many bytes since it was started.
    fn receives(self, node: &str, bytes: u64) -> Self;
}

impl Migrations for Cluster {
    fn sends(self, node: &str) -> Self {
        // The replica, and two connections to the target.
        let cluster = self.info(node, "connected_slaves", "3").info(node, "mem_cluster_slot_export", "17024");
        cluster.cluster_info(node, "cluster_slot_migration_active_tasks", "1")
    }

    fn receives(self, node: &str, bytes: u64) -> Self {
        let cluster = self.info(node, "total_net_repl_input_bytes", &bytes.to_string());
        let cluster = cluster.info(node, "mem_cluster_slot_import", "22172");
        cluster.cluster_info(node, "cluster_slot_migration_active_tasks", "1")
    }
}

/// Polls one cluster every five seconds.
struct Polls {
    analyzer: Analyzer,
    seconds: u64,
}

impl Polls {
    fn new() -> Self {
        Self { analyzer: Analyzer::new(), seconds: 0 }
    }

    fn poll(&mut self, cluster: &Cluster) -> CheckedPoll {
        self.seconds += 5;
        self.analyzer.poll(&cluster.clone().later(Duration::from_secs(self.seconds)))
    }

    /// Polls for so many seconds and returns the last result.
    fn poll_for(&mut self, seconds: u64, cluster: impl Fn(u64) -> Cluster) -> CheckedPoll {
        let end = self.seconds + seconds;
        while self.seconds + 5 < end {
            let state = cluster(self.seconds);
            self.poll(&state);
        }
        self.poll(&cluster(self.seconds))
    }
}

/// Removes the number of migration tasks, which Valkey never reports. Redis lacks it only in versions without atomic migrations.
fn valkey(cluster: Cluster) -> Cluster {
    on_all(cluster, |cluster, name| cluster.cluster_info(name, "cluster_slot_migration_active_tasks", "?"))
}

#[test]
fn migration_that_receives_data_is_clear_until_it_has_ended() {
    for server in [Server::Redis84, Server::Valkey9] {
        let mut polls = Polls::new();
        polls.poll(&without_log(server));
        let running = |seconds| match server {
            Server::Valkey9 => valkey(without_log(server).sends("m1").receives("m2", seconds)),
            _ => without_log(server).sends("m1").receives("m2", seconds),
        };

        let checked = polls.poll_for(300, running);
        assert!(checked.is_clear("migration_stalled"), "{:?}", checked.check_state("migration_stalled"));
        let [open] = &checked.0.history.migrations[..] else { panic!("one migration") };
        assert_eq!(open.source.zip(open.target), Some((running(0).id("m1"), running(0).id("m2"))));
        assert!(checked.unknown("migration_slow").contains("may not read its log"));

        // Done or cancelled: no task is left.
        let ended = polls.poll(&without_log(server));
        assert!(ended.is_clear("migration_stalled"));
        assert!(ended.0.history.migrations.is_empty());
    }
}

#[test]
fn migration_without_data_is_stalled() {
    for server in [Server::Redis84, Server::Valkey9] {
        let mut polls = Polls::new();
        let running = |bytes| match server {
            Server::Valkey9 => valkey(without_log(server).sends("m1").receives("m2", bytes)),
            _ => without_log(server).sends("m1").receives("m2", bytes),
        };

        polls.poll_for(20, running);
        assert!(polls.poll_for(SILENT - 10, |_| running(100)).is_clear("migration_stalled"));

        let stalled = polls.poll_for(15, |_| running(100));
        let finding = stalled.finding("migration_stalled");
        let wanted = "Slot migration stalled: from 10.0.0.1:6379 to 10.0.0.2:6379. State: no data for";
        assert!(finding.summary().starts_with(wanted), "{}", finding.summary());
        assert_eq!(evidence(finding, "mechanism"), "atomic");

        assert!(polls.poll(&running(200)).is_clear("migration_stalled"), "data arrives again");
    }
}

#[test]
fn failed_migration_that_the_target_retries_is_stalled() {
    let mut polls = Polls::new();
    polls.poll_for(20, |bytes| without_log(Server::Redis84).sends("m1").receives("m2", bytes));
    // Between the attempts the source has no task.
    let failed = polls.poll_for(SILENT + 5, |_| without_log(Server::Redis84).receives("m2", 15));

    let finding = failed.finding("migration_stalled");
    assert_eq!(evidence(finding, "source"), "?");
    assert_eq!(evidence(finding, "target"), "10.0.0.2:6379");
}

#[test]
fn migration_is_stalled_while_its_source_or_target_does_not_reply() {
    let running = |bytes| without_log(Server::Redis84).sends("m1").receives("m2", bytes);
    for silent in ["m1", "m2"] {
        let mut polls = Polls::new();
        polls.poll_for(20, running);

        let hung = polls.poll_for(SILENT + 5, |_| running(15).hang(silent));

        let finding = hung.finding("migration_stalled");
        assert_eq!(evidence(finding, "source"), "10.0.0.1:6379", "{silent}");
        assert_eq!(evidence(finding, "target"), "10.0.0.2:6379", "{silent}");
    }

    // If several nodes do not reply, any of them may be the target.
    let several = |_| running(15).hang("m2").hang("m3");
    let mut polls = Polls::new();
    polls.poll_for(20, running);
    assert!(
        polls.poll_for(SILENT + 5, several).unknown("migration_stalled").contains("no node that replies")
    );
}

#[test]
fn migration_that_waits_is_not_stalled() {
    // The source sends to one target at a time.
    let two = |bytes| without_log(Server::Redis84).sends("m1").receives("m2", bytes).receives("m3", 0);
    let mut polls = Polls::new();
    assert!(polls.poll_for(200, two).unknown("migration_stalled").contains("10.0.0.3:6379 receives no data"));

    let alone = polls.poll_for(10, |_| without_log(Server::Redis84).sends("m1").receives("m3", 0));
    assert_eq!(evidence(alone.finding("migration_stalled"), "target"), "10.0.0.3:6379");

    // A source that writes an RDB file begins to send afterwards.
    let saving = |_| {
        let cluster = without_log(Server::Redis84).sends("m1").receives("m2", 0);
        cluster.info("m1", "rdb_bgsave_in_progress", "1")
    };
    assert!(Polls::new().poll_for(200, saving).unknown("migration_stalled").contains("RDB file"));
}

#[test]
fn running_migration_is_unknown_where_it_cannot_be_judged() {
    let running = |bytes| without_log(Server::Redis84).sends("m1").receives("m2", bytes);
    let mut polls = Polls::new();
    assert!(polls.poll(&running(1)).unknown("migration_stalled").contains("first poll"));
    assert!(polls.poll(&running(2)).is_clear("migration_stalled"));

    let long = polls.poll_for(1000, running);
    assert!(long.unknown("migration_stalled").contains("a restart after a failure does not show"));

    let mute = |_| running(1).info("m2", "total_net_repl_input_bytes", "?");
    assert!(Polls::new().poll_for(20, mute).unknown("migration_stalled").contains("receives data"));
}

#[test]
fn full_target_is_reported_without_the_log() {
    let running = |bytes| without_log(Server::Redis84).sends("m1").receives("m2", bytes);
    let full =
        |bytes| running(bytes).info("m2", "maxmemory", "1000000000").info("m2", "used_memory", "950000000");

    let mut polls = Polls::new();
    polls.poll(&full(1));
    let checked = polls.poll(&full(2));

    let summary = &checked.finding("migration_unsafe").summary();
    assert!(summary.contains("an unknown amount is still to come"), "{summary}");

    assert!(Polls::new().poll(&running(1)).unknown("migration_unsafe").contains("without its log"));
}
