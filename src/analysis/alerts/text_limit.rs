//! Limits the number of alerts that have a text. Alerts that Alertmanager will send keep their texts first, and the checks take turns.

use std::collections::{BTreeMap, BTreeSet};

use super::alert::Alert;
use rce_cluster::model::finding::Severity;
use rce_diagnosis::checks::find_check;

/// Maximum number of alerts of a cluster that have a text.
const MAX_TEXTS: usize = 100;

/// The shards with due alerts, by the code and the priority of their check.
type DueShards<'a> = BTreeMap<(&'static str, Severity), BTreeSet<&'a str>>;

/// The order in which alerts keep their texts. The fields are compared from the first to the last, and the lowest rank wins.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct TextRank {
    is_not_due: bool,
    is_inhibited: bool,
    is_not_worst: bool,
    /// The first alert of every check comes before the second alert of any check.
    position_in_check: usize,
    index: usize,
}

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
        let count = counts.entry((alert.check, is_inhibited)).or_insert(0);
        *count += 1;

        let is_worst = alert.message.as_ref().is_some_and(|message| message.is_worst);
        order.push(TextRank {
            is_not_due: !alert.is_due,
            is_inhibited,
            is_not_worst: !is_worst,
            position_in_check: *count,
            index,
        });
    }

    order.sort_unstable();
    for TextRank { index, .. } in order.into_iter().skip(MAX_TEXTS) {
        alerts[index].text = None;
        alerts[index].message = None;
    }
}

/// Whether a due P1 or P2 alert of at least the same priority explains an alert, so that Alertmanager is likely to inhibit it.
///
/// This only orders the texts. The exact rule is `AlertLabels::inhibits`, which also reads default priorities and `alerting.inhibits`.
fn is_inhibited(alert: &Alert, due: &DueShards<'_>) -> bool {
    let Some(effect) = find_check(alert.check) else { return false };
    let shard = &*alert.place.shard;

    let mut causes = due.iter().filter(|((_, severity), _)| *severity <= alert.severity.min(Severity::P2));
    causes.any(|((code, _), shards)| {
        find_check(code).is_some_and(|cause| cause.explains_from(shards, effect, shard))
    })
}
