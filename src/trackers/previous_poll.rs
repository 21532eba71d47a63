//! Finds the snapshots of the previous poll with which those of the current one can be compared.

use std::sync::Arc;

use crate::model::cluster_view::{ClusterView, Member};
use crate::model::node_snapshot::NodeSnapshot;

/// Pairs the members of a view with their snapshots in the `last` one.
pub(crate) fn find_previous_poll(view: &ClusterView, last: Option<Arc<ClusterView>>) -> PreviousPoll {
    let mut snapshots = Vec::new();
    if let Some(last) = &last {
        snapshots.extend(view.members.iter().map(|member| snapshot_of_same_process(last, member)));
    }
    PreviousPoll { view: last, snapshots }
}

/// The snapshot of a member in the `last` view; `None` if the server was restarted since.
fn snapshot_of_same_process(last: &ClusterView, member: &Member) -> Option<Arc<NodeSnapshot>> {
    let (now, previous) = (member.snapshot.as_ref()?, last.member(member.id)?.snapshot.as_ref()?);
    is_same_process(now, previous).then(|| Arc::clone(previous))
}

/// Whether the server was not restarted between two snapshots. Some services report no `run_id`: there the uptime decides, and
/// counters that went down are ignored anyway.
fn is_same_process(now: &NodeSnapshot, previous: &NodeSnapshot) -> bool {
    match (now.run_id(), previous.run_id()) {
        (Some(now), Some(previous)) => now == previous,
        (None, None) => {
            now.info.is_ok() && previous.info.is_ok() && now.uptime_seconds() >= previous.uptime_seconds()
        }
        _ => false,
    }
}

/// View and snapshots of the previous poll.
#[derive(Clone, Debug, Default)]
pub struct PreviousPoll {
    /// The previous view; `None` in the first poll.
    pub view: Option<Arc<ClusterView>>,
    /// Previous snapshot of each member, by index in the current view; `None` if the server was restarted since then.
    /// Empty in the first poll.
    pub snapshots: Vec<Option<Arc<NodeSnapshot>>>,
}

impl PreviousPoll {
    /// Growth of a counter per second; see [`PreviousPoll::growth`].
    pub fn rate(
        &self,
        member: usize,
        now: &NodeSnapshot,
        count: impl Fn(&NodeSnapshot) -> Option<u64>,
    ) -> Option<f64> {
        let (growth, seconds) = self.growth(member, now, count)?;
        Some(growth as f64 / seconds)
    }

    /// Calculates by how much a counter grew since the previous poll, and in how many seconds. `member` is the index of
    /// the member, `now` its current snapshot. `None` in the first poll, if one of the replies is missing, and after a
    /// restart: a counter that went down has no negative rate.
    pub fn growth(
        &self,
        member: usize,
        now: &NodeSnapshot,
        count: impl Fn(&NodeSnapshot) -> Option<u64>,
    ) -> Option<(u64, f64)> {
        let previous = self.snapshots.get(member)?.as_ref()?;
        let growth = count(now)?.checked_sub(count(previous)?)?;
        let seconds = now.queried_at.seconds_since(previous.queried_at);
        (seconds > 0.0).then_some((growth, seconds))
    }

    /// Like [`PreviousPoll::growth`], but the whole count if it went down or was not reported before: then the counters were
    /// reset (`CONFIG RESETSTAT`).
    pub fn growth_since_reset(
        &self,
        member: usize,
        now: &NodeSnapshot,
        count: impl Fn(&NodeSnapshot) -> Option<u64>,
    ) -> Option<(u64, f64)> {
        self.growth(member, now, &count).or_else(|| {
            let (_, seconds) = self.growth(member, now, |_| Some(0))?;
            Some((count(now)?, seconds))
        })
    }
}
