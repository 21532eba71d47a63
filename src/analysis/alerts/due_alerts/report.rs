//! Turns the alerts of a check into the decisions that Prometheus reads, with their texts.

use std::sync::Arc;
use std::time::Duration;

use super::check_alerts::{AlertKey, CheckAlerts};
use super::places::Places;
use crate::alerts::alert::{Alert, AlertPlace};
use crate::alerts::description::{Description, TextSources};
use crate::alerts::text::AlertText;
use crate::alerts::time_after_end::time_after_end;
use rce_cluster::model::finding::{CheckState, Planning};
use rce_diagnosis::checks::{Check, CheckResult};

/// How long an ended alert keeps its text. A rule evaluator with `query_offset` decides alerts from past samples, but reads their texts
/// from the present ones.
const TEXT_AFTER_END: Duration = Duration::from_secs(180);

/// For an alert that stays due only because it is inhibited, the text about its end is renewed only within this time before the alert ends.
/// Each earlier change would make a new series that nobody reads.
const RENEWED_BEFORE_END: Duration = Duration::from_secs(55);

impl CheckAlerts {
    /// Writes or renews the texts. `others` are the alerts of the checks before this one.
    pub(super) fn write_texts(
        &mut self,
        result: &CheckResult,
        places: &Places<'_>,
        poll: &TextSources<'_>,
        others: &[Alert],
    ) {
        let now = poll.view.polled_at;
        for ((_, place), ended) in &mut self.ended {
            if now.duration_since(ended.at) >= TEXT_AFTER_END || places.findings.contains_key(place) {
                ended.message = None;
            }
        }

        for ((_, place), due) in &mut self.due {
            let kept_until = due.kept_until.map(|until| due.ends_by.unwrap_or(until).min(until));
            let is_end_far = kept_until.is_some_and(|until| until > now.plus(RENEWED_BEFORE_END));
            match (&mut due.text, places.findings.get(place)) {
                (_, Some(open)) if open.finding.planning == Planning::Undecided => {}
                (Some(text), Some(open)) => text.renew(&Description::new(*open, poll)),
                (None, Some(open)) => {
                    let description = Description::new(*open, poll);
                    due.text = Some(AlertText::new(&description, description.is_told_by(others)));
                }
                (Some(text), None) if is_end_far && text.find_end().is_some() => {}
                (Some(text), None) => {
                    let usual = time_after_end(result.check);
                    let shortened = due.ends_by.map(|ends_by| ends_by.duration_since(due.last_seen));
                    text.tell_end(poll, shortened.unwrap_or(usual).min(usual));
                }
                (None, None) => {}
            }
        }
    }

    pub(super) fn report(&self, check: &Check, alerts: &mut Vec<Alert>) {
        for (key, due) in self.due.iter().filter(|(_, due)| due.is_confirmed) {
            let message = due.text.as_ref().and_then(AlertText::current);
            alerts.push(Alert {
                is_due: true,
                text: message.as_ref().map(|message| Arc::clone(&message.whole)),
                message,
                is_planned: check.alerting.reports_planned_work.then_some(due.is_planned),
                ..new_ended_alert(check, key)
            });
        }

        if self.keeps_forgotten {
            return;
        }
        for (key, ended) in &self.ended {
            alerts.push(Alert { message: ended.message.clone(), ..new_ended_alert(check, key) });
        }
    }

    /// Returns a cluster-wide alert that is not due (the value 0), if all problems of the check already have a due alert. That value makes
    /// the Prometheus rules end the alerts that are left from exporters that are gone.
    pub(super) fn report_no_other_alert(&self, result: &CheckResult, places: &Places<'_>) -> Option<Alert> {
        if self.keeps_forgotten || matches!(result.state, CheckState::Unknown(_)) {
            return None;
        }
        if self.due.values().any(|due| !due.is_confirmed) {
            return None;
        }

        let is_due = |place: &AlertPlace| self.due.contains_key(&(result.severity, place.clone()));
        if !places.findings.keys().all(is_due) {
            return None;
        }

        let cluster = (result.severity, AlertPlace::default());
        if self.due.contains_key(&cluster) || self.ended.contains_key(&cluster) {
            return None;
        }
        Some(new_ended_alert(result.check, &cluster))
    }
}

pub(super) fn new_ended_alert(check: &Check, (severity, place): &AlertKey) -> Alert {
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
