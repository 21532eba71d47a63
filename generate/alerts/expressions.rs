//! The PromQL expressions of the alerts of the checks. In their templates, `SERIES` stands for `rediscluster_alert` of one check.
//! That metric is the decision of an exporter: 1 if the alert is due, 0 if it is not, and absent while the exporter cannot decide.

use std::time::Duration;

use itertools::Itertools;

use rce_cluster::model::finding::Severity;
use rce_diagnosis::checks::{AlertRules, CHECKS, Check};
use rce_diagnosis::problems::inhibition::{MAX_INHERITED_AGE, list_inhibiting_checks};
use rce_output::generators::format_duration;

/// The labels by which the alerts of a cluster are routed.
const CLUSTER_LABELS: &str = "redis_cluster,redis_owner,redis_environment";

/// The expression of an ordinary alert.
const IS_DUE: &str = "max by (ALERT_LABELS) (DECISIONSWHILE_INHIBITED) == 1";

/// The expression for the last decision in each series, which bridges gaps in the data. A series that is gone changes to 0 as soon as
/// any exporter reports 0 for the check in the same cluster. That 0 is computed inside the subquery, so that it stays the last value
/// and the ended alert cannot return. `1*` removes the metric name from the real samples, because the computed 0 has no name either.
const DECISIONS: &str = "last_over_time(SERIES[40s])
            or last_over_time((1*SERIES or 0*last_over_time(SERIES[WINDOW])
              and on (redis_cluster) ANY_END)[WINDOW:15s])";

/// The expression for a 0 that may end a P1 alert whose own exporter is gone. The series with the 0 must have existed a minute ago,
/// because the first polls of a new exporter can miss a problem. The delay also makes a P1 end after the alerts that it inhibits, so
/// that none of those is sent when the P1 ends.
const SETTLED_END: &str = "(SERIES == 0 and SERIES offset 1m)";

/// The expression for the last decisions of a check that neither inhibits nor is inhibited. Such an alert mutes no other alert, so it
/// does no harm if it goes on for a while after its exporter is gone.
const PLAIN_DECISIONS: &str = "last_over_time(SERIES[40s])
            or last_over_time(max by (ALERT_LABELS) (SERIES)[WINDOW:15s])";

/// The part of an expression that keeps an inhibited alert firing while one of its causes fires, unless an exporter reports its end. If
/// the alert expired while inhibited, Alertmanager would never send its resolution. On a ruler without the series `ALERTS`, this part
/// has no effect, and the rest of the rule still works.
const WHILE_INHIBITED: &str = r#"
            or ALERTS{check="CODE"} and on (redis_cluster) ALERTS{check=~"CAUSES"} unless on (redis_cluster) SERIES == 0"#;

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
              or label_replace(last_over_time(SERIES[LONGER_WINDOW]), "alias", "$1", "redis_shard", "(.*)")) ^ 0WHILE_INHIBITED) == 1"#;

/// The expression of an alert that is sent in one notification with the alert of another check. The label `related_check`, which routes
/// them together, is kept for as long as the alert fires. If it vanished, Prometheus would start a new alert without it.
const RELATED_EXPRESSION: &str = r#"# The label related_check lets Alertmanager send one page for this alert and that of OTHER_CODE in the same shard.
        expr: |
          (IS_DUE)
          * on (redis_cluster, redis_shard) group_left (related_check) group by (redis_cluster, redis_shard, related_check) (
            label_replace(last_over_time(rediscluster_finding{check="OTHER_CODE",redis_shard!=""}[LONGER_WINDOW]), "related_check", "$1", "check", "(.*)")
            or ALERTS{check="CODE",related_check="OTHER_CODE"}
            or on (redis_cluster, redis_shard) (last_over_time(SERIES[WINDOW]) or ALERTS{check="CODE"}))"#;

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
    let while_inhibited = if causes.is_empty() { "" } else { WHILE_INHIBITED };
    let has_inhibition = !causes.is_empty() || CHECKS.into_iter().any(|other| check.can_inhibit(other));
    let decisions = if has_inhibition { DECISIONS } else { PLAIN_DECISIONS };
    let any_end = if check.severity == Severity::P1 { SETTLED_END } else { "SERIES == 0" };

    template
        .replace("IS_DUE", IS_DUE)
        .replace("DECISIONS", decisions)
        .replace("ANY_END", any_end)
        .replace("WHILE_INHIBITED", while_inhibited)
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
