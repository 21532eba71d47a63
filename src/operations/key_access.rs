//! Decides which keys of a node `DUMP` can read.

use std::collections::BTreeMap;

use rce_cluster::model::cluster_nodes::{ClusterNodes, NodeId, SlotDirection};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::info::Info;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::slots::SlotSet;

/// The slots whose keys a node lets a client read: those that it owns or imports, or on a replica those of its primary.
pub fn find_readable_slots(table: &ClusterNodes) -> SlotSet {
    match table.own_row().and_then(|row| row.primary) {
        Some(primary) => table.table.row(primary).map(|row| row.slots.clone()).unwrap_or_default(),
        None => table.owned_or_importing_slots(),
    }
}

/// The slots that have an owner in the table of a node.
pub fn find_assigned_slots(table: &ClusterNodes) -> SlotSet {
    SlotSet::union_of(table.table.rows.iter().map(|row| &row.slots))
}

/// The slots that a node imports. Each command for their keys needs `ASKING`.
pub fn find_importing_slots(table: &ClusterNodes) -> SlotSet {
    let importing = table.open_slots.iter().filter(|open| open.direction == SlotDirection::Importing);
    SlotSet::from_slots(importing.map(|open| open.slot))
}

/// The slots that a node imports although their owner does not migrate them. Clients find no keys there.
pub fn find_abandoned_imports(view: &ClusterView, table: &ClusterNodes) -> SlotSet {
    let importing = find_importing_slots(table);
    let mut abandoned = SlotSet::new();
    for owner in view.owners().filter(|owner| owner.id != table.myself) {
        let Some(own) = owner.cluster_nodes() else { continue };
        let migrating = SlotSet::from_slots(own.open_slots.iter().map(|open| open.slot));
        abandoned = abandoned.union(&importing.intersection(&owner.slots).difference(&migrating));
    }
    abandoned
}

/// Returns the slots that their owners are migrating to `node`. Their importing state on `node` belongs to the migration tool.
pub fn find_arriving_slots(view: &ClusterView, node: NodeId) -> SlotSet {
    let marks = view.owners().filter_map(Member::cluster_nodes).flat_map(|table| &table.open_slots);
    let arriving = marks.filter(|open| open.direction == SlotDirection::Migrating && open.peer == node);
    SlotSet::from_slots(arriving.map(|open| open.slot))
}

/// Maps each of `slots` to its owner in a node table.
///
/// # Errors
/// Returns the slots that have no owner, if there are any.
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

pub fn list_databases(info: &Info) -> Vec<u32> {
    info.with_prefix("db").filter_map(|(number, _)| number.parse().ok()).collect()
}
