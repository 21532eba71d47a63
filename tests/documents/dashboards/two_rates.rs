//! The dashboards work if the series that no alert rule reads are scraped only every 30 s.

use serde_json::json;

use super::file::{Panel, all_dashboards, text};
use super::promql::{Query, seconds};
use crate::common::real_servers::available;
use crate::common::tools::run;

/// Four scrapes, as in `$__rate_interval`.
const SHORTEST_WINDOW_SECONDS: f64 = 120.0;

/// Grafana makes `$__rate_interval` at least four times as long as the min step of the query.
#[test]
fn every_window_has_four_slow_scrapes() {
    for dashboard in all_dashboards() {
        let targets = dashboard.data_panels().into_iter().flat_map(Panel::targets);
        let targets = targets.map(|target| (target, "interval"));
        for (query, key) in
            targets.chain(dashboard.annotations().iter().map(|annotation| (annotation, "step")))
        {
            let expr = text(&query["expr"]);
            assert!(!expr.contains("$__rate_interval") || query[key] == "$min_step", "no min step: {expr}");
            let selectors = Query::parse(expr).unwrap().selectors;
            for selector in &selectors {
                let Some(window) = selector.range.as_deref().and_then(seconds) else { continue };
                // A peak needs only two scrapes, because the query also reads the metric without this window.
                let has_fallback = selectors.iter().any(|other| {
                    other.metric == selector.metric
                        && matches!(other.range.as_deref(), None | Some("$__rate_interval"))
                });
                assert!(window >= SHORTEST_WINDOW_SECONDS / if has_fallback { 2.0 } else { 1.0 }, "{expr}");
            }
        }
    }
}

#[test]
fn min_step_is_set_only_with_two_rates() {
    if !available("promtool") {
        return;
    }
    let (every_scrape, every_sixth) = ("1+0x120", "1 _ _ _ _ _ ".repeat(20));
    let after_switch = format!("1+0x107 {}", "1 _ _ _ _ _ ".repeat(2));
    let (unset, set) =
        (json!({ "labels": "{}", "value": 1 }), json!({ "labels": "{step=\"30s\"}", "value": 1 }));
    let mut tests = Vec::new();
    for dashboard in all_dashboards() {
        let variable = dashboard.variables().iter().find(|variable| variable["name"] == "min_step").unwrap();
        let query = text(&variable["definition"]).replace("$job", "j").replace("$redis_cluster", "a");
        let expr = format!("1 + 0 * {}", query.strip_prefix("query_result").unwrap());
        // With remote write, the newest sample of one series can arrive before that of the other.
        for (other, wanted) in [
            (every_scrape, &unset),
            ("1+0x119", &unset),
            ("_", &unset),
            (&every_sixth, &set),
            (&after_switch, &set),
        ] {
            tests.push(json!({
                "interval": "5s",
                "input_series": [
                    { "series": "rediscluster_up{job='j',redis_cluster='a'}", "values": every_scrape },
                    { "series": "rediscluster_nodes_known{job='j',redis_cluster='a'}", "values": other.trim_end() },
                ],
                "promql_expr_test": [{ "expr": expr, "eval_time": "10m", "exp_samples": [wanted] }],
            }));
        }
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, json!({ "tests": tests }).to_string()).unwrap();
    run("promtool", &["test", "rules", file.path().to_str().unwrap()]);
}
