//! Generates `alerts/health.rules.yml`: one Prometheus alert for each check. The exporter decides whether an alert is due; the
//! rule combines the decisions of several exporters and bridges the times without any.

use std::collections::BTreeSet;

use itertools::Itertools;

use super::annotations::{format_shared_annotations, format_unreachable_annotations};
use super::expressions::{format_expression, has_inhibition};
use rce_cluster::model::check_limits::{Expect, Limits};
use rce_cluster::model::finding::Severity;
use rce_cluster::model::units;
use rce_diagnosis::checks::Check;
use rce_diagnosis::problems::inhibition::list_causes_first;
use rce_output::generators::{P1_RULE_INTERVAL, alert_name};
use rce_output::status::render_plain_text;

const FILE_HEADER: &str = "\
# One alert for each check; `make docs` generates this file. The comments have the default limits and holds. Change them in the
# configuration of the exporter, and not here: `redis-cluster-exporter checks --config.file FILE` prints the values in force.
# The exporter decides when an alert is due:
#
#   rediscluster_alert   1: the problem has lasted for the hold of its check.   0: it is over, or there is none.
#                        Absent: the hold is running, or the result is unknown.
#
# An alert fires if it is due for any exporter. While no exporter decides, it goes on for ten minutes, or longer if its hold is long.
# So it survives failed scrapes and restarts. The rule reads from ALERTS whether its alert fires.
#
#   - For causes and their symptoms: an alert that no exporter reports any more ends with any 0 of the check. A P1 waits for a minute.
#   - For symptoms: the alert does not expire while a cause fires, because Alertmanager would drop its end.
#   - A P1 finds the last decision with a subquery instead, so that it also survives a restart if the ruler does not store ALERTS.
#
# Five alerts need more, and have a comment on that.
#
# If you raise the priority of a check, set the interval of its group to 15s. `export` and the Helm chart do that for you.
# Causes stand before their symptoms, because vmalert sends alerts in the order of the file.
# Two alerts define the annotations that the others share. They copy the exporter's own text from rediscluster_alert_text.
# Links lead to the address that Prometheus scrapes, or to the label `exporter_url` of the target.
groups:
";

/// Maximum number of rules in one group. It is the default limit of Mimir.
const MAX_RULES_PER_GROUP: usize = 20;

/// The rules that are evaluated at one interval.
struct RuleGroup {
    name: &'static str,
    interval: &'static str,
    has_check: fn(&Check) -> bool,
}

/// Each group is evaluated as rarely as its alerts allow.
const GROUPS: [RuleGroup; 4] = [
    RuleGroup { name: "p1", interval: P1_RULE_INTERVAL, has_check: |check| check.severity == Severity::P1 },
    // The `group_wait` of a P2 must cover an interval. Otherwise one failure would send two notifications, or a symptom before its cause.
    RuleGroup { name: "p2", interval: "20s", has_check: |check| check.severity == Severity::P2 },
    // A symptom must end before its cause, which the exporter ends 30 s later.
    RuleGroup {
        name: "p3-symptoms",
        interval: "30s",
        has_check: |check| check.severity == Severity::P3 && has_inhibition(check),
    },
    // An alert is due for at least a minute, so a longer interval could miss it.
    RuleGroup {
        name: "p3",
        interval: "1m",
        has_check: |check| check.severity == Severity::P3 && !has_inhibition(check),
    },
];

/// The alert rules of all checks: `alerts/health.rules.yml`.
pub(crate) fn generate_health_rules() -> String {
    let mut text = FILE_HEADER.to_owned();
    let mut anchors = BTreeSet::new();

    for RuleGroup { name, interval, has_check } in GROUPS {
        let checks = list_causes_first().iter().filter(|check| has_check(check)).collect_vec();
        for (index, group) in checks.chunks(MAX_RULES_PER_GROUP).enumerate() {
            let part = if index == 0 { String::new() } else { format!("-part{}", index + 1) };
            text += &format!("  - name: redis-cluster-{name}{part}\n    interval: {interval}\n    rules:\n");

            for check in group {
                let annotations = format_annotations(check, &mut anchors);
                text += &format_rule(check, &annotations);
            }
        }
    }

    text
}

/// Formats the annotations of a rule. The first rule that needs a set of shared annotations defines it as a YAML anchor, and adds the
/// anchor's name to `anchors`. Later rules refer to it.
fn format_annotations(check: &Check, anchors: &mut BTreeSet<&str>) -> String {
    let summary = check.summary;
    if check.alerting.needs_all_exporters {
        return format_unreachable_annotations(summary);
    }

    let anchor = if check.alerting.follows_shard_alias { "with_alias" } else { "shared" };
    if anchors.contains(anchor) {
        return format!(" {{ summary: {summary:?}, <<: *{anchor} }}");
    }

    anchors.insert(anchor);
    let shared = format_shared_annotations(check.alerting.follows_shard_alias);
    format!("\n          summary: {summary:?}\n          <<: &{anchor}{shared}")
}

fn format_rule(check: &Check, annotations: &str) -> String {
    let code = check.code;
    let name = alert_name(check);
    let expression = format_expression(check);
    let comment = format_comment(check);
    format!(
        "
{comment}      - alert: {name}
        {expression}
        labels: {{ check: {code} }}
        annotations:{annotations}\n"
    )
}

/// Formats the YAML comment above the rule of a check: its condition, from the symptoms in its runbook, and its limits, hold and
/// metrics.
fn format_comment(check: &Check) -> String {
    let from_symptoms = check.runbook.split_once("## Symptoms\n").map(|(_, rest)| rest);
    let symptoms = from_symptoms.and_then(|rest| rest.split("\n## ").next());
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
        symptoms.unwrap_or(check.summary),
        if check.limits.is_empty() { "none to configure".to_owned() } else { limits.join(", ") },
        units::format_duration(check.hold),
        check.code,
    );
    let text = render_plain_text(&markdown, 124);
    text.lines().filter(|line| !line.is_empty()).map(|line| format!("      # {line}\n")).join("")
}
