//! Estimates the size of the keys with a TTL, which are all that a `volatile-*` policy can evict. Reported by `memory_exhaustion`.
//!
//! INFO shows only their number. But if 50,000 of them fitted into 50 MB, and the node now uses 900 MB with as many of them, then
//! other keys have probably grown. So a reply is remembered for as long as the number of these keys stays about the same.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::eviction::Eviction;
use rce_cluster::model::replying_node::Node;

/// The size is estimated only from this many keys with a TTL, because the mean of fewer keys is not meaningful.
const MIN_KEYS: u64 = 100;

/// The size is estimated only from a reply in which the node used at most this share of `maxmemory`. In a fuller cache, the keys with a TTL
/// may themselves be what grows.
const MAX_USED_SHARE: f64 = 0.5;

/// A remembered reply is dropped if the number of keys with a TTL rises by more than this factor, because the application then probably
/// writes different keys.
const MAX_RISE: f64 = 1.25;
/// Share to which the number of keys with a TTL may fall before a remembered reply is dropped. Evicted keys do not count as a fall.
const MAX_FALL: f64 = 0.5;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct SizeReading {
    /// Bytes that count towards `maxmemory`.
    used: u64,
    keys_with_ttl: u64,
    evicted: u64,
}

impl SizeReading {
    fn from_node(node: Node<'_>) -> Option<Self> {
        let (_, keys_with_ttl) = node.snapshot.count_keys()?;
        Some(Self { used: node.counted_memory()?, keys_with_ttl, evicted: node.amount("evicted_keys") })
    }

    /// Whether this reading still describes the keys of a later one.
    fn is_valid_for(self, later: Self) -> bool {
        let evicted = later.evicted.saturating_sub(self.evicted);
        let keys = self.keys_with_ttl as f64;
        let has_same_keys = later.keys_with_ttl as f64 <= keys * MAX_RISE
            && later.keys_with_ttl.saturating_add(evicted) as f64 >= keys * MAX_FALL;

        // Once a node has evicted as many keys as the reading had, these keys were replaced, and eviction evidently frees memory.
        has_same_keys && evicted < self.keys_with_ttl && later.used >= self.used
    }
}

/// The remembered reply of each node with a `volatile-*` policy.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct KeySizeTracker {
    nodes: PerNode<SizeReading>,
}

impl KeySizeTracker {
    /// Adds a view, and returns an upper bound for the mean size of a key with a TTL, in bytes, for each replying node that has one.
    pub(crate) fn update(&mut self, view: &ClusterView) -> BTreeMap<NodeId, f64> {
        if view.has_reply() {
            self.nodes.forget_departed(view);
        }

        let mut sizes = BTreeMap::new();
        for node in view.replying_nodes() {
            if node.snapshot.eviction() != Some(Eviction::KeysWithTtl) || node.member.is_loading() {
                continue;
            }
            let Some(limit) = node.maxmemory() else { continue };
            let Some(now) = SizeReading::from_node(node) else { continue };

            let earlier = self.nodes.entry(node.member.id).or_insert(now);
            if !earlier.is_valid_for(now) {
                *earlier = now;
            }
            if earlier.keys_with_ttl >= MIN_KEYS && earlier.used as f64 <= limit as f64 * MAX_USED_SHARE {
                sizes.insert(node.member.id, earlier.used as f64 / earlier.keys_with_ttl as f64);
            }
        }
        sizes
    }
}
