//! Finds the alerts that inhibit an alert in Alertmanager, for how long they explain it, and when they will end.

use super::check_alerts::{AlertKey, AlertsByCheck, CheckAlerts, DueAlert};
use crate::alerts::lasting::{Hold, ProblemTimes};
use crate::alerts::time_after_end::time_after_end;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::{Check, find_check};
use rce_diagnosis::problems::inhibition::{AlertLabels, find_recovery_time, list_inhibiting_checks};
use rce_trackers::SHORT_ABSENCE;

/// A due alert that inhibits another one.
pub(super) struct Inhibitor {
    pub(super) check: &'static Check,
    pub(super) key: AlertKey,
    /// When the alert ends if no further poll shows its problem, and if no other alert changes that time.
    pub(super) usual_end: MonotonicTime,
    /// Like `usual_end`, but moved by `kept_until` and `ends_by` of the alert.
    pub(super) ends_at: MonotonicTime,
    /// When the alert's problem was last there; `None` unless a poll has shown that the problem is over.
    pub(super) over_since: Option<MonotonicTime>,
    /// Whether this poll has a finding for the alert.
    pub(super) has_finding: bool,
    /// Whether the alert is due only so that its end is sent.
    pub(super) repeats_end: bool,
    /// Whether the alert certainly fires in Prometheus, whatever other exporters of the cluster report.
    pub(super) is_certain: bool,
}

/// A problem that is present, and that an alert may explain.
#[derive(Clone, Copy)]
pub(super) struct PresentProblem<'a> {
    pub(super) times: &'a ProblemTimes,
    pub(super) hold: Hold,
    /// The time of the last event, if its finding only sums up events that are over.
    pub(super) over_since: Option<MonotonicTime>,
}

impl Inhibitor {
    pub(super) fn new(
        check: &'static Check,
        tracked: &CheckAlerts,
        (key, due): (&AlertKey, &DueAlert),
        now: MonotonicTime,
    ) -> Self {
        // The Prometheus rules keep an alert firing while the result of its check is unknown.
        let time_left = if tracked.is_unknown { SHORT_ABSENCE } else { time_after_end(check) };
        let usual_end = due.last_seen.plus(time_left);
        let kept_end = due.kept_until.unwrap_or(usual_end).max(usual_end);

        let has_closed = tracked.decided_at.is_some_and(|decided_at| decided_at > due.last_seen);
        let closed_after = has_closed.then_some(due.last_seen);

        Self {
            check,
            key: key.clone(),
            usual_end,
            ends_at: due.ends_by.unwrap_or(kept_end).min(kept_end),
            over_since: due.over_since.or(closed_after),
            has_finding: due.last_seen == now,
            repeats_end: due.repeats_end,
            is_certain: due.is_confirmed && !tracked.is_unknown && !check.alerting.needs_all_exporters,
        }
    }

    /// The time from which this alert does not explain a problem that goes on; `None` if it explains the problem without a limit.
    ///
    /// A cause explains nothing that lasts for a whole hold after its end. A symptom that began during the cause also gets the time
    /// that the cluster needs to recover. For example, a cause is last seen at second 100, and its symptom has a hold of 30 s. If the
    /// symptom begins at second 110, this returns second 140. If it began at second 50, this returns second 160.
    pub(super) fn find_end_of_explanation(
        &self,
        symptom: PresentProblem<'_>,
        now: MonotonicTime,
    ) -> Option<MonotonicTime> {
        let cause_end = self.over_since?;
        let PresentProblem { times, hold, over_since } = symptom;

        let is_new = times.was_absent_after(cause_end);
        let recovered_at = if is_new { cause_end } else { cause_end.plus(find_recovery_time(hold.time)) };
        if over_since.is_some_and(|last_event| last_event <= recovered_at) {
            return None;
        }

        let later_times = times.cut_before(cause_end);
        let held_at =
            if later_times.have_lasted(hold) { now } else { later_times.present_since()?.plus(hold.time) };
        Some(held_at.max(recovered_at))
    }
}

pub(super) fn to_labels<'a>(check: &'a Check, (severity, place): &'a AlertKey) -> AlertLabels<'a> {
    place.to_labels(check, *severity)
}

pub(super) fn list_inhibitors(
    checks: &AlertsByCheck,
    target: AlertLabels<'_>,
    now: MonotonicTime,
) -> Vec<Inhibitor> {
    let mut inhibitors = Vec::new();
    for cause in list_inhibiting_checks(target.check) {
        let Some(tracked) = checks.get(cause.code) else { continue };
        for (key, due) in &tracked.due {
            if to_labels(cause, key).inhibits(target) {
                inhibitors.push(Inhibitor::new(cause, tracked, (key, due), now));
            }
        }
    }
    inhibitors
}

/// The checks with an alert that Alertmanager must send: its problem exists, and no alert inhibits it after this poll.
pub(super) fn list_unexplained(checks: &AlertsByCheck, now: MonotonicTime) -> Vec<&'static Check> {
    let mut unexplained = Vec::new();
    for (code, tracked) in checks.iter().filter(|(_, tracked)| !tracked.due.is_empty()) {
        let Some(check) = find_check(code) else { continue };
        for (key, _) in tracked.due.iter().filter(|(_, due)| due.last_seen == now) {
            let inhibitors = list_inhibitors(checks, to_labels(check, key), now);
            if inhibitors.iter().all(|inhibitor| inhibitor.ends_at <= now) {
                unexplained.push(check);
                break;
            }
        }
    }
    unexplained
}
