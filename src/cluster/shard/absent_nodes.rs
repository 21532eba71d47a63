//! The nodes that must come back before slots change.
//!
//! A node returns with the slots and the open migrations of its `nodes.conf`. For example, the former target of a migration on
//! Valkey 9 takes a slot that was closed meanwhile, and wins its whole shard back with its old keys.
//!
//! For unassigned slots, the order is the opposite if the node is a primary that was replaced. Its `nodes.conf` still lists its former
//! slots, and it gets each of them that has no owner when it returns.
//!
//! A replica that takes over the slots of its own shard does not wait for nodes that are down.

use super::{Presence, find_root};
use crate::model::cluster_view::{ClusterView, Member, find_owner_that_lacks};

/// Whether a node is down or cut off from its peers, and can return.
pub fn is_absent(view: &ClusterView, node: &Member) -> bool {
    match view.find_presence(node) {
        Presence::Connected => false,
        Presence::CutOff => true,
        Presence::Stopped | Presence::Silent => {
            node.has_its_address() && view.count_connected_peers(node.id) == 0
        }
    }
}

/// The absent nodes in the shards of these nodes. Servers without shard ids do not show the shard of a former primary, so such a
/// node counts for every shard.
pub fn list_absent_nodes<'a>(view: &'a ClusterView, nodes: &[&Member]) -> Vec<&'a Member> {
    let mut absent = Vec::new();
    for member in view.members.iter().filter(|member| is_absent(view, member)) {
        let is_related =
            nodes.iter().any(|node| node.shard == member.shard || member.primary == Some(node.id));
        if is_related || view.owners().all(|owner| owner.shard != member.shard) {
            absent.push(member);
        }
    }
    absent
}

/// The primary that a node is or replicates, if no node of its shard owns slots while some slots are unassigned. That primary may be
/// their last owner, and its replicas then stay with it.
pub fn find_possible_owner<'a>(view: &'a ClusterView, node: &'a Member) -> Option<&'a Member> {
    if view.coverage.unassigned.is_empty() {
        return None;
    }

    let primary = if node.is_primary() { node } else { find_root(view, node)? };
    let has_owner = view.owners().any(|owner| owner.shard == primary.shard);
    (!has_owner).then_some(primary)
}

/// Whether a node is a replaced primary that must stay away until the unassigned slots have an owner.
pub fn would_take_unassigned_slots(view: &ClusterView, node: &Member) -> bool {
    let unassigned = &view.coverage.unassigned;
    if unassigned.is_empty() || !node.is_primary() || !is_absent(view, node) {
        return false;
    }
    // A node that is down and has no slots in the node tables may still list the unassigned slots in its `nodes.conf`. Any other node
    // is ruled out if it claims none of them.
    if (node.is_up() || node.owns_slots()) && node.slots.is_disjoint(unassigned) {
        return false;
    }

    view.primaries().any(|other| other.config_epoch > node.config_epoch && has_replaced(view, other, node))
}

/// Whether a primary with a higher epoch has taken over from a former one.
fn has_replaced(view: &ClusterView, primary: &Member, former: &Member) -> bool {
    if primary.shard == former.shard || !primary.slots.is_disjoint(&former.slots) {
        return true;
    }

    // The shard of a former primary is not known if the exporter has never seen it reply. It may itself be the last owner of the
    // unassigned slots. So it counts as replaced only if it has no replica left, and something points to `primary` as their owner.
    let has_replica = view.followers(former.id).any(|replica| !is_absent(view, replica));
    !has_replica && primary.was_promoted() && may_have_lost_slots(view, primary)
}

/// Whether anything points to a primary as the last owner of the unassigned slots.
fn may_have_lost_slots(view: &ClusterView, primary: &Member) -> bool {
    let unassigned = &view.coverage.unassigned;
    let keys = primary.snapshot.as_ref().and_then(|own| own.count_keys_in(unassigned));

    keys.is_some_and(|keys| keys > 0)
        || may_hide_keys(primary)
        || !primary.owns_slots()
        || find_owner_that_lacks(view, unassigned).is_some_and(|owner| owner.id == primary.id)
}

/// Whether a node may have keys that `CLUSTER COUNTKEYSINSLOT` does not show. Servers with `CLUSTER MIGRATION` (Redis 8.4 and later)
/// report no keys for slots that they do not own.
pub fn may_hide_keys(node: &Member) -> bool {
    let hides_keys = node.cluster_info().is_some_and(|info| info.active_migrations.is_some());
    hides_keys && node.keys() != Some(0)
}
