//! Evaluates the queries of the dashboards on given series with promtool.

use std::process::Command;

use serde_json::{Value, json};

use super::file::{Dashboard, all_dashboards};
use common::real_servers::available;
use common::tools::program_name;

/// A series of the cluster `c`. Its values have the notation of promtool, and are 15 s apart.
pub(super) fn series(metric: &str, labels: &str, values: impl std::fmt::Display) -> Value {
    json!({"series": format!(r#"rediscluster_{metric}{{job="j",redis_cluster="c",{labels}}}"#), "values": values.to_string()})
}

/// The query at `location` for the node `n`, in a graph with steps of 30 minutes.
pub(super) fn find_query(location: &str) -> String {
    let mut queries = all_dashboards().iter().flat_map(Dashboard::queries);
    let (_, query) = queries.find(|(at, _)| at == location).unwrap_or_else(|| panic!("no query {location}"));
    query
        .replace("$job", ".+")
        .replace("$redis_cluster", "c")
        .replace("$redis_node", "n")
        .replace("$__interval", "30m")
        .replace("$__rate_interval", "30m15s")
        // promtool allows 10000 samples, and counts a constant once for each step.
        .replace("[30d:1m]", "[12h:1m]")
        .replace("$__range", "1h")
}

/// Checks the rows of a query at a time: their `label`, and the sum of the values with it.
pub(super) fn assert_sums(query: &str, label: &str, input: &[Value], time: &str, rows: &[(&str, f64)]) {
    let samples = rows.iter().map(|(text, value)| {
        let labels = if text.is_empty() { "{}".to_owned() } else { format!("{{{label}={text:?}}}") };
        json!({"labels": labels, "value": value})
    });
    let expr = format!("sum by ({label}) ({query})");
    let case = json!({"expr": expr, "eval_time": time, "exp_samples": Value::from_iter(samples)});

    run_cases("15s", input, &[case]);
}

/// Checks the highest value of each query at a time, to three decimals. `None` is an empty result.
pub(super) fn assert_values(input: &[Value], time: &str, expected: &[(&str, Option<f64>)]) {
    let mut cases = Vec::new();
    for (location, value) in expected {
        let expr = format!("# {location}\nround(1000 * max({}))", find_query(location));
        let sample = value.map(|value| json!({"labels": "{}", "value": (1000.0 * value).round()}));
        cases.push(json!({"expr": expr, "eval_time": time, "exp_samples": Value::from_iter(sample)}));
    }

    run_cases("15s", input, &cases);
}

pub(super) fn run_cases(interval: &str, input: &[Value], cases: &[Value]) {
    let promtool = program_name("RCE_PROMTOOL", "promtool");
    if !available(&promtool) {
        return;
    }

    let tests = json!({"tests": [{"interval": interval, "input_series": input, "promql_expr_test": cases}]});
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, tests.to_string()).unwrap();

    let output = Command::new(promtool).args(["test", "rules"]).arg(file.path()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
}
