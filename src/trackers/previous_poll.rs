//! Finds the snapshots of the previous poll with which those of the current one can be compared.

use std::sync::Arc;

use crate::model::cluster_view::{ClusterView, Member};
use crate::model::node_snapshot::NodeSnapshot;
use crate::model::previous_poll::PreviousPoll;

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
