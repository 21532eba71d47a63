//! Ends an alert early if its own problem is over, and it would inhibit the alert of a problem that it does not explain.
//!
//! An alert stays due for a while after its problem, and Alertmanager inhibits by labels alone. So the exporter ends such an alert when the
//! other problem must be sent. The alerts of past symptoms of the old problem end first, because they would otherwise lose their inhibitor
//! and notify somebody.

use super::check_alerts::{AlertKey, AlertsByCheck, CheckAlerts};
use super::inhibitors::{Inhibitor, PresentProblem, list_inhibitors, to_labels};
use super::later_end::DELIVERY_TIME;
use crate::alerts::lasting::Hold;
use crate::alerts::time_after_end::EXTRA_TIME_OF_CAUSE;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::{CHECKS, Check};
use rce_diagnosis::problems::inhibition::{list_causes_first, list_inhibiting_checks};

/// Sets `ends_by` of each alert that must end early. The time is computed again in each poll, because the inhibited problem may end first.
pub(super) fn set_early_ends(checks: &mut AlertsByCheck, now: MonotonicTime) {
    let mut is_any_due = false;
    for due in checks.values_mut().flat_map(|tracked| tracked.due.values_mut()) {
        due.ends_by = None;
        is_any_due = true;
    }
    if !is_any_due {
        return;
    }

    let mut ends = Vec::new();
    for check in CHECKS {
        for key in list_present_problems(checks, check) {
            let mut inhibitors = list_inhibitors(checks, to_labels(check, &key), now);
            let Some(tracked) = checks.get_mut(check.code) else { continue };

            // If this alert was already sent, its inhibitors need not end early: the person has been notified.
            record_inhibition(tracked, &key, &inhibitors, now);
            if was_sent(tracked, &key, now) {
                inhibitors.clear();
            }

            if let Some(end) = find_time_to_send(check, tracked, &key, &inhibitors, now) {
                ends.extend(inhibitors.into_iter().map(|inhibitor| (inhibitor, end)));
            }
        }
    }

    for (inhibitor, end) in ends {
        if let Some(tracked) = checks.get_mut(inhibitor.check.code) {
            set_end(tracked, &inhibitor.key, end, now);
        }
    }
    end_past_symptoms_first(checks, now);
}

/// Lists the alerts of a check that are due, or will be due if their problems go on. The list is empty for a check that no other check can
/// inhibit.
fn list_present_problems(checks: &AlertsByCheck, check: &Check) -> Vec<AlertKey> {
    let Some(tracked) = checks.get(check.code) else { return Vec::new() };
    let Some(severity) = tracked.severity else { return Vec::new() };
    if tracked.problems.is_empty() || tracked.is_unknown || list_inhibiting_checks(check).is_empty() {
        return Vec::new();
    }

    let present = tracked.problems.iter().filter(|(_, times)| times.present_since().is_some());
    present.map(|(place, _)| (severity, place.clone())).collect()
}

fn record_inhibition(
    tracked: &mut CheckAlerts,
    key: &AlertKey,
    inhibitors: &[Inhibitor],
    now: MonotonicTime,
) {
    let Some(due) = tracked.due.get_mut(key) else { return };

    if inhibitors.is_empty() {
        due.uninhibited_since.get_or_insert(now);
    } else if inhibitors.iter().any(|inhibitor| !inhibitor.repeats_end) {
        due.uninhibited_since = None;
    }
}

fn was_sent(tracked: &CheckAlerts, key: &AlertKey, now: MonotonicTime) -> bool {
    let since = tracked.due.get(key).and_then(|due| due.uninhibited_since);
    since.is_some_and(|since| now.duration_since(since) >= DELIVERY_TIME)
}

/// Finds the time from which the alert `key` must be sent, because none of its `inhibitors` explains its problem from then on. Returns
/// `None` if one of them explains the problem indefinitely.
fn find_time_to_send(
    check: &Check,
    tracked: &CheckAlerts,
    key: &AlertKey,
    inhibitors: &[Inhibitor],
    now: MonotonicTime,
) -> Option<MonotonicTime> {
    let (severity, place) = key;
    let symptom = PresentProblem {
        times: tracked.problems.get(place)?,
        hold: Hold::with_time(check, tracked.hold_time),
        over_since: tracked.due.get(key).and_then(|due| due.over_since),
    };

    let mut latest = None;
    for inhibitor in inhibitors {
        let mut end = inhibitor.find_end_of_explanation(symptom, now)?;
        // A P3 alert is not urgent, so its inhibitor stays due for the usual time. The inhibitor then does not page twice if its problem
        // returns.
        if *severity == Severity::P3 {
            end = end.max(inhibitor.usual_end);
        }
        latest = latest.max(Some(end));
    }
    latest
}

/// Sets the latest end of an alert to `end`. An alert whose finding only sums up past events ends no sooner than `EXTRA_TIME_OF_CAUSE`
/// after that finding, so that its text can still report that the events are over.
fn set_end(tracked: &mut CheckAlerts, key: &AlertKey, mut end: MonotonicTime, now: MonotonicTime) {
    let Some(due) = tracked.due.get_mut(key) else { return };

    if due.over_since.is_some() {
        let earliest = due.last_seen.plus(EXTRA_TIME_OF_CAUSE);
        if due.last_seen == now && end <= earliest {
            let (_, place) = key;
            tracked.outdated.insert(place.clone(), now);
        }
        end = end.max(earliest);
    }

    due.ends_by = Some(due.ends_by.unwrap_or(end).min(end));
}

/// Makes each alert whose problem is over end before the last of its inhibitors. Otherwise Alertmanager would send it when the inhibitor
/// ends.
fn end_past_symptoms_first(checks: &mut AlertsByCheck, now: MonotonicTime) {
    for check in list_causes_first() {
        let Some(tracked) = checks.get(check.code) else { continue };
        let Some(decided_at) = tracked.decided_at else { continue };
        let past = tracked.due.iter().filter(|(_, due)| due.last_seen < decided_at);
        let keys = Vec::from_iter(past.map(|(key, _)| key.clone()));

        for key in keys {
            let inhibitors = list_inhibitors(checks, to_labels(check, &key), now);
            if inhibitors.iter().any(|inhibitor| inhibitor.over_since.is_none()) {
                continue;
            }

            let Some(last_end) = inhibitors.iter().map(|inhibitor| inhibitor.ends_at).max() else { continue };
            let Some(tracked) = checks.get_mut(check.code) else { continue };
            set_end(tracked, &key, last_end.minus(EXTRA_TIME_OF_CAUSE), now);
        }
    }
}
