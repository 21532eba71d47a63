//! What is known of a loss of keys.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::data_loss::orphaned_keys::OrphanedKeys;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::formats::format_seconds;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;

/// Number of keys of a node over several polls (INFO keyspace).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyHistory {
    /// Keys at the last reply.
    pub keys: u64,
    /// Time of the last reply.
    pub replied_at: MonotonicTime,
    /// The last time that the node lost most of its keys; `None` once it has at least half of the earlier number again.
    pub loss: Option<KeyLoss>,
}

/// A node lost more than half of its keys between two polls. Either its dataset was replaced or emptied, or many of its slots were moved
/// away at once. This type does not tell the two cases apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyLoss {
    /// Number of keys before.
    pub keys_before: u64,
    /// Time of the poll that showed the fall. If the keys fell by more than half in several polls in a row, it is the last of these.
    pub seen_at: MonotonicTime,
}

impl KeyLoss {
    /// Describes the loss as part of a sentence about the node: `had 1000 until 5 s ago`.
    pub fn describe(self, now: MonotonicTime) -> String {
        format!("had {} until {} ago", self.keys_before, format_seconds(now.seconds_since(self.seen_at)))
    }
}

/// A loss of keys in a restart or a failover: the process that serves the slots now lacks most of the keys that the previous one had.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataLoss {
    /// Number of keys before, without those of a cache and those that would have expired.
    pub keys_before: u64,
    /// Time of the last poll that showed these keys; `None` if only a replica still shows them.
    pub held_until: Option<MonotonicTime>,
    /// Time of the first poll that showed the loss.
    pub seen_at: MonotonicTime,
    /// How the keys were lost.
    pub cause: LossCause,
    /// Whether the missing keys may be a cache. That is so if too few are missing for a loss once the keys that `maxmemory-policy` allows
    /// to evict are left out. The server did not need to evict any, so it is unknown whether they are meant as a cache.
    #[serde(default)]
    pub may_be_cache: bool,
}

/// Most keys of a shard were missing after a restart or a failover, but they are no [`DataLoss`]: they were too few, or a cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MinorLoss {
    pub keys: u64,
    /// Time of the first poll that showed the new process.
    pub seen_at: MonotonicTime,
}

/// How a primary lost its keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LossCause {
    /// The primary was restarted.
    Restart,
    /// The node took over the slots of the primary with this id.
    Failover(NodeId),
}

/// A loss of keys in a move of slots: the slots now belong to other shards, but most of their keys have not arrived there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MovedLoss {
    /// The slots that have moved.
    pub slots: SlotSet,
    /// The previous owner of the slots, which may have left the cluster.
    pub old_owner: NodeId,
    /// The label of the previous owner.
    pub old_label: Arc<str>,
    /// The shard of the previous owner.
    pub old_shard: Arc<str>,
    /// Number of keys that the previous owner certainly had in the slots, counted as in [`DataLoss`].
    pub keys_before: u64,
    /// Number of keys that the new owners had in the slots when the loss was seen, at most.
    pub keys_after: u64,
    /// Time of the last poll that showed the keys.
    pub held_until: MonotonicTime,
    /// Time of the first poll that showed the loss.
    pub seen_at: MonotonicTime,
    /// Whether the keys may be a cache, as in [`DataLoss`].
    #[serde(default)]
    pub may_be_cache: bool,
    /// The other nodes that had copies of the keys before the move, whatever role they have now.
    #[serde(default)]
    pub old_copies: Vec<NodeId>,
}

impl MovedLoss {
    /// Whether `node` had a copy of the keys, is a primary now, and has not been counted since the move. Only a count by slot shows
    /// whether some of its keys are the lost ones.
    pub fn needs_count_of(&self, node: &Member, orphaned: &BTreeMap<NodeId, OrphanedKeys>) -> bool {
        let is_counted = orphaned.get(&node.id).is_some_and(|count| count.counted_at >= self.seen_at);
        let has_keys = node.keys().is_some_and(|keys| keys > 0);
        self.old_copies.contains(&node.id) && node.is_primary() && has_keys && !is_counted
    }
}
