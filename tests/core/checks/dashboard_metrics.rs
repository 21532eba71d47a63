//! The metrics behind the tables, the tiles and the limits of the dashboards.

use std::collections::BTreeSet;

use super::consumers::{fail, scrape, watch};
use super::polls::healthy;
use common::samples::Samples;
use common::scenario::Analyzer;
use common::simulated_cluster::Cluster;

const PROBLEM: &str = "rediscluster_problem_start_timestamp_seconds";
const NODE_FINDING: &str = "rediscluster_node_finding_start_timestamp_seconds";

fn scrape_fault(cluster: &Cluster) -> Samples {
    scrape(&watch(&[(2, &healthy()), (16, cluster)])[17], 0)
}

fn split_brain() -> Cluster {
    healthy().claims("r1", 0..=5460)
}

/// The values of a label in all series of a metric.
fn list_values<'a>(samples: &'a Samples, metric: &str, label: &str) -> Vec<&'a str> {
    let labels = samples.iter().filter(|(name, ..)| *name == metric).flat_map(|(_, labels, _)| labels);
    labels.filter(|(key, _)| *key == label).map(|(_, value)| value.as_str()).collect()
}

#[test]
fn dead_shard_is_one_problem_with_consequences() {
    let samples = scrape_fault(&fail(healthy(), &["m1", "r1"]));

    assert_eq!(samples.label(PROBLEM, &[("check", "slots_uncovered")], "position"), "01");
    assert!(samples.label(PROBLEM, &[("check", "node_failed")], "position").starts_with("01."));

    let of_replica = [("redis_node", "10.0.0.4:6379"), ("position", "01")];
    assert_eq!(samples.label(NODE_FINDING, &of_replica, "check"), "slots_uncovered");
}

#[test]
fn lag_beyond_both_limits_is_one_finding_of_the_replica() {
    let lagging = healthy().offset("m1", 900_000_000).offset("r1", 800_000_000);
    let samples = scrape(&Analyzer::new().poll(&lagging).0, 0);

    let checks = list_values(&samples, NODE_FINDING, "check");
    assert!(checks.contains(&"replication_lag_critical"), "{checks:?}");
    assert!(!checks.contains(&"replication_lag"), "{checks:?}");
}

#[test]
fn first_step_has_its_commands_without_backticks() {
    let samples = scrape_fault(&healthy().info("m1", "connected_clients", "9500"));

    let steps = list_values(&samples, PROBLEM, "first_step").concat();
    assert!(steps.contains("redis-cli"), "{steps}");
    assert!(!steps.contains('`'), "{steps}");
}

#[test]
fn split_brain_is_the_first_finding_of_both_primaries() {
    let samples = scrape_fault(&split_brain());

    for node in ["10.0.0.1:6379", "10.0.0.4:6379"] {
        let first = [("redis_node", node), ("position", "01")];
        assert_eq!(samples.label(NODE_FINDING, &first, "check"), "split_brain");
    }
}

#[test]
fn each_node_has_its_own_headline_until_they_are_too_many() {
    let mut cluster = Cluster::healthy(105, 1);
    for name in cluster.names() {
        cluster = cluster.info(&name, "connected_clients", "9500");
    }
    let samples = scrape(&watch(&[(1, &cluster)])[0], 0);

    assert_eq!(list_values(&samples, NODE_FINDING, "position"), ["01"; 210]);
    assert_eq!(BTreeSet::from_iter(list_values(&samples, NODE_FINDING, "headline")).len(), 201);
}

#[test]
fn headline_of_a_node_follows_its_quantities_only_for_ten_minutes() {
    let clusters = Vec::from_iter(
        (9000..9200).map(|clients| healthy().info("m1", "connected_clients", &clients.to_string())),
    );
    let results = watch(&Vec::from_iter(clusters.iter().map(|cluster| (1, cluster))));

    let mut headlines = BTreeSet::new();
    for result in &results {
        let samples = scrape(result, 0);
        if samples.find(NODE_FINDING, &[("check", "clients_near_limit")]).is_some() {
            headlines.insert(samples.label(NODE_FINDING, &[("check", "clients_near_limit")], "headline"));
        }
    }
    assert_eq!(headlines.len(), 10);
}

#[test]
fn harm_is_uncounted_only_while_no_request_fails() {
    for (cluster, harm) in [(healthy(), 0.0), (split_brain(), 2.0), (fail(healthy(), &["m1", "r1"]), 0.0)] {
        assert_eq!(scrape_fault(&cluster).value("rediscluster_uncounted_harm", &[]), harm);
    }
}

#[test]
fn limit_of_a_replica_is_where_its_first_check_fires() {
    let roomy = healthy().info("m1", "repl_backlog_size", "1000000000");
    let small_buffer = roomy.clone().setting("m1", "client-output-buffer-limit", "slave 0 4000000 60");

    for (cluster, limit) in [(healthy(), 524_288), (roomy, 10_000_000), (small_buffer, 2_000_000)] {
        for lag in [limit, limit + 1] {
            let lagging = cluster.clone().offset("m1", 900_000_000).offset("r1", 900_000_000 - lag);
            let checked = Analyzer::new().poll(&lagging);

            let drawn = scrape(&checked.0, 0)
                .value("rediscluster_node_replication_lag_limit_bytes", &[("redis_node", "10.0.0.4:6379")]);
            assert_eq!(drawn, limit as f64);

            let firing = checked.firing_of(&["replication_lag", "replication_lag_critical"]);
            assert_eq!(firing.is_empty(), lag == limit, "{lag}");
        }
    }
}
