//! The calls and durations of each command in the whole cluster.

use std::sync::Arc;

use crate::checks::timeline::{Timeline, failed, restarted};
use common::analyzed_replies::samples;
use common::samples::Samples;
use common::simulated_cluster::Cluster;
use rce_cluster::parse::latency_histogram::{Bucket, CommandHistogram};

const CALLS: &str = "rediscluster_command_calls_total";
const DURATIONS: &str = "rediscluster_command_duration_seconds";

/// Sets the calls of a command on some nodes. Each call has taken 10 µs.
fn with_calls(mut cluster: Cluster, nodes: &[&str], command: &str, calls: u64) -> Cluster {
    let line = format!("calls={calls},usec={},rejected_calls=0,failed_calls=0", calls * 10);
    for node in nodes {
        cluster = cluster.info(node, &format!("cmdstat_{command}"), &line);
    }
    cluster
}

/// A cluster whose first shard has had 1000 writes before the exporter started, and a timeline that has polled it once.
fn start() -> (Cluster, Timeline) {
    let cluster = with_calls(Cluster::healthy(3, 1), &["m1", "r1"], "set", 1000);
    let mut timeline = Timeline::new();
    timeline.poll(&cluster, 1);
    (cluster, timeline)
}

/// Polls three times, so that new commands have left 0, and returns the metrics.
fn scrape(timeline: &mut Timeline, cluster: &Cluster) -> Samples {
    samples(&Arc::new(timeline.poll(cluster, 3).0))
}

fn count_calls(timeline: &mut Timeline, cluster: &Cluster, command: &str) -> f64 {
    scrape(timeline, cluster).value(CALLS, &[("command", command)])
}

/// Replies to LATENCY HISTOGRAM for SET, with the microseconds and the calls of each bucket.
fn add_histogram(timeline: &mut Timeline, cluster: &Cluster, node: &str, buckets: &[(u64, u64)]) {
    let buckets = buckets.iter().map(|&(max_micros, calls)| Bucket { max_micros, calls }).collect();
    let histogram = CommandHistogram { command: "set".to_owned(), buckets };
    timeline.analyzer.history.add_histograms(cluster.id(node), &[histogram]);
}

#[test]
fn writes_count_on_the_primary_and_reads_everywhere_and_monitoring_nowhere() {
    let (mut cluster, mut timeline) = start();
    for (command, calls) in
        [("set", 1100), ("get", 7), ("JSON.SET", 3), ("FT.SEARCH", 2), ("info", 50), ("replconf", 9)]
    {
        cluster = with_calls(cluster, &["m1", "r1"], command, calls);
    }

    let samples = scrape(&mut timeline, &cluster);

    let calls =
        Vec::from_iter(samples.all(CALLS, &[]).map(|(labels, calls)| (labels["command"].as_str(), calls)));
    assert_eq!(calls, [("FT.SEARCH", 4.0), ("JSON.SET", 3.0), ("get", 14.0), ("set", 100.0)]);
}

#[test]
fn writes_with_unusual_names_count_once() {
    let (mut cluster, mut timeline) = start();
    for command in ["VADD", "pfcount"] {
        cluster = with_calls(cluster, &["m1", "r1"], command, 500);
    }

    assert_eq!(scrape(&mut timeline, &cluster).sum(CALLS, &[]), 1000.0);
}

#[test]
fn new_command_begins_at_zero() {
    let (cluster, mut timeline) = start();
    let cluster = with_calls(cluster, &["m2"], "keys", 1);

    // The durations appear a poll after the calls, and need a whole period at zero, too.
    let polls = [(); 3].map(|()| samples(&Arc::new(timeline.poll(&cluster, 1).0)).value(CALLS, &[]));

    assert_eq!(polls, [0.0, 0.0, 1.0]);
}

#[test]
fn new_primary_reports_the_last_writes_of_a_dead_one() {
    let (cluster, mut timeline) = start();

    let cluster = with_calls(failed(cluster, "m1").promote("r1"), &["r1"], "set", 1080);

    assert_eq!(count_calls(&mut timeline, &cluster, "set"), 80.0);
}

#[test]
fn replica_that_has_missed_a_poll_repeats_no_writes_when_it_is_promoted() {
    let (cluster, mut timeline) = start();
    let cluster = with_calls(cluster, &["m1", "r1"], "set", 1050);
    timeline.poll(&cluster.clone().hide("r1"), 1);

    assert_eq!(count_calls(&mut timeline, &cluster.promote("r1"), "set"), 50.0);
}

#[test]
fn restarted_node_counts_from_zero_and_an_old_node_that_joins_from_its_first_reply() {
    let (cluster, mut timeline) = start();
    let cluster = with_calls(cluster, &["m1"], "set", 1100);
    timeline.poll(&cluster, 1);

    let cluster = with_calls(restarted(cluster, "m1", 0), &["m1"], "set", 2000);
    let cluster =
        with_calls(cluster.join("new").info("new", "uptime_in_seconds", "9000"), &["new"], "set", 70_000);

    assert_eq!(count_calls(&mut timeline, &cluster, "set"), 2100.0);
}

#[test]
fn cheapest_commands_beyond_the_limit_are_other() {
    let (mut cluster, mut timeline) = start();
    for number in 1..=600 {
        cluster = with_calls(cluster, &["m2"], &format!("module.get{number}"), number);
    }

    let samples = scrape(&mut timeline, &cluster);

    assert_eq!(samples.all(CALLS, &[]).count(), 65);
    assert_eq!(samples.sum(CALLS, &[]), 600.0 * 601.0 / 2.0);
    assert_eq!(samples.value(CALLS, &[("command", "module.get600")]), 600.0);
}

#[test]
fn only_the_growth_of_a_histogram_counts_and_its_gaps_are_filled() {
    let (cluster, mut timeline) = start();
    add_histogram(&mut timeline, &cluster, "m1", &[(2, 400), (16_908, 600)]);
    let cluster = with_calls(with_calls(cluster, &["m1", "r1"], "set", 1090), &["m2"], "set", 10);
    timeline.poll(&cluster, 1);
    assert!(timeline.analyzer.history.list_unread_histograms(cluster.id("r1")).is_empty());

    add_histogram(&mut timeline, &cluster, "m1", &[(2, 480), (4, 10), (16_908, 600)]);
    add_histogram(&mut timeline, &cluster, "m2", &[(2113, 9), (1_082_130, 1)]);

    let samples = scrape(&mut timeline, &cluster);
    let above =
        ["8e-06", "0.001056", "0.002113", "0.541065"].map(|bound| samples.count_above(DURATIONS, &[], bound));
    assert_eq!(above, [10.0, 10.0, 1.0, 1.0]);
    assert_eq!(samples.value(&format!("{DURATIONS}_count"), &[]), 100.0);
    assert!((samples.value(&format!("{DURATIONS}_sum"), &[]) - 0.001).abs() < 1e-9);
}

#[test]
fn histogram_of_a_new_primary_is_scaled_to_the_calls_that_count() {
    let (cluster, mut timeline) = start();
    let cluster = with_calls(cluster.promote("r1"), &["m1", "r1"], "set", 1100);
    timeline.poll(&cluster, 1);

    add_histogram(&mut timeline, &cluster, "r1", &[(2, 990), (4227, 110)]);

    let samples = scrape(&mut timeline, &cluster);
    assert_eq!(samples.value(&format!("{DURATIONS}_count"), &[]), 100.0);
    assert_eq!(samples.count_above(DURATIONS, &[], "0.001056"), 10.0);
}

#[test]
fn calls_that_are_in_no_bucket_do_not_raise_the_mean() {
    let (cluster, mut timeline) = start();
    add_histogram(&mut timeline, &cluster, "m1", &[(16, 10)]);
    let cluster = with_calls(cluster, &["m1", "r1"], "set", 2000);
    timeline.poll(&cluster, 1);

    add_histogram(&mut timeline, &cluster, "m1", &[(16, 20)]);

    let samples = scrape(&mut timeline, &cluster);
    assert_eq!(samples.value(&format!("{DURATIONS}_count"), &[]), 10.0);
    assert!((samples.value(&format!("{DURATIONS}_sum"), &[]) - 0.000_1).abs() < 1e-9);
}
