//! Whether a replica lacks most keys of its shard, although its offset shows that it has the writes. It was emptied on its own, or
//! has loaded a wrong file. The servers do not notice that, and can elect it.

use super::loss_threshold::is_loss;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::formats::{format_keys, format_with_commas};

/// The minimum number of bytes in the replication stream for adding or deleting one key.
const MIN_BYTES_PER_KEY: u64 = 12;

/// The key counts of a replica and of its primary, if the replica has fewer than half as many keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MissingKeys {
    pub on_replica: u64,
    pub on_primary: u64,
}

impl MissingKeys {
    /// Describes the missing keys, as the words after the name of the replica.
    pub fn describe(self) -> String {
        let own = format_with_commas(self.on_replica);
        format!("has only {own} of the {} of its primary", format_keys(self.on_primary))
    }
}

/// Compares a replica with the primary whose writes it receives; `None` if it has enough keys, or if they cannot be compared.
pub fn find_missing_keys(view: &ClusterView, replica: &Member) -> Option<MissingKeys> {
    let primary = view.primary_of(replica)?;
    if !primary.owns_slots() || !primary.is_replicated_by(replica) {
        return None;
    }
    if !lacks_keys_of(replica, primary) {
        return None;
    }

    Some(MissingKeys { on_replica: replica.keys()?, on_primary: primary.keys()? })
}

/// Whether a node has far fewer keys than another one of the same history, and the writes between their offsets cannot explain that.
///
/// Expiries and evictions of the primary are such writes. For example, offsets that differ by 1,200 bytes explain 100 keys.
pub(super) fn lacks_keys_of(node: &Member, other: &Member) -> bool {
    let Some((own_keys, other_keys)) = node.keys().zip(other.keys()) else { return false };
    if !is_loss(other_keys, own_keys) || node.is_loading() || other.is_loading() {
        return false;
    }

    let read_offset = |member: &Member| member.replication()?.offset;
    let Some((own_offset, other_offset)) = read_offset(node).zip(read_offset(other)) else { return false };
    let in_transit = own_offset.abs_diff(other_offset) / MIN_BYTES_PER_KEY;
    let evicted = count_own_evictions(node, other).unwrap_or(0);
    is_loss(other_keys, own_keys.saturating_add(in_transit).saturating_add(evicted))
}

/// The number of keys that a node has evicted; `None` unless its `maxmemory` is lower than that of the `other` node. A replica evicts
/// keys itself if `replica-ignore-maxmemory` is `no`.
fn count_own_evictions(node: &Member, other: &Member) -> Option<u64> {
    let read_limit = |member: &Member| member.info()?.unsigned("maxmemory").filter(|limit| *limit > 0);
    if read_limit(node)? >= read_limit(other).unwrap_or(u64::MAX) {
        return None;
    }
    node.info()?.unsigned("evicted_keys")
}
