//! The jsonnet mixin: without configuration it gives the files of this repository; selectors and thresholds reach every
//! query, and the alerts still pass their tests.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use common::real_servers::available;
use serde_json::{Value, json};

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn json_file(path: &str) -> Value {
    serde_json::from_str(&fs::read_to_string(root().join(path)).unwrap()).unwrap()
}

/// Evaluates an expression in which `mixin` is the mixin with this configuration.
fn evaluate(config: &str, expression: &str) -> Result<Value, String> {
    let code = format!("local mixin = (import 'mixin.libsonnet') + {{ _config+:: {config} }}; {expression}");
    let mut command = Command::new("jsonnet");
    let output = command.arg("--jpath").arg(root().join("mixin")).args(["--exec", &code]).output().unwrap();

    if output.status.success() {
        Ok(serde_json::from_slice(&output.stdout).unwrap())
    } else {
        Err(String::from_utf8(output.stderr).unwrap())
    }
}

fn alert<'a>(groups: &'a Value, name: &str) -> Option<&'a Value> {
    let groups = groups["groups"].as_array().unwrap().iter();
    groups.flat_map(|group| group["rules"].as_array().unwrap()).find(|rule| rule["alert"] == name)
}

#[test]
fn default_configuration_changes_nothing() {
    if !available("jsonnet") {
        return;
    }

    let output =
        evaluate("{}", "{ rules: mixin.prometheusAlerts, dashboards: mixin.grafanaDashboards }").unwrap();

    assert_eq!(output["rules"], json_file("alerts/prometheusrule.json")["spec"]);
    for name in ["fleet", "cluster", "node"] {
        let dashboard = &output["dashboards"][format!("redis-clusters-{name}.json")];
        assert_eq!(*dashboard, json_file(&format!("dashboards/{name}.json")), "{name}");
    }
}

/// Test files of the alert rules that take little time.
const ALERT_TESTS: [&str; 2] = ["exporter.test.yml", "health.test.yml"];

/// Alerts and dashboards with a selector that matches all series, because none has this label.
static WITH_SELECTOR: LazyLock<Value> = LazyLock::new(|| {
    let both = "[mixin.prometheusAlerts, mixin.grafanaDashboards]";
    evaluate("{ selector: 'absent=\"\"' }", both).unwrap()
});

#[test]
fn alerts_with_a_selector_pass_the_same_tests() {
    if !available("jsonnet") || !available("promtool") {
        return;
    }

    let rules = &WITH_SELECTOR[0];
    // The tests load the rules from two files in the directory above theirs.
    let (exporter, health): (Vec<_>, Vec<_>) = rules["groups"]
        .as_array()
        .unwrap()
        .iter()
        .partition(|group| group["name"].as_str().unwrap().starts_with("redis-cluster-exporter"));

    let dir = tempfile::tempdir().unwrap();
    fs::create_dir(dir.path().join("tests")).unwrap();
    for (name, groups) in [("exporter", exporter), ("health", health)] {
        let text = json!({ "groups": groups }).to_string();
        fs::write(dir.path().join(format!("{name}.rules.yml")), text).unwrap();
    }

    let mut promtool = Command::new("promtool");
    promtool.args(["test", "rules"]);
    for name in ALERT_TESTS {
        let copy = dir.path().join("tests").join(name);
        fs::copy(root().join("alerts/tests").join(name), &copy).unwrap();
        promtool.arg(copy);
    }

    let output = promtool.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}

#[test]
fn selector_is_in_every_query_of_the_exporters_metrics() {
    if !available("jsonnet") {
        return;
    }

    let text = WITH_SELECTOR.to_string();
    let mut queries = 0;
    for (_, after) in text.match_indices("rediscluster_").map(|(at, _)| text.split_at(at)) {
        let name_end = after.find(|c: char| !c.is_ascii_alphanumeric() && c != '_' && c != ':').unwrap();
        let (name, rest) = after.split_at(name_end);

        let has_selector = rest.starts_with("{absent=\\\"\\\"");
        // In the texts of panels, metrics are names and not queries.
        let is_query = has_selector || rest.starts_with(['{', '[', ')']);
        assert!(has_selector || !is_query, "{name}{}", rest.get(..60).unwrap_or(rest));
        queries += usize::from(has_selector);
    }

    assert!(queries > 300, "{queries} queries");
}

#[test]
fn thresholds_and_alerts_can_be_changed() {
    if !available("jsonnet") {
        return;
    }

    let config = "{ thresholds+: { pollsOverrun: 9 }, disabledAlerts: ['RedisClusterFindingsDropped'],
                    alerts+: { RedisClusterPollsOverrun+: { 'for': '1h', labels+: { team: 'cache' } } } }";

    let rules = evaluate(config, "mixin.prometheusAlerts").unwrap();

    let changed = alert(&rules, "RedisClusterPollsOverrun").unwrap();
    assert!(changed["expr"].as_str().unwrap().contains("[15m]) > 9)"), "{changed}");
    assert_eq!(changed["for"], json!("1h"));
    assert_eq!(changed["labels"]["team"], json!("cache"));
    assert_eq!(changed["labels"]["priority"], "P3");
    assert!(alert(&rules, "RedisClusterFindingsDropped").is_none());
}

#[test]
fn unknown_names_are_errors() {
    if !available("jsonnet") {
        return;
    }

    for config in [
        "{ disabledAlerts: ['Misspelt'] }",
        "{ alerts+: { Misspelt+: {} } }",
        "{ thresholds+: { Misspelt: 1 } }",
    ] {
        let error = evaluate(config, "mixin.prometheusAlerts").unwrap_err();
        assert!(error.contains("there is no Misspelt"), "{config}: {error}");
    }
}

#[test]
fn example_of_the_readme_works() {
    if !available("jsonnet") {
        return;
    }

    let readme = fs::read_to_string(root().join("mixin/README.md")).unwrap();
    let example = readme.split("```jsonnet\n").nth(1).unwrap().split("```").next().unwrap();

    let dir = tempfile::tempdir().unwrap();
    std::os::unix::fs::symlink(root(), dir.path().join("redis-cluster-exporter")).unwrap();
    fs::write(dir.path().join("monitoring.jsonnet"), example).unwrap();
    fs::create_dir(dir.path().join("output")).unwrap();

    let mut command = Command::new("jsonnet");
    command.args(["--multi", "output", "monitoring.jsonnet"]).current_dir(dir.path());
    let output = command.output().unwrap();

    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    assert_eq!(fs::read_dir(dir.path().join("output")).unwrap().count(), 4);
}

#[test]
fn alerts_link_to_grafana() {
    if !available("jsonnet") {
        return;
    }

    let link = "mixin.prometheusAlerts.groups[0].rules[0].annotations.dashboard_url";
    let link = evaluate("{ grafanaUrl: 'https://g/' }", link).unwrap();

    assert!(link.as_str().unwrap().starts_with("https://g/d/rediscluster-"), "{link}");
}
