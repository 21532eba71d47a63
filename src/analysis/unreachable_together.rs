//! Decides which clusters are unreachable together with many others. The network of the exporter is then a probable cause, and
//! their alerts get a label by which Alertmanager sends one notification for all of them.
//!
//! An alert with other labels is a new alert, and notifies again. So a cluster keeps the label while the clusters return one by
//! one, and until its alert has ended.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::poll_result::PollResult;
use rce_cluster::model::finding::CheckState;
use rce_cluster::model::time::MonotonicTime;

/// Minimum number of unreachable clusters for the label. They must also be at least half of all configured clusters.
const MIN_CLUSTERS: usize = 3;

/// How long a cluster must be unreachable while most others are reachable before it loses the label. It is longer than all clusters need to
/// become reachable again after the network has returned.
const TIME_ALONE: Duration = Duration::from_secs(30);

/// The number of poll intervals that replaces [`TIME_ALONE`] if they take longer.
const POLLS_ALONE: u32 = 3;

/// How long a cluster keeps the label after an outage, in case there is another one. After repeated outages, its alert is due in the first
/// poll that fails, before the polls of the other clusters show that they are unreachable, too.
const REMEMBERED_FOR: Duration = Duration::from_secs(600);

#[derive(Debug, Default)]
pub struct UnreachableClusters(BTreeMap<Arc<str>, ClusterState>);

#[derive(Clone, Copy, Debug, Default)]
struct ClusterState {
    /// Whether the cluster was unreachable in its last poll; `None` before its first poll.
    is_unreachable: Option<bool>,
    /// When the cluster was last unreachable together with many others; `None` once it has lost the label.
    together_at: Option<MonotonicTime>,
    /// Since when the cluster is unreachable while most others are reachable.
    alone_since: Option<MonotonicTime>,
}

impl UnreachableClusters {
    /// Sets the configured clusters. Those that stay keep their state.
    pub fn set_clusters(&mut self, names: impl Iterator<Item = Arc<str>>) {
        let mut before = std::mem::take(&mut self.0);
        for name in names {
            let state = before.remove(&name).unwrap_or_default();
            self.0.insert(name, state);
        }
    }

    /// Adds a poll, and returns whether its cluster is unreachable together with many others. `None` if it is reachable and has no
    /// alert about that, or if the answer depends on clusters whose first poll still runs.
    pub fn update(&mut self, result: &PollResult) -> Option<bool> {
        let (is_unreachable, is_due) = read_reachability(result);
        let now = result.view.polled_at;
        self.0.get_mut(&result.cluster)?.is_unreachable = Some(is_unreachable);
        let are_many = is_unreachable && self.are_many(|state| state.is_unreachable == Some(true));
        let may_be_many = is_unreachable && self.are_many(|state| state.is_unreachable != Some(false));

        let state = self.0.get_mut(&result.cluster)?;
        state.alone_since = (is_unreachable && !may_be_many).then(|| state.alone_since.unwrap_or(now));
        let time_alone = TIME_ALONE.max(result.interval * POLLS_ALONE);
        if are_many {
            state.together_at = Some(now);
        } else if state.alone_since.is_some_and(|since| now.duration_since(since) >= time_alone) {
            state.together_at = None;
        } else if !is_due {
            state.together_at.take_if(|at| now.duration_since(*at) > REMEMBERED_FOR);
        }
        let is_together = state.together_at.is_some();
        ((is_unreachable || is_due) && (is_together || !may_be_many)).then_some(is_together)
    }

    fn are_many(&self, counts: fn(&ClusterState) -> bool) -> bool {
        let count = self.0.values().filter(|state| counts(state)).count();
        count >= MIN_CLUSTERS && count * 2 >= self.0.len()
    }
}

/// Returns whether a cluster is unreachable, and whether the alert about that is due. If that check is turned off, the cluster counts as
/// unreachable when no node replies, because it still shows whether the exporter has a network.
fn read_reachability(result: &PollResult) -> (bool, bool) {
    let Some(checked) =
        result.problems.check_results().iter().find(|it| it.check.alerting.needs_all_exporters)
    else {
        return (!result.view.has_reply(), false);
    };
    let is_due = result.alerts.iter().any(|alert| alert.is_due && alert.check == checked.check.code);
    (matches!(checked.state, CheckState::Firing(_)), is_due)
}
