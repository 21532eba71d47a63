//! The PromQL expressions of the alerts of the checks. In their templates, `SERIES` stands for `rediscluster_alert` of one check.
//! That metric is the decision of an exporter: 1 if the alert is due, 0 if it is not, and absent while the exporter cannot decide.

use std::time::Duration;

use itertools::Itertools;

use rce_cluster::model::finding::Severity;
use rce_diagnosis::checks::{AlertRules, CHECKS, Check};
use rce_diagnosis::problems::inhibition::{MAX_INHERITED_AGE, list_inhibiting_checks};
use rce_output::generators::{alert_name, format_duration};

/// The labels by which the alerts of a cluster are routed.
const CLUSTER_LABELS: &str = "redis_cluster,redis_owner,redis_environment";

/// The labels that tell where the problem of an alert is.
const PLACE_LABELS: &str = "redis_cluster,redis_shard,redis_node";

/// The expression of an ordinary alert.
const IS_DUE: &str = "max by (ALERT_LABELS) (DECISIONSWITHOUT_DECISION) == 1";

/// The decisions that count for an ordinary alert. The range is longer than the longest supported time between scrapes.
const RECENT_DECISIONS: &str = "last_over_time(SERIES[64s])";

/// The decisions that count for a cause or a symptom. Those of an exporter that is gone count for less than the minute of [`SETTLED_END`],
/// so that a symptom ends before its cause. The first term is for scrapes that are further apart than that.
const CURRENT_DECISIONS: &str = "SERIES\n            or last_over_time(SERIES[40s])";

/// Keeps an ordinary alert firing while no exporter decides about its place. `ALERTS` is the memory of the rule: an alert that has ended
/// is no longer in it, and so cannot return in a later gap. Such an alert mutes no other alert, so it does no harm if it goes on for a
/// while after its exporter is gone.
const KEEP_FIRING: &str = "
            or on (PLACE_LABELS) OWN_ALERTS and on (PLACE_LABELS) last_over_time(SERIES[WINDOW])";

/// Like [`KEEP_FIRING`], but any 0 of the check ends the alert, because a cause that is left from another exporter would mute new problems.
const KEEP_CAUSE_FIRING: &str = "
            or on (PLACE_LABELS) OWN_ALERTS and on (PLACE_LABELS) last_over_time(SERIES[WINDOW])
              unless on (redis_cluster) SERIES == 0";

/// Like [`KEEP_CAUSE_FIRING`], but the alert does not expire while one of its causes fires. If it expired while inhibited, Alertmanager
/// would never send its resolution.
const KEEP_SYMPTOM_FIRING: &str = r#"
            or on (PLACE_LABELS) (OWN_ALERTS and on (LASTING_LABELS) last_over_time(SERIES[WINDOW])
              or OWN_ALERTS and on (redis_cluster) ALERTS{check=~"CAUSES"})
              unless on (redis_cluster) SERIES == 0"#;

/// The last decision in each series of a P1 that is a cause or a symptom. A subquery bridges the gaps, so that a P1 also outlasts a
/// restart of the exporter on a ruler that does not store `ALERTS`.
///
/// A series that is gone changes to 0 as soon as any exporter reports 0 for the check in the same cluster. That 0 is computed inside the
/// subquery, so that it stays the last value and the ended alert cannot return. `1*` removes the metric name from the real samples,
/// because the computed 0 has no name either.
const P1_DECISIONS: &str = "last_over_time(SERIES[40s])
            or last_over_time((1*SERIES or 0*last_over_time(SERIES[WINDOW])
              and on (redis_cluster) SETTLED_END)[WINDOW:15s])";

/// The expression for a 0 that may end a P1 alert whose own exporter is gone. The series with the 0 must have existed a minute ago,
/// because the first polls of a new exporter can miss a problem. The delay also makes a P1 end after the alerts that it inhibits, so
/// that none of those is sent when the P1 ends.
const SETTLED_END: &str = "(SERIES == 0 and SERIES offset 1m)";

/// The last decisions of a P1 that neither inhibits nor is inhibited.
const PLAIN_P1_DECISIONS: &str = "last_over_time(SERIES[40s])
            or last_over_time(max by (ALERT_LABELS) (SERIES)[WINDOW:15s])";

/// Keeps an inhibited P1 firing while one of its causes fires, unless an exporter reports its end. On a ruler without the series `ALERTS`,
/// this part has no effect, and the rest of the rule still works.
const KEEP_P1_SYMPTOM_FIRING: &str = r#"
            or OWN_ALERTS and on (redis_cluster) ALERTS{check=~"CAUSES"} unless on (redis_cluster) SERIES == 0"#;

/// The expression of an alert about a shard whose nodes are all down. An exporter that started after the outage cannot query the
/// shard id, and uses another name for the shard, its alias. The expression renames such a series to the name that the other
/// exporters use, so that both give one alert.
///
/// The right side of the join maps each alias to its shard, and each name without an alias to itself. The samples of an alias are
/// timestamps, so `topk` picks the newest mapping. It leaves one series for each name, so the join cannot fail on duplicates. `^ 0`
/// turns the value into 1, so that the product is the decision.
const ALIAS_EXPRESSION: &str = r#"# An exporter that has never seen a shard alive names it by an alias. The join restores the name that other exporters use.
        expr: |
          max by (ALERT_LABELS) (label_replace(DECISIONS, "alias", "$1", "redis_shard", "(.*)")
            * on (redis_cluster, alias) group_left (redis_shard) topk by (redis_cluster, alias) (1, last_over_time(rediscluster_shard_alias_timestamp_seconds[INHERITED_AGE])
              or label_replace(last_over_time(SERIES[LONGER_WINDOW]), "alias", "$1", "redis_shard", "(.*)")) ^ 0WITHOUT_DECISION) == 1"#;

/// The expression of an alert that is sent in one notification with the alert of another check. The label `related_check`, which routes
/// them together, is kept for as long as the alert fires. If it vanished, Prometheus would start a new alert without it.
const RELATED_EXPRESSION: &str = r#"# The label related_check lets Alertmanager send one page for this alert and that of OTHER_CODE in the same shard.
        expr: |
          (IS_DUE)
          * on (redis_cluster, redis_shard) group_left (related_check) group by (redis_cluster, redis_shard, related_check) (
            label_replace(last_over_time(rediscluster_finding{check="OTHER_CODE",redis_shard!=""}[LONGER_WINDOW]), "related_check", "$1", "check", "(.*)")
            or ALERTS{check="CODE",related_check="OTHER_CODE"}
            or on (redis_cluster, redis_shard) (last_over_time(SERIES[WINDOW]) or ALERTS{check="CODE"}))"#;

/// The expression of an alert that can report planned work. An alert that goes on without a decision keeps its label.
const PLANNED_EXPRESSION: &str = r#"# First without planned work, then with it: the alert has the label planned only if no exporter reports anything else.
        expr: |
          max by (ALERT_LABELS) (DECISIONS
              unless ignoring (redis_owner, redis_environment) last_over_time(rediscluster_alert_planned{check="CODE"}[64s]) == 1
            or on (PLACE_LABELS) ALERTS{alertname="ALERT_NAME",planned=""} and on (PLACE_LABELS) last_over_time(SERIES[WINDOW])) == 1
          or ignoring (planned) label_replace(
            IS_DUE,
            "planned", "true", "check", ".*")"#;

/// The expression of an alert on which all exporters must agree.
const UNREACHABLE_EXPRESSION: &str = r#"# Not while another exporter reaches the cluster. A series that has ended because its labels have changed does not count,
        # and neither does one that has ended before the cluster was last reached.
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
              unless on (redis_cluster) SERIES == 1)"#;

/// How long an alert keeps firing while no exporter reports a decision. Ten minutes allow five for a restart of the exporter, and five
/// for the hold of the check, which starts again after a restart.
const BRIDGED_TIME: Duration = Duration::from_secs(600);

/// The longest hold that is added to `BRIDGED_TIME`. A restarted exporter waits for the hold of a check again, so a hold of more than
/// five minutes extends the time without a decision. Longer holds than this would make each evaluation read hours of samples, and only
/// P3 alerts have them.
const LONGEST_BRIDGED_HOLD: Duration = Duration::from_secs(3600);

/// Formats the key `expr` of the rule of a check, with a comment before it if the expression is unusual.
pub(super) fn format_expression(check: &Check) -> String {
    let template = match check.alerting {
        AlertRules { needs_all_exporters: true, .. } => UNREACHABLE_EXPRESSION,
        AlertRules { shares_page_with: Some(_), .. } => RELATED_EXPRESSION,
        AlertRules { reports_planned_work: true, .. } => PLANNED_EXPRESSION,
        AlertRules { follows_shard_alias: true, .. } => ALIAS_EXPRESSION,
        _ => "expr: |\n          IS_DUE",
    };

    let causes = list_inhibiting_checks(check).iter().map(|cause| cause.code).join("|");
    let terms = choose_terms(check);
    // The series of such an alert may have the alias of its shard.
    let lasting_labels =
        if check.alerting.follows_shard_alias { "redis_cluster,redis_node" } else { PLACE_LABELS };

    template
        .replace("IS_DUE", IS_DUE)
        .replace("DECISIONS", terms.decisions)
        .replace("WITHOUT_DECISION", terms.without_decision)
        .replace("SETTLED_END", SETTLED_END)
        .replace("OWN_ALERTS", "ALERTS{alertname=\"ALERT_NAME\"}")
        .replace("ALERT_NAME", &alert_name(check))
        .replace("LASTING_LABELS", lasting_labels)
        .replace("PLACE_LABELS", PLACE_LABELS)
        .replace("CAUSES", &causes)
        .replace("ALERT_LABELS", "CLUSTER_LABELS,redis_shard,redis_node,check,priority,severity")
        .replace("CLUSTER_LABELS", CLUSTER_LABELS)
        .replace("SERIES", "rediscluster_alert{check=\"CODE\"}")
        .replace("OTHER_CODE", check.alerting.shares_page_with.unwrap_or_default())
        .replace("CODE", check.code)
        .replace("INHERITED_AGE", &format_duration(MAX_INHERITED_AGE))
        .replace("LONGER_WINDOW", &format_duration(bridged_time(check) + BRIDGED_TIME / 2))
        .replace("WINDOW", &format_duration(bridged_time(check)))
}

/// The two parts of an expression that depend on the priority and the inhibitions of its check.
struct Terms {
    decisions: &'static str,
    without_decision: &'static str,
}

fn choose_terms(check: &Check) -> Terms {
    let is_symptom = !list_inhibiting_checks(check).is_empty();

    let (decisions, without_decision) = match check.severity {
        Severity::P1 if is_symptom => (P1_DECISIONS, KEEP_P1_SYMPTOM_FIRING),
        Severity::P1 if has_inhibition(check) => (P1_DECISIONS, ""),
        Severity::P1 => (PLAIN_P1_DECISIONS, ""),
        _ if is_symptom => (CURRENT_DECISIONS, KEEP_SYMPTOM_FIRING),
        _ if has_inhibition(check) => (CURRENT_DECISIONS, KEEP_CAUSE_FIRING),
        _ => (RECENT_DECISIONS, KEEP_FIRING),
    };
    Terms { decisions, without_decision }
}

/// Whether the alerts of a check can inhibit other alerts, or be inhibited.
pub(super) fn has_inhibition(check: &Check) -> bool {
    CHECKS.into_iter().any(|other| check.can_inhibit(other) || other.can_inhibit(check))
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
