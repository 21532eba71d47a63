//! Atomic slot migrations on servers that have them, once with all rights and once with the recommended ones.

use rce_cluster::model::finding::Finding;
use rce_polling::system_clock::now;

use super::access::add_monitor;
use super::measurement::{Measurement, Subject, evidence};
use super::results::Results;
use super::server_state::ServerState;
use super::watched_clusters::{
    LIMITS, MIGRATION_FAILED, MIGRATION_SILENT, MIGRATION_SLOW, WatchedClusters, exporter_config, wait_until,
};
use common::real_servers::{Cluster, cli, id, set, skip};

/// Number of keys in slot 0. With [`SAVE_DELAY`] their snapshot takes ten seconds.
const KEYS: usize = 2000;
/// `rdb-key-save-delay`: microseconds for each key.
const SAVE_DELAY: &str = "5000";

/// The implementation of atomic slot migrations.
enum MigrationKind {
    /// `CLUSTER MIGRATESLOTS` at the source (Valkey 9).
    Valkey,
    /// `CLUSTER MIGRATION IMPORT` at the target (Redis 8.4).
    Redis,
}

/// A cluster with keys in slot 0 of its first primary, which take seconds to migrate. `None` if the server has no atomic
/// migrations.
fn boot() -> Option<(Cluster, MigrationKind)> {
    // Source and target notice within seconds that the other one is silent.
    let shape = Cluster::of(3, 0).node_timeout_ms(15_000).conf("enable-debug-command yes");
    let cluster = shape.conf("repl-timeout 10").boot();
    let source = cluster.primary(0);
    let knows = |words: &[&str]| !cluster.cli(source, words).starts_with("ERR");

    let kind = if knows(&["CLUSTER", "GETSLOTMIGRATIONS"]) {
        MigrationKind::Valkey
    } else if knows(&["CLUSTER", "MIGRATION", "STATUS", "ALL"]) {
        MigrationKind::Redis
    } else {
        skip("Valkey 9 or Redis 8.4 as RCE_SERVER");
        return None;
    };

    for key in 0..KEYS / 100 {
        let words = (0..100).flat_map(|at| [format!("{{06S}}{}", key * 100 + at), "1".to_owned()]);
        let words: Vec<String> = std::iter::once("MSET".to_owned()).chain(words).collect();
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        assert_eq!(cluster.cli(source, &words), "OK");
    }

    cluster.all(&["CONFIG", "SET", "rdb-key-save-delay", SAVE_DELAY]);
    Some((cluster, kind))
}

/// Plays three migrations with all rights: one succeeds, one has a frozen target for a while, and one fails.
pub(crate) fn scenario(table: &Results) {
    let Some((cluster, kind)) = boot() else { return };
    let truth = ServerState::of(&[&cluster]);
    let source = cluster.primary(0);
    let target = cluster.primary(1);
    let stage = WatchedClusters::watch_healthy(&cluster, table);
    let both = [source, target];

    let mut act = stage.measure("atomic migration running, then done");
    kind.start(&cluster, source, target);
    act.wait_until_visible(|| both.iter().all(|end| kind.is_running(end)));
    let finding = act.expect_finding_after(MIGRATION_SLOW, "migration_slow", Subject::Whole);
    assert_eq!((evidence(&finding, "source"), evidence(&finding, "target")), (source.into(), target.into()));
    assert_eq!(evidence(&finding, "slots"), "0");
    act.allow("slot_maps_disagree", "node tables get the new owner one after the other");

    act.mark_repaired();
    act.expect_clear(|| {
        truth.owns(target, 0) && both.iter().all(|end| !kind.is_running(end)) && truth.is_healthy()
    });

    // Moves the slot back.
    let mut act = stage.measure("atomic migration silent, its target frozen");
    kind.start(&cluster, target, source);
    act.wait_until_visible(|| both.iter().all(|end| kind.is_running(end)));
    cluster.stop(source);
    act.wait_until_visible(|| !truth.replies(source));
    act.expect_finding("node_unreachable", Subject::Node(source));
    let finding = act.expect_finding_after(MIGRATION_SILENT, "migration_stalled", Subject::Whole);
    assert_eq!((evidence(&finding, "source"), evidence(&finding, "target")), (target.into(), source.into()));
    assert_eq!(evidence(&finding, "reasons"), "silent: 0");
    act.allow("slots_uncovered", "the frozen node owns slots");
    act.allow("migration_slow", "it runs longer than the limit of this check");
    act.allow("slot_maps_disagree", "node tables get the new owner one after the other");

    act.mark_repaired();
    cluster.resume(source);
    act.expect_clear(|| {
        truth.owns(source, 0) && both.iter().all(|end| !kind.is_running(end)) && truth.is_healthy()
    });

    let mut act = stage.measure("atomic migration failed");
    kind.start(&cluster, source, target);
    act.wait_until_visible(|| both.iter().all(|end| kind.is_running(end)));
    kind.forbid_retries(&cluster, target);
    act.wait_until_visible(|| {
        kind.disconnect(&cluster, source);
        kind.is_failed(target)
    });
    let finding = kind.expect_failure(&mut act);
    assert_eq!((evidence(&finding, "source"), evidence(&finding, "target")), (source.into(), target.into()));
    assert_eq!(evidence(&finding, "reasons"), "failed: 0");
    act.allow("migration_slow", "it ran longer than the limit of this check");

    act.mark_repaired();
    let reported_seconds = kind.cancel(&cluster, target);
    act.expect_clear_after(reported_seconds, || truth.is_healthy());
}

/// Plays migrations with the recommended rights, which on Redis do not include the log of migrations. One each succeeds, is
/// cancelled, has a full target, has a stopped source, has a stopped target, and fails.
pub(crate) fn with_recommended_rights(table: &Results) {
    let Some((cluster, kind)) = boot() else { return };
    let truth = ServerState::of(&[&cluster]);
    add_monitor(&cluster);
    let source = cluster.primary(0);
    let target = cluster.primary(1);
    let config = exporter_config(&[("e2e", &format!("redis://monitor:pw@{source}"))], LIMITS);
    let stage = WatchedClusters::with_config(&cluster, &config, table);
    let both = [source, target];
    let is_over = || both.iter().all(|end| !kind.is_running(end)) && truth.is_healthy();
    let measure = |state: &str| {
        let mut act = stage.measure(&format!("atomic migration {state}, recommended rights"));
        act.allow("migration_slow", "it runs longer than the limit of this check");
        act.allow("slot_maps_disagree", "node tables get the new owner one after the other");
        act
    };

    let mut act = measure("running, then done");
    kind.start(&cluster, source, target);
    act.wait_until_visible(|| both.iter().all(|end| kind.is_running(end)));

    act.mark_repaired();
    act.expect_clear(|| truth.owns(target, 0) && is_over());

    let mut act = measure("cancelled");
    kind.start(&cluster, target, source);
    act.wait_until_visible(|| both.iter().all(|end| kind.is_running(end)));

    act.mark_repaired();
    kind.cancel_all(&cluster, target, source);
    act.expect_clear(is_over);

    let mut act = measure("into a full node");
    set(&cluster, source, "maxmemory", "1mb");
    kind.start(&cluster, target, source);
    act.allow("memory_exhaustion", "the node is full");
    act.allow("config_drift", "its maxmemory differs");
    let reported_seconds = match kind {
        MigrationKind::Valkey => {
            act.wait_until_visible(|| kind.is_failed(source));
            let finding = act.expect_finding("migration_stalled", Subject::Whole);
            assert!(finding.summary().contains("out of memory"), "{}", finding.summary());
            act.allow("migration_unsafe", "the node is full");
            MIGRATION_FAILED
        }
        // Redis imports more than `maxmemory` allows.
        MigrationKind::Redis => {
            act.wait_until_visible(|| kind.is_running(source));
            act.expect_finding("migration_unsafe", Subject::Node(source));
            0
        }
    };

    act.mark_repaired();
    set(&cluster, source, "maxmemory", "0");
    act.expect_clear_after(reported_seconds, is_over);

    for side in ["source", "target"] {
        let (from, to) = if truth.owns(source, 0) { (source, target) } else { (target, source) };
        let stopped = if side == "source" { from } else { to };
        let mut act = measure(&format!("with stopped {side}"));
        for code in ["slots_uncovered", "node_failed", "node_suspected"] {
            act.allow(
                code,
                "the stopped node owns slots, and its peers flag it until it has replied to them again",
            );
        }
        kind.start(&cluster, from, to);
        act.wait_until_visible(|| both.iter().all(|end| kind.is_running(end)));
        cluster.stop(stopped);
        act.wait_until_visible(|| !truth.replies(stopped));
        act.expect_finding("node_unreachable", Subject::Node(stopped));
        let finding = act.expect_finding_within(100, "migration_stalled", Subject::Whole);
        assert_eq!((evidence(&finding, "source"), evidence(&finding, "target")), (from.into(), to.into()));
        if stopped == from {
            // A source that is flagged FAIL may hand its slots over as soon as it is back, and no key is lost.
            wait_until("the source is flagged FAIL", || truth.is_failed(from));
            stage.wait_for_polls(now(), 2);
        }

        act.mark_repaired();
        cluster.resume(stopped);
        act.expect_clear_after(MIGRATION_FAILED, is_over);
    }

    let (from, to) = if truth.owns(source, 0) { (source, target) } else { (target, source) };
    let mut act = measure("failed");
    kind.start(&cluster, from, to);
    act.wait_until_visible(|| both.iter().all(|end| kind.is_running(end)));
    kind.forbid_retries(&cluster, to);
    act.wait_until_visible(|| {
        kind.disconnect(&cluster, from);
        kind.is_failed(to)
    });
    let finding = kind.expect_failure(&mut act);
    assert_eq!(evidence(&finding, "target"), to);

    act.mark_repaired();
    let reported_seconds = kind.cancel(&cluster, to);
    act.expect_clear_after(reported_seconds, || truth.is_healthy());
}

impl MigrationKind {
    fn start(&self, cluster: &Cluster, source: &str, target: &str) {
        match self {
            Self::Valkey => {
                let to = id(cluster, target);
                let words = ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", "0", "NODE", &to];
                assert_eq!(cluster.cli(source, &words), "OK");
            }
            Self::Redis => {
                let reply = cluster.cli(target, &["CLUSTER", "MIGRATION", "IMPORT", "0", "0"]);
                assert_eq!(reply.len(), 40, "{reply}");
            }
        }
    }

    /// State of the newest migration in the node's log.
    fn state(&self, node: &str) -> String {
        let log = match self {
            Self::Valkey => cli(node, None, &["CLUSTER", "GETSLOTMIGRATIONS"]),
            Self::Redis => cli(node, None, &["CLUSTER", "MIGRATION", "STATUS", "ALL"]),
        };
        log.lines().skip_while(|line| *line != "state").nth(1).unwrap_or_default().to_owned()
    }

    fn is_running(&self, node: &str) -> bool {
        let over = ["", "success", "completed", "failed", "cancelled", "canceled"];
        !over.contains(&&*self.state(node))
    }

    fn is_failed(&self, node: &str) -> bool {
        self.state(node) == "failed"
    }

    /// Redis retries a failed migration: makes all further attempts fail.
    fn forbid_retries(&self, cluster: &Cluster, target: &str) {
        if let Self::Redis = self {
            let words = ["DEBUG", "ASM-FAILPOINT", "import-main-channel", "connecting"];
            assert_eq!(cluster.cli(target, &words), "OK");
        }
    }

    /// Closes the connections from the source to the target.
    fn disconnect(&self, cluster: &Cluster, source: &str) {
        let clients = cluster.cli(source, &["CLIENT", "LIST"]);
        let sends = |line: &&str| line.contains("cmd=cluster|syncslots") || line.contains(" flags=E ");
        let channels = clients.lines().filter(sends);
        for id in channels.filter_map(|line| line.strip_prefix("id=")?.split(' ').next()) {
            // With two connections, the end of the first may close the other.
            cluster.cli(source, &["CLIENT", "KILL", "ID", id]);
        }
    }

    /// Waits for the finding. Redis retries, so the migration counts as failed only after some time.
    fn expect_failure(&self, act: &mut Measurement<'_>) -> Finding {
        match self {
            Self::Valkey => act.expect_finding("migration_stalled", Subject::Whole),
            Self::Redis => act.expect_finding_after(MIGRATION_SILENT, "migration_stalled", Subject::Whole),
        }
    }

    /// Cancels all migrations of these nodes.
    fn cancel_all(&self, cluster: &Cluster, source: &str, target: &str) {
        let reply = match self {
            Self::Valkey => cluster.cli(source, &["CLUSTER", "CANCELSLOTMIGRATIONS"]),
            Self::Redis => cluster.cli(target, &["CLUSTER", "MIGRATION", "CANCEL", "ALL"]),
        };
        assert!(["OK", "1"].contains(&&*reply), "{reply}");
    }

    /// Cancels further attempts. Returns for how many seconds the failure is still reported: Valkey keeps it in its log.
    fn cancel(&self, cluster: &Cluster, target: &str) -> u64 {
        if let Self::Valkey = self {
            return MIGRATION_FAILED;
        }
        self.cancel_all(cluster, "", target);
        0
    }
}
