//! Generates `alerts/health.rules.yml`: one Prometheus alert for each check. The exporter decides whether an alert is due; the
//! rule combines the decisions of several exporters and bridges the times without any.

use std::time::Duration;

use itertools::Itertools;

use super::format_duration;
use crate::alerts::MORE_STEPS;
use crate::checks::{CHECKS, Check};
use crate::model::check_limits::{Expect, Limits};
use crate::model::finding::Severity;
use crate::model::units;
use crate::status::render_plain_text;

/// The header of the file.
const FILE_HEADER: &str = "\
# One alert for each check; `make docs` generates this file. The comments have the default limits and holds. Change them in the
# configuration of the exporter, and not here: `redis-cluster-exporter checks --config.file FILE` prints the values in force.
# The exporter decides when an alert is due:
#
#   rediscluster_alert   1: the problem has lasted for the hold of its check.   0: it is over, or there is none.
#                        Absent: the hold is running, or the result is unknown.
#
# All rules but RedisClusterClusterUnreachable are made of the same parts. An alert fires
#   1. if it is due for any exporter of the cluster, even if a scrape has just failed,
#   2. or if it was due when an exporter last decided, so that it survives restarts and longer gaps,
#   3. unless an exporter that reaches the cluster has decided about the check since then. That decision does not count for a
#      shard or node whose finding is open while its hold is running.
#
# The first alert defines the annotations that all share. The description is the exporter's own text, with the steps to take.
# Links lead to the address that Prometheus scrapes, or to the label `exporter_url` of the target.
groups:
";

/// The annotations that are the same in all alerts. The text for rulers that cannot query recommends no change: whether one is
/// safe depends on the situation. In vmalert a missing label is nil without the `or`, and the broken query would drop the alert.
const SHARED_ANNOTATIONS: &str = r#"
            description: >-
              {{ $labels.redis_cluster }}
              {{- with query (printf `rediscluster_alert_text{redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q}`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)) }}:BEFORE_FINDING
              {{ print (first . | label `text`) (first . | label `more_steps`) | reReplaceAll `MORE_STEPS ` ` ` }}
              {{- else }}{{ with $labels.redis_shard }}, shard {{ . }}{{ end }}{{ with $labels.redis_node }}, node {{ . }}{{ end }}.
              First: WITHOUT_TEXT, which has the steps for this case.{{ end }}
            runbook_url: >-
              EXPORTER/runbooks/{{ $labels.check }}
            status_url: >-
              EXPORTER/clusters/
              {{- urlquery $labels.redis_cluster | reReplaceAll `[+]` `%20` }}"#;

/// The step of an alert that has no text of the exporter.
pub(super) const WITHOUT_TEXT: &str = "open the status page of the exporter";

/// The address of an exporter that reports the problem, or else of one that reaches or has monitored the cluster lately.
const EXPORTER_URL: &str = "\
{{ with query (printf `rediscluster_alert{redis_cluster=%[1]q,check=%[2]q} == 1 or rediscluster_up{redis_cluster=%[1]q} == 1
              or last_over_time(rediscluster_up{redis_cluster=%[1]q}[10m])` $labels.redis_cluster $labels.check) }}
              {{- or (first . | label `exporter_url`) (first . | label `instance` | print `http://`) }}{{ end }}";

/// The dashboard of an alert, below the address of Grafana.
pub(super) const DASHBOARD_PATH: &str = "/d/rediscluster-{{ with $labels.redis_cluster }}cluster?var-redis_cluster=\
    {{ urlquery . | reReplaceAll `[+]` `%20` }}{{ else }}fleet{{ end }}";

/// The labels by which the alerts of a cluster are routed.
const CLUSTER_LABELS: &str = "redis_cluster, redis_owner, redis_environment";

/// The expression of an alert on which all exporters must agree. `SERIES` stands for their decisions.
const UNREACHABLE_EXPRESSION: &str = r#"# Not while another exporter reaches the cluster. Those before 0.3 report that only as rediscluster_up. A series that has
        # ended because its labels have changed does not count, and neither does one that has ended before the cluster was last reached.
        # The label together needs all exporters that have the gauge.
        expr: |
          max by (CLUSTER_LABELS, check, priority, severity) (
            last_over_time(SERIES[10m])
            and on (CLUSTER_LABELS, priority) (max_over_time(SERIES[90s]) == 1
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

/// The first sentence in the description of an alert with the label `together`.
const TOGETHER: &str = "Many clusters are unreachable at once: the exporter's own network may be the cause.";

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
    let mut shared = Some(format!("\n          <<: &shared{}", format_shared_annotations("")));
    for severity in Severity::ALL {
        let checks: Vec<&Check> = CHECKS.into_iter().filter(|check| check.severity == severity).collect();
        for (index, group) in checks.chunks(MAX_RULES_PER_GROUP).enumerate() {
            let part = if index == 0 { String::new() } else { format!("-part{}", index + 1) };
            let interval = if severity == Severity::P1 { "    interval: 15s\n" } else { "" };
            let priority = severity.as_str().to_lowercase();
            text += &format!("  - name: redis-cluster-{priority}{part}\n{interval}    rules:\n");
            for check in group {
                text += &format_rule(check, shared.take());
            }
        }
    }
    text
}

/// The name of a check's alert: `RedisClusterSplitBrain`.
pub fn alert_name(check: &Check) -> String {
    format!("RedisCluster{}", super::to_pascal_case(check.code))
}

/// A regular expression for the names of the alerts whose checks report harm to clients.
pub(super) fn format_client_alerts() -> String {
    let checks = CHECKS.into_iter().filter(|check| check.hurts_clients);
    format!("RedisCluster({})", Vec::from_iter(checks.map(|it| super::to_pascal_case(it.code))).join("|"))
}

/// Formats a rule that defines the shared annotations, or else refers to them.
fn format_rule(check: &Check, shared: Option<String>) -> String {
    let Check { code, summary, .. } = check;
    let annotations = match shared {
        Some(shared) => format!("\n          summary: {summary:?}{shared}"),
        None if check.needs_all_exporters => format_unreachable_annotations(summary),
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

/// Gives each alert in a file of rules the annotation `dashboard_url`. The address of Grafana has no quotes and no braces.
pub fn add_dashboard_links(rules: &str, grafana_url: &str) -> String {
    let mut text = String::new();
    for line in rules.split_inclusive('\n') {
        if let Some((indentation, _)) = line.split_once("runbook_url: ") {
            text += &format!("{indentation}dashboard_url: '{grafana_url}{DASHBOARD_PATH}'\n");
        }
        text += line;
    }
    text
}

fn format_shared_annotations(before_finding: &str) -> String {
    let text = SHARED_ANNOTATIONS.replace("EXPORTER", EXPORTER_URL).replace("MORE_STEPS", MORE_STEPS);
    text.replace("BEFORE_FINDING", before_finding).replace("WITHOUT_TEXT", WITHOUT_TEXT)
}

/// Formats the annotations of the alert that can have the label `together`. They repeat the shared ones, because strict parsers of
/// YAML refuse a key that replaces a merged one.
fn format_unreachable_annotations(summary: &str) -> String {
    let before_finding = format!("\n              {{{{- if $labels.together }}}} {TOGETHER}{{{{ end }}}}");
    let others = format_shared_annotations(&before_finding).replace("\n  ", "\n");
    format!(
        "
          summary: >-
            {summary}
            {{{{- if $labels.together }}}} {TOGETHER}{{{{ end }}}}{others}"
    )
}

fn format_expression(check: &Check) -> String {
    let series = format!("rediscluster_alert{{check=\"{}\"}}", check.code);
    let window = format_duration(bridged_time(check));
    if check.needs_all_exporters {
        return UNREACHABLE_EXPRESSION.replace("CLUSTER_LABELS", CLUSTER_LABELS).replace("SERIES", &series);
    }
    let (step, place) = match check.severity {
        Severity::P1 => ("15s", "redis_cluster, redis_shard"),
        _ => ("1m", "redis_cluster, redis_shard, redis_node"),
    };
    let findings = format!("rediscluster_finding{{check=\"{}\"}}", check.code);
    let combine = format!("max by ({CLUSTER_LABELS}, redis_shard, redis_node, check, priority, severity)");
    // The subquery is 1 while a series is due, and 0 once other decisions have replaced it. Both products drop the metric name.
    let decisions = format!(
        "(
            last_over_time({series}[40s])
            or last_over_time({series}[{window}])
            unless last_over_time((1 * ({series} == 1)
              or 0 * (last_over_time({series}[{window}]) == 1)
                and on (redis_cluster) ({series} unless on (redis_cluster, instance) rediscluster_up == 0)
                unless on ({place}) ({findings}
                  unless on ({place}) {series}))[{window}:{step}]) == 0)"
    );
    if let Some(other) = check.shares_page_with {
        // The label must outlast the alert, which would otherwise begin again without it.
        let longer = format_duration(bridged_time(check) + BRIDGED_TIME / 2);
        return format!(
            "# The label related_check lets Alertmanager send one page for this alert and that of {other} in the same shard.
        expr: |
          {combine} {decisions}
          * on (redis_cluster, redis_shard) group_left (related_check) group by (redis_cluster, redis_shard, related_check) (
            label_replace(last_over_time(rediscluster_finding{{check=\"{other}\",redis_shard!=\"\"}}[{longer}]), \"related_check\", \"$1\", \"check\", \"(.*)\")
            or on (redis_cluster, redis_shard) last_over_time({series}[{window}])) == 1"
        );
    }
    if !check.reports_planned_work {
        return format!("expr: |\n          {combine} {decisions} == 1");
    }
    let planned = format!("rediscluster_alert_planned{{check=\"{}\"}}", check.code);
    format!(
        "# The same lines twice: the alert has the label planned only if no exporter reports anything but planned work.
        expr: |
          {combine} ({decisions}
            unless ignoring (redis_owner, redis_environment) last_over_time({planned}[{window}]) == 1) == 1
          or ignoring (planned) label_replace(
            {combine} {decisions} == 1,
            \"planned\", \"true\", \"check\", \".*\")"
    )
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
