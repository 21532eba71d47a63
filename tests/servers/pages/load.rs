//! The load of the shards, and the share of it that fails.

use std::collections::BTreeMap;

use super::site::{CLUSTER_PAGE, INTERVAL, Site, assert_contains, assert_lacks, fail_nodes};
use common::simulated_cluster::Cluster;

/// The calls per second of one command on one node.
struct Rate {
    node: String,
    command: &'static str,
    per_second: u64,
}

fn rate(shard: u16, command: &'static str, per_second: u64) -> Rate {
    Rate { node: format!("m{shard}"), command, per_second }
}

/// The calls that the nodes have counted so far, by node and command.
#[derive(Default)]
struct Calls(BTreeMap<(String, &'static str), u64>);

impl Calls {
    /// Polls a cluster while its nodes get calls at these rates. Each call takes a microsecond.
    fn poll(&mut self, site: &mut Site, cluster: &Cluster, rates: &[Rate], polls: usize) {
        for _ in 0..polls {
            for rate in rates {
                let count = self.0.entry((rate.node.clone(), rate.command)).or_default();
                *count += rate.per_second * INTERVAL.as_secs();
            }
            site.poll(&self.write_into(cluster.clone()), 1);
        }
    }

    fn write_into(&self, mut cluster: Cluster) -> Cluster {
        for node in cluster.names() {
            let total: u64 =
                self.0.iter().filter(|((name, _), _)| *name == node).map(|(_, count)| count).sum();
            cluster = cluster.info(&node, "total_commands_processed", &total.to_string());
            cluster = cluster.info(&node, "cmdstat_info", "calls=1,usec=1,rejected_calls=0,failed_calls=0");
        }

        for ((node, command), count) in &self.0 {
            let counts = format!("calls={count},usec={count},rejected_calls=0,failed_calls=0");
            cluster = cluster.info(node, &format!("cmdstat_{command}"), &counts);
        }
        cluster
    }
}

#[test]
fn shard_with_most_of_the_present_traffic_comes_before_those_with_an_earlier_burst() {
    let Some(mut site) = Site::start() else { return };
    let cluster = Cluster::healthy(10, 1);
    let mut calls = Calls::default();
    let burst = Vec::from_iter((1..=9).map(|shard| rate(shard, "get", 5000)));
    calls.poll(&mut site, &cluster, &burst, 6);

    let mut present = Vec::from_iter((1..=9).map(|shard| rate(shard, "get", 10)));
    present.push(rate(10, "get", 810));
    calls.poll(&mut site, &cluster, &present, 12);
    site.open(CLUSTER_PAGE);

    assert_contains(&site.list_texts(".load tbody tr")[0], "810/s");
    site.audit("load", "#load");
}

#[test]
fn most_time_leaves_out_the_reads_of_watched_keys() {
    let Some(mut site) = Site::start() else { return };
    let own_reads = [("asking", 40), ("type", 20), ("xlen", 10), ("xinfo|groups", 10)];
    let mut rates = Vec::from_iter(own_reads.map(|(command, per_second)| rate(1, command, per_second)));
    rates.push(rate(1, "get", 1));
    rates.push(rate(1, "llen", 500));

    Calls::default().poll(&mut site, &Cluster::healthy(3, 1), &rates, 8);
    site.open(CLUSTER_PAGE);

    assert_eq!(site.list_texts(".load tbody tr:first-child td:last-child bdi"), ["LLEN", "GET"]);
}

#[test]
fn idle_dead_shard_is_described_by_its_slots() {
    let Some(mut site) = Site::start() else { return };
    let mut cluster = Cluster::healthy(3, 1);
    for node in cluster.names() {
        cluster = cluster.setting(&node, "cluster-require-full-coverage", "no");
        cluster = cluster.cluster_info(&node, "cluster_state", "ok");
    }
    let mut calls = Calls::default();
    let rates = [rate(2, "get", 100), rate(3, "get", 100)];
    calls.poll(&mut site, &cluster, &rates, 20);

    calls.poll(&mut site, &fail_nodes(cluster, &["m1", "r1"]), &rates, 3);
    site.open(CLUSTER_PAGE);

    assert_lacks(&site.browser.text("main"), "0 % of commands");
    assert_contains(&site.browser.text("#verdict"), "Commands on 33 % of the slots fail");
    site.audit("idle-dead-shard", "body");
}
