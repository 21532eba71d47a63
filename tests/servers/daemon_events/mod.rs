//! The built program with simulated clusters, during reloads, panics and clock changes. Clusters that are not affected
//! must be polled as before.

mod clocks;
#[cfg(debug_assertions)]
mod panics;
mod reload;

use common::exporter::Exporter;
use common::samples::Samples;
use common::simulated_servers::{Fleet, Shape};

const CONNECTS: &str = "rediscluster_exporter_connects_total";
const POLLS: &str = "rediscluster_exporter_polls_total";
const REACHABLE: &str = "rediscluster_nodes_reachable";

/// Nodes of each simulated cluster, all of them primaries.
const NODES: usize = 3;

/// Starts this many simulated clusters.
fn start_clusters(clusters: usize) -> Fleet {
    Fleet::start(Shape { clusters, primaries: NODES, replicas: 0 }, 0).expect("free addresses")
}

/// The entry of a simulated cluster in `clusters:`. Its name ends with its number.
fn config_entry(fleet: &Fleet, cluster: usize) -> String {
    format!("  - {{name: c{cluster}, seeds: [\"{}\"]}}\n", fleet.address(cluster * NODES))
}

fn cluster_metric(samples: &Samples, metric: &str, cluster: &str) -> Option<f64> {
    samples.find(metric, &[("redis_cluster", cluster)])
}

/// Waits until every node of a cluster has replied.
fn wait_until_reachable(exporter: &Exporter, cluster: &str) -> Samples {
    exporter.until("all nodes reply", |s| cluster_metric(s, REACHABLE, cluster) == Some(3.0))
}

/// Waits until every node of the cluster has replied and its keys are counted: then no further connection is opened.
fn wait_until_keys_counted(exporter: &Exporter, cluster: &str) -> Samples {
    connected(exporter, cluster, 1)
}

/// Waits until every node has replied, and the cluster's `loops` poll loops have opened all their connections.
fn connected(exporter: &Exporter, cluster: &str, loops: u32) -> Samples {
    wait_until_reachable(exporter, cluster);
    let connects = f64::from(2 * loops) * NODES as f64;
    exporter.until("all connections were opened", |s| {
        cluster_metric(s, CONNECTS, cluster).is_some_and(|opened| opened >= connects)
    })
}

/// Waits for two more polls of a cluster.
fn wait_for_polls(exporter: &Exporter, cluster: &str) -> Samples {
    let before = cluster_metric(&exporter.scrape(), POLLS, cluster).expect("it is configured");
    exporter.until("two more polls", |s| {
        cluster_metric(s, POLLS, cluster).is_some_and(|polls| polls >= before + 2.0)
    })
}
