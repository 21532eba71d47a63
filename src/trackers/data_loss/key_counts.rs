//! Counts the keys whose loss would matter. The keys of a cache do not count, because it refills. Neither do keys that expire within ten
//! minutes.

use serde::{Deserialize, Serialize};

use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::eviction::Eviction;
use rce_cluster::model::node_snapshot::{Database, NodeSnapshot};
use rce_cluster::shard::find_cached_keys;

/// Keys with a shorter time to live, in seconds, do not count: they would soon be gone anyway.
const MIN_TIME_TO_LIVE: f64 = 600.0;

/// The keys of a node, without those that it treats as a cache.
/// The last reply before a loss decides which of the lost keys were a cache.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct KeyCounts {
    /// Whether the node is used as a cache for all of its keys.
    pub(super) is_cache: bool,
    without_ttl: u64,
    /// For each database: number of keys with a time to live, and its average in seconds.
    with_ttl: Vec<(u64, f64)>,
    /// Whether the node's policy would let it evict the keys with a time to live.
    #[serde(default)]
    may_evict_with_ttl: bool,
    /// Whether the node's policy would let it evict the keys without a time to live.
    #[serde(default)]
    may_evict_without_ttl: bool,
}

/// The keys that a node should still have at some time.
#[derive(Clone, Copy, Debug)]
pub(super) struct LastingKeys {
    pub(super) all: u64,
    /// The keys that the node's policy would never evict. Nothing shows whether the other keys are meant as a cache.
    pub(super) protected: u64,
}

impl KeyCounts {
    /// Counts the keys in all databases of a node; `None` without a reply to INFO.
    pub(super) fn from_snapshot(view: &ClusterView, snapshot: &NodeSnapshot) -> Option<Self> {
        snapshot.info.is_ok().then(|| Self::from_databases(view, snapshot, &snapshot.databases))
    }

    /// Counts only these databases of a node.
    pub(super) fn from_databases(
        view: &ClusterView,
        snapshot: &NodeSnapshot,
        databases: &[Database],
    ) -> Self {
        let cached = find_cached_keys(view, snapshot);
        let policy = snapshot.eviction().unwrap_or(Eviction::NoKeys);
        let mut counts = Self {
            is_cache: cached == Eviction::AllKeys,
            may_evict_with_ttl: policy != Eviction::NoKeys,
            may_evict_without_ttl: policy == Eviction::AllKeys,
            ..Self::default()
        };
        if counts.is_cache {
            return counts;
        }

        for database in databases {
            let without_ttl = database.keys.saturating_sub(database.expiring_keys);
            counts.without_ttl = counts.without_ttl.saturating_add(without_ttl);
            if cached == Eviction::NoKeys {
                counts.with_ttl.push((database.expiring_keys, database.average_ttl_ms as f64 / 1e3));
            }
        }
        counts
    }

    /// The number of keys with a time to live, however short it is.
    pub(super) fn count_with_ttl(&self) -> u64 {
        self.with_ttl.iter().map(|(keys, _)| *keys).fold(0, u64::saturating_add)
    }

    /// Counts the keys that should still exist after `seconds`.
    pub(super) fn remaining_after(&self, seconds: f64) -> LastingKeys {
        let remaining = self.with_ttl.iter().filter(|(_, ttl)| *ttl >= seconds + MIN_TIME_TO_LIVE);
        let all = remaining.map(|(keys, _)| *keys).fold(self.without_ttl, u64::saturating_add);

        let protected = if self.may_evict_without_ttl {
            0
        } else if self.may_evict_with_ttl {
            self.without_ttl
        } else {
            all
        };
        LastingKeys { all, protected }
    }
}

/// Counts the keys of a node whose loss would matter: they are not part of a cache, and do not expire soon.
pub(super) fn count_lasting_keys(view: &ClusterView, snapshot: &NodeSnapshot) -> Option<LastingKeys> {
    Some(KeyCounts::from_snapshot(view, snapshot)?.remaining_after(0.0))
}
