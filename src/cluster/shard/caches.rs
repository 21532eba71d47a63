//! Whether a node is a cache. A `maxmemory` with an `allkeys-*` policy declares one. A `volatile-*` policy does not: managed services set it
//! by default, also for data that must be kept. So it counts only on a node that evicts or is nearly full.
//!
//! Keys that `BLESS` protects belong to the cache, too. The command prevents only eviction, and already `MIGRATE` drops its mark.

use crate::model::check_limits::Limits;
use crate::model::cluster_view::ClusterView;
use crate::model::eviction::Eviction;
use crate::model::node_snapshot::NodeSnapshot;

/// A node that is not nearly full is a cache only if it has evicted more than one key for every 10 keys that it holds. Fewer
/// evictions are an accident of its past, such as a large reply that once filled its memory.
const KEYS_PER_EVICTION: u64 = 10;

/// Which keys a node treats as a cache.
pub fn find_cached_keys(view: &ClusterView, snapshot: &NodeSnapshot) -> Eviction {
    if is_cache(snapshot) {
        return Eviction::AllKeys;
    }
    if snapshot.eviction() == Some(Eviction::KeysWithTtl) && needs_eviction(view, snapshot) {
        return Eviction::KeysWithTtl;
    }
    Eviction::NoKeys
}

/// Whether a node treats all its keys as a cache.
pub fn is_cache(snapshot: &NodeSnapshot) -> bool {
    snapshot.eviction() == Some(Eviction::AllKeys)
        && snapshot.unsigned("maxmemory").is_some_and(|limit| limit > 0)
}

fn needs_eviction(view: &ClusterView, snapshot: &NodeSnapshot) -> bool {
    let read = |field| snapshot.unsigned(field).unwrap_or(0);
    let limit = read("maxmemory");
    if limit == 0 {
        return false;
    }

    let used = read("used_memory").saturating_sub(read("mem_not_counted_for_evict"));
    let nearly_full = view.memory_used_ratio.unwrap_or_else(|| Limits::default().memory_used_ratio);
    if used as f64 > limit as f64 * nearly_full {
        return true;
    }

    let (keys, _) = snapshot.count_keys().unwrap_or_default();
    read("evicted_keys") > keys / KEYS_PER_EVICTION
}
