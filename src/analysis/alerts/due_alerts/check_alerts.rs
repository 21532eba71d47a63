//! Begins and ends the alerts of one check. A problem must last for the hold of its check, counted by the polls of this exporter.
//!
//! For checks that are P1 by default, the hold is counted for the whole cluster, because it matters how long clients are affected. For the
//! other checks it is counted per shard and node, because a rolling restart stops every node for a moment and none for long. The periods of
//! an interrupted problem add up. Otherwise a primary that crashes every minute would restart the hold each time.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::places::Places;
use crate::alerts::alert::AlertPlace;
use crate::alerts::lasting::{Hold, ProblemTimes};
use crate::alerts::reported_nodes::ReportedNodes;
use crate::alerts::text::AlertText;
use crate::alerts::text_format::Message;
use crate::alerts::time_after_end::time_after_end;
use rce_cluster::model::finding::{Planning, Severity};
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::{Check, CheckResult};
use rce_trackers::SHORT_ABSENCE;

/// When a P1 alert becomes due, it becomes due for all shards that had the problem within this time. They then share one
/// notification.
const RECENT: Duration = Duration::from_secs(30);

/// How long an alert that has ended is reported as ended.
pub(in crate::alerts) const REPORTED_AFTER_END: Duration = Duration::from_secs(600);

pub(super) type AlertsByCheck = BTreeMap<Cow<'static, str>, CheckAlerts>;

/// Identifies one alert of a check. The severity is part of the key, because a change of severity makes a new series in Prometheus, and the
/// old series must be reported as ended.
pub(super) type AlertKey = (Severity, AlertPlace);

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct CheckAlerts {
    /// Whether the newest result is unknown.
    #[serde(skip)]
    pub(super) is_unknown: bool,
    /// The last poll with a known result.
    #[serde(skip)]
    pub(super) decided_at: Option<MonotonicTime>,
    #[serde(skip)]
    pub(super) hold_time: Duration,
    /// The configured severity; `None` if the check is disabled.
    #[serde(skip)]
    pub(super) severity: Option<Severity>,
    /// The times in which the check had a problem in any shard or on any node.
    pub(super) anywhere: ProblemTimes,
    #[serde(with = "rce_cluster::model::stored::pairs")]
    pub(super) problems: BTreeMap<AlertPlace, ProblemTimes>,
    #[serde(with = "rce_cluster::model::stored::pairs")]
    pub(super) due: BTreeMap<AlertKey, DueAlert>,
    /// The alerts that have ended lately.
    #[serde(skip)]
    pub(super) ended: BTreeMap<AlertKey, EndedAlert>,
    #[serde(default, with = "rce_cluster::model::stored::pairs")]
    pub(super) pending_ends: BTreeMap<AlertKey, PendingEnd>,
    /// The places whose alerts do not begin in this poll.
    #[serde(skip)]
    pub(super) held_back: BTreeMap<AlertPlace, HeldBack>,
    /// When this exporter started without stored alerts, or last dropped alerts for lack of results. Alerts from before that time may still
    /// fire in Prometheus: see the module `forgotten`.
    #[serde(default)]
    pub(super) forgotten_at: Option<MonotonicTime>,
    /// The last poll in which the check had no finding.
    #[serde(skip)]
    pub(super) clear_at: Option<MonotonicTime>,
    /// Whether the check reports no ended alerts in this poll, so that the Prometheus rules keep its forgotten alerts firing.
    #[serde(skip)]
    pub(super) keeps_forgotten: bool,
    /// Whether the check's alerts are reported as ended although its result is unknown. That is done if they would otherwise inhibit the
    /// alert of another problem.
    #[serde(skip)]
    pub(super) has_ended_while_unknown: bool,
    /// The places whose finding only sums up past events and whose alert was ended early, each with the time of that decision. Only an
    /// event after that time gets a new alert.
    #[serde(default, with = "rce_cluster::model::stored::pairs")]
    pub(super) outdated: BTreeMap<AlertPlace, MonotonicTime>,
}

/// Why an alert does not begin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HeldBack {
    /// The alert of the cause already reports the problem. The value is the code of the cause's check, if the finding names a cause.
    CauseIsDue(Option<&'static str>),
    /// The cause has almost completed its hold, so this alert waits for the alert of the cause. The value is when the wait began.
    WaitsSince(MonotonicTime),
}

#[derive(Clone, Debug)]
pub(super) struct EndedAlert {
    pub(super) at: MonotonicTime,
    pub(super) message: Option<Arc<Message>>,
}

/// An ended alert that may have been sent to people, and whose resolved notification Alertmanager may not have sent yet.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct PendingEnd {
    pub(super) alert: DueAlert,
    pub(super) ended_at: MonotonicTime,
    /// Since when no alert has inhibited the end.
    pub(super) uninhibited_since: MonotonicTime,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct DueAlert {
    /// The last poll that showed the problem.
    pub(super) last_seen: MonotonicTime,
    /// The time of the last event, if its finding only sums up events that are over.
    #[serde(skip)]
    pub(super) over_since: Option<MonotonicTime>,
    #[serde(skip)]
    pub(super) text: Option<AlertText>,
    /// Whether the alert is reported as due. If not, it is not reported at all, and the Prometheus rules keep its last state. An alert from
    /// a state file is unconfirmed until this process has seen its problem.
    #[serde(skip)]
    pub(super) is_confirmed: bool,
    /// Whether all findings of the alert so far have reported planned work. Once false, it stays false, because a new label would
    /// resolve the notification of an alert that goes on.
    #[serde(default)]
    pub(super) is_planned: bool,
    /// Whether another alert has inhibited this alert in every poll. Nobody was notified then, so nobody needs a resolved notification.
    #[serde(default)]
    pub(super) was_always_inhibited: bool,
    /// Until when this alert stays due because another alert inhibits it.
    #[serde(skip)]
    pub(super) kept_until: Option<MonotonicTime>,
    /// When this alert must end at the latest, because it would otherwise inhibit the alert of another problem, or outlast its cause.
    #[serde(skip)]
    pub(super) ends_by: Option<MonotonicTime>,
    /// Since when no alert has inhibited this one. Inhibitors with `repeats_end` do not reset this time.
    #[serde(skip)]
    pub(super) uninhibited_since: Option<MonotonicTime>,
    /// Whether the alert has ended before, and is due again only so that its end is sent.
    #[serde(skip)]
    pub(super) repeats_end: bool,
}

impl DueAlert {
    fn new(last_seen: MonotonicTime, is_planned: bool) -> Self {
        Self {
            last_seen,
            over_since: None,
            text: None,
            is_confirmed: true,
            is_planned,
            was_always_inhibited: true,
            kept_until: None,
            ends_by: None,
            uninhibited_since: None,
            repeats_end: false,
        }
    }

    /// Whether the problem was last seen so long ago that the alert would usually end.
    pub(super) fn is_past(&self, check: &Check, now: MonotonicTime) -> bool {
        self.last_seen != now && now.duration_since(self.last_seen) > time_after_end(check)
    }

    fn must_end(&self, now: MonotonicTime) -> bool {
        self.ends_by.is_some_and(|ends_by| ends_by <= now)
    }
}

impl CheckAlerts {
    /// Creates the alerts of an exporter that has no stored ones.
    pub(super) fn new(now: MonotonicTime) -> Self {
        Self { forgotten_at: Some(now), ..Self::default() }
    }

    /// Ends all alerts, and forgets all else about the check. The ended alerts are kept, because the Prometheus rules let an alert fire
    /// until it is reported as ended.
    pub(super) fn reset(&mut self, now: MonotonicTime) {
        self.end_all_alerts(now);
        *self = Self { ended: std::mem::take(&mut self.ended), ..Self::default() };
    }

    /// Moves the stored times forward by the `absence` of the exporter, so that this time neither counts towards a hold nor ends an alert.
    pub(super) fn skip(&mut self, absence: Duration) {
        self.anywhere.skip(absence);
        for times in self.problems.values_mut() {
            times.skip(absence);
        }
        for due in self.due.values_mut() {
            due.last_seen = due.last_seen.plus(absence);
        }
    }

    /// Adds a poll with an unknown result. After a long time of such polls, the alerts are forgotten, and a new alert needs its whole
    /// hold.
    pub(super) fn add_unknown(&mut self, hold: Hold, now: MonotonicTime) {
        self.is_unknown = true;
        self.held_back.clear();
        self.anywhere.add_unknown(now);
        for times in self.problems.values_mut() {
            times.add_unknown(now);
        }

        let count = self.due.len();
        self.end_alerts(now, |_, due| {
            due.kept_until.is_none() && now.duration_since(due.last_seen) > longest_absence(hold)
        });
        if self.due.len() < count || self.forgotten_at.is_some() {
            self.forgotten_at = Some(now);
        }
    }

    /// Removes from `places` the findings whose events all lie before the early end of their alert, so that they get no alert again.
    pub(super) fn remove_outdated(&mut self, places: &mut Places<'_>) {
        self.outdated.retain(|place, decided_at| {
            let over_since = places.findings.get(place).and_then(|open| open.finding.over_since);
            over_since.is_some_and(|last_event| last_event <= *decided_at)
        });

        for place in self.outdated.keys() {
            places.findings.remove(place);
            places.observed.remove(place);
        }
    }

    pub(super) fn count_problems(
        &mut self,
        hold: Hold,
        places: &Places<'_>,
        now: MonotonicTime,
        step: Duration,
    ) {
        let Places { findings, observed, .. } = places;
        if findings.is_empty() {
            self.clear_at = Some(now);
        }
        if observed.is_empty() && !findings.is_empty() {
            self.anywhere.add_unknown(now);
        } else {
            self.anywhere.add_poll(hold, !observed.is_empty(), now, step);
        }

        for place in observed {
            self.problems.entry(place.clone()).or_insert(ProblemTimes::new(self.decided_at));
        }
        for (place, times) in &mut self.problems {
            if findings.contains_key(place) && !observed.contains(place) {
                times.add_unknown(now);
            } else {
                times.add_poll(hold, observed.contains(place), now, step);
            }
        }
        self.problems.retain(|_, times| times.last_seen().is_some());

        self.decided_at = Some(now);
        self.has_ended_while_unknown = false;
    }

    /// Starts and continues alerts. An alert that is due needs no second hold when its problem returns.
    pub(super) fn decide(
        &mut self,
        result: &CheckResult,
        places: &Places<'_>,
        reported: &ReportedNodes,
        now: MonotonicTime,
    ) {
        let is_any_due = !self.due.is_empty();
        let is_cluster_due = self.due.keys().any(|(_, place)| place.shard.is_empty());
        let hold = Hold::new(result.check, Some(result));

        for (place, times) in &self.problems {
            let Some(last_seen) = times.last_seen() else { continue };
            let finding = places.findings.get(place).map(|open| open.finding);
            let planning = finding.map(|finding| finding.planning);
            let ends_early = places.with_early_end.contains(place);

            let has_lasted = match result.check.severity {
                _ if places.observed.is_empty() || planning == Some(Planning::Undecided) => false,
                Severity::P1 if ends_early => true,
                // While a cluster recovers, its problem can appear in another shard for a moment. That must not page again.
                Severity::P1 if is_any_due && times.are_brief(hold) => false,
                // While the alert of the whole cluster is due, a shard that recovers later than the others pages only after a full hold.
                Severity::P1 if is_cluster_due && !times.have_lasted(hold) => false,
                Severity::P1 => self.anywhere.have_lasted(hold) && now.duration_since(last_seen) <= RECENT,
                _ if self.held_back.contains_key(place) => false,
                _ if result.severity == Severity::P3 && finding.is_some_and(|it| reported.covers(it)) => {
                    false
                }
                Severity::P2 | Severity::P3 => ends_early || times.have_lasted(hold),
            };
            let key = (result.severity, place.clone());
            let goes_on = finding.is_some() && self.due.contains_key(&key);
            if !has_lasted && !goes_on {
                continue;
            }

            self.ended.remove(&key);
            let pending_end = self.pending_ends.remove(&key);
            let is_planned = planning == Some(Planning::Planned);
            let due = self.due.entry(key).or_insert(DueAlert::new(last_seen, is_planned));
            due.last_seen = if finding.is_some() { now } else { last_seen };
            due.over_since = finding.and_then(|finding| finding.over_since);
            due.is_confirmed = true;

            if pending_end.is_some() {
                due.was_always_inhibited = false;
            }
            if due.is_planned && planning == Some(Planning::Unplanned) {
                // The notification that is now sent must not have the text of the planned work.
                due.is_planned = false;
                due.text = None;
            }
        }
    }

    /// Ends the alerts whose problem has been over for long enough. An alert usually stays due until Prometheus has read its text about the
    /// end. If it `may_be_inhibited`, it does not wait for that, because it must end before the alert of its cause.
    pub(super) fn end_past_alerts(
        &mut self,
        result: &CheckResult,
        may_be_inhibited: bool,
        now: MonotonicTime,
    ) {
        let count = self.due.len();
        self.end_alerts(now, |severity, due| {
            let waits = !may_be_inhibited && due.text.as_ref().is_some_and(|text| text.is_end_new(now));
            severity != result.severity
                || due.must_end(now)
                || (due.is_past(result.check, now) && due.kept_until.is_none() && !waits)
        });
        self.pending_ends.retain(|(severity, _), _| *severity == result.severity);

        // An alert that has just ended is reported with the value 0. The rules take any 0 of a check as the end of its forgotten alerts,
        // too, so these cannot be kept.
        if self.due.len() < count {
            self.end_forgotten_alerts();
        }
    }

    /// Ends the alerts of a check whose result is unknown, if every one of them has reached its `ends_by`. If one alert may go on, none
    /// ends, because the Prometheus rules would take the value 0 of any alert as the end of that alert, too.
    pub(super) fn end_while_unknown(&mut self, now: MonotonicTime) {
        if self.due.is_empty() || !self.due.values().all(|due| due.must_end(now)) {
            return;
        }

        self.end_alerts(now, |_, _| true);
        self.end_forgotten_alerts();
        self.has_ended_while_unknown = true;
    }

    pub(super) fn end_all_alerts(&mut self, now: MonotonicTime) {
        self.end_alerts(now, |_, _| true);
        self.end_forgotten_alerts();
        self.pending_ends.clear();
        self.held_back.clear();
    }

    pub(super) fn end_forgotten_alerts(&mut self) {
        self.forgotten_at = None;
        self.keeps_forgotten = false;
    }

    fn end_alerts(&mut self, now: MonotonicTime, is_over: impl Fn(Severity, &DueAlert) -> bool) {
        let over = self.due.iter().filter(|((severity, _), due)| is_over(*severity, due));
        let keys = Vec::from_iter(over.map(|(key, _)| key.clone()));

        for key in keys {
            let Some(alert) = self.due.remove(&key) else { continue };
            let message = alert.text.as_ref().and_then(AlertText::find_end);
            self.ended.insert(key.clone(), EndedAlert { at: now, message });
            if !alert.was_always_inhibited {
                self.pending_ends.insert(key, PendingEnd { alert, ended_at: now, uninhibited_since: now });
            }
        }
        self.ended.retain(|_, ended| now.duration_since(ended.at) < REPORTED_AFTER_END);
    }
}

/// How long an alert and the progress of its hold are kept without any known result.
pub(super) fn longest_absence(hold: Hold) -> Duration {
    hold.time.max(SHORT_ABSENCE)
}
