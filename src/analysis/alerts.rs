//! Follows the results of the checks over time: which findings are confirmed and open, which are carried for nodes that do not
//! reply, which alerts are due, and the texts of their notifications. No check reads any of it.

mod alert;
mod carried_findings;
mod changed_limits;
mod changes;
mod description;
mod due_alerts;
mod ending;
mod fluctuating_findings;
mod former_labels;
mod lasting;
mod lower_limits;
mod node_findings;
mod open_findings;
mod open_problems;
mod reported_nodes;
mod root_problems;
mod steady_text;
mod text;
mod text_format;
mod text_limit;
mod time_after_end;
mod worst_findings;

use std::time::Duration;

use serde::{Deserialize, Serialize};

use rce_cluster::model::cluster_labels::ClusterLabels;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::problems::Problems;

pub use alert::{Alert, AlertPlace};
pub(crate) use ending::{IncidentReference, RecordQuery};
pub(crate) use former_labels::FormerAlert;
pub use node_findings::NodeFinding;
pub use open_problems::OpenProblem;
pub use text_format::Message;
pub(crate) use worst_findings::CLEARLY_WORSE;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Alerts {
    #[serde(skip)]
    pub(crate) carried: carried_findings::CarriedFindings,
    #[serde(skip)]
    pub(crate) fluctuating: fluctuating_findings::FluctuatingFindings,
    #[serde(skip)]
    pub(crate) limits: changed_limits::ChangedLimits,
    #[serde(skip)]
    pub(crate) alerted: lower_limits::AlertedPlaces,
    #[serde(skip)]
    pub(crate) worst: worst_findings::WorstFindings,
    pub(crate) open: open_findings::FindingTracker,
    #[serde(default)]
    pub(crate) changes: changes::FindingChanges,
    due: due_alerts::AlertTracker,
    #[serde(default)]
    labels: former_labels::FormerLabels,
    #[serde(skip)]
    problem_texts: open_problems::ProblemTexts,
    #[serde(skip)]
    pub(crate) node_findings: node_findings::NodeFindings,
}

impl Alerts {
    /// Updates the alerts with the problems of a poll. Returns the alerts that are known to be due or not due, the most urgent first.
    /// An alert is left out while its state is undecided.
    pub(crate) fn decide(
        &mut self,
        problems: &Problems,
        view: &ClusterView,
        interval: Duration,
        find_record: &dyn Fn(RecordQuery<'_>) -> Option<IncidentReference>,
    ) -> Vec<Alert> {
        let poll = description::TextSources::new(problems, view, &self.limits, find_record);
        let mut alerts = self.due.update(&poll, &self.carried, interval);
        self.alerted.update(problems.check_results(), &alerts, view);

        worst_findings::mark_worst_alerts(&mut alerts, &poll);
        text_limit::limit_texts(&mut alerts);
        alerts
    }

    /// Returns one problem for each firing check.
    pub(crate) fn list_open_problems(&mut self, problems: &Problems, view: &ClusterView) -> Vec<OpenProblem> {
        self.problem_texts.update(&description::TextSources::new(problems, view, &self.limits, &|_| None))
    }

    /// Sets the cluster's labels (owner and environment) for the next call of `decide`. If they have changed, the alerts that were due are
    /// remembered as ended under the old labels.
    pub(crate) fn set_labels(&mut self, labels: &ClusterLabels, now: MonotonicTime) {
        self.labels.update(labels, self.due.list_due_as_ended(), now);
    }

    /// Lists the alerts that have ended under former labels. They are reported next to the present `alerts`.
    pub(crate) fn list_former(&self, alerts: &[Alert]) -> Vec<FormerAlert> {
        self.labels.list_ended(alerts)
    }

    /// Prepares alerts that were loaded from a state file for the first poll. `absence` is the time for which the exporter did not run.
    pub(crate) fn resume(&mut self, absence: Duration) {
        self.open.resume();
        self.due.resume(absence);
    }

    /// Forgets the previous cluster. Its open findings and its alerts stay, so that the next poll reports their end.
    pub(crate) fn forget_cluster(&mut self) {
        let Self { open, due, labels, .. } = std::mem::take(self);
        *self = Self { open, due: due.forget_cluster(), labels, ..Self::default() };
    }
}
