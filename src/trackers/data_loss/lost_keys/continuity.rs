//! Decides whether a restarted or promoted node has all writes up to the last reply of the previous process. If so, missing keys are not
//! a loss, because clients have deleted them after that reply. For example, workers empty a queue just before a restart.

use serde::{Deserialize, Serialize};

use crate::data_loss::position::Position;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::shard::{count_keys_at_start, is_most_lost};

/// The AOF and the replicas of an owner of slots at its last reply.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct LastReply {
    /// The size of the owner's AOF; `None` if the owner wrote no AOF.
    aof_bytes: Option<u64>,
    /// The replicas that lacked most of the owner's keys, whatever their offsets were.
    incomplete_replicas: Vec<NodeId>,
}

impl LastReply {
    pub(super) fn from_owner(view: &ClusterView, owner: &Member) -> Self {
        let own_keys = owner.keys().unwrap_or(0);
        let mut incomplete_replicas = Vec::new();
        for replica in view.followers(owner.id) {
            if replica.count_shard_keys().is_some_and(|keys| is_most_lost(own_keys, keys)) {
                incomplete_replicas.push(replica.id);
            }
        }

        Self { aof_bytes: read_aof_size(owner), incomplete_replicas }
    }

    /// Whether a restarted owner has loaded a file with all writes up to its last reply, at which it had this `position`.
    ///
    /// An AOF has no replication offset, so its size is compared. It must have grown, because each deletion by a client makes it longer.
    /// A shorter AOF proves nothing: it may have been truncated, replaced or rewritten.
    pub(super) fn is_in_files_of(&self, restarted: &Member, position: Option<&Position>) -> bool {
        if let (Some(before), Some(now)) = (self.aof_bytes, read_aof_size(restarted)) {
            return now > before && count_keys_at_start(restarted) != Some(0);
        }

        let loaded = restarted.snapshot_with_info().and_then(NodeSnapshot::count_loaded_keys);
        loaded.is_some_and(|keys| keys > 0) && position.is_some_and(|last| last.is_in_file_of(restarted))
    }

    /// Whether a promoted replica has received all writes up to the last reply of the old owner, which was at this `position` then.
    pub(super) fn was_replicated_to(&self, promoted: &Member, position: Option<&Position>) -> bool {
        let Some(last) = position else { return false };

        promoted.measure_missing(&last.replid, last.offset) == Some(0)
            && !self.incomplete_replicas.contains(&promoted.id)
    }
}

fn read_aof_size(node: &Member) -> Option<u64> {
    if !node.has_aof() {
        return None;
    }
    node.info()?.unsigned("aof_current_size")
}
