//! Decides which alerts are due: a problem must last for the hold of its check, counted by the polls of this exporter.
//!
//! For checks that are P1 by default, the time counts for the whole cluster: it matters how long clients are affected. For the
//! others it counts for each shard and node, since a rolling restart stops every node for a moment and none for long. Problems
//! with interruptions add up, since each interruption would start the hold again: a primary may crash every minute.
//!
//! An unknown result neither starts nor ends an alert. A check that is clear although no node replies counts as unknown.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::alert::{Alert, AlertPlace};
use super::carried_findings::CarriedFindings;
use super::description::{Description, TextSources};
use super::lasting::{Hold, ProblemTimes};
use super::reported_nodes::ReportedNodes;
use super::text::AlertText;
use super::text_format::Message;
use super::time_after_end::time_after_end;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{CheckState, Finding, Planning, Severity};
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::{CHECKS, Check, CheckResult, find_check};
use rce_trackers::SHORT_ABSENCE;

/// When a P1 becomes due, it does for all shards that had the problem within this time, so that there is one notification.
const RECENT: Duration = Duration::from_secs(30);

/// How long an alert that has ended is reported as ended.
pub(super) const REPORTED_AFTER_END: Duration = Duration::from_secs(600);

/// How long it keeps the text about its end. A ruler with `query_offset` evaluates the past, but reads the texts of the present.
const TEXT_AFTER_END: Duration = Duration::from_secs(180);

/// Maximum number of alerts of a check. One that concerns more places still fires.
const MAX_PLACES: usize = 200;

/// The findings of one check in one poll.
#[derive(Default)]
struct Places<'a> {
    /// The finding that speaks for each place.
    findings: BTreeMap<AlertPlace, &'a Finding>,
    /// The places whose problem this poll shows. The findings of the others are carried.
    observed: BTreeSet<AlertPlace>,
}

/// Follows the problems of one cluster.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct AlertTracker {
    /// By code of the check.
    checks: BTreeMap<Cow<'static, str>, CheckAlerts>,
    #[serde(default)]
    reported_nodes: ReportedNodes,
    /// For how long the exporter did not run before the next poll, which brings the configured holds.
    #[serde(skip)]
    absence: Duration,
}

/// The problems and alerts of one check.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct CheckAlerts {
    /// Whether the result of the previous poll was unknown.
    #[serde(skip)]
    was_unknown: bool,
    /// When there was a problem in any place.
    anywhere: ProblemTimes,
    #[serde(with = "rce_cluster::model::stored::pairs")]
    problems: BTreeMap<AlertPlace, ProblemTimes>,
    /// The alerts that are due. With another severity it is another series, so the old one must be reported as ended.
    #[serde(with = "rce_cluster::model::stored::pairs")]
    due: BTreeMap<(Severity, AlertPlace), DueAlert>,
    /// The alerts that have ended lately.
    #[serde(skip)]
    ended: BTreeMap<(Severity, AlertPlace), EndedAlert>,
}

#[derive(Clone, Debug)]
struct EndedAlert {
    at: MonotonicTime,
    message: Option<Arc<Message>>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct DueAlert {
    /// The last poll that showed the problem.
    last_seen: MonotonicTime,
    #[serde(skip)]
    text: Option<AlertText>,
    /// Whether this process has seen the problem. Until then nothing is reported of a stored alert, and the rules keep it as
    /// it was.
    #[serde(skip)]
    is_confirmed: bool,
    /// Whether all its findings so far have reported planned work. It never becomes true again: a new label would resolve the
    /// notification of an alert that goes on.
    #[serde(default)]
    is_planned: bool,
}

impl AlertTracker {
    /// Adds the results of a poll. Returns the alerts about which there is a decision, the most urgent first.
    pub(super) fn update(
        &mut self,
        poll: &TextSources<'_>,
        carried: &CarriedFindings,
        interval: Duration,
    ) -> Vec<Alert> {
        let (results, view) = (poll.results, poll.view);
        let (now, step) = (view.polled_at, interval + interval / 2 + view.duration);
        self.reported_nodes.start_poll(results, now);
        let (mut alerts, absence) = (Vec::new(), std::mem::take(&mut self.absence));
        let due_checks = self.checks.iter().filter(|(_, tracked)| !tracked.due.is_empty());
        let explained =
            Vec::from_iter(due_checks.filter_map(|(code, _)| find_check(code)).flat_map(|it| it.explains));
        let is_blind = !view.has_reply();
        for check in CHECKS {
            let tracked = self.checks.entry(check.code.into()).or_default();
            let result = results.iter().find(|result| result.check.code == check.code);
            let hold = Hold::new(check, result);
            if absence > longest_absence(hold) {
                tracked.reset(now);
            }
            let was_unknown = std::mem::take(&mut tracked.was_unknown);
            match result.map(|result| (result, &result.state)) {
                Some((result, _)) if is_undecided(result, view, is_blind) => {
                    tracked.was_unknown = true;
                    tracked.anywhere.add_unknown(now);
                    tracked.problems.values_mut().for_each(|times| times.add_unknown(now));
                    // After so long, the next alert needs its hold.
                    tracked
                        .end_alerts(now, |_, due| now.duration_since(due.last_seen) > longest_absence(hold));
                    continue;
                }
                // A check that confirms its problem by a second poll is clear in the first one.
                Some((_, CheckState::Clear)) if was_unknown && !tracked.due.is_empty() => continue,
                None | Some((_, CheckState::NotApplicable(_))) => {
                    tracked.count_problems(hold, &Places::default(), now, step);
                    tracked.end_alerts(now, |_, _| true);
                }
                Some((result, _)) => {
                    let places = group_by_place(result, carried, view);
                    tracked.count_problems(hold, &places, now, step);
                    tracked.decide(result, &places, &alerts, &self.reported_nodes, now);
                    tracked.end_past_alerts(result, explained.contains(&&check.code), now);
                    tracked.write_texts(result, &places, poll, &alerts);
                    for (place, finding) in
                        places.findings.iter().filter(|_| check.causes.reports_failed_nodes)
                    {
                        let is_due = tracked.due.contains_key(&(result.severity, place.clone()));
                        // A failover that ends the finding shows in the next poll.
                        self.reported_nodes.add(finding, is_due.then(|| now.plus(step)));
                    }
                }
            }
            tracked.report(check, result, &mut alerts);
        }
        alerts.sort_by_key(|alert| alert.severity);
        alerts
    }

    /// The alerts that are due, in the form in which their end is reported.
    pub(super) fn list_due_as_ended(&self) -> impl Iterator<Item = Alert> {
        let checks = self.checks.iter().filter_map(|(code, tracked)| Some((find_check(code)?, tracked)));
        checks.flat_map(|(check, tracked)| tracked.due.keys().map(move |key| new_ended_alert(check, key)))
    }

    /// Lets the next poll end all alerts and forget their problems, as after a long absence.
    pub(super) fn forget_cluster(self) -> Self {
        Self { checks: self.checks, absence: Duration::MAX, ..Self::default() }
    }

    /// Prepares stored alerts for the first poll after an absence of the exporter. That time counts towards no hold, and ends
    /// no alert. After a long absence, a problem has to last for its whole hold again.
    pub(super) fn resume(&mut self, absence: Duration) {
        self.checks.retain(|code, _| find_check(code).is_some());
        self.absence = absence;
        for tracked in self.checks.values_mut() {
            tracked.anywhere.skip(absence);
            tracked.problems.values_mut().for_each(|times| times.skip(absence));
            tracked.due.values_mut().for_each(|due| due.last_seen = due.last_seen.plus(absence));
        }
    }
}

impl CheckAlerts {
    /// Keeps only the ends of the alerts. The rules let an alert fire until its end is reported.
    fn reset(&mut self, now: MonotonicTime) {
        self.end_alerts(now, |_, _| true);
        *self = Self { ended: std::mem::take(&mut self.ended), ..Self::default() };
    }

    fn count_problems(&mut self, hold: Hold, places: &Places<'_>, now: MonotonicTime, step: Duration) {
        let Places { findings, observed } = places;
        match observed.is_empty() && !findings.is_empty() {
            true => self.anywhere.add_unknown(now),
            false => self.anywhere.add_poll(hold, !observed.is_empty(), now, step),
        }
        for place in observed {
            self.problems.entry(place.clone()).or_default();
        }
        self.problems.retain(|place, times| {
            match findings.contains_key(place) && !observed.contains(place) {
                true => times.add_unknown(now),
                false => times.add_poll(hold, observed.contains(place), now, step),
            }
            times.last_seen().is_some()
        });
    }

    /// Starts and continues alerts. One that is due needs no second hold when its problem returns. `others` are the
    /// alerts of the more urgent checks.
    fn decide(
        &mut self,
        result: &CheckResult,
        places: &Places<'_>,
        others: &[Alert],
        reported: &ReportedNodes,
        now: MonotonicTime,
    ) {
        let (check, is_any_due) = (result.check, !self.due.is_empty());
        let hold = Hold::new(check, Some(result));
        for (place, times) in &self.problems {
            let (Some(last_seen), finding) = (times.last_seen(), places.findings.get(place)) else {
                continue;
            };
            let planning = finding.map(|finding| finding.planning);
            let has_lasted = match check.severity {
                _ if places.observed.is_empty() || planning == Some(Planning::Undecided) => false,
                // While a cluster recovers, its problem can move for a moment. That must not page again.
                Severity::P1 if is_any_due && times.are_brief(hold) => false,
                Severity::P1 => self.anywhere.have_lasted(hold) && now.duration_since(last_seen) <= RECENT,
                _ if finding.is_some_and(|finding| is_cause_due(finding, place, others)) => false,
                _ if result.severity == Severity::P3 && finding.is_some_and(|it| reported.covers(it)) => {
                    false
                }
                Severity::P2 | Severity::P3 => times.have_lasted(hold),
            };
            let key = (result.severity, place.clone());
            if has_lasted || (finding.is_some() && self.due.contains_key(&key)) {
                self.ended.remove(&key);
                let is_planned = planning == Some(Planning::Planned);
                let due = self.due.entry(key).or_insert(DueAlert {
                    last_seen,
                    text: None,
                    is_confirmed: true,
                    is_planned,
                });
                if due.is_planned && planning == Some(Planning::Unplanned) {
                    // The notification that is now sent must not have the text of the planned work.
                    (due.is_planned, due.text) = (false, None);
                }
                (due.last_seen, due.is_confirmed) = (finding.map_or(last_seen, |_| now), true);
            }
        }
    }

    /// Ends the alerts whose problem is long enough ago. An alert that may be inhibited does not wait for its last text to be read,
    /// because it must end before its cause.
    fn end_past_alerts(&mut self, result: &CheckResult, may_be_inhibited: bool, now: MonotonicTime) {
        self.end_alerts(now, |severity, due| {
            let unseen = now.duration_since(due.last_seen);
            let waits = !may_be_inhibited && due.text.as_ref().is_some_and(|text| text.is_end_new(now));
            severity != result.severity
                || (!unseen.is_zero() && unseen > time_after_end(result.check) && !waits)
        });
    }

    fn end_alerts(&mut self, now: MonotonicTime, is_over: impl Fn(Severity, &DueAlert) -> bool) {
        self.due.retain(|key, due| {
            let is_over = is_over(key.0, due);
            if is_over {
                let message = due.text.as_ref().and_then(AlertText::find_end);
                self.ended.insert(key.clone(), EndedAlert { at: now, message });
            }
            !is_over
        });
        self.ended.retain(|_, ended| now.duration_since(ended.at) < REPORTED_AFTER_END);
    }

    /// `others` are the alerts of the checks before this one.
    fn write_texts(
        &mut self,
        result: &CheckResult,
        places: &Places<'_>,
        poll: &TextSources<'_>,
        others: &[Alert],
    ) {
        for ((_, place), ended) in &mut self.ended {
            let is_old = poll.view.polled_at.duration_since(ended.at) >= TEXT_AFTER_END;
            ended.message.take_if(|_| is_old || places.findings.contains_key(place));
        }
        for ((_, place), due) in &mut self.due {
            match (&mut due.text, places.findings.get(place)) {
                (_, Some(finding)) if finding.planning == Planning::Undecided => {}
                (Some(text), Some(finding)) => text.renew(&Description::new(result, finding, poll)),
                (None, Some(finding)) => {
                    let description = Description::new(result, finding, poll);
                    due.text = Some(AlertText::new(&description, description.is_told_by(others)));
                }
                (Some(text), None) => text.tell_end(poll, time_after_end(result.check)),
                (None, None) => {}
            }
        }
    }

    fn report(&self, check: &Check, result: Option<&CheckResult>, alerts: &mut Vec<Alert>) {
        let not_due = |key: &(Severity, AlertPlace)| new_ended_alert(check, key);
        for (key, due) in self.due.iter().filter(|(_, due)| due.is_confirmed) {
            let message = due.text.as_ref().and_then(AlertText::current);
            alerts.push(Alert {
                is_due: true,
                text: message.as_ref().map(|message| Arc::clone(&message.whole)),
                message,
                is_planned: check.alerting.reports_planned_work.then_some(due.is_planned),
                ..not_due(key)
            });
        }
        alerts.extend(
            self.ended.iter().map(|(key, ended)| Alert { message: ended.message.clone(), ..not_due(key) }),
        );
        // While a problem has not lasted for long enough, nothing is decided.
        let Some(clear) = result.filter(|result| result.state == CheckState::Clear) else { return };
        let cluster = (clear.severity, AlertPlace::default());
        let is_decided = self.due.values().all(|due| due.is_confirmed);
        if is_decided && !self.due.contains_key(&cluster) && !self.ended.contains_key(&cluster) {
            alerts.push(not_due(&cluster));
        }
    }
}

/// Whether a result neither starts nor ends an alert. An exporter that gets no reply must not end the alert of its partner.
fn is_undecided(result: &CheckResult, view: &ClusterView, is_blind: bool) -> bool {
    match result.state {
        CheckState::Unknown(_) => is_blind || !result.check.lacks_settings(view),
        CheckState::Clear => is_blind && !result.check.alerting.needs_all_exporters,
        CheckState::Firing(_) | CheckState::NotApplicable(_) => false,
    }
}

/// An alert that is not due.
fn new_ended_alert(check: &Check, (severity, place): &(Severity, AlertPlace)) -> Alert {
    Alert {
        check: check.code,
        severity: *severity,
        place: place.clone(),
        is_due: false,
        text: None,
        message: None,
        is_planned: check.alerting.reports_planned_work.then_some(false),
    }
}

/// Returns the first finding of each place, or the one that guards the last copy of some keys.
fn group_by_place<'a>(result: &'a CheckResult, carried: &CarriedFindings, view: &ClusterView) -> Places<'a> {
    let mut places = Places::default();
    for finding in result.state.findings() {
        let place = AlertPlace::from_finding(result.check, finding, view);
        if !carried.contains(result.check.code, finding) {
            places.observed.insert(place.clone());
        }
        let first = places.findings.entry(place).or_insert(finding);
        if finding.guards_last_copy && !first.guards_last_copy {
            *first = finding;
        }
        if places.findings.len() == MAX_PLACES {
            break;
        }
    }
    places
}

/// Whether the check that a finding names as its cause has an alert in the same shard. Alertmanager cannot inhibit by a cause
/// that only some findings of a check have. A cause does not count if alert rules of older versions lack its alert.
fn is_cause_due(finding: &Finding, place: &AlertPlace, alerts: &[Alert]) -> bool {
    let cause = finding
        .caused_by
        .filter(|cause| find_check(cause).is_some_and(|cause| cause.alerting.inhibits.is_empty()));
    let mut of_cause = alerts.iter().filter(|alert| alert.is_due && Some(alert.check) == cause);
    of_cause.any(|alert| alert.place.shard == place.shard)
}

/// How long an alert and the progress of its hold are kept without any known result.
fn longest_absence(hold: Hold) -> Duration {
    hold.time.max(SHORT_ABSENCE)
}
