//! Finds the alerts that inhibit an alert in Alertmanager, and when they will end.

use super::check_alerts::{AlertKey, AlertsByCheck, CheckAlerts, DueAlert};
use crate::alerts::time_after_end::time_after_end;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::{AlertLabels, Check, find_check, list_inhibiting_checks};
use rce_trackers::SHORT_ABSENCE;

/// A due alert that inhibits another one.
pub(super) struct Inhibitor {
    /// When it ends if no further poll shows its problem.
    pub(super) ends_at: MonotonicTime,
    /// Whether this poll shows its problem.
    pub(super) has_problem: bool,
    /// Whether it is due only because it is inhibited itself.
    pub(super) is_only_kept: bool,
    /// Whether it fires whatever other exporters report.
    pub(super) is_certain: bool,
}

impl Inhibitor {
    pub(super) fn new(check: &Check, tracked: &CheckAlerts, due: &DueAlert, now: MonotonicTime) -> Self {
        // The rules bridge unknown results.
        let time_left = if tracked.is_unknown { SHORT_ABSENCE } else { time_after_end(check) };
        let usual_end = due.last_seen.plus(time_left);

        Self {
            ends_at: due.kept_until.unwrap_or(usual_end).max(usual_end),
            has_problem: due.last_seen == now,
            is_only_kept: usual_end < now,
            is_certain: due.is_confirmed && !tracked.is_unknown && !check.alerting.needs_all_exporters,
        }
    }
}

/// An alert whose problem exists, and that no other problem explains. Alertmanager must send it.
pub(super) struct Unexplained {
    pub(super) check: &'static Check,
    pub(super) key: AlertKey,
}

pub(super) fn to_labels<'a>(check: &'a Check, (severity, place): &'a AlertKey) -> AlertLabels<'a> {
    AlertLabels { check, severity: *severity, shard: &place.shard }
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
                inhibitors.push(Inhibitor::new(cause, tracked, due, now));
            }
        }
    }
    inhibitors
}

pub(super) fn list_unexplained(checks: &AlertsByCheck, now: MonotonicTime) -> Vec<Unexplained> {
    let mut unexplained = Vec::new();
    for (code, tracked) in checks.iter().filter(|(_, tracked)| !tracked.due.is_empty()) {
        let Some(check) = find_check(code) else { continue };
        for (key, _) in tracked.due.iter().filter(|(_, due)| due.last_seen == now) {
            let inhibitors = list_inhibitors(checks, to_labels(check, key), now);
            if inhibitors.iter().all(|inhibitor| inhibitor.is_only_kept) {
                unexplained.push(Unexplained { check, key: key.clone() });
            }
        }
    }
    unexplained
}
