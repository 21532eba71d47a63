//! Alert rules of the previous version fire with this program, and its own rules have the same alerts with the same labels.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::finding::Severity;
use rce_diagnosis::checks::CHECKS;
use rce_output::generators::alert_name;
use rce_output::metrics::{self, ExpositionFormat};
use serde_json::{Value as Json, json};

use super::{assert_kept, previous_release, read};
use common::real_servers::available;
use common::scenario::Analyzer;
use common::simulated_cluster::Cluster;
use common::tools::{program_name, run};

const RULES: [&str; 2] = ["exporter.rules.yml", "health.rules.yml"];

/// Labels of the alert of each check, for a finding about one node.
fn alerts() -> String {
    let mut text = String::new();
    for check in CHECKS {
        let (severity, subject) = match check.severity {
            // This alert concerns the whole cluster.
            Severity::P1 if check.code == "cluster_unreachable" => ("critical", ""),
            // One alert for all nodes of a shard.
            Severity::P1 => ("critical", ", redis_shard=\"s\""),
            Severity::P2 => ("warning", ", redis_node=\"n\", redis_shard=\"s\""),
            Severity::P3 => ("info", ", redis_node=\"n\", redis_shard=\"s\""),
        };

        let name = alert_name(check);
        let code = check.code;
        let priority = check.severity.as_str();
        text += &format!(
            "{{alertname=\"{name}\", check=\"{code}\", priority=\"{priority}\", severity=\"{severity}\", \
             redis_cluster=\"c\"{subject}}}\n"
        );
    }
    text
}

/// Fails unless exactly these alerts match the selector after the samples have been scraped for three minutes.
fn assert_alerts_fire(rules: &Path, exposition: &str, selector: &str, alerts: &str) {
    let promtool = program_name("RCE_PROMTOOL", "promtool");
    if !available(&promtool) {
        return;
    }

    let mut series = Vec::new();
    for line in exposition.lines().filter(|line| !line.starts_with('#')) {
        let (name, value) = line.rsplit_once(' ').unwrap();
        let growth = if name.starts_with("rediscluster_poll_timestamp_seconds") { 60 } else { 0 };
        series.push(json!({ "series": name, "values": format!("{value}+{growth}x3") }));
    }

    let expected: Json = alerts.lines().map(|alert| json!({ "labels": alert, "value": 1 })).collect();
    let query = format!("group without (alertstate) (ALERTS{{alertstate=\"firing\",{selector}}})");
    let case = json!({ "expr": query, "eval_time": "3m", "exp_samples": expected });
    let test = json!({ "interval": "1m", "input_series": series, "promql_expr_test": [case] });

    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("test.json");
    let tests = json!({ "rule_files": [rules.join("health.rules.yml")], "tests": [test] });
    fs::write(&file, tests.to_string()).unwrap();
    run(&promtool, &["test", "rules", file.to_str().unwrap()]);
}

/// Names and labels of all alerts. Labels that are made of other labels are left out: they are compared when the alerts fire.
fn facts_of_rules(rules: &Path) -> BTreeSet<String> {
    let mut facts = BTreeSet::new();
    for file in RULES {
        let rules: Json = serde_saphyr::from_str(&read(&rules.join(file))).unwrap();
        let groups = rules["groups"].as_array().unwrap().iter();
        let rules = groups.flat_map(|group| group["rules"].as_array().unwrap());
        for (name, rule) in rules.filter_map(|rule| Some((rule["alert"].as_str()?, rule))) {
            for (label, value) in rule["labels"].as_object().unwrap() {
                let value = value.as_str().unwrap();
                if !value.contains("{{") {
                    facts.insert(format!("{name} {label}={value}"));
                }
            }
        }
    }
    facts
}

#[test]
fn released_alerts_fire_with_the_same_labels() {
    let rules_now = Path::new(env!("CARGO_MANIFEST_DIR")).join("alerts");

    let version = previous_release();
    assert_kept(&version, &facts_of_rules(&version), &facts_of_rules(&rules_now));

    let alerts = read(&version.join("alerts.txt"));
    let labels = alerts.lines().map(|alert| alert.split_once(", ").unwrap().1);
    let due: Vec<_> = labels.map(|labels| format!("rediscluster_alert{{{labels} 1")).collect();
    assert_alerts_fire(&rules_now, &due.join("\n"), "", &alerts);
}

#[test]
fn previous_and_present_rules_make_the_same_alerts_of_what_this_program_exports() {
    let cluster = Cluster::healthy(3, 1).kill("m1").seen_by_all("m1", FailureFlag::Fail);
    let mut analyzer = Analyzer::new();
    analyzer.setup.interval = Duration::from_secs(180);

    analyzer.poll(&cluster);
    let checked = analyzer.poll(&cluster.later(Duration::from_secs(180)));
    let view = &checked.0.view;
    let exposition =
        metrics::encode(&[Arc::new(checked.0.clone())], view.polled_at, ExpositionFormat::OpenMetrics);

    let subject = &checked.finding("node_failed").subject;
    for code in ["slots_uncovered", "node_failed"] {
        let selector = format!("check=\"{code}\"");
        let alert = alerts()
            .lines()
            .find(|alert| alert.contains(&selector))
            .unwrap()
            .replace("\"s\"", &format!("{:?}", subject.shard_in(view).unwrap()))
            .replace("\"n\"", &format!("{:?}", subject.nodes[0]));

        for rules in [previous_release(), Path::new(env!("CARGO_MANIFEST_DIR")).join("alerts")] {
            assert_alerts_fire(&rules, &exposition, &selector, &alert);
        }
    }
}

pub(super) fn write(directory: &Path) {
    fs::write(directory.join("alerts.txt"), alerts()).unwrap();

    let rules = Path::new(env!("CARGO_MANIFEST_DIR")).join("alerts");
    for file in RULES {
        fs::copy(rules.join(file), directory.join(file)).unwrap();
    }
}
