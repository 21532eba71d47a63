//! Decides which alerts do not begin, because the alert of their cause reports the same fault. The alert of a check that is P1 by default
//! is never held back.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::check_alerts::{AlertsByCheck, CheckAlerts, HeldBack};
use super::inhibitors::{Inhibitor, PresentProblem, to_labels};
use super::places::Places;
use crate::alerts::alert::AlertPlace;
use crate::alerts::lasting::Hold;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::{Check, CheckResult, find_check};
use rce_diagnosis::problems::OpenFinding;
use rce_diagnosis::problems::inhibition::{AlertLabels, list_inhibiting_checks};

/// How long an alert waits at most for the hold of its cause.
const MAX_WAIT: Duration = Duration::from_secs(90);

/// Lists the places of a check whose alert is held back although the problem has lasted for its hold, each with the reason.
pub(super) fn list_places(
    checks: &AlertsByCheck,
    result: &CheckResult,
    places: &Places<'_>,
    view: &ClusterView,
) -> BTreeMap<AlertPlace, HeldBack> {
    let mut held_back = BTreeMap::new();
    if places.findings.is_empty() || result.check.severity == Severity::P1 {
        return held_back;
    }
    let Some(tracked) = checks.get(result.check.code) else { return held_back };

    let now = view.polled_at;
    let hold = Hold::new(result.check, Some(result));
    let dead_shards = list_shards_dead_at_start(tracked, view);

    for (place, OpenFinding { finding, .. }) in &places.findings {
        let key = (result.severity, place.clone());
        let Some(times) = tracked.problems.get(place) else { continue };
        let is_hold_over = times.have_lasted(hold) || places.with_early_end.contains(place);
        if !is_hold_over || tracked.due.contains_key(&key) {
            continue;
        }

        let labels = to_labels(result.check, &key);
        let named_code = finding.caused_by.or_else(|| find_ended_cause(checks, tracked, place, labels));
        let named_cause = named_code.and_then(|code| find_named_cause(checks, code, result.severity));
        let problem = PresentProblem { times, hold, over_since: finding.over_since };
        let is_reported =
            named_cause.is_some_and(|cause| is_reported_by(checks, cause, labels, problem, now));
        if is_reported || (dead_shards.contains(labels.shard) && may_escape_inhibition(checks, labels)) {
            held_back.insert(place.clone(), HeldBack::CauseIsDue(named_code));
            continue;
        }

        // An alert does not wait if the configuration asks for it sooner: as a P1, or with a shorter hold.
        if result.severity == Severity::P1 || result.hold < result.check.hold {
            continue;
        }

        let since = match tracked.held_back.get(place) {
            Some(HeldBack::WaitsSince(since)) => *since,
            _ => now,
        };
        let deadline = since.plus(MAX_WAIT);
        if now <= deadline && is_cause_due_by(checks, labels, named_cause, now, deadline) {
            held_back.insert(place.clone(), HeldBack::WaitsSince(since));
        }
    }
    held_back
}

/// Returns the code of the cause that has held back an alert so far, if the problem of that cause is gone. The finding stops naming its
/// cause at that moment, but may need a few more polls to close, and must not alert meanwhile.
fn find_ended_cause(
    checks: &AlertsByCheck,
    tracked: &CheckAlerts,
    place: &AlertPlace,
    labels: AlertLabels<'_>,
) -> Option<&'static str> {
    let Some(&HeldBack::CauseIsDue(Some(code))) = tracked.held_back.get(place) else { return None };
    let cause = find_check(code)?;
    let of_cause = checks.get(code)?;
    let severity = of_cause.severity?;

    let mut present = of_cause.problems.iter().filter(|(_, times)| times.present_since().is_some());
    let is_present = present.any(|(place, _)| place.to_labels(cause, severity).has_same_subject(labels));
    (!is_present).then_some(code)
}

/// Looks up the check that a finding names as its cause. Returns `None` if that check is less urgent than `severity`, because it must
/// not hold back the finding's alert then.
///
/// The exporter handles named causes itself, because Alertmanager cannot inhibit by a cause that only some findings of a check have.
fn find_named_cause(checks: &AlertsByCheck, code: &str, severity: Severity) -> Option<&'static Check> {
    let cause = find_check(code)?;
    let is_as_urgent = checks.get(cause.code)?.severity? <= severity;
    is_as_urgent.then_some(cause)
}

/// Whether an alert of `cause` still explains a problem, or is itself held back because another alert reports it.
fn is_reported_by(
    checks: &AlertsByCheck,
    cause: &'static Check,
    labels: AlertLabels<'_>,
    problem: PresentProblem<'_>,
    now: MonotonicTime,
) -> bool {
    let Some(tracked) = checks.get(cause.code) else { return false };
    let Some(severity) = tracked.severity else { return false };
    if tracked.is_unknown {
        return false;
    }

    for (key, due) in &tracked.due {
        if !due.is_confirmed || due.is_past(cause, now) || !to_labels(cause, key).has_same_subject(labels) {
            continue;
        }

        let end = Inhibitor::new(cause, tracked, (key, due), now).find_end_of_explanation(problem, now);
        if end.is_none_or(|end| end > now) {
            return true;
        }
    }

    for (place, why) in &tracked.held_back {
        if matches!(why, HeldBack::CauseIsDue(_)) && place.to_labels(cause, severity).has_same_subject(labels)
        {
            return true;
        }
    }
    false
}

/// Whether no cause of the `target` alert is due yet, and some cause completes its hold by the `deadline`.
fn is_cause_due_by(
    checks: &AlertsByCheck,
    target: AlertLabels<'_>,
    named_cause: Option<&Check>,
    now: MonotonicTime,
    deadline: MonotonicTime,
) -> bool {
    let mut is_due_soon = false;
    for check in list_inhibiting_checks(target.check).iter().copied().chain(named_cause) {
        let Some(tracked) = checks.get(check.code) else { continue };
        let Some(severity) = tracked.severity else { continue };
        let is_named = named_cause.is_some_and(|cause| cause.is(check));

        for (place, times) in &tracked.problems {
            let Some(since) = times.present_since() else { continue };
            let cause = place.to_labels(check, severity);
            let explains = cause.inhibits(target) || (is_named && cause.has_same_subject(target));
            if !explains || tracked.is_unknown {
                continue;
            }

            // If the cause completes its hold in this poll, there is no need to wait: Alertmanager gets both alerts together.
            let due_at = since.plus(tracked.hold_time);
            let inhibits_now = !is_named && due_at <= now;
            if inhibits_now || tracked.due.contains_key(&(severity, place.clone())) {
                return false;
            }
            is_due_soon |= due_at <= deadline;
        }
    }
    is_due_soon
}

/// Lists the shards without a live node. The list is empty unless the check may have forgotten alerts, as it has if the exporter started
/// during an outage.
fn list_shards_dead_at_start<'a>(tracked: &CheckAlerts, view: &'a ClusterView) -> BTreeSet<&'a str> {
    if tracked.forgotten_at.is_none() {
        return BTreeSet::new();
    }

    let mut shards = BTreeSet::from_iter(view.members.iter().map(|node| &*node.shard));
    for node in view.members.iter().filter(|node| node.is_up()) {
        shards.remove(&*node.shard);
    }
    shards
}

/// Whether the rules may rename the shard of a cause, but not the shard of the `target` alert. The cause would then not inhibit that
/// alert.
fn may_escape_inhibition(checks: &AlertsByCheck, target: AlertLabels<'_>) -> bool {
    if target.check.alerting.follows_shard_alias {
        return false;
    }

    for cause in list_inhibiting_checks(target.check).iter().filter(|it| it.alerting.follows_shard_alias) {
        let Some(tracked) = checks.get(cause.code) else { continue };
        if tracked.due.keys().any(|key| to_labels(cause, key).inhibits(target)) {
            return true;
        }
    }
    false
}
