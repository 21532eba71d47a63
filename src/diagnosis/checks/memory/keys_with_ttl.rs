//! How much of the memory of a node its keys with a TTL take, if they are smaller than its other keys.
//!
//! Their share of the keys is usually also their share of the memory. But 50,000 sessions and one list without a TTL are 99.998 %
//! evictable by number, even if the list fills the node.

use crate::checks::prelude::*;

/// The estimate assumes that the big keys of a node have no TTL, if there are at most this many. More of them may be the large values
/// of a cache.
const MAX_BIG_KEYS: u64 = 10;

/// Estimates the bytes of the keys with a TTL. `None` unless the node has a few big keys, or is being filled with keys without a TTL.
pub(super) fn estimate_size_of_keys_with_ttl(context: &Context<'_>, node: Node<'_>) -> Option<u64> {
    let by_growth = context.history.forecasts.sizes_with_ttl.get(&node.member.id).copied();
    estimate_from_key_sizes(node).into_iter().chain(by_growth).min()
}

/// Estimates the bytes of the keys with a TTL from INFO keysizes. `None` unless that shows a few big keys.
fn estimate_from_key_sizes(node: Node<'_>) -> Option<u64> {
    let (keys, with_ttl) = node.snapshot.count_keys()?;
    let without_ttl = keys.saturating_sub(with_ttl);
    if without_ttl == 0 {
        return None;
    }

    let big = node.find_big_keys().filter(|big| big.keys <= without_ttl.min(MAX_BIG_KEYS))?;
    Some(node.snapshot.dataset_memory()?.saturating_sub(big.bytes))
}
