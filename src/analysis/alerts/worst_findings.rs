//! Decides which finding of a check is the worst one. It stands for the others in titles, on the status page and on the dashboards.
//!
//! Each change of the worst finding makes new series in Prometheus. So another finding takes its place only if it is clearly worse, and
//! at most once a minute.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::alert::{Alert, AlertPlace};
use super::description::TextSources;
use super::text::MIN_TIME;
use rce_cluster::model::finding::{CheckState, Finding};
use rce_cluster::model::sorting::Order;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::CheckResult;

/// The factor by which a magnitude must exceed that of the worst finding to replace it.
pub(crate) const CLEARLY_WORSE: f64 = 1.25;

/// The worst finding of each firing check in the previous poll.
#[derive(Clone, Debug, Default)]
pub(crate) struct WorstFindings(BTreeMap<&'static str, Worst>);

#[derive(Clone, Debug)]
struct Worst {
    /// The key of the worst finding's subject.
    subject: String,
    /// When this finding replaced a worst finding that was still open.
    replaced_at: Option<MonotonicTime>,
}

impl WorstFindings {
    /// Sorts the findings of each check, worst first.
    pub(crate) fn sort(&mut self, results: &mut [CheckResult], now: MonotonicTime) {
        let mut previous = std::mem::take(&mut self.0);

        for result in results {
            let CheckState::Firing(findings) = &mut result.state else { continue };
            findings.order_by(|one, other| {
                let by_kind = rank_kind(one).cmp(&rank_kind(other));
                by_kind.then(other.magnitude.total_cmp(&one.magnitude))
            });

            let code = result.check.code;
            if let Some(worst) = settle_first(findings, previous.remove(code), now) {
                self.0.insert(code, worst);
            }
        }
    }
}

/// Returns a sort key that takes precedence over the magnitude. Findings that represent a group come first, then those that warn of losing
/// the last copy of keys.
fn rank_kind(finding: &Finding) -> impl Ord + use<> {
    (!finding.carries_group, !finding.guards_last_copy)
}

/// Keeps the previous worst finding at the front of the sorted `findings`, unless the first one is clearly worse and the last change is at
/// least a minute ago. Returns the finding that is now the worst.
fn settle_first(findings: &mut [Finding], previous: Option<Worst>, now: MonotonicTime) -> Option<Worst> {
    let first = findings.first()?;
    let new = Worst { subject: first.subject.key(), replaced_at: None };

    let Some(previous) = previous else { return Some(new) };
    let Some(position) = findings.iter().position(|it| it.subject.key() == previous.subject) else {
        return Some(new);
    };

    // Findings without a magnitude keep the order that their check has chosen.
    let former = &findings[position];
    if first.magnitude <= 0.0 || rank_kind(first) != rank_kind(former) {
        return Some(new);
    }

    let is_clearly_worse = first.magnitude > former.magnitude * CLEARLY_WORSE;
    let may_change = previous.replaced_at.is_none_or(|at| now.duration_since(at) >= MIN_TIME);
    if is_clearly_worse && may_change {
        return Some(Worst { replaced_at: Some(now), ..new });
    }

    findings[..=position].rotate_right(1);
    Some(previous)
}

/// Sets `is_worst` in the message of the worst due alert of each check. A finding that another finding explains is chosen last, because its
/// alert may be inhibited.
pub(super) fn mark_worst_alerts(alerts: &mut [Alert], poll: &TextSources<'_>) {
    for result in poll.problems.check_results() {
        let mut messages = BTreeMap::new();
        for alert in alerts.iter_mut().filter(|alert| alert.is_due && alert.check == result.check.code) {
            if let Some(message) = &mut alert.message {
                messages.insert(&alert.place, message);
            }
        }
        if messages.is_empty() {
            continue;
        }

        for open in poll.problems.list_consequences_last(result.check) {
            let place = AlertPlace::from_finding(result.check, open.finding, poll.view);
            if let Some(message) = messages.get_mut(&place) {
                Arc::make_mut(message).is_worst = true;
                break;
            }
        }
    }
}
