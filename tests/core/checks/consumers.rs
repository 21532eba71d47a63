//! What the exporter decides and writes, so that rules, templates and dashboards need not.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_output::metrics::{self, ExpositionFormat};

use common::samples::Samples;
use common::scenario::Analyzer;
use common::simulated_cluster::Cluster;

const PROBLEM: &str = "rediscluster_problem_start_timestamp_seconds";

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

pub(super) fn fail(mut cluster: Cluster, names: &[&str]) -> Cluster {
    for name in names {
        cluster = cluster.kill(name).seen_by_all(name, FailureFlag::Fail);
    }
    cluster
}

fn change_all(change: fn(Cluster, &str) -> Cluster) -> Cluster {
    let mut cluster = healthy();
    for name in cluster.names() {
        cluster = change(cluster, &name);
    }
    cluster
}

/// Polls the cluster of each phase as often as the phase states, five seconds apart.
pub(super) fn watch(phases: &[(usize, &Cluster)]) -> Vec<PollResult> {
    let mut analyzer = Analyzer::new();
    let mut results = Vec::new();

    for cluster in phases.iter().flat_map(|(polls, cluster)| vec![*cluster; *polls]) {
        let cluster = cluster.clone().later(Duration::from_secs(5 * results.len() as u64));
        results.push(analyzer.analyze_without_replays(&cluster.replies()));
    }

    results
}

pub(super) fn scrape(result: &PollResult, seconds_later: u64) -> Samples {
    let now = result.view.polled_at.plus(Duration::from_secs(seconds_later));
    Samples::parse(&metrics::encode(&[Arc::new(result.clone())], now, ExpositionFormat::PrometheusText))
        .unwrap()
}

#[test]
fn blind_exporter_reports_no_alert_as_clear() {
    let results = watch(&[(3, &healthy()), (40, &change_all(Cluster::hang))]);

    assert!(results[3..].iter().any(|result| !result.alerts.is_empty()));
    for result in &results[3..] {
        assert!(result.alerts.iter().all(|alert| alert.is_due), "{:#?}", result.alerts);
    }
}

#[test]
fn alert_that_has_expired_while_its_check_was_unknown_is_reported_as_ended() {
    let results =
        watch(&[(30, &fail(healthy(), &["r1"])), (125, &change_all(Cluster::hang)), (2, &healthy())]);

    let find = |result: &PollResult| {
        result
            .alerts
            .iter()
            .find(|it| it.check == "node_failed" && !it.place.node.is_empty())
            .map(|it| it.is_due)
    };

    assert_eq!([29, 100, 156].map(|poll| find(&results[poll])), [Some(true), None, Some(false)]);
}

#[test]
fn text_about_the_end_is_due_for_over_a_minute_and_outlasts_the_alert() {
    let open = healthy().setting("m1", "cluster-node-timeout", "500");
    let healthy = healthy();
    let once = [(800, &open), (80, &healthy)];
    let twice = [(800, &open), (8, &healthy), (2, &open), (80, &healthy)];

    for phases in [&once[..], &twice] {
        let results = watch(phases);

        let alerts = results[results.len() - 80..]
            .iter()
            .flat_map(|result| &result.alerts)
            .filter(|it| it.check == "config_risky");
        let ends = alerts.filter(|it| {
            it.message.as_ref().is_some_and(|it| it.headline.starts_with("Ended") && it.first_step.is_empty())
        });
        let (due, ended): (Vec<_>, Vec<_>) = ends.partition(|alert| alert.is_due);
        assert_eq!([due.len() * 5, ended.len() * 5], [65, 180]);
    }
}

#[test]
fn exporter_that_starts_in_an_outage_names_the_shard_alike_if_the_replies_allow_it() {
    let without_ids = change_all(|cluster, name| {
        cluster.refuse(name, CommandId::ShardId, "ERR unknown subcommand 'MYSHARDID'")
    });

    for (before, dead) in [
        (&without_ids, &["m1", "r1"][..]),
        (&without_ids, &["m2", "r2"]),
        (&without_ids, &["m1"]),
        (&healthy(), &["m1"]),
    ] {
        let [with_history, without] = [3, 0].map(|polls| {
            let last = watch(&[(polls, before), (10, &fail(before.clone(), dead))]).pop().unwrap();
            last.alerts.into_iter().find(|it| it.check == "slots_uncovered" && it.is_due).unwrap().place
        });

        assert_eq!(with_history, without, "{dead:?}");
    }
}

#[test]
fn verdict_and_view_tell_an_outage_from_a_blind_or_stale_exporter() {
    // The cluster, the age of the poll in seconds, and the values of `verdict`, `view_rank` and `nodes_down`.
    for (cluster, age, expected) in [
        (healthy(), 0, [Some(0.0), Some(6.0), Some(0.0)]),
        (healthy(), 60, [Some(3.0), Some(-1.0), None]),
        (fail(healthy(), &["r1"]), 0, [Some(2.0), Some(5.0), Some(1.0)]),
        (fail(healthy(), &["m1", "r1"]), 0, [Some(4.0), Some(4.0), Some(2.0)]),
        (change_all(Cluster::kill), 0, [Some(4.0), Some(0.5), Some(6.0)]),
        (change_all(Cluster::hang), 0, [Some(5.0), Some(0.0), None]),
    ] {
        let samples = scrape(&watch(&[(2, &healthy()), (4, &cluster)])[5], age);

        let values = ["verdict", "view_rank", "nodes_down"]
            .map(|name| samples.find(&format!("rediscluster_{name}"), &[]));
        assert_eq!(values, expected);

        let named_nodes = samples.iter().filter(|it| it.0 == "rediscluster_node_name_info").count();
        assert_eq!(named_nodes, if age == 0 { 6 } else { 0 });
    }
}

#[test]
fn problems_have_their_text_before_the_alert_is_due_and_causes_come_first() {
    let cluster = fail(healthy().setting("m2", "cluster-node-timeout", "9000"), &["m1", "r1"]);
    let results = watch(&[(2, &healthy()), (30, &cluster)]);

    assert!(results[3].alerts.iter().all(|alert| !alert.is_due));

    let samples = scrape(&results[3], 0);
    let read = |check, label| samples.label(PROBLEM, &[("check", check)], label);
    let positions = ["slots_uncovered", "node_failed", "config_drift"].map(|check| read(check, "position"));
    assert!(positions.is_sorted());
    assert!(read("slots_uncovered", "headline").contains("10.0.0.1:6379"));
    assert!(!read("slots_uncovered", "first_step").is_empty());
    assert_eq!(read("node_failed", "first_step"), "Follow the steps of slots_uncovered.");

    let find_start = |samples: &Samples| samples.value(PROBLEM, &[("check", "node_failed")]);
    assert_eq!(find_start(&samples), find_start(&scrape(&results[31], 0)));
}

#[test]
fn problem_with_changing_quantities_makes_few_series() {
    let clusters = Vec::from_iter(
        (0..360).map(|poll| healthy().info("m1", "connected_clients", &(9000 + poll).to_string())),
    );
    let results = watch(&Vec::from_iter(clusters.iter().map(|cluster| (1, cluster))));

    let problems =
        results.iter().flat_map(|result| &result.open_problems).filter(|it| it.check == "clients_near_limit");
    // There is one headline for each of the first ten minutes.
    assert_eq!(BTreeSet::from_iter(problems.map(|it| &it.message.headline)).len(), 10);
}

#[test]
fn limits_are_those_of_the_configuration() {
    let mut analyzer = Analyzer::new();
    let limits = &mut analyzer.setup.limits;
    limits.replication_lag_bytes = 7;
    limits.gossip_factor = 2.0;
    limits.fragmentation_bytes = 900_000_000;

    let samples = scrape(&analyzer.poll(&healthy()).0, 0);

    assert_eq!(samples.value("rediscluster_limit", &[("key", "replication_lag_bytes")]), 7.0);
    assert_eq!(samples.sum("rediscluster_node_memory_fragmentation_limit_bytes", &[]), 6.0 * 9e8);

    let limit = samples.value("rediscluster_bus_messages_limit_per_second", &[]);
    let expected = samples.value("rediscluster_bus_messages_expected_per_second", &[]);
    assert_eq!(limit, 2.0 * expected);
}
