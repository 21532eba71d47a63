//! Every query of the dashboards and of the documents has a result with scrapes every 5, 15, 30 and 60 seconds. promtool gets the recorded
//! scrapes of a real exporter, one for each minute.

use std::collections::BTreeMap;

use itertools::Itertools;
use serde_json::{Value, json};

use super::evaluate::{assert_sums, run_cases, series};
use super::two_rates::has_fixed_step;
use common::exporter::CLUSTER;
use common::tools::files;

/// What the documents read of Prometheus itself, and of a P1.
const OTHER_SERIES: &str = r#"scrape_samples_scraped{} 100
ALERTS{redis_cluster="CLUSTER",alertname="RedisClusterX",priority="P1",alertstate="firing"} 1
rediscluster_check_firing{redis_cluster="CLUSTER",check="x",severity="P1"} 1"#;

/// Whether a query has a result only in the step of an event.
pub(super) fn is_about_events(query: &str) -> bool {
    query.contains("offset $__interval")
}

/// The queries in the blocks of PromQL, and the rates within the text. The page about redis_exporter quotes queries of others.
fn list_documented_queries() -> Vec<String> {
    let mut queries = Vec::new();
    for path in files("docs").iter().filter(|path| path.ends_with(".md")) {
        let text = std::fs::read_to_string(format!("{}/{path}", env!("CARGO_MANIFEST_DIR"))).unwrap();
        for block in text.split("```promql\n").skip(1) {
            queries.extend(block.split("```").next().unwrap().split("\n\n").map(str::to_owned));
        }

        let rates = text.split('`').filter(|code| code.starts_with("rate(rediscluster_"));
        queries.extend(rates.map(|code| format!("max by (redis_cluster) ({code})")));
    }

    assert!(queries.len() > 10, "{queries:#?}");
    queries
}

/// The series of a pair of exporters, and those of a single exporter for an equal cluster `alone`.
fn build_input(scrapes: &[String], per_minute: usize) -> Vec<Value> {
    let others = OTHER_SERIES.replace("CLUSTER", CLUSTER);
    let mut values = BTreeMap::new();
    for (minute, scrape) in scrapes.iter().enumerate() {
        for line in scrape.lines().chain(others.lines()).filter(|line| !line.starts_with('#')) {
            let (name, value) = line.rsplit_once(' ').unwrap();
            values.entry(name).or_insert_with(|| vec!["stale"; scrapes.len()])[minute] = value;
        }
    }

    let mut input = Vec::new();
    for (name, values) in values {
        let values = values.iter().flat_map(|value| vec![value; per_minute]).join(" ");
        let (metric, labels) = name.split_once('{').unwrap_or((name, "}"));

        // Prometheus has one alert for both exporters of a pair.
        let exporters = [("a", CLUSTER), ("b", CLUSTER), ("c", "alone")];
        let exporters = if metric == "ALERTS" { &exporters[1..] } else { &exporters[..] };
        for (instance, cluster) in exporters {
            let labels =
                labels.replace(&format!("redis_cluster={CLUSTER:?}"), &format!("redis_cluster={cluster:?}"));
            input.push(json!({ "series": format!("{metric}{{job='redis-cluster',instance='{instance}',{labels}"), "values": values }));
        }
    }

    input.push(json!({ "series": "up{job='redis-cluster',instance='a'}", "values": "1x100" }));
    input
}

/// Replaces the variables as Grafana does for a data source with its defaults, even if it ignores `$min_step`.
fn fill_in(query: &str, node: &str) -> String {
    let window = if has_fixed_step(query) { "2m" } else { "1m" };
    query
        .replace("$__rate_interval", window)
        .replace("$__interval", "15s")
        .replace("$__range", "1h")
        .replace("$job", ".+")
        .replace("$redis_cluster", CLUSTER)
        .replace("$redis_node", node)
}

/// `scrapes` has four minutes of a healthy cluster, and two with faults.
pub(super) fn assert_all_have_data(scrapes: &[String], queries: &[(String, String)], nodes: &[String]) {
    let mut conditions = Vec::new();
    for (at, query) in queries {
        // Annotations have a step of their own.
        let query = &query.replace("[$__interval]", "[1m]");
        // A ratio or a quantile has no value without requests, and the last two recorded scrapes can have the same counters.
        let needs_events = query.contains(") >= 0") || query.contains("node_stalls_total");
        let is_brief = needs_events || is_about_events(query) || at.contains("Time left");
        let query = if is_brief { &format!("max_over_time(({query})[5m:15s])") } else { query };

        let of_any_node =
            nodes.iter().map(|node| format!("group({})", fill_in(query, node))).dedup().join(" or ");
        conditions.push(format!("# {at}\n{of_any_node}"));
    }

    for query in list_documented_queries() {
        // The pair and the single exporter give the same sum.
        let all = query.replace("topk(5,", "topk(100,");
        // The quantile of a histogram that has not grown is NaN.
        conditions.push(format!("group(stddev(sum by (redis_cluster) (({all}) > -Inf)) < 0.001)"));
    }

    let mut cases = Vec::new();
    for (condition, time) in conditions.iter().cartesian_product(["5m1s", "5m44s"]) {
        // promtool allows 10000 samples, and counts a constant once for each step.
        let expr = condition.replace("[30d:1m]", "[1h:1m]");
        cases.push(
            json!({ "expr": expr, "eval_time": time, "exp_samples": [{ "labels": "{}", "value": 1 }] }),
        );
    }

    for seconds in [5, 15, 30, 60] {
        run_cases(&format!("{seconds}s"), &build_input(scrapes, 60 / seconds), &cases);
    }
}

#[test]
fn documented_availability_has_the_whole_outage_that_only_one_exporter_has_seen() {
    const STEP: u64 = 16384 * 15;
    let query =
        list_documented_queries().into_iter().find(|it| it.starts_with("# The availability")).unwrap();

    // No slot is served for 6 of 60 minutes, and the second exporter is down for that time.
    let input = [
        series("slots_observed_seconds_total", "instance='a'", format!("0+{STEP}x240")),
        series("slots_unserved_seconds_total", "instance='a'", format!("0x199 0+{STEP}x24 {}x15", 24 * STEP)),
        series("slots_observed_seconds_total", "instance='b'", format!("0+{STEP}x199 _x25 0+{STEP}x15")),
        series("slots_unserved_seconds_total", "instance='b'", "0x199 _x25 0x15"),
    ];

    assert_sums(&format!("round(100 * ({query}))"), "", &input, "1h", &[("", 90.0)]);
}
