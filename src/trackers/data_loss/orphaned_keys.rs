//! Detects orphaned keys: keys in slots that their node does not own. A single count may be wrong by the keys that were
//! written or expired while it ran, so several counts in a row must find some. Reported by
//! `orphaned_keys`.

use serde::{Deserialize, Serialize};

use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::node_snapshot::KeyCount;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;

/// Adds the key counts that finished before this poll; most polls have none. Returns the primaries whose keys are to be counted now,
/// because they may have got orphaned keys in a failover.
pub(crate) fn update_orphaned_keys(orphans: &mut PerNode<OrphanedKeys>, view: &ClusterView) -> Vec<NodeId> {
    orphans.forget_departed(view);
    for snapshot in view.snapshots() {
        let (Ok(count), Ok(reply)) = (&snapshot.full_key_count, &snapshot.cluster_nodes) else { continue };
        if reply.own_row().is_some_and(|row| row.primary.is_some()) {
            // Replicas are skipped here, because `kept_keys` reads their counts.
            continue;
        }

        let own_slots = reply.owned_or_importing_slots();
        let Some(mut keys) = count_orphaned_keys(count, &own_slots) else { continue };
        let mut confirmations = u32::from(keys > 0);
        let inherited = take_count_of_former_primary(orphans, view, reply.myself);
        let previous = inherited.as_ref().or(orphans.get(&reply.myself));
        if let Some(previous) = previous.filter(|previous| previous.keys > 0 && keys > 0) {
            keys = keys.min(previous.keys);
            confirmations += previous.confirmations;
        }

        let slots = SlotSet::with_keys(&count.keys_by_slot).difference(&own_slots);
        orphans.insert(reply.myself, OrphanedKeys { keys, slots, confirmations, counted_at: view.polled_at });
    }

    let holders = orphans.iter().filter(|(_, found)| found.keys > 0).filter_map(|(id, _)| view.member(*id));
    holders.filter_map(|node| find_copied_primary(view, node)).map(|primary| primary.id).collect()
}

/// Removes and returns the entry of a former primary that had orphaned keys and is now a replica of `primary`. After a failover, the new
/// primary continues that entry.
fn take_count_of_former_primary(
    orphans: &mut PerNode<OrphanedKeys>,
    view: &ClusterView,
    primary: NodeId,
) -> Option<OrphanedKeys> {
    let mut replicas = view.followers(primary).filter(|replica| find_copied_primary(view, replica).is_some());
    let former = replicas.find(|replica| orphans.get(&replica.id).is_some_and(|found| found.keys > 0))?;
    orphans.remove(&former.id)
}

/// Returns the primary of a replica, if the replica currently receives its writes.
fn find_copied_primary<'a>(view: &'a ClusterView, node: &Member) -> Option<&'a Member> {
    view.primary_of(node).filter(|primary| primary.is_followed_by(node))
}

/// Counts the orphaned keys of a node: DBSIZE minus the keys in the `slots` that it owns or imports. Returns `None` if the node has got
/// or lost slots since the count, because the keys of those slots would be in only one of the two numbers.
fn count_orphaned_keys(count: &KeyCount, slots: &SlotSet) -> Option<u64> {
    if count.slots != *slots && count.slots != SlotSet::all() {
        return None;
    }
    let in_slots = count.keys_by_slot.iter().filter(|(slot, _)| slots.contains(*slot)).map(|(_, keys)| *keys);
    Some(count.total_keys.saturating_sub(in_slots.fold(0, u64::saturating_add)))
}

/// Orphaned keys: keys in slots that their node neither owns nor imports.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrphanedKeys {
    /// `DBSIZE` minus the keys in owned and importing slots. It is the lowest result of the last key counts in a row that found
    /// orphaned keys, and 0 if the last count found none.
    pub keys: u64,
    /// The slots of the orphaned keys. Empty on Redis 8.4 and later, which count no keys in slots that the node does not own.
    pub slots: SlotSet,
    /// Number of consecutive key counts that found orphaned keys.
    pub confirmations: u32,
    /// Time of the last key count.
    pub counted_at: MonotonicTime,
}
