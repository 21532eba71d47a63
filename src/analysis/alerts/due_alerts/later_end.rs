//! Keeps an alert that was sent due until Alertmanager can send its resolved notification.
//!
//! Alertmanager drops the end of an inhibited alert, and Prometheus repeats an end for only 15 minutes. After a longer outage, the
//! incident would stay open. Alertmanager would also take the next such alert for the old one, and send nothing. So the alert is
//! *kept*: it stays due until shortly before the alerts that inhibit it end.
//!
//! Two kinds of alerts cannot be kept: an alert that ended just before its inhibitor began, and an alert that would itself inhibit one that
//! must be sent. They become due once more near the end of a long outage, while they are still inhibited, so that they can end again.

use std::time::Duration;

use super::check_alerts::{AlertKey, AlertsByCheck, CheckAlerts, DueAlert};
use super::inhibitors::{Inhibitor, list_inhibitors, to_labels};
use crate::alerts::time_after_end::EXTRA_TIME_OF_CAUSE;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::Check;
use rce_diagnosis::problems::inhibition::{find_group_interval, list_causes_first};

/// The longest time for which an ended alert may be inhibited without losing its resolved notification. Prometheus repeats the end of an
/// alert for 15 minutes, of which 3 are reserved for the delays of rules and routes.
const MAX_INHIBITED_END: Duration = Duration::from_secs(720);

/// The longest time from a decision of the exporter to its arrival in Alertmanager.
pub(super) const DELIVERY_TIME: Duration = Duration::from_secs(75);

/// Sets until when each alert is kept. Causes come first, because a kept alert keeps its own symptoms.
pub(super) fn keep_inhibited_alerts(checks: &mut AlertsByCheck, now: MonotonicTime) {
    for check in list_causes_first() {
        let Some(tracked) = checks.get(check.code) else { continue };
        let keys = Vec::from_iter(tracked.due.keys().chain(tracked.pending_ends.keys()).cloned());

        for key in keys {
            let labels = to_labels(check, &key);
            let inhibitors = list_inhibitors(checks, labels, now);
            let Some(tracked) = checks.get_mut(check.code) else { continue };
            follow_pending_end(tracked, &key, &inhibitors, now);

            let Some(due) = tracked.due.get_mut(&key) else { continue };
            // The alert counts as sent if an earlier exporter may have sent it, or if none of its inhibitors is certain to fire.
            if tracked.forgotten_at.is_some() || !inhibitors.iter().any(|inhibitor| inhibitor.is_certain) {
                due.was_always_inhibited = false;
            }
            if !are_ending(&inhibitors) {
                due.repeats_end = false;
            }

            due.kept_until = None;
            if !due.was_always_inhibited {
                keep_alert(check, due, &inhibitors, now);
            }
        }
    }
}

fn keep_alert(check: &Check, due: &mut DueAlert, inhibitors: &[Inhibitor], now: MonotonicTime) {
    let mut is_certain = false;
    for inhibitor in inhibitors {
        let until = inhibitor.ends_at.minus(EXTRA_TIME_OF_CAUSE);
        if until > now {
            due.kept_until = due.kept_until.max(Some(until));
            is_certain |= inhibitor.is_certain;
        }
    }

    // If no inhibitor is certain to fire, a kept alert is not reported as due. Another exporter can then end it.
    if due.kept_until.is_some() && due.is_past(check, now) {
        due.is_confirmed = is_certain;
    }
}

/// Forgets an ended alert once Alertmanager has had the time to send its end. Makes it due again if that end would be lost.
fn follow_pending_end(
    tracked: &mut CheckAlerts,
    key: &AlertKey,
    inhibitors: &[Inhibitor],
    now: MonotonicTime,
) {
    let Some(pending) = tracked.pending_ends.get_mut(key) else { return };
    if inhibitors.is_empty() {
        let (severity, _) = key;
        if now.duration_since(pending.uninhibited_since) > find_group_interval(*severity) + DELIVERY_TIME {
            tracked.pending_ends.remove(key);
        }
        return;
    }
    pending.uninhibited_since = now;

    let last_chance = pending.ended_at.plus(MAX_INHIBITED_END).max(now.plus(EXTRA_TIME_OF_CAUSE));
    let is_lost = inhibitors.iter().any(|inhibitor| inhibitor.is_certain && inhibitor.ends_at > last_chance);
    if !is_lost || !are_ending(inhibitors) || tracked.is_unknown {
        return;
    }

    let Some(pending) = tracked.pending_ends.remove(key) else { return };
    tracked.ended.remove(key);
    tracked.due.insert(key.clone(), DueAlert { repeats_end: true, ends_by: None, ..pending.alert });
}

/// Whether the problems of all these alerts are over.
fn are_ending(inhibitors: &[Inhibitor]) -> bool {
    inhibitors.iter().all(|inhibitor| !inhibitor.has_finding)
}
