//! The nodes that must come back before slots change.
//!
//! A node returns with the slots and the open migrations of its `nodes.conf`. For example, the former target of a migration on
//! Valkey 9 takes a slot that was closed meanwhile, and wins its whole shard back with its old keys.

use super::Presence;
use crate::model::cluster_view::{ClusterView, Member};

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
