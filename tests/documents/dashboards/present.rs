//! Rates show the present: a dead node has none, and a burst ends with its minute.

use std::collections::BTreeSet;

use itertools::Itertools;
use serde_json::{Value, json};

use super::evaluate::{run_cases, series};
use super::file::{Dashboard, all_dashboards};
use super::promql::Query;
use super::two_rates::has_fixed_step;

const SCRAPE_SECONDS: [u32; 4] = [5, 15, 30, 60];

/// The queries with the rate of a counter of a node, with the default intervals of Grafana. Those with a fixed step have longer windows.
fn list_rates() -> Vec<(String, String)> {
    let mut rates = Vec::new();
    for (at, query) in all_dashboards().iter().flat_map(Dashboard::queries) {
        if query.contains("rate(rediscluster_node_") && !has_fixed_step(&query) && query.contains("_total{") {
            let query = query
                .replace("$job", "j")
                .replace("$redis_cluster", "c")
                .replace("$redis_node", "n")
                .replace("$__rate_interval", "1m");
            rates.push((at, query));
        }
    }

    assert!(rates.len() > 30, "{rates:#?}");
    rates
}

/// Gives these values to all counters that the rates read. The gauges are 1.
fn build_input(values: &str) -> Vec<Value> {
    let mut metrics = BTreeSet::new();
    for (_, query) in list_rates() {
        metrics.extend(Query::parse(&query).unwrap().selectors.into_iter().map(|it| it.metric));
    }

    let mut input = Vec::new();
    for metric in metrics {
        let values = if metric.ends_with("_total") { values } else { "1x200" };
        input.push(series(
            metric.trim_start_matches("rediscluster_"),
            "redis_node='n',error='MOVED'",
            values,
        ));
    }
    input
}

fn expect_result(at: &str, query: &str, seconds: u32, has_result: bool) -> Value {
    let samples = if has_result { json!([{ "labels": "{}", "value": 1 }]) } else { json!([]) };
    json!({ "expr": format!("# {at}\ngroup({query})"), "eval_time": format!("{seconds}s"), "exp_samples": samples })
}

#[test]
fn dead_node_has_no_rate_after_75_seconds() {
    for (scrape, death) in SCRAPE_SECONDS.into_iter().cartesian_product([300, 330]) {
        let mut cases = Vec::new();
        for (at, query) in list_rates() {
            cases.push(expect_result(&at, &query, death - 1, true));
            for later in [75, 100, 150] {
                cases.push(expect_result(&at, &query, death + later, false));
            }
        }

        let input = build_input(&format!("0+100x{} stale", death / scrape));
        run_cases(&format!("{scrape}s"), &input, &cases);
    }
}

#[test]
fn requests_have_their_usual_rate_a_minute_after_a_burst() {
    for scrape in SCRAPE_SECONDS {
        let mut cases = Vec::new();
        for (at, query) in list_rates() {
            if query.contains("node_requests_total") {
                cases.push(expect_result(&at, &format!("round({query}) == 150"), 365, true));
            }
        }
        assert!(!cases.is_empty());

        let usual = 150 * scrape;
        let input = build_input(&format!("0+{usual}x{} 400000+{usual}x100", 300 / scrape - 1));
        run_cases(&format!("{scrape}s"), &input, &cases);
    }
}

#[test]
fn every_rate_rises_with_the_first_scrape_of_a_burst() {
    // The burst begins just after a whole minute.
    let input = build_input("5x20 1000+1000x20");

    let mut cases = Vec::new();
    for (at, query) in list_rates() {
        // promtool 2 loads samples only up to the last whole minute of any case.
        for (seconds, has_risen) in [(314, false), (315, true), (360, true)] {
            cases.push(expect_result(&at, &format!("({query}) > 0"), seconds, has_risen));
        }
    }

    run_cases("15s", &input, &cases);
}
