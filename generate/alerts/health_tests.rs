//! Generates `alerts/tests/health.test.yml`: every alert of a check fires with its labels and texts, and ends.

use rce_diagnosis::checks::CHECKS;
use rce_output::generators::alert_name;

/// The tests in promtool's format.
pub(crate) fn generate_health_tests() -> String {
    let mut series = String::new();
    let mut cases = String::new();

    for check in CHECKS {
        let name = alert_name(check);
        let code = check.code;
        let summary = check.summary;
        let priority = check.severity.as_str();
        let severity = check.severity.alert_severity();
        let labels = format!(r#"instance="rce:19121",redis_cluster="orders",check="{code}""#);

        series += &format!(
            r#"
      - {{ series: 'rediscluster_alert{{{labels},priority="{priority}",severity="{severity}"}}', values: 1 0 }}
      - {{ series: 'rediscluster_alert_text{{{labels},text="About {code}.",headline="H.",finding="F.",first_step="S.",worst="true"}}', values: 1 stale }}"#
        );
        cases += &format!(
            r#"
      - {{ eval_time: 1m, alertname: {name}, exp_alerts: [] }}
      - {{ eval_time: 0m, alertname: {name}, exp_alerts: [{{
          exp_labels: {{ redis_cluster: orders, check: {code}, priority: {priority}, severity: {severity} }},
          exp_annotations: {{ summary: {summary:?}, description: "orders: About {code}.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/{code}", status_url: "http://rce:19121/clusters/orders" }} }}] }}"#
        );
    }

    format!(
        "# Generated from generate/alerts/health_tests.rs by `make docs`. Do not edit.
rule_files: [../health.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:{series}
    alert_rule_test:{cases}\n"
    )
}
