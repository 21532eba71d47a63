//! Names the nodes that are stopped, silent or cut off, in cautions and after refusals.

use super::plan::list_nodes;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::shard::{is_absent, list_absent_nodes};

/// The caution about absent nodes for a change of slots in the shards of the `concerned` nodes.
pub(super) fn describe_absent_nodes(view: &ClusterView, concerned: &[&Member]) -> Option<String> {
    let absent = list_absent_nodes(view, concerned);
    if absent.is_empty() {
        return None;
    }

    Some(format!(
        "These absent nodes may belong to the shards of the slots: {}. A node that returns after this change can take slots back with \
         its old keys. Bring them back first, unless they are gone permanently.",
        list_nodes(absent)
    ))
}

/// Writes the advice that follows every refusal: run `check` again, and what to do if it prints the same command.
pub fn advise_after_refusal(view: &ClusterView) -> String {
    let absent = Vec::from_iter(view.members.iter().filter(|node| is_absent(view, node)));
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
