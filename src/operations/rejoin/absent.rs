//! Which holds `rejoin --each` keeps for nodes that have not returned.
//!
//! The node tables do not show the shard of a failed primary that was replaced. So a call may pair a node with the wrong `--primary`, and
//! these pairs are ignored here.

use super::{is_outdated_primary, list_possible_holders};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::shard::{Presence, find_root, find_winner};

/// Whether a node replies and has learned its role, so that it shows which primary it copies.
pub fn has_returned(view: &ClusterView, node: &Member) -> bool {
    node.is_up() && view.find_presence(node) == Presence::Connected && !is_outdated_primary(view, node)
}

/// Lists the absent nodes for which the hold on `holder` must stay. `named` are the nodes in the arguments of the call.
///
/// If no named node has returned as a replica of `holder`, the hold was set for another node. So every absent former primary is considered,
/// too.
pub fn list_awaited_nodes<'a>(view: &'a ClusterView, named: &[NodeId], holder: &Target) -> Vec<&'a Member> {
    let has_its_node = named.iter().filter_map(|id| view.member(*id)).any(|node| {
        has_returned(view, node) && !node.is_primary() && list_possible_holders(view, node).contains(holder)
    });

    let mut awaited = Vec::new();
    for node in &view.members {
        let is_expected = named.contains(&node.id) || (!has_its_node && is_former_primary(view, node));
        if is_expected && !has_returned(view, node) && may_copy(view, named, node, holder) {
            awaited.push(node);
        }
    }
    awaited
}

fn is_former_primary(view: &ClusterView, node: &Member) -> bool {
    let is_replaced = !node.owns_slots() || find_winner(view, node).is_some();
    node.is_primary() && node.has_its_address() && is_replaced
}

/// Whether a node may copy a server when it returns. That is ruled out only if both are known to be in different shards.
fn may_copy(view: &ClusterView, named: &[NodeId], node: &Member, holder: &Target) -> bool {
    let Some(holder) = view.members.iter().find(|it| it.is_up() && it.replies_at() == Some(holder)) else {
        return true;
    };

    let root = find_root(view, node).unwrap_or(node);
    if root.shard == holder.shard || !root.slots.is_disjoint(&holder.slots) {
        return true;
    }

    let is_shard_known = view.owners().any(|owner| owner.shard == root.shard);
    !is_shard_known && !was_primary_throughout(view, named, holder)
}

/// Whether `holder` was a primary during the whole incident, so that it cannot have replaced an absent primary. It must report no
/// promotion, and one of the `named` replicas must be linked to it. Under a hold only a partial sync brings a link up, which proves that
/// `holder` kept its replication history.
fn was_primary_throughout(view: &ClusterView, named: &[NodeId], holder: &Member) -> bool {
    let mut returned = view.followers(holder.id).filter(|replica| named.contains(&replica.id));
    !holder.was_promoted() && returned.any(Member::is_link_up)
}
