//! Cut cluster buses with open client ports: a network partition, and a split brain with writes on both sides.

use super::bus::BusRelays;
use super::measurement::{Subject, evidence};
use super::results::Results;
use super::server_state::ServerState;
use super::watched_clusters::WatchedClusters;
use common::real_servers::set;
use common::real_servers::{Cluster, await_that};

pub(crate) fn scenario(table: &Results) {
    let cluster = Cluster::of(3, 1).node_timeout_ms(2000).boot();
    let truth = ServerState::of(&[&cluster]);
    let bus = BusRelays::start(&cluster);
    let stage = WatchedClusters::watch_healthy(&cluster, table);
    let cut = cluster.primary(0);
    let candidate = cluster.replica(0);

    // The replica is isolated together with its primary, so there is no failover.
    let mut act = stage.measure("partition without overlap");
    let inside = [cut, candidate];
    bus.isolate(&inside);
    let others: Vec<&String> =
        cluster.nodes().iter().filter(|node| !inside.contains(&node.as_str())).collect();
    let is_separated =
        |one: &str| others.iter().all(|other| truth.flags_node(one, other) && truth.flags_node(other, one));
    act.wait_until_visible(|| inside.iter().all(|one| is_separated(one)));
    act.expect_finding("partitioned", Subject::Whole);
    for node in inside {
        act.expect_finding("node_suspected", Subject::Node(node));
    }

    act.wait_until_visible(|| truth.is_failed(cut));
    act.expect_finding("node_failed", Subject::Node(cut));
    act.expect_finding("slots_uncovered", Subject::Node(cut));
    act.allow("failover_stalled", "its only replica is isolated too");
    act.allow(
        "failover_not_ready",
        "without the isolated primary, no replica can get two votes from other shards",
    );
    act.allow("gossip_rate_high", "nodes reconnect ten times a second to peers that they cannot reach");

    act.mark_repaired();
    bus.reconnect();
    act.expect_clear(|| truth.is_healthy());

    // The isolated primary does not notice: the majority has flagged it FAIL and promoted its replica by then.
    let mut act = stage.measure("true split brain");
    set(&cluster, cut, "cluster-node-timeout", "60000");
    act.wait_until_visible(|| {
        cluster.cli(cut, &["CONFIG", "GET", "cluster-node-timeout"]).ends_with("60000")
    });
    act.expect_finding("config_drift", Subject::Node(cut));

    bus.isolate(&[cut]);
    act.wait_until_visible(|| truth.is_failed(cut));
    act.expect_finding("node_failed", Subject::Node(cut));
    act.expect_finding("node_suspected", Subject::Node(cut));

    act.wait_until_visible(|| truth.owns(cut, 0) && truth.owns(candidate, 0));
    let finding = act.expect_finding("split_brain", Subject::Shard);
    assert_eq!((evidence(&finding, "winner"), evidence(&finding, "loser")), (candidate.into(), cut.into()));
    assert_eq!(evidence(&finding, "slots"), "0-5460");
    act.expect_finding("failover_happened", Subject::Shard);

    // The map of the isolated primary differs from the others only when they have heard of the promotion.
    act.wait_until_visible(|| others.iter().all(|other| truth.lists_as_owner(other, candidate, 0)));
    act.expect_finding("slot_maps_disagree", Subject::Node(cut));

    for side in [cut, candidate] {
        await_that("both sides accept writes", || cluster.cli(side, &["SET", "{06S}split", side]) == "OK");
    }
    act.allow("slots_uncovered", "until the election its slots are served on its own side only");
    act.allow("replicas_missing", "neither of the two has a replica");
    act.allow("gossip_rate_high", "nodes reconnect ten times a second to peers that they cannot reach");

    act.mark_repaired();
    bus.reconnect();
    set(&cluster, cut, "cluster-node-timeout", "2000");
    act.allow("replica_link_down", "the losing side needs a full sync");
    act.allow("failover_not_ready", "until then it cannot be promoted");
    act.expect_clear(|| truth.is_healthy());
    assert_eq!(
        cluster.cli(candidate, &["GET", "{06S}split"]),
        candidate,
        "the write of the majority side is lost"
    );
}
