//! Names the nodes that are stopped, silent or cut off, in cautions and after refusals.

use super::plan::list_nodes;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::shard::Presence;

fn list_absent(view: &ClusterView) -> impl Iterator<Item = &Member> {
    view.members.iter().filter(|node| view.find_presence(node) != Presence::Connected)
}

/// The caution about absent nodes for a change of slots in the shards of the `concerned` nodes.
///
/// For example, a former target that returns with its mark `IMPORTING` can win its shard back on Valkey 9. The shard of a replaced
/// primary is often unknown, so such a node counts for each shard.
pub(super) fn describe_absent_nodes(view: &ClusterView, concerned: &[&Member]) -> Option<String> {
    let mut absent = Vec::new();
    for node in list_absent(view) {
        let is_shard_known = view.owners().any(|owner| owner.shard == node.shard);
        if !is_shard_known || concerned.iter().any(|other| other.shard == node.shard) {
            absent.push(node);
        }
    }
    if absent.is_empty() {
        return None;
    }

    Some(format!(
        "These absent nodes may belong to the shards of the slots: {}. A node that returns after this change can take slots back with \
         its old keys. Bring them back first, unless they are gone permanently.",
        list_nodes(absent)
    ))
}

/// What a person can do after any refusal.
pub fn advise_after_refusal(view: &ClusterView) -> String {
    let absent = Vec::from_iter(list_absent(view));
    let fallback = if absent.is_empty() {
        "do the steps of the other findings first".to_owned()
    } else {
        format!("first do the steps for the nodes that are absent or cut off: {}", list_nodes(absent))
    };

    format!(
        "Next step: Run `check`, which prints the steps for the cluster as it is now. If they have this command again, {fallback}. \
         If that does not help, use the last resort of the finding."
    )
}
