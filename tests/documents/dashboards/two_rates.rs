//! The dashboards work if the series that no alert rule reads are scraped only every 30 s.

use serde_json::json;

use super::file::{Dashboard, Panel, all_dashboards, text};
use common::real_servers::available;
use common::tools::run;

/// Whether a query has the min step 30 s with any scrapes. These are the queries of histograms, and the hit rate of the cluster.
pub(super) fn has_fixed_step(query: &str) -> bool {
    query.contains("_bucket{") || query.starts_with("1 / (1 + sum(")
}

/// Grafana makes `$__rate_interval` at least four times as long as the min step of the query.
#[test]
fn every_window_follows_the_min_step() {
    for target in all_dashboards().iter().flat_map(Dashboard::data_panels).flat_map(Panel::targets) {
        let expr = text(&target["expr"]);
        if expr.contains("$__rate_interval") {
            assert_eq!(target["interval"], if has_fixed_step(expr) { "30s" } else { "$min_step" }, "{expr}");
        }
    }
}

#[test]
fn min_step_is_set_only_with_slow_scrapes() {
    if !available("promtool") {
        return;
    }

    let every_scrape = "1+0x120";
    let every_sixth = "1 _ _ _ _ _ ".repeat(20);
    let after_switch = format!("1+0x83 {}", "1 _ _ _ _ _ ".repeat(6));
    let unset = json!({ "labels": "{}", "value": 1 });
    let set = json!({ "labels": "{step=\"30s\"}", "value": 1 });

    let mut tests = Vec::new();
    for dashboard in all_dashboards() {
        let variable = dashboard.variables().iter().find(|variable| variable["name"] == "min_step").unwrap();
        let query = text(&variable["definition"]).replace("$job", "j").replace("$redis_cluster", "a");
        let expr = format!("1 + 0 * {}", query.strip_prefix("query_result").unwrap());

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
                    { "series": "rediscluster_nodes_reachable{job='j',redis_cluster='a'}", "values": other.trim_end() },
                ],
                "promql_expr_test": [{ "expr": expr, "eval_time": "10m", "exp_samples": [wanted] }],
            }));
        }
    }

    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, json!({ "tests": tests }).to_string()).unwrap();
    run("promtool", &["test", "rules", file.path().to_str().unwrap()]);
}
