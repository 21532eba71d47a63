//! Nodes that die, hang and return: only they are affected, and nothing remains once they are healthy again.

use common::exporter::Exporter;
use common::real_servers::{Cluster, available, server};

const NODE_METRICS: [&str; 3] = [
    "rediscluster_node_memory_used_bytes",
    "rediscluster_node_info",
    "rediscluster_node_replication_offset_bytes",
];

#[test]
fn failover_is_reported_and_the_old_primary_returns() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).node_timeout_ms(2000).boot();
    let dead = cluster.primary(0);
    let candidate = cluster.replica(0);
    // The only seed is the node that dies: afterwards the exporter must use the addresses that it has learnt.
    let exporter = Exporter::start(&[dead]);
    let before =
        exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(6.0));
    assert_eq!(before.value("rediscluster_failovers_total", &[]), 0.0);
    assert_eq!(before.label("rediscluster_node_info", &[("redis_node", candidate)], "role"), "replica");

    cluster.kill(dead);
    let down = [("redis_node", dead)];
    let samples =
        exporter.until("the dead node is down", |s| s.find("rediscluster_node_up", &down) == Some(0.0));
    assert_eq!(
        samples.value("rediscluster_node_ask_error", &[("redis_node", dead), ("error", "connect")]),
        1.0
    );
    for name in NODE_METRICS {
        assert_eq!(samples.find(name, &down), None, "{name}");
    }

    let promoted = [("redis_node", candidate), ("role", "primary")];
    let samples = exporter.until("the replica is primary and owns the slots", |s| {
        s.find("rediscluster_node_info", &promoted).is_some()
            && s.find("rediscluster_slots_covered", &[]) == Some(16384.0)
    });
    assert!(samples.value("rediscluster_failovers_total", &[]) >= 1.0);
    assert_eq!(samples.value("rediscluster_node_slots_owned", &[("redis_node", candidate)]), 5461.0);
    assert_eq!(samples.value("rediscluster_slots_contested", &[]), 0.0);
    assert_eq!(samples.value("rediscluster_nodes_reachable", &[]), 5.0);
    assert_eq!(samples.value("rediscluster_nodes_known", &[]), 6.0);
    assert_eq!(samples.value("rediscluster_node_up", &down), 0.0);

    cluster.start(dead);
    let demoted = [("redis_node", dead), ("role", "replica")];
    let samples = exporter.until("the old primary is a replica, and no peer flags it", |s| {
        s.find("rediscluster_node_info", &demoted).is_some()
            && s.find("rediscluster_node_suspected_by", &down) == Some(0.0)
    });
    assert_eq!(samples.value("rediscluster_node_up", &down), 1.0);
    assert_eq!(samples.value("rediscluster_nodes_reachable", &[]), 6.0);
    assert_eq!(samples.all("rediscluster_node_ask_error", &[]).count(), 0);
}

#[test]
fn hung_node_does_not_affect_others() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).boot();
    let exporter = Exporter::start(&[cluster.primary(0)]);
    exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(6.0));

    let hung = cluster.replica(1);
    let labels = [("redis_node", hung)];
    cluster.stop(hung);
    let timed_out = [("redis_node", hung), ("error", "timeout")];
    let samples = exporter.until("the hung node is reported", |s| {
        s.find("rediscluster_node_ask_error", &timed_out) == Some(1.0)
    });
    assert_eq!(samples.value("rediscluster_node_up", &labels), 0.0);
    for name in NODE_METRICS {
        assert_eq!(samples.find(name, &labels), None, "{name}");
    }

    let samples = exporter.fresh();
    assert_eq!(samples.value("rediscluster_nodes_reachable", &[]), 5.0);
    for node in cluster.nodes().iter().filter(|node| *node != hung) {
        assert_eq!(samples.value("rediscluster_node_up", &[("redis_node", node)]), 1.0);
    }

    cluster.resume(hung);
    let samples = exporter.until("the node replies, and no peer flags it", |s| {
        s.find("rediscluster_node_up", &labels) == Some(1.0)
            && s.find("rediscluster_node_suspected_by", &labels) == Some(0.0)
    });
    assert_eq!(samples.all("rediscluster_node_ask_error", &[]).count(), 0);
    for name in NODE_METRICS {
        assert!(samples.find(name, &labels).is_some(), "{name}");
    }
}
