//! Generates `alerts/health.rules.yml`: one Prometheus alert for each check. The exporter decides whether an alert is due; the
//! rule combines the decisions of several exporters and bridges the times without any.

use std::collections::BTreeSet;

use itertools::Itertools;

use super::annotations::{format_shared_annotations, format_unreachable_annotations};
use super::expressions::format_expression;
use rce_cluster::model::check_limits::{Expect, Limits};
use rce_cluster::model::finding::Severity;
use rce_cluster::model::units;
use rce_diagnosis::checks::Check;
use rce_diagnosis::problems::inhibition::list_causes_first;
use rce_output::generators::alert_name;
use rce_output::status::render_plain_text;

const FILE_HEADER: &str = "\
# One alert for each check; `make docs` generates this file. The comments have the default limits and holds. Change them in the
# configuration of the exporter, and not here: `redis-cluster-exporter checks --config.file FILE` prints the values in force.
# The exporter decides when an alert is due:
#
#   rediscluster_alert   1: the problem has lasted for the hold of its check.   0: it is over, or there is none.
#                        Absent: the hold is running, or the result is unknown.
#
# The lines of an expression:
#
#   1. The alert fires if it is due for any exporter,
#   2. or if it was due when that exporter last decided. So it survives failed scrapes and restarts.
#   3. For causes and their symptoms: a decision that is no longer reported ends with any 0 of the check. A P1 waits for a minute.
#   4. For symptoms: the alert does not expire while a cause fires, because Alertmanager would drop its end.
#
# Five alerts need more, and have a comment on that.
#
# Causes stand before their symptoms, because vmalert sends alerts in the order of the file.
# Two alerts define the annotations that the others share. They copy the exporter's own text from rediscluster_alert_text.
# Links lead to the address that Prometheus scrapes, or to the label `exporter_url` of the target.
groups:
";

/// Maximum number of rules in one group. It is the default limit of Mimir.
const MAX_RULES_PER_GROUP: usize = 20;

/// The alert rules of all checks: `alerts/health.rules.yml`.
pub(crate) fn generate_health_rules() -> String {
    let mut text = FILE_HEADER.to_owned();
    let mut anchors = BTreeSet::new();

    for severity in Severity::ALL {
        let checks = list_causes_first().iter().filter(|check| check.severity == severity).collect_vec();
        for (index, group) in checks.chunks(MAX_RULES_PER_GROUP).enumerate() {
            let part = if index == 0 { String::new() } else { format!("-part{}", index + 1) };
            let interval = if severity == Severity::P1 { "    interval: 15s\n" } else { "" };
            let priority = severity.as_str().to_lowercase();
            text += &format!("  - name: redis-cluster-{priority}{part}\n{interval}    rules:\n");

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
