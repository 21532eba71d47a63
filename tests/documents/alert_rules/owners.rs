//! The labels `redis_owner`, `redis_environment` and `together` of alerts, with exporters that disagree, restart and change them.
//!
//! The timelines of series are those of [`super::timelines`].

use std::fs;

use serde_json::{Value, json};

use super::timelines::format_samples;
use super::{alerts, installed_program, run};

/// Name, rows of `METRIC EXPORTER/OWNER TIMELINE`, and the alerts at the end of some minutes. An alert is its owner, or `-`
/// without one, followed by `+` if it has the label `together`. The metric `alert` stands for the series of each check.
type Case = (&'static str, &'static [&'static str], &'static [(u32, &'static str)]);

#[rustfmt::skip]
const OF_ALL_CHECKS: &[Case] = &[
    ("two exporters disagree", &["alert a/x 1110", "alert b/y 1110"], &[(2, "x y"), (3, "")]),
    ("only one of two exporters has an owner", &["alert a/x 1", "alert b/ 1"], &[(2, "- x")]),
    ("a reload changes the owner", &["alert a/x 110", "alert a/y --1110"], &[(1, "x"), (2, "y"), (4, "y"), (5, "")]),
    ("a reload adds an owner", &["alert a/ 110", "alert a/y --1"], &[(1, "-"), (2, "y")]),
    ("a new pod with the state file changes the owner", &["alert a/x 11-", "alert b/x --0", "alert b/y --11110"],
        &[(1, "x"), (3, "y"), (5, "y"), (6, ""), (8, "")]),
];

#[rustfmt::skip]
const OF_P1: Case =
    ("a restart without a state file changes the owner", &["alert a/x 11-", "alert a/y ----110"],
        &[(3, "x"), (4, "x y"), (5, "x y"), (6, ""), (12, "")]);

#[rustfmt::skip]
const OF_P2: Case =
    ("a restart without a state file changes the owner, and a scrape fails", &["alert a/x 11-", "alert a/y ----1-10"],
        &[(3, "x"), (4, "y"), (5, "y"), (6, "y"), (7, ""), (12, "")]);

#[rustfmt::skip]
const OF_UNREACHABLE: &[Case] = &[
    ("a restart without a state file changes the owner", &["alert a/x 11-", "alert a/y ----110"],
        &[(3, "x"), (4, "y"), (5, "y"), (6, ""), (8, "")]),
    ("it stays unreachable alone", &["alert a/x -1", "unreachable_together a/ 1110"], &[(1, "x+"), (2, "x+"), (3, "x")]),
    ("it returns", &["alert a/x -1110", "unreachable_together a/ 1111-"], &[(3, "x+"), (4, ""), (8, "")]),
    ("scrapes fail and the exporter restarts", &["alert a/x 1!1---1", "unreachable_together a/ 1!1--1"],
        &[(1, "x+"), (4, "x+"), (5, "x+"), (6, "x+")]),
    ("a new pod finds it alone", &["alert a/x 1-", "unreachable_together a/ 1-", "alert b/x --1", "unreachable_together b/ -0"],
        &[(0, "x+"), (2, "x")]),
    ("a second exporter reaches it", &["alert a/x 1", "unreachable_together a/ 1", "alert b/y 0"], &[(3, "")]),
    ("a second exporter reaches all others", &["alert a/x 1", "unreachable_together a/ 1", "alert b/x 1", "unreachable_together b/ 0"],
        &[(3, "x")]),
    ("both exporters are cut off and disagree", &["alert a/x 1", "unreachable_together a/ 1", "alert b/y 1", "unreachable_together b/ 1"],
        &[(3, "x+ y+")]),
];

#[rustfmt::skip]
const OF_PROMETHEUS: &[(&str, Case)] = &[
    ("NotWatched", ("exporters disagreed", &["up a/x 11-", "up b/y 11-"], &[(8, "x y")])),
    ("NotWatched", ("the owner had changed", &["up a/x 11-", "up a/y --11-"], &[(3, ""), (8, "y")])),
    ("NotWatched", ("the former owner does not return", &["up a/x 11-", "up a/y --11-"], &[(17, "y")])),
    ("ExporterOutdated", ("both are old", &["up a/x 1", "up b/y 1"], &[(5, "x y")])),
    ("ExporterOutdated", ("it is blind during a long hold", &["up a/x 0", "view_rank a/ 0"], &[(5, "")])),
    ("ExporterOutdated", ("the check that stands for all is disabled", &["up a/x 1", "view_rank a/ 1"], &[(5, "")])),
    ("ExporterOutdated", ("the decisions are dropped", &["up a/x 1", "view_rank a/ 1", "check_unknown a/ 0"], &[(5, "x")])),
    ("ExportersDisagree", ("one is cut off", &["up a/x 1", "up b/y 0"], &[(5, "x y")])),
    ("ExportersDisagree", ("only a stale result has reached it", &["up a/x 1", "view_rank a/ N", "up b/x 0"], &[(5, "")])),
    ("FrameStale", ("one of two has stopped", &["up a/x 1", "up b/y 1", "view_rank a/ N"], &[(5, "x")])),
    ("FindingsDropped", ("both drop findings", &["up a/x 1", "up b/y 1", "findings_dropped a/ 1"], &[(8, "x y")])),
];

#[derive(Default)]
struct PromtoolTest {
    series: Vec<Value>,
    expectations: Vec<Value>,
}

impl PromtoolTest {
    /// Adds a case as a cluster of its own.
    fn add_case(&mut self, alert: &str, check: &str, (name, rows, wanted): &Case) {
        let cluster = format!("redis_cluster=\"{alert}: {name}\"");
        for row in *rows {
            let [metric, exporter, owner, timeline] = Vec::from_iter(row.split([' ', '/']))[..] else {
                panic!("{row}")
            };
            let mut labels = format!("{cluster},instance={exporter:?}{}", format_owner(owner));
            if metric == "alert" {
                labels += &format!(",check={check:?}");
            }
            if metric == "check_unknown" {
                labels += ",check=\"cluster_unreachable\"";
            }

            let series = format!("rediscluster_{metric}{{{labels}}}");
            self.series.push(json!({ "series": series, "values": format_samples(timeline, 4) }));
        }

        for (minute, alerts) in *wanted {
            let samples = alerts.split_whitespace().map(|alert| {
                let together = if alert.ends_with('+') { ",together=\"true\"" } else { "" };
                let owner = format_owner(alert.trim_matches(['-', '+']));
                json!({ "labels": format!("{{{cluster}{owner}{together}}}"), "value": 1 })
            });
            let firing =
                format!("ALERTS{{alertname=\"RedisCluster{alert}\",alertstate=\"firing\",{cluster}}}");
            self.expectations.push(json!({
                "expr": format!("count by (redis_cluster, redis_owner, redis_environment, together) ({firing})"),
                "eval_time": format!("{minute}m58s"),
                "exp_samples": Value::from_iter(samples),
            }));
        }
    }
}

fn format_owner(owner: &str) -> String {
    if owner.is_empty() {
        String::new()
    } else {
        format!(",redis_owner={owner:?},redis_environment=\"of {owner}\"")
    }
}

fn run_promtool(names: &[&str], test: &Value) {
    let Some(promtool) = installed_program("RCE_PROMTOOL", "promtool") else { return };

    let directory = tempfile::tempdir().unwrap();
    let mut rules = alerts();
    rules.retain(|rule| names.iter().any(|name| rule["alert"] == format!("RedisCluster{name}")));
    let rules = json!({ "groups": [{ "name": "owners", "rules": rules }] });
    fs::write(directory.path().join("rules.json"), rules.to_string()).unwrap();

    let file = directory.path().join("test.json");
    let text =
        json!({ "rule_files": ["rules.json"], "evaluation_interval": test["interval"], "tests": [test] });
    fs::write(&file, text.to_string()).unwrap();
    run(&promtool, &["test", "rules"], &[file]);
}

#[test]
fn alerts_have_the_labels_that_exporters_report_now() {
    let checks = [
        ("SlotsUncovered", "slots_uncovered"),
        ("NodeFailed", "node_failed"),
        ("ClusterUnreachable", "cluster_unreachable"),
    ];

    let mut test = PromtoolTest::default();
    for (alert, check) in checks {
        for case in OF_ALL_CHECKS {
            test.add_case(alert, check, case);
        }
    }
    let [(p1_alert, p1_check), (p2_alert, p2_check), (unreachable_alert, unreachable_check)] = checks;
    test.add_case(p1_alert, p1_check, &OF_P1);
    test.add_case(p2_alert, p2_check, &OF_P2);
    for case in OF_UNREACHABLE {
        test.add_case(unreachable_alert, unreachable_check, case);
    }
    for (alert, case) in OF_PROMETHEUS {
        test.add_case(alert, "", case);
    }

    let names = checks.iter().map(|(alert, _)| *alert).chain(OF_PROMETHEUS.iter().map(|(alert, _)| *alert));
    let test =
        json!({ "interval": "15s", "input_series": test.series, "promql_expr_test": test.expectations });
    run_promtool(&Vec::from_iter(names), &test);
}

#[test]
fn handover_of_a_cluster_with_an_owner_is_planned() {
    let labels = r#"redis_cluster="c",check="failover_happened""#;
    let series = [
        format!("rediscluster_alert{{{labels},redis_owner=\"x\"}}"),
        format!("rediscluster_alert_planned{{{labels}}}"),
    ];
    let test = json!({
        "interval": "1m",
        "input_series": series.map(|series| json!({ "series": series, "values": "1 1" })),
        "promql_expr_test": [{ "expr": "count by (redis_owner, planned) (ALERTS)", "eval_time": "1m",
            "exp_samples": [{ "labels": r#"{redis_owner="x",planned="true"}"#, "value": 1 }] }],
    });

    run_promtool(&["FailoverHappened"], &test);
}

#[test]
fn every_rule_about_a_cluster_keeps_its_owner() {
    for rule in alerts() {
        let description = rule["annotations"]["description"].as_str().unwrap();
        let is_about_cluster = description.contains("$labels.redis_cluster");
        let expr = rule["expr"].as_str().unwrap().replace(' ', "");

        assert_eq!(expr.contains("redis_owner,redis_environment"), is_about_cluster, "{rule}");
    }
}
