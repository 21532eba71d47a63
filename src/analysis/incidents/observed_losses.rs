//! Lists the losses of keys and writes that the trackers know in a poll, in one form.

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::HistorySummary;

/// Keys or writes that are missing now.
pub(super) struct Loss {
    /// The primary whose shard has the loss.
    pub(super) node: NodeId,
    pub(super) seen_at: MonotonicTime,
    pub(super) keys: u64,
    /// Keys that no check reports, because they are few or a cache.
    pub(super) minor_keys: u64,
    pub(super) writes: u64,
}

impl Loss {
    fn from_keys(node: NodeId, seen_at: MonotonicTime, keys: u64) -> Self {
        Self { node, seen_at, keys, minor_keys: 0, writes: 0 }
    }
}

pub(super) fn list_losses(view: &ClusterView, summary: &HistorySummary) -> Vec<Loss> {
    let mut losses = Vec::new();

    for (id, loss) in &summary.data_losses {
        let left = view.member(*id).and_then(Member::keys).unwrap_or(loss.keys_before);
        losses.push(Loss::from_keys(*id, loss.seen_at, loss.keys_before.saturating_sub(left)));
    }
    for loss in &summary.moved_losses {
        let keys = loss.keys_before.saturating_sub(loss.keys_after);
        losses.push(Loss::from_keys(loss.old_owner, loss.seen_at, keys));
    }
    for flush in summary.flushes.recent.iter().filter(|flush| flush.is_loss) {
        losses.push(Loss::from_keys(flush.node, flush.seen_at, flush.keys));
    }
    for (id, loss) in &summary.minor_losses {
        losses.push(Loss { minor_keys: loss.keys, ..Loss::from_keys(*id, loss.seen_at, 0) });
    }
    for (id, loss) in &summary.node_states.lost_writes {
        losses.push(Loss { writes: loss.commands, ..Loss::from_keys(*id, loss.seen_at, 0) });
    }
    losses
}
