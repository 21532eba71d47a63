//! Tracks when the AOF of each node was last rewritten. An AOF has the individual commands only from that time on, because a rewrite
//! replaces all earlier commands with the keys that the node has at its start.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::time::MonotonicTime;

/// The AOF of one node.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct AofState {
    /// INFO `aof_base_size` and `aof_current_size`; `None` without an AOF.
    sizes: Option<(u64, u64)>,
    /// The first poll that showed the rewrite which is running.
    rewriting_since: Option<MonotonicTime>,
    /// When the present AOF begins: the first poll that showed the rewrite which created it. `None` if no poll has seen a rewrite end.
    pub(super) begun_at: Option<MonotonicTime>,
}

pub(super) fn update(states: &mut BTreeMap<NodeId, AofState>, node: Node<'_>, now: MonotonicTime) {
    let sizes = node.unsigned("aof_base_size").zip(node.unsigned("aof_current_size"));
    let state =
        states.entry(node.member.id).or_insert(AofState { sizes, rewriting_since: None, begun_at: None });
    let is_replaced = match (state.sizes, sizes) {
        // A new base size alone proves no rewrite, because a restart sets the base size to the total size of all files.
        (Some((old_base, old_total)), Some((base, total))) => {
            total < old_total || (base != old_base && base < old_total)
        }
        (None, Some(_)) => true,
        (_, None) => false,
    };
    state.sizes = sizes;

    if is_replaced {
        state.begun_at = Some(state.rewriting_since.take().unwrap_or(now));
    }

    let is_rewriting = node.text("aof_rewrite_in_progress") == Some("1");
    state.rewriting_since = is_rewriting.then(|| state.rewriting_since.unwrap_or(now));
}
