//! Generates `alerts/health.rules.yml`: one Prometheus alert for each check. The exporter decides whether an alert is due; the
//! rule combines the decisions of several exporters and bridges the times without any.

use std::time::Duration;

use itertools::Itertools;

use super::annotations::{format_shared_annotations, format_unreachable_annotations};
use super::format_duration;
use crate::status::render_plain_text;
use rce_cluster::model::check_limits::{Expect, Limits};
use rce_cluster::model::finding::Severity;
use rce_cluster::model::units;
use rce_diagnosis::checks::{AlertRules, CHECKS, Check};

/// The header of the file.
const FILE_HEADER: &str = "\
# One alert for each check; `make docs` generates this file. The comments have the default limits and holds. Change them in the
# configuration of the exporter, and not here: `redis-cluster-exporter checks --config.file FILE` prints the values in force.
# The exporter decides when an alert is due:
#
#   rediscluster_alert   1: the problem has lasted for the hold of its check.   0: it is over, or there is none.
#                        Absent: the hold is running, or the result is unknown.
#
# An alert fires if it is due for any exporter (first line), or if it was due when the exporters last decided (second line).
# So it survives failed scrapes and restarts. Three alerts need more, and have a comment on that.
#
# Causes stand before their symptoms, because vmalert sends alerts in the order of the file.
# One alert defines the annotations that all share. They copy the exporter's own text from rediscluster_alert_text.
# Links lead to the address that Prometheus scrapes, or to the label `exporter_url` of the target.
groups:
";

/// The labels by which the alerts of a cluster are routed.
const CLUSTER_LABELS: &str = "redis_cluster,redis_owner,redis_environment";

/// The expression of an ordinary alert. `SERIES` stands for the decisions of the exporters. The step of the subquery delays the end of
/// an alert, so it must be shorter than the time by which a cause outlasts its symptoms.
const IS_DUE: &str = "max by (ALERT_LABELS) (last_over_time(SERIES[40s])
            or last_over_time(max by (ALERT_LABELS) (SERIES)[WINDOW:15s])) == 1";

/// The expression of an alert that shares its page. Its label must outlast the alert, which would otherwise begin again without it.
const RELATED_EXPRESSION: &str = r#"# The label related_check lets Alertmanager send one page for this alert and that of OTHER_CODE in the same shard.
        expr: |
          (IS_DUE)
          * on (redis_cluster, redis_shard) group_left (related_check) group by (redis_cluster, redis_shard, related_check) (
            label_replace(last_over_time(rediscluster_finding{check="OTHER_CODE",redis_shard!=""}[LONGER_WINDOW]), "related_check", "$1", "check", "(.*)")
            or on (redis_cluster, redis_shard) last_over_time(SERIES[WINDOW]))"#;

/// The expression of an alert that can report planned work.
const PLANNED_EXPRESSION: &str = r#"# First without planned work, then with it: the alert has the label planned only if no exporter reports anything else.
        expr: |
          max by (ALERT_LABELS) (last_over_time(SERIES[40s])
              unless ignoring (redis_owner, redis_environment) last_over_time(rediscluster_alert_planned{check="CODE"}[40s]) == 1
            or last_over_time(max by (ALERT_LABELS) (SERIES
              unless ignoring (redis_owner, redis_environment) rediscluster_alert_planned{check="CODE"} == 1)[WINDOW:15s])) == 1
          or ignoring (planned) label_replace(
            IS_DUE,
            "planned", "true", "check", ".*")"#;

/// The expression of an alert on which all exporters must agree.
const UNREACHABLE_EXPRESSION: &str = r#"# Not while another exporter reaches the cluster. Those before 0.3 report that only as rediscluster_up. A series that has
        # ended because its labels have changed does not count, and neither does one that has ended before the cluster was last reached.
        # The label together needs all exporters that have the gauge.
        expr: |
          max by (CLUSTER_LABELS,check,priority,severity) (
            last_over_time(SERIES[10m])
            and on (CLUSTER_LABELS,priority) (max_over_time(SERIES[90s]) == 1
              or on (redis_cluster) last_over_time(SERIES[10m])))
          * on (redis_cluster) group_left (together) (
            label_replace(min by (redis_cluster) (last_over_time(rediscluster_unreachable_together[90s])
              or on (redis_cluster) last_over_time(rediscluster_unreachable_together[10m])) == 1, "together", "true", "", "")
            or on (redis_cluster) group by (redis_cluster) (last_over_time(SERIES[10m]))) == 1
          unless on (redis_cluster) (
            max without (redis_owner, redis_environment, priority, severity) (last_over_time(SERIES[2m])) == 0
            or last_over_time(min by (redis_cluster) (max by (redis_cluster, job, instance) (SERIES))[10m:15s]) == 0
              unless on (redis_cluster) SERIES == 1
            or last_over_time(rediscluster_up[2m]) == 1 and on (instance) last_over_time(rediscluster_exporter_build_info{version=~"0[.][12][.].*"}[2m]))"#;

/// The default limit of Mimir.
const MAX_RULES_PER_GROUP: usize = 20;

/// How long an alert goes on without a decision: enough for a restart and a hold of half this time.
const BRIDGED_TIME: Duration = Duration::from_secs(600);

/// The longest hold that is bridged when a restarted exporter counts it again. Longer ones would make each evaluation read
/// hours of samples, and only tickets have them.
const LONGEST_BRIDGED_HOLD: Duration = Duration::from_secs(3600);

/// The alert rules of all checks: `alerts/health.rules.yml`.
pub fn health_rules() -> String {
    let mut text = FILE_HEADER.to_owned();
    let mut shared = Some(format!("\n          <<: &shared{}", format_shared_annotations()));
    for severity in Severity::ALL {
        let mut checks = Vec::new();
        for check in CHECKS.into_iter().filter(|check| check.severity == severity) {
            add_after_causes(check, &mut checks);
        }
        for (index, group) in checks.chunks(MAX_RULES_PER_GROUP).enumerate() {
            let part = if index == 0 { String::new() } else { format!("-part{}", index + 1) };
            let interval = if severity == Severity::P1 { "    interval: 15s\n" } else { "" };
            let priority = severity.as_str().to_lowercase();
            text += &format!("  - name: redis-cluster-{priority}{part}\n{interval}    rules:\n");
            for check in group {
                text += &format_rule(check, shared.take_if(|_| !check.alerting.needs_all_exporters));
            }
        }
    }
    text
}

/// The name of a check's alert: `RedisClusterSplitBrain`.
pub fn alert_name(check: &Check) -> String {
    format!("RedisCluster{}", super::to_pascal_case(check.code))
}

/// Adds a check to a list, after those of its priority that inhibit it.
fn add_after_causes(check: &'static Check, checks: &mut Vec<&'static Check>) {
    if checks.iter().any(|known| known.is(check)) {
        return;
    }
    for cause in CHECKS.into_iter().filter(|cause| cause.severity == check.severity) {
        if cause.explains.contains(&check.code) || cause.alerting.inhibits.contains(&check.code) {
            add_after_causes(cause, checks);
        }
    }
    checks.push(check);
}

/// Formats a rule that defines the shared annotations, or else refers to them.
fn format_rule(check: &Check, shared: Option<String>) -> String {
    let Check { code, summary, .. } = check;
    let annotations = match shared {
        Some(shared) => format!("\n          summary: {summary:?}{shared}"),
        None if check.alerting.needs_all_exporters => format_unreachable_annotations(summary),
        None => format!(" {{ summary: {summary:?}, <<: *shared }}"),
    };
    let (name, expression) = (alert_name(check), format_expression(check));
    let comment = format_comment(check);
    format!(
        "
{comment}      - alert: {name}
        {expression}
        labels: {{ check: {code} }}
        annotations:{annotations}\n"
    )
}

/// Formats the condition of a check, which is the first section of its runbook, and its limits, its hold and its metrics.
fn format_comment(check: &Check) -> String {
    let symptoms = check.runbook.split("\n## ").nth(1).and_then(|section| section.split_once('\n'));
    let defaults = Limits::default().format_values(&Expect::default());
    let mut limits = check.limits.iter().map(|key| match defaults.get(*key).filter(|it| !it.is_empty()) {
        Some(value) => format!("`{key} {value}`"),
        None => format!("`{key} (not set)`"),
    });
    let metrics = match check.metrics {
        [] => "`rediscluster_finding`. Only the status page has the values".to_owned(),
        names => names.iter().map(|name| format!("`rediscluster_{name}`")).join(", "),
    };
    let markdown = format!(
        "Condition: {}\n\nDefault limits: {}.\n\nHold: {}, unless `checks.{}.hold` is set.\n\nMetrics: {metrics}.",
        symptoms.map_or(check.summary, |(_, text)| text),
        if check.limits.is_empty() { "none to configure".to_owned() } else { limits.join(", ") },
        units::format_duration(check.hold),
        check.code,
    );
    let text = render_plain_text(&markdown, 124);
    text.lines().filter(|line| !line.is_empty()).map(|line| format!("      # {line}\n")).join("")
}

fn format_expression(check: &Check) -> String {
    let template = match check.alerting {
        AlertRules { needs_all_exporters: true, .. } => UNREACHABLE_EXPRESSION,
        AlertRules { shares_page_with: Some(_), .. } => RELATED_EXPRESSION,
        AlertRules { reports_planned_work: true, .. } => PLANNED_EXPRESSION,
        _ => "expr: |\n          IS_DUE",
    };
    template
        .replace("IS_DUE", IS_DUE)
        .replace("ALERT_LABELS", "CLUSTER_LABELS,redis_shard,redis_node,check,priority,severity")
        .replace("CLUSTER_LABELS", CLUSTER_LABELS)
        .replace("SERIES", "rediscluster_alert{check=\"CODE\"}")
        .replace("OTHER_CODE", check.alerting.shares_page_with.unwrap_or_default())
        .replace("CODE", check.code)
        .replace("LONGER_WINDOW", &format_duration(bridged_time(check) + BRIDGED_TIME / 2))
        .replace("WINDOW", &format_duration(bridged_time(check)))
}

/// How long the alert of a check goes on without a decision.
fn bridged_time(check: &Check) -> Duration {
    let adds_hold = check.hold > BRIDGED_TIME / 2 && check.hold <= LONGEST_BRIDGED_HOLD;
    if adds_hold { BRIDGED_TIME + check.hold } else { BRIDGED_TIME }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_alerts_but_tickets_survive_a_restart_of_five_minutes() {
        for check in CHECKS.into_iter().filter(|check| check.severity != Severity::P3) {
            assert!(bridged_time(check) >= check.hold + Duration::from_secs(300), "{}", check.code);
        }
    }
}
