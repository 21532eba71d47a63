//! FLUSHALL and FLUSHDB that removed keys.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::event_log::flush_command::FlushCommand;
use rce_cluster::model::time::MonotonicTime;

/// A flush of one primary.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Flush {
    pub node: NodeId,
    pub shard: Arc<str>,
    pub command: FlushCommand,
    /// The keys that the flush removed, as counted by the last poll before the flush.
    pub keys: u64,
    /// Whether the flush emptied a primary that owns slots and is not used as a cache.
    pub is_loss: bool,
    /// The flush happened after the poll at this time.
    pub held_until: MonotonicTime,
    /// The flush happened before the poll at this time.
    pub emptied_at: MonotonicTime,
    /// The poll that showed the command.
    pub seen_at: MonotonicTime,
    /// Number of flush commands in the primary's shard since `held_until`. An AOF has all of them.
    pub calls: u64,
}

/// What is known about the flushes of the last `flush_recent_seconds`.
#[derive(Clone, Debug, Default)]
pub struct Flushes {
    /// The flushes, oldest first. A flush is left out if a later flush of its shard removed as many keys.
    pub recent: Vec<Flush>,
    /// For each node, the poll that showed the start of its last AOF rewrite. A node is missing if the exporter has seen no rewrite.
    pub aof_begun_at: BTreeMap<NodeId, MonotonicTime>,
}
