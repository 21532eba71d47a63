//! A node that refuses some commands: only the metrics from these are missing.

use std::collections::BTreeSet;

use super::fault_test::{FaultBegins, FaultTest, Timing, reachable};
use common::fake_node::Fault;
use common::samples::Samples;
use common::simulated_cluster::Cluster;

/// Metrics from CLUSTER INFO, CLUSTER NODES and CLUSTER LINKS of the node.
const BY_CLUSTER: [&str; 12] = [
    "rediscluster_node_bus_links",
    "rediscluster_node_bus_links_closed_total",
    "rediscluster_node_bus_links_down",
    "rediscluster_node_bus_messages_received_total",
    "rediscluster_node_bus_messages_sent_total",
    "rediscluster_node_bus_send_buffer_allocated_bytes",
    "rediscluster_node_bus_send_buffer_used_bytes",
    "rediscluster_node_bus_send_buffer_used_max_bytes",
    "rediscluster_node_cluster_state_ok",
    "rediscluster_node_config_epoch",
    "rediscluster_node_known_nodes",
    "rediscluster_node_slots_owned",
];

/// Metrics from CONFIG GET.
const BY_CONFIG: [&str; 2] =
    ["rediscluster_node_cluster_node_timeout_seconds", "rediscluster_node_cluster_replica_priority"];

#[test]
fn without_the_right_for_config_a_node_is_up() {
    let mut test = FaultTest::start(Cluster::healthy(3, 1), "m1");
    let label = test.served.label("m1");
    let whole = test.names_of(&test.exporter.scrape(), "m1");
    let up = |s: &Samples, command_id| {
        s.find("rediscluster_node_probe_up", &[("redis_node", &*label), ("probe", command_id)])
    };
    let mut healthy = Timing::default();
    let mut during = Timing::default();
    test.update_data(&test.served.names(), &mut healthy, |_| true);

    test.set_fault(&["m1"], Fault::NoPerm(&["CONFIG"]), FaultBegins::OnOpenConnection);
    // CONFIG GET is a slow command: the refusal is seen when it is sent next, and remains while all others go on.
    for _ in 0..2 {
        let samples =
            test.update_data(&test.served.names(), &mut during, |s| up(s, "config_get") == Some(0.0));
        assert_eq!(reachable(&samples), 6.0);
        assert_eq!(samples.all("rediscluster_node_ask_error", &[]).count(), 0);
        for command_id in ["ping", "info", "cluster_info", "cluster_nodes", "cluster_links", "time"] {
            assert_eq!(up(&samples, command_id), None, "{command_id}");
        }
        assert_eq!(missing(&whole, &test.names_of(&samples, "m1")), BY_CONFIG);
    }

    test.report("without_config", &["up"], &healthy, &during);

    test.clear_fault(&["m1"], FaultBegins::OnNextConnection);
    test.assert_recovered(&mut Timing::default());
}

#[test]
fn without_the_right_for_cluster_a_node_is_denied() {
    metrics_from_info_remain(
        "without_cluster",
        Fault::NoPerm(&["CLUSTER"]),
        FaultBegins::OnOpenConnection,
        "denied",
    );
}

#[test]
fn without_cluster_mode_a_node_is_unsupported() {
    metrics_from_info_remain(
        "no_cluster_mode",
        Fault::Lacks("CLUSTER"),
        FaultBegins::OnNextConnection,
        "unsupported",
    );
}

fn metrics_from_info_remain(title: &str, fault: Fault, begins: FaultBegins, kind: &str) {
    let mut test = FaultTest::start(Cluster::healthy(3, 1), "m1");
    let whole = test.names_of(&test.exporter.scrape(), "m1");
    let others = test.others(&["m1"]);
    let mut healthy = Timing::default();
    let mut during = Timing::default();
    test.update_data(&test.served.names(), &mut healthy, |_| true);

    test.set_fault(&["m1"], fault, begins);
    for _ in 0..2 {
        test.update_data(&others, &mut during, |_| true);
    }

    let samples = during.until(&test.exporter, "the node is reported", |s| {
        test.is_down(s, "m1", &[kind]) && missing(&whole, &test.names_of(s, "m1")) == BY_CLUSTER
    });
    assert_eq!(reachable(&samples), 5.0);

    test.report(title, &[kind], &healthy, &during);

    test.clear_fault(&["m1"], begins);
    test.assert_recovered(&mut Timing::default());
}

fn missing(whole: &BTreeSet<String>, now: &BTreeSet<String>) -> Vec<String> {
    whole.difference(now).cloned().collect()
}
