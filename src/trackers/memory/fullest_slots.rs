//! Finds the slot with most keys on each owner of slots: by CLUSTER SLOT-STATS, or else by the last key count.

use std::collections::{BTreeMap, BTreeSet};

use crate::per_node::PerNode;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::time::MonotonicTime;

/// A key count is outdated once the number of keys on the node has changed by more than this share.
const MAX_CHANGE: f64 = 0.25;

/// Seconds after a count before this tracker asks for another one.
const SECONDS_BETWEEN_COUNTS: f64 = 30.0;

/// The fullest slot of each node by its last key count, and the time of that count. The slot is `None` if the node had no keys.
#[derive(Clone, Debug, Default)]
pub(crate) struct FullestSlotTracker(PerNode<(Option<FullestSlot>, MonotonicTime)>);

impl FullestSlotTracker {
    /// Adds a poll. Returns the fullest slots, and the nodes whose keys are to be counted: their memory is almost full, and their
    /// fullest slot is not known.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        limits: &Limits,
    ) -> (BTreeMap<NodeId, FullestSlot>, BTreeSet<NodeId>) {
        let mut slots = BTreeMap::new();
        let mut to_count = BTreeSet::new();
        self.0.forget_departed(view);

        for node in view.replying_nodes().filter(|node| node.member.owns_slots()) {
            let id = node.member.id;
            if let Ok(count) = &node.snapshot.full_key_count {
                let fullest = find_fullest(node, count.keys_by_slot.iter().copied(), count.total_keys);
                self.0.insert(id, (fullest, view.polled_at));
            }

            let (keys, _) = node.snapshot.count_keys().unwrap_or_default();
            if let Ok(stats) = &node.snapshot.slot_stats {
                let fullest = find_fullest(node, stats.iter().map(|stat| (stat.slot, stat.keys)), keys);
                slots.extend(fullest.map(|fullest| (id, fullest)));
                continue;
            }

            let counted = self.0.get(&id);
            if let Some((Some(fullest), _)) = counted
                && is_current(fullest, node, keys)
            {
                slots.insert(id, *fullest);
            } else if counted
                .is_some_and(|(_, at)| view.polled_at.seconds_since(*at) >= SECONDS_BETWEEN_COUNTS)
                && keys > 0
                && is_almost_full(node, limits)
            {
                // Only nodes with an earlier count are requested here, because the first count of a node is scheduled anyway.
                to_count.insert(id);
            }
        }
        (slots, to_count)
    }
}

fn find_fullest(
    node: Node<'_>,
    keys_by_slot: impl Iterator<Item = (u16, u64)>,
    node_keys: u64,
) -> Option<FullestSlot> {
    let owned = keys_by_slot.filter(|(slot, keys)| *keys > 0 && node.member.slots.contains(*slot));
    let (slot, keys) = owned.max_by_key(|(_, keys)| *keys)?;
    // The keys of the slot and of the node were not read at the same moment, so the slot could seem to have more than the node.
    Some(FullestSlot { slot, keys, node_keys: node_keys.max(keys) })
}

fn is_current(fullest: &FullestSlot, node: Node<'_>, keys: u64) -> bool {
    let change = keys.abs_diff(fullest.node_keys) as f64;
    node.member.slots.contains(fullest.slot) && change <= fullest.node_keys as f64 * MAX_CHANGE
}

fn is_almost_full(node: Node<'_>, limits: &Limits) -> bool {
    let (Some(limit), Some(used), Some(policy)) =
        (node.snapshot.memory_limit(), node.counted_memory(), node.text("maxmemory_policy"))
    else {
        return false;
    };
    let (_, kept) = node.measure_kept_memory(used, node.evictable_share(policy));
    kept > limit as f64 * limits.memory_used_ratio
}

/// The slot of a node that has most keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FullestSlot {
    pub slot: u16,
    pub keys: u64,
    /// The number of keys on the whole node when the slot was counted.
    pub node_keys: u64,
}
