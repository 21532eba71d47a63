//! Decides which alerts of a cluster are due.
//!
//! Each poll makes four passes over the checks. The first begins alerts. The second sets an early end for each alert whose problem is over,
//! if that alert would inhibit a problem that goes on. The third keeps an alert due if Alertmanager would drop its resolved notification.
//! The fourth ends the other alerts whose problems are over, and writes the texts.

mod check_alerts;
mod early_end;
mod forgotten;
mod held_back;
mod inhibitors;
mod later_end;
mod places;
mod report;

use std::borrow::Cow;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::alert::Alert;
use super::carried_findings::CarriedFindings;
use super::description::TextSources;
use super::lasting::Hold;
use super::reported_nodes::ReportedNodes;
use check_alerts::{AlertsByCheck, CheckAlerts, longest_absence};
use places::{Places, group_by_place};
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::CheckState;
use rce_cluster::model::sorting::Order;
use rce_diagnosis::checks::{CHECKS, Check, CheckResult, find_check};
use report::new_ended_alert;

pub(super) use check_alerts::REPORTED_AFTER_END;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct AlertTracker {
    checks: AlertsByCheck,
    #[serde(default)]
    reported_nodes: ReportedNodes,
    /// For how long the exporter did not run. It is kept until the next poll, because only a poll has the configured holds to compare
    /// it with.
    #[serde(skip)]
    absence: Duration,
}

enum Outcome<'a> {
    /// The result neither starts nor ends an alert.
    Undecided,
    /// The check is disabled, or does not apply to these servers.
    Inactive,
    Decided(&'a CheckResult, Places<'a>),
}

impl AlertTracker {
    /// Updates the alerts with the check results of a poll. Returns the alerts that are known to be due or not due, the most urgent first.
    pub(super) fn update(
        &mut self,
        poll: &TextSources<'_>,
        carried: &CarriedFindings,
        interval: Duration,
    ) -> Vec<Alert> {
        let view = poll.view;
        let now = view.polled_at;
        let step = interval + interval / 2 + view.duration;

        self.reported_nodes.start_poll(poll.problems.check_results(), now);
        let is_blind = !view.has_reply();
        let mut outcomes = Vec::with_capacity(CHECKS.len());
        for check in CHECKS {
            let outcome = self.count_problems(check, poll, carried, is_blind, step);
            if let Outcome::Decided(result, places) = &outcome {
                self.begin_alerts(result, places, view, step);
            }
            outcomes.push((check, outcome));
        }
        self.absence = Duration::ZERO;

        early_end::set_early_ends(&mut self.checks, now);
        later_end::keep_inhibited_alerts(&mut self.checks, now);
        let unexplained = inhibitors::list_unexplained(&self.checks, now);
        forgotten::follow_causes(&mut self.checks, &unexplained, now);

        let mut alerts = self.end_and_report(&outcomes, poll);
        alerts.order_by_key(|alert| alert.severity);
        alerts
    }

    /// Updates for how long each problem of a check has lasted, and returns whether the check's result can begin or end alerts. `step` is
    /// the longest usual time between two polls.
    fn count_problems<'a>(
        &mut self,
        check: &'static Check,
        poll: &TextSources<'a>,
        carried: &CarriedFindings,
        is_blind: bool,
        step: Duration,
    ) -> Outcome<'a> {
        let now = poll.view.polled_at;
        let result = poll.problems.find_result(check.code);

        let tracked = self.checks.entry(Cow::from(check.code)).or_insert_with(|| CheckAlerts::new(now));
        let hold = Hold::new(check, result);
        if self.absence > longest_absence(hold) {
            tracked.reset(now);
        }
        let was_unknown = std::mem::take(&mut tracked.is_unknown);
        tracked.hold_time = hold.time;
        tracked.severity = result.map(|result| result.severity);

        let Some(result) = result.filter(|result| !matches!(result.state, CheckState::NotApplicable(_)))
        else {
            tracked.count_problems(hold, &Places::default(), now, step);
            tracked.end_all_alerts(now);
            return Outcome::Inactive;
        };
        if is_undecided(result, poll.view, is_blind) {
            tracked.add_unknown(hold, now);
            return Outcome::Undecided;
        }
        // The first clear result after an unknown one ends no alert. A check that needs two polls to confirm its problem is clear in the
        // first of them, even if the problem goes on.
        if was_unknown && result.state == CheckState::Clear && !tracked.due.is_empty() {
            return Outcome::Undecided;
        }

        let mut places = group_by_place(poll.problems.list_findings_of(check), carried, poll.view);
        tracked.remove_outdated(&mut places);
        tracked.count_problems(hold, &places, now, step);
        Outcome::Decided(result, places)
    }

    fn begin_alerts(
        &mut self,
        result: &CheckResult,
        places: &Places<'_>,
        view: &ClusterView,
        step: Duration,
    ) {
        let now = view.polled_at;
        let held_back = held_back::list_places(&self.checks, result, places, view);
        let Some(tracked) = self.checks.get_mut(result.check.code) else { return };

        tracked.held_back = held_back;
        tracked.decide(result, places, &self.reported_nodes, now);

        if result.check.causes.reports_failed_nodes {
            for (place, open) in &places.findings {
                let is_due = tracked.due.contains_key(&(result.severity, place.clone()));
                // The alert covers the node until the next poll, because a failover that ends the finding is seen only then.
                self.reported_nodes.add(open.finding, is_due.then(|| now.plus(step)));
            }
        }
    }

    fn end_and_report(&mut self, outcomes: &[(&Check, Outcome<'_>)], poll: &TextSources<'_>) -> Vec<Alert> {
        let due_checks = self.checks.iter().filter(|(_, tracked)| !tracked.due.is_empty());
        let due_checks = Vec::from_iter(due_checks.filter_map(|(code, _)| find_check(code)));

        let mut alerts = Vec::new();
        for (check, outcome) in outcomes {
            let Some(tracked) = self.checks.get_mut(check.code) else { continue };
            match outcome {
                Outcome::Undecided => {
                    tracked.end_while_unknown(poll.view.polled_at);
                    if tracked.has_ended_while_unknown && tracked.due.is_empty() && poll.view.has_reply() {
                        tracked.report(check, &mut alerts);
                    }
                }
                Outcome::Inactive => tracked.report(check, &mut alerts),
                Outcome::Decided(result, places) => {
                    let may_be_inhibited = due_checks.iter().any(|cause| cause.can_inhibit(check));
                    tracked.end_past_alerts(result, may_be_inhibited, poll.view.polled_at);
                    tracked.write_texts(result, places, poll, &alerts);
                    tracked.report(check, &mut alerts);
                    alerts.extend(tracked.report_no_other_alert(result, places));
                }
            }
        }
        alerts
    }

    /// Lists the alerts that are due now, but with `is_due` set to false, so that the caller can report them as ended.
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
            tracked.skip(absence);
        }
    }
}

/// Whether a result neither starts nor ends an alert. `is_blind` means that no node has replied. Such an exporter must not end an alert
/// that a second exporter of the cluster still reports.
fn is_undecided(result: &CheckResult, view: &ClusterView, is_blind: bool) -> bool {
    match result.state {
        CheckState::Unknown(_) => is_blind || !result.check.lacks_settings(view),
        CheckState::Clear => is_blind && !result.check.alerting.needs_all_exporters,
        CheckState::Firing(_) | CheckState::NotApplicable(_) => false,
    }
}
