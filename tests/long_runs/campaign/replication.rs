//! Replicas that lose their link, fall behind, or repeat full syncs.

use std::thread::sleep;
use std::time::Duration;

use super::load::write_bytes;
use super::measurement::{Subject, evidence};
use super::results::Results;
use super::server_state::ServerState;
use super::watched_clusters::WatchedClusters;
use common::real_servers::set;
use common::real_servers::{Cluster, await_that};

/// Size of the replication backlog in bytes; the server allocates it only as needed.
const BACKLOG: &str = "4294967296";
/// Limits of a replica's output buffer.
const BUFFER: &str = "8589934592 4294967296 60";

pub(crate) fn scenario(table: &Results) {
    // Backlog and buffer are large enough for a minute of the writes below: too small ones are a fault of their own.
    let shape = Cluster::of(3, 1).node_timeout_ms(15_000).conf(&format!("repl-backlog-size {BACKLOG}"));
    let cluster = shape.conf(&format!("client-output-buffer-limit replica {BUFFER}")).boot();
    let truth = ServerState::of(&[&cluster]);
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    write_bytes(primary, 5_000_000, 100);
    let stage = WatchedClusters::watch_healthy(&cluster, table);

    let mut act = stage.measure("replica link down");
    assert_eq!(cluster.cli(primary, &["ACL", "SETUSER", "default", "-psync", "-sync"]), "OK");
    assert_eq!(cluster.cli(primary, &["CLIENT", "KILL", "TYPE", "replica"]), "1");
    act.wait_until_visible(|| truth.link_is_down(replica));
    let finding = act.expect_finding("replica_link_down", Subject::Node(replica));
    assert_eq!(evidence(&finding, "primary"), primary);
    act.expect_finding("replicas_missing", Subject::Node(primary));
    act.expect_finding("failover_not_ready", Subject::Node(primary));

    act.mark_repaired();
    // A replica falls back to SYNC when PSYNC is refused. If both were allowed at once, it could keep using the old
    // protocol, which has no offsets.
    assert_eq!(cluster.cli(primary, &["ACL", "SETUSER", "default", "+psync"]), "OK");
    act.expect_clear(|| truth.is_healthy());
    assert_eq!(cluster.cli(primary, &["ACL", "SETUSER", "default", "+sync"]), "OK");

    let buffers = |value: &str| {
        for node in cluster.nodes() {
            set(&cluster, node, "client-output-buffer-limit", &format!("replica {value}"));
        }
    };
    let backlogs = |value: &str| {
        for node in cluster.nodes() {
            set(&cluster, node, "repl-backlog-size", value);
        }
    };

    let mut act = stage.measure("repeated full syncs with a tiny output buffer");
    act.allow("config_drift", "the settings change on one node after the other");
    backlogs("16384");
    buffers("20000 0 0");
    let synced = || cluster.number(primary, &["INFO", "stats"], "sync_full");
    let before = synced();

    await_that("three full syncs", || {
        write_bytes(primary, 2_000_000, 100);
        sleep(Duration::from_millis(200));
        synced() >= before + 3.0
    });
    act.wait_until_visible(|| true);
    let finding = act.expect_finding("resync_loop", Subject::Shard);
    assert_eq!(evidence(&finding, "primary"), primary);

    act.allow("replica_link_down", "the replica is disconnected repeatedly");
    act.allow("clients_rejected", "newer servers count these disconnections");
    act.allow("replicas_missing", "meanwhile the primary has no replica");
    act.allow("failover_not_ready", "and no failover candidate");
    act.allow("config_risky", "the backlog is smaller than the writes of one second");
    act.allow("replication_lag_critical", "the replica misses more than the backlog contains");

    act.mark_repaired();
    buffers(BUFFER);
    backlogs(BACKLOG);
    act.expect_clear(|| truth.is_healthy());

    play_lag(&stage, &cluster, &truth, "replica more than 10 MB behind", 20_000_000);
    play_lag(&stage, &cluster, &truth, "replica more than 50 MB behind", 60_000_000);
}

/// Freezes a replica while its primary receives this number of bytes.
fn play_lag(stage: &WatchedClusters<'_>, cluster: &Cluster, truth: &ServerState, what: &str, bytes: usize) {
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    let mut act = stage.measure(what);
    cluster.stop(replica);
    act.wait_until_visible(|| !truth.replies(replica));
    act.expect_finding("node_unreachable", Subject::Node(replica));

    write_bytes(primary, bytes, 100);
    let line = || truth.info(primary, "slave0").unwrap_or_default();
    let field = |key: &str| {
        let line = line();
        let value = line.split(',').find_map(|pair| pair.strip_prefix(key)?.strip_prefix('='));
        value.and_then(|value| value.parse::<u64>().ok())
    };
    let offset = || truth.info(primary, "master_repl_offset").and_then(|offset| offset.parse::<u64>().ok());
    let is_behind = || offset().zip(field("offset")).is_some_and(|(all, acked)| all - acked >= bytes as u64);
    act.wait_until_visible(is_behind);
    let finding = act.expect_finding("replication_lag", Subject::Node(replica));
    assert_eq!(evidence(&finding, "basis"), "what it last acknowledged");

    if bytes > 50_000_000 {
        act.wait_until_visible(|| field("lag").is_some_and(|silent| silent >= 3));
        act.expect_finding("replication_lag_critical", Subject::Node(replica));
    }

    act.mark_repaired();
    cluster.resume(replica);
    act.allow(
        "fragmentation_high",
        "the memory of its output buffer is freed, but not yet returned to the system",
    );
    act.allow(
        "fragmentation_elevated",
        "the memory of its output buffer is freed, but not yet returned to the system",
    );
    let wasted = |node: &String| truth.info(node, "mem_fragmentation_bytes")?.parse::<i64>().ok();
    let given_back =
        || cluster.nodes().iter().all(|node| wasted(node).is_some_and(|bytes| bytes < 90_000_000));
    act.expect_clear(|| truth.is_healthy() && given_back());
}
