//! Decides which keys of a node `DUMP` can read, and how many bytes may be in flight.

use std::collections::BTreeMap;

use crate::model::cluster_nodes::{ClusterNodes, NodeId, SlotDirection};
use crate::model::info::Info;
use crate::model::server_version::Feature;
use crate::model::slots::SlotSet;

/// The most bytes of keys in one batch.
pub const BATCH_BYTES: u64 = 1 << 20;

/// The same on a full node. Replies count towards `maxmemory`, so larger batches make it evict keys.
const FULL_NODE_BATCH_BYTES: u64 = 32 << 10;

/// The slots whose keys a node lets a client read: those that it owns or imports, or on a replica those of its primary.
pub fn find_readable_slots(table: &ClusterNodes) -> SlotSet {
    match table.own_row().and_then(|row| row.primary) {
        Some(primary) => table.table.row(primary).map(|row| row.slots.clone()).unwrap_or_default(),
        None => table.owned_or_importing_slots(),
    }
}

/// The slots that a node imports. Each command for their keys needs `ASKING`.
pub fn find_importing_slots(table: &ClusterNodes) -> SlotSet {
    let importing = table.open_slots.iter().filter(|open| open.direction == SlotDirection::Importing);
    SlotSet::from_slots(importing.map(|open| open.slot))
}

/// The owner of each of these slots in the table of a node; or the slots without an owner.
///
/// # Errors
/// Some slots have no owner.
pub fn find_owners(table: &ClusterNodes, slots: &SlotSet) -> Result<BTreeMap<u16, NodeId>, SlotSet> {
    let mut owners = BTreeMap::new();
    for row in &table.table.rows {
        owners.extend(row.slots.intersection(slots).iter().map(|slot| (slot, row.id)));
    }
    slots.difference(&SlotSet::from_slots(owners.keys().copied())).non_empty().map_or(Ok(owners), Err)
}

/// Whether the server hides the keys of slots that it neither owns nor imports, as Redis does since 8.4.
pub fn hides_foreign_keys(info: &Info) -> bool {
    Feature::HiddenForeignKeys.is_in(info) == Some(true)
}

/// The numbers of the databases that have keys.
pub fn list_databases(info: &Info) -> Vec<u32> {
    info.with_prefix("db").filter_map(|(number, _)| number.parse().ok()).collect()
}

/// The bytes that a server can store before it reaches `maxmemory`; `None` without a limit.
pub fn measure_free_memory(info: &Info) -> Option<u64> {
    let used =
        info.unsigned("used_memory")?.saturating_sub(info.unsigned("mem_not_counted_for_evict").unwrap_or(0));
    Some(info.unsigned("maxmemory").filter(|limit| *limit > 0)?.saturating_sub(used))
}

/// How many bytes of keys may be in flight from a server.
pub fn choose_batch_bytes(info: &Info) -> u64 {
    measure_free_memory(info).map_or(BATCH_BYTES, |free| (free / 8).clamp(FULL_NODE_BATCH_BYTES, BATCH_BYTES))
}

/// Whether a server still has the same dataset: it has not restarted, changed its role, or copied another server.
pub fn has_same_dataset(before: &Info, after: &Info) -> bool {
    ["run_id", "role", "master_replid", "loading"].iter().all(|field| before.text(field) == after.text(field))
}
