//! Which nodes may need a node to hold back its full syncs.

use crate::checks::prelude::*;

/// Lists the nodes whose keys the hold of a node may protect; empty if it has no hold.
pub(in crate::checks) fn list_protected_nodes<'a>(
    context: &Context<'a>,
    holding: &Member,
) -> Vec<&'a Member> {
    if !holding.has_hold() {
        return Vec::new();
    }
    context.view.members.iter().filter(|node| may_wait_for(context, node, holding)).collect()
}

/// Whether a node may lose keys in a full sync from the `holding` node. A replaced primary counts in any shard, because its shard is
/// unknown without shard ids.
fn may_wait_for(context: &Context<'_>, node: &Member, holding: &Member) -> bool {
    if node.id == holding.id {
        return false;
    }

    let is_same_shard = node.shard == holding.shard;
    if !node.is_primary() {
        return is_same_shard && !node.is_link_up();
    }
    if !node.owns_slots() {
        return !node.is_up();
    }
    !node.slots.is_disjoint(&holding.slots) || (is_same_shard && context.view.is_flagged(node))
}
