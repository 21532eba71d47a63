//! The value `scrape` of the Helm chart: which series Prometheus scrapes, and how often. Also how often it evaluates the rules.

use serde_json::{Value, json};

use super::chart::{CHART, find, render};
use super::list;
use super::rendered::{parse_objects, validate_operator_objects};
use common::tools::helm;

/// The endpoints of the ServiceMonitor, and the specifications of the ScrapeConfigs.
fn render_jobs(helm: &str, choice: &str) -> [Vec<Value>; 2] {
    let arguments = [
        &format!("--values={CHART}/ci/all-values.yaml"),
        &format!("--set=scrape={choice}"),
        r#"--set-json=serviceMonitor.relabelings=[{"targetLabel": "job", "replacement": "own"}]"#,
        r#"--set-json=serviceMonitor.metricRelabelings=[{"action": "labeldrop", "regex": "pod"}]"#,
    ];
    let objects = parse_objects(&render(helm, CHART, &arguments));
    let objects = validate_operator_objects(objects).of_operator;

    let configs = objects.iter().filter(|object| object["kind"] == "ScrapeConfig");
    let endpoints = list(&find(&objects, "ServiceMonitor")["spec"]["endpoints"]).to_vec();
    [endpoints, configs.map(|config| config["spec"].clone()).collect()]
}

fn with_set(job: &Value, set: &str) -> Value {
    let mut job = job.clone();
    job["params"] = json!({ "series": [set] });
    job
}

#[test]
fn jobs_differ_from_the_default_only_in_set_interval_and_name() {
    let Some(helm) = helm() else { return };

    let [endpoints, configs] = render_jobs(&helm, "all");
    let ([endpoint], [config]) = (&endpoints[..], &configs[..]) else { panic!("{endpoints:?} {configs:?}") };
    assert!(endpoint["params"].is_null());
    assert!(config["params"].is_null());

    // `helm upgrade --reuse-values` from 0.4.0 has no such value.
    assert_eq!(render_jobs(&helm, "null"), [[endpoint.clone()], [config.clone()]]);
    assert_eq!(render_jobs(&helm, "rules"), [[with_set(endpoint, "rules")], [with_set(config, "rules")]]);

    // The suffix is added after the user's rules for the target, and removed before those for the series.
    let add = json!({ "action": "replace", "sourceLabels": ["job"], "targetLabel": "job", "regex": "(.+)", "replacement": "${1}-other" });
    let remove = json!({ "action": "replace", "sourceLabels": ["job"], "targetLabel": "job", "regex": "(.+)-other", "replacement": "${1}" });

    let mut wanted = Vec::new();
    for (job, interval) in [(endpoint, "interval"), (config, "scrapeInterval")] {
        assert_eq!(job[interval], "15s");
        let mut rules = with_set(job, "rules");
        rules[interval] = json!("5s");

        let mut other = with_set(job, "other");
        other[interval] = json!("30s");
        other["relabelings"].as_array_mut().unwrap().push(add.clone());
        other["metricRelabelings"].as_array_mut().unwrap().insert(0, remove.clone());
        wanted.push(vec![rules, other]);
    }

    assert_eq!(render_jobs(&helm, "split").to_vec(), wanted);
}

#[test]
fn group_of_a_raised_check_is_evaluated_as_often_as_a_p1() {
    let Some(helm) = helm() else { return };
    let find_interval = |setting: &str| {
        let objects = parse_objects(&render(&helm, CHART, &["--set=prometheusRule.enabled=true", setting]));
        let groups = list(&find(&objects, "PrometheusRule")["spec"]["groups"]);
        let group = groups.iter().find(|group| group["name"] == "redis-cluster-p3").unwrap();
        group["interval"].clone()
    };

    assert_eq!(find_interval("--set=config.defaults.checks.cert_expiring.hold=1m"), "1m");
    assert_eq!(find_interval("--set=config.defaults.checks.node_failed.severity=P1"), "1m");
    assert_eq!(find_interval("--set=config.defaults.checks.cert_expiring.severity=P1"), "15s");
    let of_cluster = r#"[{"name": "a", "seeds": ["a:1"], "checks": {"big_keys": {"severity": "P2"}}}]"#;
    assert_eq!(find_interval(&format!("--set-json=config.clusters={of_cluster}")), "15s");
}
