//! Keeps the forgotten alerts: those that fire in Prometheus although this exporter does not know them.
//!
//! An exporter knows no alerts after a start without its state file, and forgets them after a long time without results. As soon as it
//! reports any alert of a check with the value 0 (not due), the rules end the forgotten alerts of that check. But Alertmanager drops the
//! resolved notification of an inhibited alert. So a check reports no 0 while a cause from that time goes on, and its rule keeps the
//! forgotten alerts firing.

use std::time::Duration;

use super::check_alerts::AlertsByCheck;
use super::inhibitors::Inhibitor;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::Check;
use rce_diagnosis::problems::inhibition::{MAX_INHERITED_AGE, list_causes_first, list_inhibiting_checks};

/// The time in which an exporter finds the problems that began before its start.
const TIME_TO_FIND_CAUSE: Duration = Duration::from_secs(60);

/// How long before the end of its cause a check with forgotten alerts first reports an alert as not due. The Prometheus rules wait for up
/// to a minute before they accept that report.
const TIME_BEFORE_CAUSE: Duration = Duration::from_secs(75);

/// Decides which checks keep their forgotten alerts in this poll, by reporting no alert as ended. The `unexplained` checks have an alert
/// that must be sent.
pub(super) fn follow_causes(checks: &mut AlertsByCheck, unexplained: &[&Check], now: MonotonicTime) {
    for check in list_causes_first() {
        let Some(tracked) = checks.get(check.code) else { continue };
        let Some(forgotten_at) = tracked.forgotten_at else { continue };

        let mut has_cause = false;
        for cause in list_inhibiting_checks(check) {
            // A cause that began after the alerts were forgotten matters only if an earlier cause has kept those alerts until now.
            let matters = tracked.keeps_forgotten || !has_begun_after(checks, cause, forgotten_at);
            has_cause |= matters && may_go_on(checks, cause, now);
        }
        let longest = if has_cause { MAX_INHERITED_AGE } else { TIME_TO_FIND_CAUSE };

        // Forgotten alerts end if they could inhibit an alert that must be sent. They also end if their own check has such an alert,
        // because its notification replaces theirs.
        let is_in_the_way = unexplained.iter().any(|other| other.is(check) || check.can_inhibit(other));

        let Some(tracked) = checks.get_mut(check.code) else { continue };
        if is_in_the_way || now.duration_since(forgotten_at) > longest {
            tracked.end_forgotten_alerts();
        } else {
            tracked.keeps_forgotten = has_cause;
        }
    }
}

/// Whether an alert of this check may fire, and is not about to end.
fn may_go_on(checks: &AlertsByCheck, check: &'static Check, now: MonotonicTime) -> bool {
    let Some(tracked) = checks.get(check.code) else { return false };
    if tracked.keeps_forgotten || tracked.anywhere.present_since().is_some() {
        return true;
    }

    let mut inhibitors = tracked.due.iter().map(|alert| Inhibitor::new(check, tracked, alert, now));
    inhibitors.any(|inhibitor| inhibitor.ends_at > now.plus(TIME_BEFORE_CAUSE))
}

/// Whether a check was clear after this time, so that its present alerts have begun later.
fn has_begun_after(checks: &AlertsByCheck, check: &Check, time: MonotonicTime) -> bool {
    let Some(tracked) = checks.get(check.code) else { return false };
    !tracked.keeps_forgotten && tracked.clear_at.is_some_and(|at| at > time)
}
