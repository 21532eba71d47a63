//! Names the shards. A name changes neither with the primary nor when nodes die: it is the shard id, and for servers without
//! one (Redis before 7.2) the smallest node id of the shard.

use std::sync::Arc;

use super::{ClusterView, Member};
use crate::model::cluster_nodes::{NodeId, Role};
use crate::model::grouping::group_by;
use crate::model::sorting::Order;

pub(super) fn assign_shards(view: &mut ClusterView, previous: Option<&ClusterView>) {
    for (primary, mut indices) in
        group_by(0..view.members.len(), |index| primary_of_shard(&view.members[*index]))
    {
        // Puts the primary first, so that its shard id is preferred. The id is queried rarely, so a replica that has just joined may
        // still show that of its former shard.
        indices.order_by_key(|index| view.members[*index].id != primary);
        let name = find_name(view, &view.members_at(&indices), previous);
        for index in indices {
            view.members[index].shard = name.clone();
        }
    }
}

impl ClusterView {
    /// Lists the shards that a freshly started exporter would name differently, as pairs of the current name and the other name, its
    /// *alias*. That happens if no node of a shard replies: the new exporter cannot query the shard id, and does not know to which
    /// shard a replaced primary has belonged.
    pub fn list_shard_aliases(&self) -> Vec<(&str, String)> {
        let mut aliases = Vec::new();
        if self.members.iter().all(Member::is_up) {
            return aliases;
        }

        for nodes in group_by(&self.members, |member| primary_of_shard(member)).into_values() {
            if nodes.iter().any(|node| node.is_up()) {
                continue;
            }
            let name = &*nodes[0].shard;
            let alias = find_smallest_id(&nodes).to_string();
            if name != alias {
                aliases.push((name, alias));
            }
        }
        aliases
    }
}

/// Chooses the name of the shard that consists of these `nodes`: its shard id if a node reports one, else its previous name if that
/// still fits, else its smallest node id.
fn find_name(view: &ClusterView, nodes: &[&Member], previous: Option<&ClusterView>) -> Arc<str> {
    if let Some(id) = nodes.iter().find_map(|node| node.snapshot.as_ref()?.shard_id.as_ref().ok()) {
        return id.clone();
    }

    let first = nodes[0];
    let smallest = find_smallest_id(nodes);
    let Some(before) = previous.and_then(|previous| previous.member(first.id)) else {
        return smallest.to_string().into();
    };

    // No node table shows to which shard a replaced primary belongs, until it follows the new primary. So a shard that is named after
    // such a node keeps its name while that node is down or still claims the slots.
    let named_after = NodeId::parse(before.shard.as_bytes())
        .and_then(|id| view.member(id))
        .filter(|node| node.id <= smallest);
    let is_kept = named_after
        .is_some_and(|node| node.id == smallest || !node.is_up() || !node.slots.is_disjoint(&first.slots));
    if is_kept || nodes.iter().all(|node| !node.is_up()) {
        before.shard.clone()
    } else {
        smallest.to_string().into()
    }
}

fn find_smallest_id(nodes: &[&Member]) -> NodeId {
    nodes.iter().map(|node| node.id).fold(primary_of_shard(nodes[0]), NodeId::min)
}

fn primary_of_shard(member: &Member) -> NodeId {
    match member.primary {
        Some(primary) if member.role == Some(Role::Replica) => primary,
        _ => member.id,
    }
}
