//! Checks alert rules with promtool, and routes with amtool. Every alert has a test in which it fires and one in which
//! it does not.
//!
//! `RCE_PROMTOOL`, `RCE_AMTOOL` and `RCE_ALERTMANAGER` choose other programs than the installed ones.

mod inhibited_ends;
pub(crate) mod inhibition;
mod owners;
mod templates;
mod timelines;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use common::real_servers::available;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::units::parse_duration;
use rce_diagnosis::checks::{CHECKS, Check};
use rce_output::generators::{self, alert_name};
use serde_json::Value;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Files in a directory whose name ends with `ending`.
fn files_with_ending(dir: &str, ending: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(root().join(dir)).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<_> = entries.filter(|path| path.to_string_lossy().ends_with(ending)).collect();
    files.sort();

    assert!(!files.is_empty(), "no {ending} in {dir}");
    files
}

fn yaml(path: &Path) -> Value {
    serde_saphyr::from_str(&fs::read_to_string(path).unwrap()).unwrap_or_else(|e| panic!("{path:?}: {e}"))
}

fn list<'a>(value: &'a Value, key: &str) -> &'a [Value] {
    value[key].as_array().map_or(&[], |list| list)
}

/// The groups of all rule files.
fn groups() -> &'static [Value] {
    static GROUPS: LazyLock<Vec<Value>> = LazyLock::new(|| {
        let files = files_with_ending("alerts", ".rules.yml");
        files.iter().flat_map(|path| list(&yaml(path), "groups").to_vec()).collect()
    });
    &GROUPS
}

pub(crate) fn alerts() -> Vec<Value> {
    let alerts = Vec::from_iter(groups().iter().flat_map(|group| list(group, "rules").to_vec()));
    assert!(!alerts.is_empty());
    alerts
}

fn installed_program(variable: &str, installed: &str) -> Option<String> {
    let program = std::env::var(variable).unwrap_or_else(|_| installed.to_owned());
    available(&program).then_some(program)
}

/// Runs a program in the directory of the crate and returns its output; fails with the output if the program fails.
fn run(program: &str, words: &[&str], files: &[PathBuf]) -> String {
    let output = Command::new(program).args(words).args(files).current_dir(root()).output().unwrap();
    let output_text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);

    assert!(output.status.success(), "{program} {words:?}: {}\n{output_text}", output.status);
    output_text.into_owned()
}

#[test]
fn alerts_of_checks_leave_the_hold_to_the_exporter() {
    let mut of_checks = alerts();
    of_checks.retain(|alert| alert["labels"]["check"].is_string());

    assert!(!of_checks.is_empty());
    for alert in of_checks {
        assert!(alert["for"].is_null(), "{alert}");
    }
}

/// Groups are evaluated independently, so the order holds only within one.
#[test]
fn causes_stand_before_their_symptoms_and_in_the_same_group_if_they_are_as_urgent() {
    let mut places = BTreeMap::new();
    for (group, rules) in groups().iter().enumerate() {
        for (index, rule) in list(rules, "rules").iter().enumerate() {
            places.insert(rule["alert"].as_str().unwrap().to_owned(), (group, index));
        }
    }

    for cause in CHECKS {
        let is_inhibited = |it: &&Check| cause.explains.contains(&it.code) && cause.severity <= it.severity;
        for symptom in CHECKS.into_iter().filter(is_inhibited) {
            let (cause_group, cause_index) = places[&alert_name(cause)];
            let (symptom_group, symptom_index) = places[&alert_name(symptom)];
            let pair = format!("{}, {}", cause.code, symptom.code);

            assert!((cause_group, cause_index) < (symptom_group, symptom_index), "{pair}");
            assert!(cause_group == symptom_group || cause.severity < symptom.severity, "{pair}");
        }
    }
}

#[test]
fn every_group_and_every_inhibition_keeps_environments_apart() {
    let read = |path: &str| fs::read_to_string(root().join(path)).unwrap();
    let text = ["alerts/alertmanager.example.yml", "docs/prometheus.md", "docs/reference/notifications.md"]
        .map(read)
        .concat();

    for rest in text.split("group_by: [").skip(1).chain(text.split("equal: [").skip(1)) {
        let labels = rest.split(']').next().unwrap();
        assert!(labels.ends_with(", redis_environment, cluster"), "{labels}");
    }
}

#[test]
fn comment_of_each_rule_has_condition_limits_hold_and_existing_metrics() {
    let read = |path: &str| fs::read_to_string(root().join(path)).unwrap();
    let rules = read("alerts/health.rules.yml") + &read("alerts/exporter.rules.yml");
    let metrics = read("docs/reference/metrics.md");

    for alert in alerts() {
        let (before, _) =
            rules.split_once(&format!("- alert: {}\n", alert["alert"].as_str().unwrap())).unwrap();
        let (_, comment) = before.rsplit_once("# Condition: ").unwrap();
        let check = CHECKS.into_iter().find(|check| alert["labels"]["check"] == check.code);

        let hold = match check {
            Some(check) if check.hold.is_zero() => "0s".to_owned(),
            Some(check) => generators::format_duration(check.hold),
            None => alert["for"].as_str().unwrap().to_owned(),
        };

        assert!(!comment.contains("- alert:"), "{comment}");
        assert!(comment.contains(&format!("# Hold: {hold},")), "{comment}");
        assert!(comment.contains("# Default limits: "), "{comment}");
        assert!(comment.contains("# Metrics: "), "{comment}");

        let words = comment.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        for word in words.filter(|word| word.starts_with("rediscluster_")) {
            assert!(metrics.contains(&format!("`{word}`")), "no metric {word}");
        }
    }

    assert!(rules.contains("# Default limits: replication_lag_bytes 10MB, replication_lag_seconds 30s.\n"));
}

#[test]
fn rules_need_nothing_that_some_rulers_lack() {
    for group in groups() {
        assert!(list(group, "rules").len() <= 20, "{}", group["name"]);
        for word in ["\"record\"", "keep_firing_for", "sortByLabel"] {
            assert!(!group.to_string().contains(word), "{}: {word}", group["name"]);
        }
    }
}

#[test]
fn only_rules_of_a_p1_have_a_subquery_and_ordinary_rules_have_two_lines() {
    let mut ordinary = 0;
    for check in CHECKS.into_iter().filter(|check| check.severity != Severity::P1) {
        let alert = alerts().into_iter().find(|alert| alert["alert"] == alert_name(check)).unwrap();
        let expression = alert["expr"].as_str().unwrap();
        assert!(!expression.contains(':'), "{expression}");

        let has_inhibition =
            CHECKS.into_iter().any(|other| check.can_inhibit(other) || other.can_inhibit(check));
        if !has_inhibition && !check.alerting.reports_planned_work {
            assert_eq!(expression.lines().count(), 2, "{expression}");
            ordinary += 1;
        }
    }
    assert!(ordinary > 20, "{ordinary}");
}

/// Alerts that become due together can arrive in two evaluations, and a cause can arrive one evaluation after its symptom.
#[test]
fn notification_of_a_p2_waits_for_the_next_evaluation() {
    let parse = |value: &Value| parse_duration(value.as_str().unwrap()).unwrap();
    let example = yaml(&root().join("alerts/alertmanager.example.yml"));
    let routes = list(&example["route"], "routes");
    let route = routes.iter().find(|route| route["matchers"][0] == "priority=\"P2\"").unwrap();

    for name in ["redis-cluster-p1", "redis-cluster-p2", "redis-cluster-p2-part2", "redis-cluster-exporter"] {
        let group = groups().iter().find(|group| group["name"] == name).unwrap();
        assert!(parse(&group["interval"]) < parse(&route["group_wait"]), "{name}");
    }
}

#[test]
fn promtool_lint_accepts_all_rules() {
    let Some(promtool) = installed_program("RCE_PROMTOOL", "promtool") else { return };
    let rule_files = files_with_ending("alerts", ".rules.yml");
    run(&promtool, &["check", "rules", "--lint=all", "--lint-fatal"], &rule_files);
}

#[test]
fn promtool_tests_pass() {
    let Some(promtool) = installed_program("RCE_PROMTOOL", "promtool") else { return };

    // One process for each file, since promtool uses a single core.
    std::thread::scope(|scope| {
        for file in files_with_ending("alerts/tests", ".test.yml") {
            scope.spawn(|| run(&promtool, &["test", "rules"], &[file]));
        }
    });
}

#[test]
fn every_alert_has_a_test_where_it_fires_and_one_where_it_does_not() {
    let mut seen: BTreeMap<String, BTreeSet<bool>> = BTreeMap::new();
    for file in files_with_ending("alerts/tests", ".test.yml") {
        for test in list(&yaml(&file), "tests") {
            for case in list(test, "alert_rule_test") {
                let name = case["alertname"].as_str().unwrap().to_owned();
                seen.entry(name).or_default().insert(list(case, "exp_alerts").is_empty());
            }
        }
    }

    let both = BTreeSet::from([false, true]);
    for alert in alerts() {
        let name = alert["alert"].as_str().unwrap();
        assert_eq!(
            seen.remove(name),
            Some(both.clone()),
            "{name}: tests without alerts: true, with alerts: false"
        );
    }
    assert!(seen.is_empty(), "tests of alerts that do not exist: {seen:?}");
}

#[test]
fn every_check_has_an_alert_with_all_labels_and_annotations() {
    let names: BTreeSet<_> = CHECKS.into_iter().map(alert_name).collect();
    let alerts = alerts();
    let found: BTreeSet<_> = alerts.iter().map(|alert| alert["alert"].as_str().unwrap().to_owned()).collect();

    assert_eq!(found.len(), alerts.len(), "an alert exists twice");
    assert!(names.is_subset(&found), "{:?}", names.difference(&found));

    for alert in &alerts {
        let name = alert["alert"].as_str().unwrap();
        assert!(name.starts_with("RedisCluster"), "{name}");
        for label in ["severity", "priority"] {
            // The alerts of checks take them from their series.
            assert_eq!(alert["labels"][label].is_string(), !names.contains(name), "{name}: {label}");
        }

        let summary = alert["annotations"]["summary"].as_str().unwrap();
        assert!(summary.starts_with(char::is_uppercase), "{name}: {summary}");
        assert!(summary.trim_end_matches("{{ end }}").ends_with('.'), "{name}: {summary}");
        for annotation in ["description", "runbook_url"] {
            assert!(alert["annotations"][annotation].is_string(), "{name}: {annotation}");
        }
    }
}

#[test]
fn rules_use_only_exported_metrics() {
    // The tables of this page are generated from the metrics of the exporter.
    let own = fs::read_to_string(root().join("docs/reference/metrics.md")).unwrap();

    for rule in alerts() {
        let text = rule.to_string().replace("\\n", " ");
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_' && c != ':');
        for word in words.filter(|word| word.contains("rediscluster_")) {
            assert!(own.contains(&format!("`{word}`")), "no metric {word}: {text}");
        }
    }
}

#[test]
fn every_priority_is_routed_to_its_receiver() {
    let Some(amtool) = installed_program("RCE_AMTOOL", "amtool") else { return };
    let example = "alerts/alertmanager.example.yml";
    run(&amtool, &["check-config", example], &[]);

    for (labels, receiver) in [
        (&["priority=P1", "severity=critical", "redis_cluster=orders"][..], "pager"),
        (&["priority=P2", "severity=warning", "redis_cluster=orders"], "within-the-hour"),
        (&["priority=P3", "severity=info", "redis_cluster=orders"], "ticket"),
        (&["priority=P2", "alertname=RedisClusterExporterAbsent"], "within-the-hour"),
        (&["priority=P2", "alertname=RedisClusterNotWatched"], "within-the-hour"),
        (&["priority=P1", "together=true"], "pager"),
        (&["priority=P2", "together=true"], "within-the-hour"),
        (&["priority=P3", "together=true"], "ticket"),
        (&["alertname=SomethingElse"], "default"),
        (&["priority=P3", "alertname=RedisClusterFailoverHappened"], "ticket"),
        (&["priority=P3", "alertname=RedisClusterFailoverHappened", "planned=true"], "planned-work"),
        (&["priority=P1", "alertname=RedisClusterFailoverHappened", "planned=true"], "planned-work"),
        (&["priority=P1", "alertname=SomethingElse", "planned=true"], "pager"),
    ] {
        let file = format!("--config.file={example}");
        let wanted = format!("--verify.receivers={receiver}");
        run(&amtool, &[&["config", "routes", "test", &file, &wanted], labels].concat(), &[]);
    }
}

#[test]
fn inhibition_rules_name_existing_alerts() {
    let names: BTreeSet<_> =
        alerts().iter().map(|alert| alert["alert"].as_str().unwrap().to_owned()).collect();
    let example = yaml(&root().join("alerts/alertmanager.example.yml"));
    let rules = list(&example, "inhibit_rules");
    assert!(!rules.is_empty());

    for rule in rules {
        for side in ["source_matchers", "target_matchers"] {
            let matcher = rule[side][0].as_str().unwrap();
            let (_, value) = matcher.split_once('"').unwrap();
            for name in value.trim_end_matches('"').split('|') {
                assert!(names.contains(name), "{matcher}");
            }
        }

        // Without `equal`, a cause in one cluster would inhibit the alerts of all others.
        assert_eq!(rule["equal"][0], "redis_cluster", "{rule}");
    }
}

#[test]
fn causes_inhibit_alerts_of_their_own_shard_only() {
    let Some(alertmanager) = installed_program("RCE_ALERTMANAGER", "prometheus-alertmanager") else { return };
    let example = root().join("alerts/alertmanager.example.yml");
    let pairs = inhibition::pairs(&yaml(&example));

    let expected: BTreeMap<_, _> =
        pairs.iter().map(|pair| (pair.clone(), inhibition::expected(pair))).collect();

    let config = fs::read_to_string(example).unwrap();
    let found = inhibition::inhibited_shards(&alertmanager, &config, &pairs, |found| *found == expected);

    assert_eq!(found, expected);
}

#[test]
fn prometheus_configurations_load_all_rule_files() {
    let Some(promtool) = installed_program("RCE_PROMTOOL", "promtool") else { return };
    let configurations = files_with_ending("deploy/prometheus", ".yml");
    let rules = files_with_ending("alerts", ".rules.yml").len();

    let output_text = run(&promtool, &["check", "config"], &configurations);

    let found = format!("SUCCESS: {rules} rule files found");
    assert_eq!(output_text.matches(&found).count(), configurations.len(), "{output_text}");
}
