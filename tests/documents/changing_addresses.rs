//! Queries and alerts when exporters and nodes get new addresses, as pods do. promtool evaluates them on given series.

use std::process::Command;

use serde_json::{Value, json};

use super::dashboards::file::{Dashboard, all_dashboards};
use common::real_servers::available;
use common::tools::program_name;

const SLOTS: u64 = 16384;

const BUDGET: &str = "cluster: Error budget left A";

fn series(metric: &str, labels: &str, values: &str) -> Value {
    json!({"series": format!(r#"rediscluster_{metric}{{job="j",redis_cluster="c",{labels}}}"#), "values": values})
}

/// `values` after so many steps without a sample.
fn after(steps: u64, values: &str) -> String {
    format!("{}{values}", "_ ".repeat(steps as usize))
}

/// Checks the samples of `expr` at a time. With `has_rules`, the alerts are evaluated until then.
fn assert_result(step: &str, input: &[Value], has_rules: bool, expr: &str, at: &str, samples: Value) {
    let promtool = program_name("RCE_PROMTOOL", "promtool");
    if !available(&promtool) {
        return;
    }

    let rules = Vec::from_iter(
        has_rules.then_some(concat!(env!("CARGO_MANIFEST_DIR"), "/alerts/exporter.rules.yml")),
    );
    let case = json!({"expr": expr, "eval_time": at, "exp_samples": samples});
    let test = json!({"interval": step, "input_series": input, "promql_expr_test": [case]});

    let file = tempfile::NamedTempFile::new().unwrap();
    let tests = json!({"rule_files": rules, "evaluation_interval": step, "tests": [test]});
    std::fs::write(&file, tests.to_string()).unwrap();

    let output = Command::new(promtool).args(["test", "rules"]).arg(file.path()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
}

fn find_query(location: &str) -> String {
    let (_, query) =
        all_dashboards().iter().flat_map(Dashboard::queries).find(|(at, _)| at == location).unwrap();
    query
        .replace("$job", "j")
        .replace("$redis_cluster", "c")
        .replace("$__interval", "1m")
        .replace("$__rate_interval", "4m")
        // promtool allows 10000 samples, and counts a constant once for each step.
        .replace("[30d:1m]", "[12h:1m]")
        .replace("$__range", "12h")
        .replace("99.9 /", "99 /")
}

/// Checks that a query of a dashboard has one value, which is `expected` within `tolerance`.
fn assert_panel(location: &str, step: &str, input: &[Value], at: &str, expected: f64, tolerance: f64) {
    let expr = format!("max(({}) * 1)", find_query(location));
    let outside = format!("abs({expr} - {expected}) > {tolerance} or absent({expr})");
    assert_result(step, input, false, &outside, at, json!([]));
}

/// An exporter that runs for 72 steps from `start`. In its steps 30 and 31 no slot is served if it `sees_outage`. Each sees a
/// failover.
fn exporter(name: &str, seconds: u64, start: u64, sees_outage: bool) -> Vec<Value> {
    let labels = format!("instance={name:?}");
    let step = SLOTS * seconds;
    let unserved = if sees_outage { format!("0x29 {step} {}x40", 2 * step) } else { "0x71".to_owned() };

    vec![
        series("slots_observed_seconds_total", &labels, &after(start, &format!("0+{step}x71"))),
        series(
            "slots_unserved_seconds_total",
            &format!(r#"{labels},reason="no_owner""#),
            &after(start, &unserved),
        ),
        series("failovers_total", &labels, &after(start, "0x32 1x38")),
    ]
}

#[test]
fn exporters_that_replace_each_other_add_up_and_a_pair_counts_once() {
    let step = "1m";
    let seconds = 60;
    let end = "719m";

    // The second of a pair runs never, always, only around the outage, or always except then.
    for paired in [vec![], Vec::from_iter(0..10), vec![4], vec![0, 1, 2, 3, 5, 6, 7, 8, 9]] {
        let first = (0..10).flat_map(|pod| exporter(&format!("a{pod}"), seconds, 72 * pod, pod == 4));
        let second = paired.iter().flat_map(|pod| exporter(&format!("b{pod}"), seconds, 72 * pod, *pod == 4));
        let input: Vec<_> = first.chain(second).collect();

        let unserved = 2.0 / 720.0;
        assert_panel("cluster: Service, 30 days A", step, &input, end, 1.0 - unserved, unserved * 0.03);
        let used = unserved / 0.01;
        assert_panel(BUDGET, step, &input, end, 1.0 - used, used * 0.03);
        assert_panel("fleet: Clusters, worst first Failovers", step, &input, end, 10.0, 0.0);
    }
}

#[test]
fn error_budget_is_never_below_zero() {
    let always = format!("0+{}x600", SLOTS * 60);
    let input = [
        series("slots_unserved_seconds_total", r#"reason="no_owner""#, &always),
        series("slots_observed_seconds_total", "", &always),
    ];

    assert_panel(BUDGET, "1m", &input, "600m", 0.0, 0.0);
}

#[test]
fn node_has_one_line_with_its_name_although_its_role_has_changed() {
    let input = [
        series("node_name_info", "redis_node='a',name='a (redis-0)',role='primary'", "1 stale"),
        series("node_name_info", "redis_node='a',name='a (redis-0)',role='replica'", "_ 1"),
        series("node_clients_connected", "redis_node='a'", "5 5"),
    ];

    let samples = json!([{"labels": "{redis_node='a',name='a (redis-0)'}", "value": 5}]);
    assert_result("1m", &input, false, &find_query("cluster: Connections by node A"), "1m", samples);
}

#[test]
fn table_of_nodes_has_nodes_that_are_down_and_no_previous_addresses() {
    let node = |address: &str, info: &str, up: &str| {
        let labels = format!("redis_node={address:?}");
        [series("node_info", &labels, info), series("node_up", &labels, up)]
    };
    let input = [
        node("previous", "1x9 stale", "1x9 stale"),
        node("current", &after(10, "1x20"), &after(10, "1x20")),
        node("down", "1x9 stale", "1x9 0x20"),
    ];

    let expr = format!("group by (redis_node) ({})", find_query("cluster: Nodes B"));
    assert_result("1m", &input.concat(), false, &expr, "25m", list_nodes(&["current", "down"]));
}

fn list_nodes(nodes: &[&str]) -> Value {
    nodes.iter().map(|node| json!({"labels": format!("{{redis_node={node:?}}}"), "value": 1})).collect()
}

fn assert_alerts(name: &str, input: &[Value], at: &str, nodes: &[&str]) {
    let expr = format!(r#"group by (redis_node) (ALERTS{{alertname="{name}",alertstate="firing"}})"#);
    assert_result("1m", input, true, &expr, at, list_nodes(nodes));
}

/// The series of nodes, each written as `address id role keys`, and optionally `expiring`, `evicting`, `cache` or `running`. Two exporters
/// see them `before`. After ten minutes without any, two others see them `now`, restarted unless they are `running`.
fn restart(before: &[&str], now: &[&str]) -> Vec<Value> {
    let mut input = Vec::new();
    for (nodes, start, steps, instances) in [(before, 0, 70, ["a", "b"]), (now, 80, 30, ["c", "d"])] {
        for (node, instance) in nodes.iter().flat_map(|node| instances.map(|instance| (node, instance))) {
            let words: Vec<_> = node.split(' ').collect();
            let [address, id, role, keys, ref flags @ ..] = words[..] else { panic!("{node}") };
            let labels = format!("instance={instance:?},redis_node={address:?}");

            let mut add = |metric: &str, more: &str, value: &str| {
                let values = after(start, &format!("{value}x{steps}"));
                input.push(series(metric, &format!("{labels}{more}"), &values));
            };

            let has_restarted = start > 0 && !flags.contains(&"running");
            add("node_uptime_seconds", "", if has_restarted { "10+60" } else { "9000+60" });
            add("node_info", &format!(",node_id={id:?},role={role:?}"), "1");
            add("node_memory_evicting", "", if flags.contains(&"evicting") { "1" } else { "0" });
            add("node_memory_cache", "", if flags.contains(&"cache") { "1" } else { "0" });
            if keys != "0" {
                add("node_keys", r#",db="0""#, keys);
                add("node_keys_expiring", r#",db="0""#, if flags.contains(&"expiring") { keys } else { "0" });
            }
        }
    }
    input
}

fn assert_missing(before: &[&str], now: &[&str], nodes: &[&str]) {
    assert_alerts("RedisClusterKeysMissing", &restart(before, now), "95m", nodes);
}

const BEFORE: [&str; 4] = ["a A primary 5000", "b B primary 5000", "c C primary 900", "r R replica 5000"];

#[test]
fn keys_are_missing_on_a_node_with_a_new_address() {
    let b = "y B primary 5000";
    let c = "z C primary 900";

    assert_missing(&BEFORE, &["x A primary 2000", b, c, "s R replica 2000"], &["x"]);
    assert_missing(&BEFORE, &["x NEW primary 0", b, c], &["x"]);
    assert_missing(
        &BEFORE,
        &["x NEW primary 0", "b B primary 5000 running", "c C primary 900 running"],
        &["x"],
    );
    assert_missing(&BEFORE, &["s R primary 0", "x A replica 0", b, c], &["s"]);

    // The nodes have exchanged their addresses.
    assert_missing(&BEFORE, &["c A primary 900", "a C primary 900", b], &["c"]);
}

#[test]
fn keys_are_missing_without_series_of_ids() {
    let mut input = restart(&BEFORE[..1], &["x A primary 0"]);
    input.retain(|series| !series["series"].as_str().unwrap().contains("node_info"));
    assert_alerts("RedisClusterKeysMissing", &input, "95m", &["x"]);
}

#[test]
fn no_keys_are_missing_if_the_primaries_still_have_them() {
    let b = "y B primary 5000";
    let c = "z C primary 900";

    assert_missing(&BEFORE, &["x A primary 5000", b, c], &[]);
    assert_missing(&BEFORE, &["c A primary 5000", "a C primary 900", b], &[]);

    // A reshard, a removed primary next to a new one, a removed replica next to a new node, and a failover.
    assert_missing(&BEFORE, &["x A primary 1000", b, "z C primary 4900"], &[]);
    assert_missing(&BEFORE, &["x NEW primary 0", "y B primary 10000", c], &[]);
    assert_missing(&BEFORE, &["x A primary 5000", b, c, "s NEW primary 0"], &[]);
    assert_missing(&BEFORE, &["r R primary 5000 running", "x A replica 0", b, c], &[]);
}

#[test]
fn keys_that_the_policy_cannot_evict_are_missing() {
    assert_missing(&["a A primary 5000 evicting"], &["x A primary 0 evicting"], &["x"]);
}

#[test]
fn no_keys_are_missing_in_a_cache() {
    assert_missing(&["a A primary 5000 cache"], &["a A primary 0 cache"], &[]);
    assert_missing(&["a A primary 5000 cache"], &["x A primary 0 cache"], &[]);
    assert_missing(&["a A primary 5000 expiring"], &["x A primary 100 expiring"], &[]);
}
