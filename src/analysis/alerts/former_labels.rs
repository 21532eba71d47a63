//! Remembers the alerts that were due when the owner or the environment of their cluster changed. With other labels an alert is
//! another series, and the rules would keep the former one firing unless it is reported as ended.

use serde::{Deserialize, Serialize};

use super::alert::Alert;
use super::due_alerts::REPORTED_AFTER_END;
use rce_cluster::model::cluster_labels::ClusterLabels;
use rce_cluster::model::time::MonotonicTime;

/// An alert that has ended under these labels.
#[derive(Clone, Debug)]
pub struct FormerAlert {
    pub labels: ClusterLabels,
    pub alert: Alert,
    ended_at: MonotonicTime,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct FormerLabels {
    current: ClusterLabels,
    #[serde(skip)]
    ended: Vec<FormerAlert>,
}

impl FormerLabels {
    /// Stores the labels of a poll. If they have changed, the `due` alerts are remembered as ended under the previous labels.
    pub(super) fn update(
        &mut self,
        labels: &ClusterLabels,
        due: impl Iterator<Item = Alert>,
        now: MonotonicTime,
    ) {
        if *labels != self.current {
            let former = std::mem::replace(&mut self.current, labels.clone());
            self.ended.extend(due.map(|alert| FormerAlert { labels: former.clone(), alert, ended_at: now }));
        }
        self.ended.retain(|it| it.labels != *labels && now.duration_since(it.ended_at) < REPORTED_AFTER_END);
    }

    /// Lists the alerts to report as ended under former labels. An alert is left out while its check has no entry in the present `alerts`,
    /// because the Prometheus rules would then read it as the end of the problem itself.
    pub(super) fn list_ended(&self, alerts: &[Alert]) -> Vec<FormerAlert> {
        let ended = self.ended.iter();
        ended.filter(|former| alerts.iter().any(|alert| alert.check == former.alert.check)).cloned().collect()
    }
}
