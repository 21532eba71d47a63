//! Finds keys that a replica still has in slots which its primary has lost. Before Redis 7.2, a primary deletes the keys of such slots
//! and does not replicate the deletion, so a replica can have the last copy. Reported by `orphaned_keys`.
//!
//! The keys of a replica are counted by slot only if it has more keys than its primary, beyond what its lag explains. The kept keys count
//! as *served* again when the new owners have as many keys in these slots, and have also run `RESTORE` commands. The numbers of keys
//! alone prove nothing, because clients create other keys in the same slots.

use std::collections::{BTreeMap, BTreeSet};

use super::orphaned_keys::OrphanedKeys;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::node_snapshot::KeyCount;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;

/// The fewest bytes with which the replication stream creates or deletes a key, except in a flush.
const MIN_BYTES_PER_KEY: u64 = 7;

/// Seconds after which the nodes are counted again, while kept keys are not served.
const RECOUNT_SECONDS: f64 = 20.0;

/// The keys that a node has kept from its time as a replica, and that are not known to be served.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeptKeys {
    /// The node may have kept keys, but a key count is missing.
    Uncounted,
    /// The owners of the slots may lack some of the kept keys.
    Unserved { keys: u64, slots: SlotSet, keys_at_owners: u64, counted_at: MonotonicTime },
}

/// The last key count of a node that may have kept keys, and what the owners of those slots have.
#[derive(Clone, Debug)]
struct Counted {
    /// The keys that the node has in the slots of other shards.
    keys: u64,
    slots: SlotSet,
    /// How many more keys than its primary the node certainly had at that count.
    surplus: u64,
    counted_at: MonotonicTime,
    /// The keys of each owner in these slots, and when they were counted.
    at_owners: BTreeMap<NodeId, (u64, MonotonicTime)>,
    /// The poll with the first count that found the keys.
    found_at: MonotonicTime,
    /// The owners' total calls of `RESTORE` at the first reading since `found_at`. A higher total later shows that keys were restored.
    earlier_restores: Option<u64>,
    is_served: bool,
}

/// The nodes that were counted because they had more keys than their primaries.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeptKeyTracker {
    nodes: BTreeMap<NodeId, Counted>,
}

impl KeptKeyTracker {
    /// Adds a view. Returns the kept keys by node, and the nodes whose keys are to be counted now.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        orphaned: &BTreeMap<NodeId, OrphanedKeys>,
    ) -> (BTreeMap<NodeId, KeptKeys>, BTreeSet<NodeId>) {
        let mut kept = BTreeMap::new();
        let mut to_count = BTreeSet::new();
        let mut known = std::mem::take(&mut self.nodes);

        for member in &view.members {
            let (fewest, most) = bound_surplus(view, member).unwrap_or((0, u64::MAX));
            let mut counted = if most > 0 { known.remove(&member.id) } else { None };
            if (counted.is_some() || !member.is_primary())
                && let Some(count) = find_count(member)
            {
                counted = Counted::new(view, member, count, orphaned, fewest).map(|new| new.follow(counted));
            }
            // A primary is tracked here only while it has unserved keys from its time as a replica. The regular key count covers the
            // rest.
            counted.take_if(|counted| member.is_primary() && (counted.keys == 0 || counted.is_served));

            let explained = counted.as_ref().map_or(0, |counted| counted.keys.max(counted.surplus));
            if fewest > explained && may_keep_lost_keys(view, member) {
                to_count.insert(member.id);
                kept.insert(member.id, KeptKeys::Uncounted);
            }

            if let Some(mut counted) = counted {
                if let Some(keys) = counted.update(view, member, &mut to_count) {
                    kept.insert(member.id, keys);
                }
                self.nodes.insert(member.id, counted);
            }
        }
        (kept, to_count)
    }
}

impl Counted {
    fn new(
        view: &ClusterView,
        member: &Member,
        count: &KeyCount,
        orphaned: &BTreeMap<NodeId, OrphanedKeys>,
        surplus: u64,
    ) -> Option<Self> {
        let primary = view.primary_of(member).unwrap_or(member);
        let own_slots = primary.cluster_nodes()?.owned_or_importing_slots();
        let foreign = SlotSet::with_keys(&count.keys_by_slot).difference(&own_slots);
        let slots = foreign.intersection(&view.coverage.covered);

        // The orphaned keys of the primary are subtracted, because the replica has only replicated them.
        let shared = match orphaned.get(&primary.id) {
            Some(found) if primary.id != member.id => found.keys,
            _ => 0,
        };
        Some(Self {
            keys: sum_keys(count, &slots).saturating_sub(shared),
            slots,
            surplus,
            counted_at: view.polled_at,
            at_owners: BTreeMap::new(),
            found_at: view.polled_at,
            earlier_restores: None,
            is_served: false,
        })
    }

    /// Merges this key count with the previous one, `before`. What is known about the owners is kept, unless the node now has keys in
    /// other slots, or more keys.
    fn follow(self, before: Option<Self>) -> Self {
        match before {
            Some(before) if self.slots == before.slots && self.keys <= before.keys => {
                Self { keys: self.keys, surplus: self.surplus, counted_at: self.counted_at, ..before }
            }
            _ => self,
        }
    }

    /// Compares the kept keys with those on the present owners of their slots. Returns `None` if the owners serve the keys again. Adds
    /// the nodes that need a new key count to `to_count`.
    fn update(
        &mut self,
        view: &ClusterView,
        member: &Member,
        to_count: &mut BTreeSet<NodeId>,
    ) -> Option<KeptKeys> {
        if self.keys == 0 || self.is_served {
            return None;
        }

        let is_due = |at| view.polled_at.seconds_since(at) >= RECOUNT_SECONDS;
        if is_due(self.counted_at) {
            to_count.insert(member.id);
        }

        let owners = Vec::from_iter(view.owners().filter(|owner| !owner.slots.is_disjoint(&self.slots)));
        self.at_owners.retain(|id, _| owners.iter().any(|owner| owner.id == *id));
        for owner in &owners {
            if let Some(count) = find_count(owner) {
                let keys = sum_keys(count, &self.slots.intersection(&owner.slots));
                self.at_owners.insert(owner.id, (keys, view.polled_at));
            }
            if self.at_owners.get(&owner.id).is_none_or(|(_, at)| is_due(*at)) {
                to_count.insert(owner.id);
            }
        }

        let restores =
            owners.iter().map(|owner| owner.count_calls(&["restore"])).fold(0, u64::saturating_add);
        let read_at = owners.iter().filter_map(|owner| owner.snapshot.as_ref()?.command_stats_at).min();
        let is_read = read_at.is_none_or(|at| at >= self.found_at);
        if is_read && self.earlier_restores.is_none() {
            self.earlier_restores = Some(restores);
        }

        if self.at_owners.len() < owners.len() {
            return Some(KeptKeys::Uncounted);
        }

        let keys_at_owners = self.at_owners.values().map(|(keys, _)| *keys).fold(0, u64::saturating_add);
        if keys_at_owners >= self.keys {
            // A restore leaves out the keys that clients have written again. So a restore after `found_at` may have fewer calls than
            // keys.
            self.is_served =
                restores >= self.keys || self.earlier_restores.is_some_and(|calls| restores > calls);
            if self.is_served {
                return None;
            }
            if !is_read {
                return Some(KeptKeys::Uncounted);
            }
        }

        Some(KeptKeys::Unserved {
            keys: self.keys,
            slots: self.slots.clone(),
            keys_at_owners,
            counted_at: self.counted_at,
        })
    }
}

/// Returns a lower and an upper limit of how many more keys a replica has than its primary; `None` unless the replica receives the writes
/// of that primary. The lag causes the uncertainty. For example, a lag of 700 bytes can hide 100 keys, so a difference of 1000 keys gives
/// 900 and 1100.
fn bound_surplus(view: &ClusterView, replica: &Member) -> Option<(u64, u64)> {
    let primary = view.primary_of(replica).filter(|it| it.owns_slots() && it.is_followed_by(replica))?;
    let lag = primary.replication()?.offset?.abs_diff(replica.replication()?.offset?) / MIN_BYTES_PER_KEY;
    let own = primary.keys()?;
    let keys = replica.keys()?;
    Some((keys.saturating_sub(own).saturating_sub(lag), keys.saturating_add(lag).saturating_sub(own)))
}

/// Whether the primary of a replica may delete the keys of lost slots without its replicas. With a newer primary, the surplus keys of
/// a replica are no loss: clients did not find them before their slots moved, either.
fn may_keep_lost_keys(view: &ClusterView, replica: &Member) -> bool {
    let info = view.primary_of(replica).and_then(Member::info);
    info.and_then(|info| Feature::ReplicatedSlotLoss.is_in(info)) != Some(true)
}

fn find_count(member: &Member) -> Option<&KeyCount> {
    member.snapshot.as_ref()?.full_key_count.as_ref().ok()
}

fn sum_keys(count: &KeyCount, slots: &SlotSet) -> u64 {
    let in_slots = count.keys_by_slot.iter().filter(|(slot, _)| slots.contains(*slot));
    in_slots.map(|(_, keys)| *keys).fold(0, u64::saturating_add)
}
