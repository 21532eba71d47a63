//! Nodes that are killed, hang, and return.

use super::measurement::{Measurement, Subject, evidence};
use super::results::Results;
use super::server_state::ServerState;
use super::watched_clusters::WatchedClusters;
use common::real_servers::Cluster;
use common::real_servers::{await_that, id, set, skip};

/// A slot of the first primary.
const SLOT: u16 = 0;

/// Faults of a cluster with one replica for each primary.
pub(crate) fn with_replicas(table: &Results) {
    let cluster = Cluster::of(3, 1).node_timeout_ms(2000).boot();
    let truth = ServerState::of(&[&cluster]);
    let stage = WatchedClusters::watch_healthy(&cluster, table);
    let primary = cluster.primary(0);
    let candidate = cluster.replica(0);

    let mut act = stage.measure("primary killed, its replica there");
    cluster.kill(primary);
    act.wait_until_visible(|| !truth.replies(primary));
    act.expect_finding("node_unreachable", Subject::Node(primary));
    act.allow("slots_uncovered", "no node serves its slots until the replica is elected");

    act.wait_until_visible(|| truth.is_failed(primary));
    act.expect_finding("node_failed", Subject::Node(primary));
    act.allow("replica_orphaned", "the replica follows a failed primary until it is elected");

    act.wait_until_visible(|| truth.owns(candidate, SLOT));
    let finding = act.expect_finding("failover_happened", Subject::Shard);
    assert_eq!(
        (evidence(&finding, "before"), evidence(&finding, "after")),
        (primary.into(), candidate.into())
    );
    act.expect_finding("replicas_missing", Subject::Node(candidate));
    allow_findings_after_failover(&mut act);

    act.mark_repaired();
    cluster.start(primary);
    act.expect_clear(|| truth.is_healthy());

    let fed = cluster.primary(1);
    let lost = cluster.replica(1);
    let mut act = stage.measure("replica killed");
    cluster.kill(lost);
    act.wait_until_visible(|| !truth.replies(lost));
    act.expect_finding("node_unreachable", Subject::Node(lost));
    act.wait_until_visible(|| truth.is_flagged(lost));
    act.expect_finding("replicas_missing", Subject::Node(fed));
    act.wait_until_visible(|| truth.is_failed(lost));
    act.expect_finding("node_failed", Subject::Node(lost));
    allow_findings_after_replica_returns(&mut act);

    act.mark_repaired();
    cluster.start(lost);
    act.expect_clear(|| truth.is_healthy());

    let mut act = stage.measure("replica hung");
    cluster.stop(lost);
    act.wait_until_visible(|| !truth.replies(lost));
    let finding = act.expect_finding("node_unreachable", Subject::Node(lost));
    assert_eq!(evidence(&finding, "error_kind"), "timeout");
    act.wait_until_visible(|| truth.is_failed(lost));
    act.expect_finding("node_failed", Subject::Node(lost));
    act.expect_finding("replicas_missing", Subject::Node(fed));
    allow_findings_after_replica_returns(&mut act);

    act.mark_repaired();
    cluster.resume(lost);
    act.expect_clear(|| truth.is_healthy());

    let mut act = stage.measure("primary hung, its replica there");
    let hung = cluster.primary(2);
    let candidate = cluster.replica(2);
    cluster.stop(hung);
    act.wait_until_visible(|| !truth.replies(hung));
    act.expect_finding("node_unreachable", Subject::Node(hung));
    act.allow("slots_uncovered", "no node serves its slots until the replica is elected");

    act.wait_until_visible(|| truth.is_failed(hung));
    act.expect_finding("node_failed", Subject::Node(hung));
    act.wait_until_visible(|| truth.owns(candidate, 16383));
    act.expect_finding("failover_happened", Subject::Shard);
    act.expect_finding("replicas_missing", Subject::Node(candidate));
    allow_findings_after_failover(&mut act);

    act.mark_repaired();
    cluster.resume(hung);
    act.expect_clear(|| truth.is_healthy());

    let mut act = stage.measure("all nodes gone");
    for node in cluster.nodes() {
        cluster.kill(node);
    }
    act.wait_until_visible(|| cluster.nodes().iter().all(|node| !truth.replies(node)));
    act.expect_finding("cluster_unreachable", Subject::Whole);
    act.allow("node_unreachable", "nodes are killed and restarted one after the other");
    act.allow("view_incomplete", "meanwhile less than a majority replies");
    act.allow("address_lost", "a primary can start or stop between its own query and those of its peers");

    act.mark_repaired();
    for node in cluster.nodes() {
        cluster.start(node);
    }
    act.allow("slots_uncovered", "the first nodes that return do not see the others");
    act.allow("node_suspected", "peers flag a returned node until its first pong");
    act.allow("quorum_lost", "the first nodes that return are not connected yet");
    act.allow("replicas_missing", "every replica needs a full sync");
    act.allow("replica_link_down", "it starts once the replica knows the address of its primary");
    act.allow("failover_not_ready", "until then no replica can be promoted");
    act.expect_clear(|| truth.is_healthy());
}

/// Allows the findings that follow a failover until the old primary has returned as a replica.
fn allow_findings_after_failover(act: &mut Measurement<'_>) {
    act.allow("slot_maps_disagree", "node tables get the new owner one after the other");
    act.allow("ghost_nodes", "a failed primary without slots counts as a ghost node until it returns");
    act.allow("node_suspected", "its peers flag it for a moment after its return");
    act.allow("replica_link_down", "after its return it has to sync with the new primary");
    act.allow("failover_not_ready", "it cannot be promoted until it is in sync");
}

/// Allows the findings that follow the return of a replica.
fn allow_findings_after_replica_returns(act: &mut Measurement<'_>) {
    act.allow("failover_not_ready", "the only replica is flagged PFAIL, then has to sync");
    act.allow("node_suspected", "its peers flag it for a moment after its return");
    act.allow("replica_link_down", "it is connected again after a moment");
}

/// A primary that saves nothing restarts before its replica can take over, and the replica copies the empty data set.
pub(crate) fn without_persistence(table: &Results) {
    let cluster = Cluster::of(3, 1).node_timeout_ms(15_000).boot();
    let truth = ServerState::of(&[&cluster]);

    let primary = cluster.primary(0);
    let write_keys = || {
        for key in 0..100 {
            assert_eq!(cluster.cli(primary, &["SET", &format!("{{06S}}{key}"), "1"]), "OK");
        }
    };
    write_keys();
    let stage = WatchedClusters::watch_healthy(&cluster, table);

    let mut act = stage.measure("primary without persistence restarted within the node timeout");
    cluster.kill(primary);
    cluster.start(primary);
    act.wait_until_visible(|| cluster.cli(primary, &["DBSIZE"]) == "0");
    let finding = act.expect_finding("data_lost", Subject::Node(primary));
    assert_eq!(evidence(&finding, "keys_before"), "100");
    act.allow("node_unreachable", "it does not reply until it has started");
    act.allow("commands_refused", "it refuses commands for two seconds after its start");
    act.allow("replicas_missing", "its replica needs a full sync");
    act.allow("replica_link_down", "its replica needs a full sync");
    act.allow("failover_not_ready", "its replica needs a full sync");
    act.allow("node_suspected", "peers flag a returned node until its first pong");

    act.mark_repaired();
    await_that("clients can write", || cluster.cli(primary, &["SET", "{06S}0", "1"]) == "OK");
    write_keys();
    act.expect_clear(|| truth.is_healthy());
}

/// Faults of a cluster without replicas.
pub(crate) fn without_replicas(table: &Results) {
    let cluster = Cluster::of(3, 0).node_timeout_ms(2000).boot();
    let truth = ServerState::of(&[&cluster]);
    let stage = WatchedClusters::watch_healthy(&cluster, table);
    let first = cluster.primary(0);
    let second = cluster.primary(1);
    let third = cluster.primary(2);

    let mut act = stage.measure("primary killed, no replica");
    cluster.kill(third);
    act.wait_until_visible(|| !truth.replies(third));
    act.expect_finding("node_unreachable", Subject::Node(third));
    act.wait_until_visible(|| truth.is_flagged(third));
    act.expect_finding("slots_uncovered", Subject::Node(third));
    act.wait_until_visible(|| truth.is_failed(third));
    act.expect_finding("node_failed", Subject::Node(third));

    act.mark_repaired();
    cluster.start(third);
    act.allow("node_suspected", "a primary that was not replaced stays flagged for twice the node timeout");
    act.expect_clear(|| truth.is_healthy());

    let mut act = stage.measure("two of three voting primaries killed");
    cluster.kill(third);
    cluster.kill(second);
    act.wait_until_visible(|| !truth.replies(second) && !truth.replies(third));
    act.expect_finding("view_incomplete", Subject::Whole);
    act.expect_finding("node_unreachable", Subject::Node(second));
    act.wait_until_visible(|| truth.flags_node(first, second) && truth.flags_node(first, third));
    act.expect_finding("quorum_lost", Subject::Whole);
    act.allow("slots_uncovered", "no node serves their slots");

    act.mark_repaired();
    cluster.start(third);
    cluster.start(second);
    act.allow("node_suspected", "peers flag a returned node until its first pong");
    act.expect_clear(|| truth.is_healthy());

    let mut act = stage.measure("slot unassigned everywhere, full coverage");
    for node in cluster.nodes() {
        cluster.cli(node, &["CLUSTER", "DELSLOTS", "100"]);
    }
    let is_free = |node: &String| truth.rows(node).iter().all(|row| !row.slots.contains(&100));
    act.wait_until_visible(|| cluster.nodes().iter().all(is_free));
    let finding = act.expect_finding("slots_uncovered", Subject::Whole);
    assert_eq!(
        (evidence(&finding, "reason"), evidence(&finding, "slots")),
        ("unassigned".into(), "100".into())
    );
    act.allow("slot_maps_disagree", "nodes remove the slot one after the other");
    act.allow("nodes_unexpected", "until then their slot counts differ");

    act.mark_repaired();
    assert_eq!(cluster.cli(first, &["CLUSTER", "ADDSLOTS", "100"]), "OK");
    act.expect_clear(|| truth.is_healthy());
}

/// Plays faults without `cluster-require-full-coverage`. They need a cluster of their own, because the exporter reports a
/// setting that changes at the end of an outage as left behind.
pub(crate) fn without_full_coverage(table: &Results) {
    let cluster = Cluster::of(3, 0).node_timeout_ms(2000).boot();
    let truth = ServerState::of(&[&cluster]);
    let stage = WatchedClusters::watch_healthy(&cluster, table);
    let first = cluster.primary(0);
    let third = cluster.primary(2);

    let mut act = stage.measure("full coverage turned off on one node after the other");
    for node in cluster.nodes() {
        set(&cluster, node, "cluster-require-full-coverage", "no");
    }
    act.allow("config_drift", "the setting changes on one node after the other");

    act.mark_repaired();
    act.expect_clear(|| truth.is_healthy());

    let mut act = stage.measure("slot removed by its owner only, no full coverage");
    assert_eq!(cluster.cli(first, &["CLUSTER", "DELSLOTS", "100"]), "OK");
    act.wait_until_visible(|| !truth.owns(first, 100));
    act.expect_finding("slots_uncovered", Subject::Whole);
    act.expect_finding("slot_maps_disagree", Subject::Node(first));
    act.allow("nodes_unexpected", "the other nodes count one slot more");

    act.mark_repaired();
    assert_eq!(cluster.cli(first, &["CLUSTER", "ADDSLOTS", "100"]), "OK");
    act.expect_clear(|| truth.is_healthy());

    // Servers with this command also forward CLUSTER FORGET to their peers.
    if cluster.cli(first, &["CLUSTER", "MYSHARDID"]).len() == 40 {
        return skip("a server before 7.2, which forgets a node alone");
    }

    let mut act = stage.measure("one of three nodes forgotten by one");
    let gone = id(&cluster, third);
    assert_eq!(cluster.cli(first, &["CLUSTER", "FORGET", &gone]), "OK");
    act.wait_until_visible(|| truth.rows(first).len() == 2);
    act.expect_finding("membership_disagrees", Subject::Node(first));
    act.allow("slot_maps_disagree", "in its node table the slots of the missing node have no owner");
    act.allow("nodes_unexpected", "and do not count as assigned");

    act.mark_repaired();
    // Without CLUSTER MEET the node would ignore the forgotten one for a minute.
    cluster.meet(third);
    act.allow("ghost_nodes", "a handshake is in progress");
    act.expect_clear(|| truth.is_healthy());
}
