//! Limits the number of alerts with a text. Those that Alertmanager sends come first, and each check gets its share.

use std::collections::{BTreeMap, BTreeSet};

use super::alert::Alert;
use rce_cluster::model::finding::Severity;
use rce_diagnosis::checks::find_check;

/// Maximum number of alerts of a cluster that have a text.
const MAX_TEXTS: usize = 100;

/// The shards with due alerts, by the code and the priority of their check.
type DueShards<'a> = BTreeMap<(&'static str, Severity), BTreeSet<&'a str>>;

/// Removes the texts beyond the limit. The alerts are sorted by their priority.
pub(super) fn limit_texts(alerts: &mut [Alert]) {
    if alerts.iter().filter(|alert| alert.message.is_some()).count() <= MAX_TEXTS {
        return;
    }
    let mut due = DueShards::new();
    for alert in alerts.iter().filter(|alert| alert.is_due) {
        due.entry((alert.check, alert.severity)).or_default().insert(&alert.place.shard);
    }
    let mut order = Vec::new();
    let mut counts = BTreeMap::new();
    for (index, alert) in alerts.iter().enumerate().filter(|(_, alert)| alert.message.is_some()) {
        let is_inhibited = is_inhibited(alert, &due);
        let turn = counts.entry((alert.check, is_inhibited)).or_insert(0);
        *turn += 1;
        let is_worst = alert.message.as_ref().is_some_and(|message| message.is_worst);
        order.push((!alert.is_due, is_inhibited, !is_worst, *turn, index));
    }
    order.sort_unstable();
    for (.., index) in order.into_iter().skip(MAX_TEXTS) {
        alerts[index].text = None;
        alerts[index].message = None;
    }
}

/// Whether the generated rules of Alertmanager inhibit an alert.
fn is_inhibited(alert: &Alert, due: &DueShards<'_>) -> bool {
    let (Some(effect), shard) = (find_check(alert.check), &*alert.place.shard) else { return false };
    let mut causes = due.iter().filter(|((_, severity), _)| *severity <= alert.severity.min(Severity::P2));
    causes.any(|((code, _), shards)| {
        find_check(code).is_some_and(|cause| cause.explains_from(shards, effect, shard))
    })
}
