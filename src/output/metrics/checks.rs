//! Metrics of check results and findings. Every enabled check has a series from the first poll on.

use std::collections::BTreeSet;
use std::iter::zip;

use super::SampleSource::{Cluster, ClusterBy};
use super::{EmitSample, Metric, SampleValue};
use rce_analysis::alerts::{Alert, Message};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_labels::ClusterLabels;
use rce_cluster::model::finding::CheckState;

pub(super) static METRICS: &[Metric] = &[
    Metric::gauge(
        "check_firing",
        "1 if the check fires, else 0; present for every enabled check",
        ClusterBy(&["check", "severity"], |result, emit| {
            for check_result in result.problems.check_results() {
                let firing = matches!(check_result.state, CheckState::Firing(_));
                let labels =
                    [("check", check_result.check.code), ("severity", check_result.severity.as_str())];
                emit(&labels, firing.into());
            }
        }),
    ),
    Metric::gauge(
        "check_unknown",
        "1 if the result of the check is unknown, which is neither firing nor clear: it could not run, or its last \
         result is older than three poll intervals",
        ClusterBy(&["check"], |result, emit| {
            for check_result in result.problems.check_results() {
                let unknown = matches!(check_result.state, CheckState::Unknown(_));
                emit(&[("check", check_result.check.code)], unknown.into());
            }
        }),
    ),
    Metric::gauge(
        "check_not_applicable",
        "1 if what the check needs does not exist on these servers, as on some managed services; such a check neither \
         fires nor counts as unknown. Absent for all other checks",
        ClusterBy(&["check"], |result, emit| {
            for check_result in result.problems.check_results() {
                if matches!(check_result.state, CheckState::NotApplicable(_)) {
                    emit(&[("check", check_result.check.code)], SampleValue::Uint(1));
                }
            }
        }),
    ),
    Metric::gauge(
        "finding",
        "1 for each current finding; redis_shard and redis_node are empty unless it concerns exactly one \
         shard or one node",
        ClusterBy(&["check", "severity", "redis_shard", "redis_node"], |result, emit| {
            emit_findings(result, emit);
        }),
    ),
    Metric::gauge(
        "alert",
        "1 if the alert of the check is due, because its problem has lasted long enough. 0 for ten minutes after an alert \
         has ended, and without a shard if the check has no further problem. Otherwise absent, for example while a problem \
         is too recent, or while an alert from before the exporter's start may be inhibited",
        ClusterBy(&ROUTED_ALERT_LABELS, emit_alerts),
    ),
    Metric::gauge(
        "alert_planned",
        "1 if the alert is due for nothing but planned work, such as a confirmed handover, else 0. Present for \
         each series of rediscluster_alert whose check can report planned work",
        ClusterBy(&ALERT_LABELS, |result, emit| {
            for alert in &result.alerts {
                if let Some(is_planned) = alert.is_planned {
                    emit(&list_alert_labels(alert), is_planned.into());
                }
            }
        }),
    ),
    Metric::gauge(
        "alert_text",
        "1 for up to 100 alerts that are due, first for those that no other alert inhibits. The labels headline, finding and \
         first_step are the parts of a message. The label text has the problem and the first repair steps, and more_steps has \
         the next steps. Each label has at most 1000 bytes, and changes at most once a minute while the problem lasts. After \
         that, the text tells its end, until three minutes after the alert. The label worst is true for the worst due alert of \
         each check",
        ClusterBy(&TEXT_LABELS, |result, emit| {
            for Alert { check, place, message, .. } in &result.alerts {
                let Some(message) = message else { continue };
                let (Message { headline, finding, first_step, .. }, (text, more)) =
                    (&**message, message.split_text());
                let worst = if message.is_worst { "true" } else { "" };
                let values =
                    [*check, &place.shard, &place.node, text, more, headline, finding, first_step, worst];
                emit(&Vec::from_iter(zip(TEXT_LABELS, values)), SampleValue::Uint(1));
            }
        }),
    ),
    Metric::gauge(
        "shard_alias_timestamp_seconds",
        "Time of the last poll, for each shard or replaced primary of which no node replies. The label alias has the name that \
         an exporter without history gives it. The alert rules turn that name into redis_shard",
        ClusterBy(&["redis_shard", "alias"], |result, emit| {
            let now = result.view.wall_time().as_seconds().round();
            for (shard, alias) in result.view.list_shard_aliases() {
                emit(&[("redis_shard", shard), ("alias", &alias)], now.into());
            }
        }),
    ),
    Metric::gauge(
        "findings_dropped",
        "Findings that are missing from the metrics, because a cluster has at most 200 series for findings",
        Cluster(|result| Some(emit_findings(result, &mut |_, _| ()).into())),
    ),
];

const TEXT_LABELS: [&str; 9] = [
    "check",
    "redis_shard",
    "redis_node",
    "text",
    "more_steps",
    "headline",
    "finding",
    "first_step",
    "worst",
];

/// The labels of `rediscluster_alert` and `rediscluster_alert_planned`. The alert rules join the two metrics by them.
const ALERT_LABELS: [&str; 5] = ["check", "priority", "severity", "redis_shard", "redis_node"];

/// The labels of an alert, followed by the labels of its cluster by which it is routed.
const ROUTED_ALERT_LABELS: [&str; 7] = {
    let ([check, priority, severity, shard, node], [owner, environment]) =
        (ALERT_LABELS, ClusterLabels::NAMES);
    [check, priority, severity, shard, node, owner, environment]
};

fn list_alert_labels(alert: &Alert) -> [(&'static str, &str); 5] {
    let Alert { check, severity, place, .. } = alert;
    let values = [*check, severity.as_str(), severity.alert_severity(), &place.shard, &place.node];
    std::array::from_fn(|index| (ALERT_LABELS[index], values[index]))
}

/// Emits one sample for each alert. If the cluster's owner or environment has changed, it also emits the alerts that have ended under
/// the old labels.
fn emit_alerts(result: &PollResult, emit: &mut EmitSample<'_>) {
    let current = result.alerts.iter().map(|alert| (alert, &result.labels));
    let former = result.former_alerts.iter().map(|former| (&former.alert, &former.labels));
    let mut labels = Vec::new();
    for (alert, of_cluster) in current.chain(former) {
        labels.clear();
        labels.extend(list_alert_labels(alert));
        labels.extend(of_cluster.pair_with(ClusterLabels::NAMES));
        emit(&labels, alert.is_due.into());
    }
}

/// Maximum number of series for the findings of one cluster.
const MAX_FINDING_SERIES: usize = 200;

/// Emits one sample per finding, without duplicates and up to the limit. Returns the number of findings above the limit.
fn emit_findings(result: &PollResult, emit: &mut EmitSample<'_>) -> usize {
    let mut emitted = BTreeSet::new();
    let mut dropped = 0;

    for check_result in result.problems.check_results() {
        for finding in check_result.state.findings() {
            let subject = &finding.subject;
            let node = if let [node] = &subject.nodes[..] { node } else { "" };
            let shard = subject.shard_in(&result.view).unwrap_or_default();

            if emitted.contains(&(check_result.check.code, shard, node)) {
                continue;
            }
            if emitted.len() == MAX_FINDING_SERIES {
                dropped += 1;
                continue;
            }

            emitted.insert((check_result.check.code, shard, node));
            let labels = [
                ("check", check_result.check.code),
                ("severity", check_result.severity.as_str()),
                ("redis_shard", shard),
                ("redis_node", node),
            ];
            emit(&labels, SampleValue::Uint(1));
        }
    }

    dropped
}
