//! How the nodes of a shard are related, and which of them has the best copy of its keys.

use super::plan::Stop;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::plural::format_count;

/// The primary at the end of the chain that a node replicates. `None` for a primary, and for replicas of each other.
pub(super) fn find_root<'a>(view: &'a ClusterView, member: &'a Member) -> Option<&'a Member> {
    let chain = std::iter::successors(view.primary_of(member), |node| view.primary_of(node));
    chain.take(view.members.len()).find(|node| node.is_primary())
}

/// The direct and indirect replicas of a primary.
pub(super) fn list_replicas<'a>(view: &'a ClusterView, primary: &Member) -> impl Iterator<Item = &'a Member> {
    let id = primary.id;
    view.members.iter().filter(move |member| find_root(view, member).is_some_and(|root| root.id == id))
}

/// Whether a primary has fewer than half of the keys of a replica that has no link to it.
pub(super) fn is_emptied(primary: &Member, replica: &Member) -> bool {
    let counts = primary.keys().zip(replica.keys());
    !primary.is_replicated_by(replica) && counts.is_some_and(|(left, copied)| left.saturating_mul(2) < copied)
}

/// Succeeds unless another replica of `primary` has a better copy than `node`.
pub(super) fn require_best_copy(view: &ClusterView, node: &Member, primary: &Member) -> Result<(), Stop> {
    for other in list_replicas(view, primary).filter(|other| other.id != node.id) {
        if other.is_loading() {
            return Err(Stop::Wait(format!(
                "The other replica {other} is loading, and may have newer keys."
            )));
        }
        if other.keys() > Some(0) && is_ahead(other, node) {
            let (keys, own) = (format_count(other.keys().unwrap_or(0), "key"), node.keys().unwrap_or(0));
            return Err(Stop::Refuse(format!(
                "{node} is behind the replica {other}, which has {keys} ({node} has {own}). Promote {other} instead."
            )));
        }
    }
    Ok(())
}

/// Offsets can be compared only within one replication history. A replica that has loaded an AOF has no offset, and one that has
/// copied an emptied primary has another history. The number of keys decides then.
fn is_ahead(other: &Member, node: &Member) -> bool {
    let (Some(one), Some(own)) = (other.replication(), node.replication()) else { return false };
    let is_related = one.replid == own.replid || one.replid2 == own.replid || one.replid == own.replid2;
    // Before its first sync a replica reports -1, 0 or 1.
    if is_related && one.offset > Some(1) && own.offset > Some(1) {
        return one.offset > own.offset;
    }
    other.keys() > node.keys()
}
