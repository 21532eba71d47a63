//! Runs every query of every dashboard on a real Prometheus that scrapes two exporters of the same real cluster. Each
//! query must be valid PromQL and return series, and two exporters must give the same series as one. So must two jobs that
//! scrape one set of series each.

use std::collections::{BTreeMap, BTreeSet};
use std::thread::sleep;
use std::time::Duration;

use serde_json::Value;

use super::file::{all_dashboards, list, text};
use super::scrape_intervals::is_about_events;
use common::application::Application;
use common::exporter::{CLUSTER, Exporter};
use common::prometheus::{Prometheus, get};
use common::real_servers::{Cluster, available, await_that, id, server};
use common::scrape_jobs::export_jobs;
use common::streams::fill_stream;

/// Parts of the locations of queries that can return nothing while the cluster is healthy.
const NEED_FAULT: [&str; 12] = [
    "stalls B",
    "stalls D",
    "Time left",
    "Findings",
    "What is wrong",
    "Firing checks B",
    "opology changes B",
    "Node availability B",
    "Nodes C",
    "Nodes D",
    "Node details B",
    "annotation",
];

/// Queries that need a state which this test does not cause, or a newer server. Other tests have their results.
const NEED_OTHER_STATE: [&str; 9] = [
    "cluster: What is wrong, and what to do first C",
    "fleet: Findings B",
    "node: Findings about this node B",
    "cluster: Commands by client A",
    "cluster: What is wrong, and what to do first Until",
    "cluster: Replication links B",
    "cluster: Commands failing B",
    "cluster: Commands failing C",
    "cluster: Checks with unknown result B",
];

const RULES: &str = "groups:\n  - name: test\n    rules:\n      - alert: NodeDown\n        \
     expr: max by (redis_cluster) (rediscluster_node_up == 0) + 1\n        labels: {priority: P1}\n";

/// Prometheus job of both exporters, and another job of one of them.
const JOB_OF_BOTH: &str = "redis-cluster";
const JOB_OF_ONE: &str = "one";

/// The value of `$job` for the jobs of `export --scrape split`, and for two such jobs that keep their own names on all series.
const SPLIT_JOBS: [&str; 2] = ["split", "plain|plain-other"];

/// The entries of `scrape_configs` for [`SPLIT_JOBS`], with shorter intervals.
fn build_split_jobs(targets: &[&str]) -> Vec<Value> {
    let exported = Value::from(export_jobs("split", targets)).to_string();
    let exported = exported.replace("\"5s\"", "\"1s\"").replace("\"30s\"", "\"3s\"");

    let [split, mut plain] = ["split", "plain"]
        .map(|name| serde_json::from_str::<Vec<Value>>(&exported.replace(JOB_OF_BOTH, name)).expect("JSON"));
    plain[1]["metric_relabel_configs"] = Value::Array(Vec::new());
    [split, plain].concat()
}

/// Replaces the variables of a query as Grafana does.
fn with_variables(expr: &str, job: &str, node: &str) -> String {
    // This Prometheus has no samples from a minute ago, and the test does not wait for half a minute.
    expr.replace("offset $__interval", "offset 5s")
        .replace("offset 1m", "offset 5s")
        .replace(":30s]", ":1s]")
        .replace("irate(", "rate(")
        .replace("[30d:1m]", "[5m:1s]")
        .replace("$__rate_interval", "5m")
        .replace("$__interval", "1m")
        .replace("$__range", "5m")
        .replace("$job", job)
        .replace("$redis_cluster", CLUSTER)
        .replace("$redis_node", node)
}

/// The labels of each series in the result; fails if the query is an error.
fn query_labels(prometheus: &Prometheus, expr: &str) -> BTreeSet<BTreeMap<String, String>> {
    let reply = prometheus.query(expr);
    let body = reply.split_once("\r\n\r\n").map_or("", |(_, body)| body);
    let json: Value = serde_json::from_str(body).unwrap_or_else(|error| panic!("{error}: {reply}\n{expr}"));
    assert_eq!(json["status"], "success", "{expr}: {json}");

    let series = list(&json["data"]["result"]).iter().map(|series| {
        let labels = series["metric"].as_object().expect("labels").iter();
        labels.map(|(label, value)| (label.clone(), text(value).to_owned())).collect()
    });
    series.collect()
}

/// Waits until each query returns series for at least one node; fails with the queries that return none.
fn wait_for_results(prometheus: &Prometheus, job: &str, queries: &[(String, String)], nodes: &[String]) {
    let has_result = |expr: &str| {
        // The time left of a migration is exported only while keys move.
        let is_brief = is_about_events(expr) || expr.contains("migration_remaining_seconds");
        let expr = if is_brief { &format!("max_over_time(({expr})[5m:1s])") } else { expr };
        nodes.iter().any(|node| !query_labels(prometheus, &with_variables(expr, job, node)).is_empty())
    };

    let mut left = queries.to_vec();
    for _ in 0..60 {
        left.retain(|(_, expr)| !has_result(expr));
        if left.is_empty() {
            return;
        }
        sleep(Duration::from_millis(500));
    }
    panic!("{job}: no result of: {left:#?}");
}

#[test]
fn every_query_returns_series_from_a_real_cluster() {
    if !available(&server()) || !available("prometheus") {
        return;
    }

    let cluster = Cluster::of(3, 1)
        .conf("maxmemory 256mb")
        .conf("enable-debug-command yes")
        .node_timeout_ms(2000)
        .boot();
    for node in cluster.nodes() {
        // Each node owns a third of these keys and rejects the others.
        for key in 0..20 {
            cluster.cli(node, &["SET", &format!("key:{key}"), "1"]);
        }
    }
    // This shard has no failover below. After one, Redis 7.0 does not know the lag of a group.
    fill_stream(&cluster, cluster.primary(2), "queue");
    let _application =
        Application::start(cluster.primary(2), &[&["SET", "a", "1"], &["GET", "a"], &["LPOP", "a"]]);

    let pair = [0, 1].map(|seed| {
        let seed = cluster.primary(seed);
        Exporter::with_file(&format!(
            "poll: {{slow_interval: 5s}}\n\
             clusters: [{{name: {CLUSTER}, seeds: ['{seed}'], client_stats: true, key_prefixes: true, watched_keys: [queue], watched_schedules: [delayed]}}]\n"
        ))
    });
    for exporter in &pair {
        exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(6.0));
    }

    let [first, second] = pair.each_ref().map(|exporter| &*exporter.address);
    let targets = [(JOB_OF_BOTH, first), (JOB_OF_BOTH, second), (JOB_OF_ONE, first)];
    let prometheus = Prometheus::with_rules_and_jobs(&targets, RULES, &build_split_jobs(&[first, second]));
    await_that("all targets are up", || prometheus.is_one("min(up) and count(up) == 11"));
    // Alerts about the exporter join `up` and `rediscluster_up`.
    assert!(prometheus.is_one("absent(up{job='split-other'} and on (job, instance) rediscluster_up)"));

    let mut queries: Vec<_> = all_dashboards().iter().flat_map(super::file::Dashboard::queries).collect();
    queries.retain(|(at, _)| !NEED_OTHER_STATE.contains(&&**at));
    let in_trouble = |at: &str| NEED_FAULT.iter().any(|word| at.contains(word));
    let healthy_queries: Vec<_> = queries.iter().filter(|(at, _)| !in_trouble(at)).cloned().collect();
    assert!(healthy_queries.len() > 150, "only {} queries", healthy_queries.len());

    wait_for_results(&prometheus, JOB_OF_BOTH, &healthy_queries, cluster.nodes());
    for job in [JOB_OF_BOTH].iter().chain(&SPLIT_JOBS) {
        assert_same_series(&prometheus, job, &healthy_queries, cluster.replica(0));
    }

    let mut scrapes = record_scrapes(&pair[0], 4);
    assert_eq!(cluster.cli(cluster.primary(2), &["DEBUG", "SLEEP", "0.7"]), "OK");
    assert_eq!(cluster.cli(cluster.replica(0), &["CLUSTER", "FAILOVER"]), "OK");
    cluster.kill(cluster.replica(1));
    move_one_of_three_keys(&cluster, &pair[0]);
    pair[0]
        .until("the speed is known", |s| s.find("rediscluster_migration_remaining_seconds", &[]).is_some());
    scrapes.extend(record_scrapes(&pair[0], 1));

    wait_for_results(&prometheus, JOB_OF_BOTH, &queries, cluster.nodes());
    scrapes.extend(record_scrapes(&pair[0], 1));

    let fault_queries: Vec<_> = queries.iter().filter(|(at, _)| in_trouble(at)).cloned().collect();
    for job in SPLIT_JOBS {
        wait_for_results(&prometheus, job, &fault_queries, cluster.nodes());
    }

    drop(prometheus);
    super::scrape_intervals::assert_all_have_data(&scrapes, &queries, cluster.nodes());
}

/// The metrics of an exporter after so many different polls.
fn record_scrapes(exporter: &Exporter, count: usize) -> Vec<String> {
    let mut scrapes = BTreeMap::new();
    await_that("the exporter polls", || {
        let text = get(&exporter.address, "/metrics", "*/*").unwrap();
        let polls = text.lines().find(|line| line.starts_with("rediscluster_exporter_polls_total")).unwrap();
        let polls: u64 = polls.rsplit(' ').next().unwrap().parse().unwrap();
        scrapes.insert(polls, text.split_once("\r\n\r\n").unwrap().1.to_owned());
        scrapes.len() == count
    });
    scrapes.into_values().collect()
}

/// Starts to move a slot from the third primary to the second, and stops half way.
fn move_one_of_three_keys(cluster: &Cluster, exporter: &Exporter) {
    let source = cluster.primary(1);
    let target = cluster.primary(2);
    for key in ["{c}1", "{c}2", "{c}3"] {
        assert_eq!(cluster.cli(source, &["SET", key, "1"]), "OK");
    }

    let slot = cluster.cli(source, &["CLUSTER", "KEYSLOT", "{c}1"]);
    let source_id = id(cluster, source);
    let target_id = id(cluster, target);
    assert_eq!(cluster.cli(target, &["CLUSTER", "SETSLOT", &slot, "IMPORTING", &source_id]), "OK");
    assert_eq!(cluster.cli(source, &["CLUSTER", "SETSLOT", &slot, "MIGRATING", &target_id]), "OK");

    exporter
        .until("the keys are counted", |s| s.find("rediscluster_migration_keys_remaining", &[]) == Some(3.0));
    let (host, port) = target.rsplit_once(':').expect("host:port");
    assert_eq!(cluster.cli(source, &["MIGRATE", host, port, "{c}1", "0", "5000"]), "OK");
}

/// Checks that two exporters of one cluster give the same series in `job` as one.
fn assert_same_series(prometheus: &Prometheus, job: &str, queries: &[(String, String)], node: &str) {
    let by_exporter = ["cluster: Poll", "cluster: Exporter"];
    for (at, expr) in queries.iter().filter(|(at, _)| !by_exporter.iter().any(|title| at.starts_with(title)))
    {
        // A series that only one scrape has seen must leave the window soon.
        let expr = &expr.replace("$__rate_interval", "15s");
        let ask = |job| query_labels(prometheus, &with_variables(expr, job, node));
        await_that(&format!("{at}: two exporters in {job} give the series of one"), || {
            ask(job) == ask(JOB_OF_ONE)
        });
    }
}
