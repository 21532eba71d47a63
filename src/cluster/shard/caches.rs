//! Whether a node is a cache. Its `maxmemory-policy` only states what it may evict: managed services set a policy by default, also for
//! data that must be kept. So a policy counts only on a node that has a `maxmemory`, and that evicts or is nearly full.

use crate::model::check_limits::Limits;
use crate::model::cluster_view::ClusterView;
use crate::model::eviction::Eviction;
use crate::model::node_snapshot::NodeSnapshot;

/// A node that is not nearly full is a cache only if it has evicted more than one key for every 10 keys that it holds. Fewer
/// evictions are an accident of its past, such as a large reply that once filled its memory.
const KEYS_PER_EVICTION: u64 = 10;

/// Which keys a node treats as a cache: those that its `maxmemory-policy` can evict, if the node is nearly full or has evicted many
/// keys. Otherwise none.
pub fn find_cached_keys(view: &ClusterView, snapshot: &NodeSnapshot) -> Eviction {
    match snapshot.eviction() {
        Some(policy) if policy != Eviction::NoKeys && needs_eviction(view, snapshot) => policy,
        _ => Eviction::NoKeys,
    }
}

/// Whether a node treats all its keys as a cache.
pub fn is_cache(view: &ClusterView, snapshot: &NodeSnapshot) -> bool {
    find_cached_keys(view, snapshot) == Eviction::AllKeys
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
