//! Compares the keys of slots before and after they go to another shard, whatever moved them.
//!
//! The number before the move comes from the last key count, lowered by the keys that the owner has lost since. The number after the move
//! comes from a new key count, once no further slots have moved for two polls. Without key counts, a move is judged only if a node has
//! given away all of its slots, and the nodes' total keys are compared. If the old owner is down, no key can have moved, so no new count
//! is needed, unless a migration was open.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::count_keys;
use super::facts::MovedLoss;
use super::restored_slots::OpenLoss;
use crate::data_loss::key_counts::KeyCounts;
use crate::data_loss::orphaned_keys::OrphanedKeys;
use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::event_log::{NodeChange, TopologyChange};
use rce_cluster::model::migration::OpenMigration;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::slots::{SLOT_COUNT, SlotSet};
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::{MIN_LOST_KEYS, is_loss, is_most_lost};

/// Number of polls without a further move after which the keys in the moved slots are counted.
const SETTLED_POLLS: u32 = 2;

/// Slots that leave a node within this many seconds are judged together, as one move.
const MAX_MOVE_TIME: f64 = 60.0;

/// Numbers of keys that are more than this many seconds apart are not compared, because they differ for other reasons than the move.
const MAX_COMPARED_TIME: f64 = 900.0;

/// The total number of keys of each owner of slots.
type KeysByNode = BTreeMap<NodeId, u64>;

/// An owner of slots and its keys, at its last reply before any of its slots left.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Holder {
    label: Arc<str>,
    shard: Arc<str>,
    slots: SlotSet,
    keys: KeyCounts,
    total: u64,
    replied_at: MonotonicTime,
    /// The other nodes that have copies of the keys: see [`list_copies`].
    #[serde(default)]
    copies: Vec<NodeId>,
    /// Whether the owner was down in the last poll in which it had all of its slots.
    has_failed: bool,
    /// Whether a migration from the owner has been open since. The target of that migration may have the keys already.
    #[serde(default)]
    was_migrating: bool,
    /// Whether slots have left the owner since, and may have taken their keys along. Its last total of keys then proves nothing about
    /// the remaining slots.
    #[serde(skip)]
    is_total_outdated: bool,
}

/// Slots that have left one owner.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Move {
    /// The loss that is reported if the keys turn out not to have arrived at the new owners.
    loss: MovedLoss,
    /// How many of the keys in `loss` their owner was allowed to evict.
    #[serde(default)]
    evictable: u64,
    /// Whether no key can have left with the slots, because their owner is down.
    #[serde(rename = "has_failed")]
    is_without_keys: bool,
    before: KeysByNode,
    /// The total keys of each new owner of the moved slots, in the last poll.
    #[serde(rename = "highest")]
    latest: KeysByNode,
    /// The sum of all decreases in `latest`, which are taken for keys that arrived and that clients then deleted. A running sum is
    /// needed, because new keys or a further owner would hide a decrease in the total.
    #[serde(default)]
    deleted: u64,
    unchanged_polls: u32,
    uncounted: SlotSet,
}

/// Tracks the number of keys in each slot, the moves of slots that are not judged yet, and the losses that are not restored yet.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct MoveTracker {
    /// Keys by slot, as last counted; empty until a count finds some.
    counts: Vec<u32>,
    /// The keys of each node when it was last counted.
    counted_totals: PerNode<u64>,
    holders: BTreeMap<NodeId, Holder>,
    moves: Vec<Move>,
    losses: Vec<OpenLoss>,
}

impl MoveTracker {
    /// Adds a view with its topology changes and open migrations. Returns the losses, and the nodes whose keys are to be counted now.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        changes: &[NodeChange],
        migrations: &[OpenMigration],
        orphaned: &BTreeMap<NodeId, OrphanedKeys>,
    ) -> (Vec<MovedLoss>, BTreeSet<NodeId>) {
        let mut to_count = BTreeSet::new();
        for event in changes {
            if let TopologyChange::Failover { before_id, .. } = &event.change
                && let Some(mut holder) = self.holders.remove(before_id)
            {
                holder.copies.retain(|id| *id != event.id);
                holder.copies.push(*before_id);
                self.holders.insert(event.id, Holder { has_failed: false, ..holder });
            }
        }

        self.detect_moves(view, migrations);
        for owner in view.owners() {
            self.update_holder(view, owner, &mut to_count);
        }

        for mut moved in std::mem::take(&mut self.moves) {
            let age = view.polled_at.seconds_since(moved.loss.seen_at);
            let kept = self.count_kept(&moved.loss, view);
            match self.count_arrived(&mut moved, view, &mut to_count) {
                Some(arrived) if moved.is_loss(arrived, kept, view, orphaned) => {
                    let protected = moved.loss.keys_before.saturating_sub(moved.evictable);
                    let may_be_cache = !is_loss(protected, arrived);
                    self.losses.push(OpenLoss::new(MovedLoss {
                        keys_after: arrived,
                        may_be_cache,
                        ..moved.loss
                    }));
                }
                Some(arrived)
                    if !is_loss(moved.loss.keys_before, arrived)
                        || moved.is_flushed(view)
                        || age > MAX_MOVE_TIME => {}
                _ if age > MAX_COMPARED_TIME => {}
                // The move stays open because a key count is missing, perhaps that of the old owner.
                _ => self.moves.push(moved),
            }
        }

        for mut open in std::mem::take(&mut self.losses) {
            let slots = &open.loss.slots;
            let counted =
                owners_of(view, slots).all(|owner| self.is_counted(owner)).then(|| self.sum_counts(slots));
            let is_still_open = open.update(view, counted, &mut to_count);
            if is_still_open {
                let copies = open.loss.old_copies.iter().filter_map(|id| view.member(*id));
                let uncounted = copies.filter(|node| open.loss.needs_count_of(node, orphaned));
                to_count.extend(uncounted.map(|node| node.id));
                self.losses.push(open);
            }
        }

        (self.losses.iter().map(|open| open.loss.clone()).collect(), to_count)
    }

    /// Forgets how many keys the slots had. The losses stay.
    pub(crate) fn forget_keys(&mut self) {
        *self = Self { losses: std::mem::take(&mut self.losses), ..Self::default() };
    }

    /// Whether the counts by slot cover all keys of an owner: it has been counted, and has keys only in database 0.
    fn is_counted(&self, owner: &Member) -> bool {
        self.counted_totals.contains_key(&owner.id)
            && owner.snapshot.as_ref().is_some_and(|snapshot| !snapshot.has_keys_in_other_databases())
    }

    fn sum_counts(&self, slots: &SlotSet) -> u64 {
        slots.iter().filter_map(|slot| self.counts.get(usize::from(slot))).map(|keys| u64::from(*keys)).sum()
    }

    fn detect_moves(&mut self, view: &ClusterView, migrations: &[OpenMigration]) {
        let mut left = Vec::new();
        for (id, holder) in &mut self.holders {
            let member = view.member(*id);
            let released = match member {
                Some(member) if member.slots == holder.slots => {
                    holder.has_failed = member.is_failed && member.info().is_none();
                    holder.was_migrating |=
                        migrations.iter().any(|open| open.source.is_none_or(|source| source == *id));
                    continue;
                }
                Some(member) => holder.slots.difference(&member.slots),
                None => holder.slots.clone(),
            };
            if let Some(slots) = released.intersection(&view.coverage.covered).non_empty() {
                left.push((*id, slots));
            }
        }

        for (id, slots) in left {
            self.add_move(view, id, slots);
        }

        self.holders.retain(|_, holder| !holder.slots.is_empty());
        self.counted_totals.forget_departed(view);
    }

    fn add_move(&mut self, view: &ClusterView, id: NodeId, slots: SlotSet) {
        let holder = &self.holders[&id];
        let now = view.polled_at;
        let kept = holder.slots.difference(&slots);
        let unseen = now.seconds_since(holder.replied_at);
        let is_back = view.member(id).is_some_and(|old| old.info().is_some());

        // A new owner that had no slots may have been a replica of the old owner, and so may have the keys.
        let is_without_keys = holder.has_failed
            && !holder.was_migrating
            && !is_back
            && owners_of(view, &slots).all(|new| self.holders.contains_key(&new.id));

        let is_same = |moved: &Move| {
            moved.loss.old_owner == id && now.seconds_since(moved.loss.seen_at) < MAX_MOVE_TIME
        };
        let earlier = self.moves.iter().position(is_same).map(|index| self.moves.remove(index));
        let mut moved = earlier.unwrap_or_else(|| Move {
            loss: MovedLoss {
                slots: SlotSet::new(),
                old_owner: id,
                old_label: holder.label.clone(),
                old_shard: holder.shard.clone(),
                keys_before: 0,
                keys_after: 0,
                held_until: holder.replied_at,
                seen_at: now,
                may_be_cache: false,
                old_copies: holder.copies.clone(),
            },
            evictable: 0,
            is_without_keys,
            before: self.holders.iter().map(|(id, holder)| (*id, holder.total)).collect(),
            latest: KeysByNode::new(),
            deleted: 0,
            unchanged_polls: 0,
            uncounted: SlotSet::new(),
        });

        let is_all = kept.is_empty() && !holder.is_total_outdated;
        let in_kept_slots = self.sum_counts(&kept);
        let in_moved_slots = if is_all { u64::MAX } else { self.sum_counts(&slots) };
        let count_moved = |keys: u64| keys.saturating_sub(in_kept_slots).min(in_moved_slots);
        let lasting = holder.keys.remaining_after(unseen);
        let keys = count_moved(lasting.all);

        moved.evictable = moved.evictable.saturating_add(keys - count_moved(lasting.protected));
        moved.loss.keys_before = moved.loss.keys_before.saturating_add(keys).min(moved.before[&id]);
        moved.loss.slots = moved.loss.slots.union(&slots);
        moved.unchanged_polls = 0;
        moved.uncounted = moved.loss.slots.clone();
        if holder.has_failed || unseen < MAX_COMPARED_TIME {
            self.moves.push(moved);
        }

        if let Some(holder) = self.holders.get_mut(&id) {
            holder.slots = kept;
            holder.is_total_outdated |= !is_without_keys && !is_back;
        }
    }

    fn update_holder(
        &mut self,
        view: &ClusterView,
        owner: &Member,
        to_count: &mut BTreeSet<NodeId>,
    ) -> Option<()> {
        let snapshot = owner.snapshot.as_ref()?;
        let total = count_keys(owner)?;

        if let Ok(count) = &snapshot.full_key_count {
            self.store_count(&count.slots.intersection(&owner.slots), &count.keys_by_slot);
            // Keys that were written while the count ran are missing from it, so they are subtracted from the counted total.
            let uncounted = count_first_database(snapshot).saturating_sub(count.total_keys);
            self.counted_totals.insert(owner.id, total.saturating_sub(uncounted));
        }

        // The owner has more than twice as many keys as were counted, so the count is outdated.
        if self.counted_totals.get(&owner.id).is_some_and(|counted| is_loss(total, *counted)) {
            to_count.insert(owner.id);
        }

        // The previous record is kept if the owner has released slots that nobody owns yet. It is also kept if the owner is a replaced
        // primary that still claims its former slots.
        let last = self.holders.get(&owner.id).filter(|holder| holder.slots != owner.slots);
        if last.is_some_and(|holder| !holder.slots.difference(&owner.slots).is_empty())
            || !view.is_voting_primary(owner.id)
        {
            return None;
        }

        let earlier_copies = self.holders.get(&owner.id).map_or(&[][..], |holder| &holder.copies);
        let holder = Holder {
            label: owner.label.clone(),
            shard: owner.shard.clone(),
            slots: owner.slots.clone(),
            keys: KeyCounts::from_snapshot(view, snapshot)?,
            total,
            replied_at: view.polled_at,
            copies: list_copies(view, owner, earlier_copies),
            has_failed: false,
            was_migrating: false,
            is_total_outdated: false,
        };
        self.holders.insert(owner.id, holder);
        Some(())
    }

    fn store_count(&mut self, slots: &SlotSet, keys_by_slot: &[(u16, u64)]) {
        for moved in self.moves.iter_mut().filter(|moved| moved.unchanged_polls >= SETTLED_POLLS) {
            moved.uncounted = moved.uncounted.difference(slots);
        }
        for open in &mut self.losses {
            open.add_count(slots);
        }

        if self.counts.is_empty() && keys_by_slot.iter().all(|(_, keys)| *keys == 0) {
            return;
        }

        self.counts.resize(SLOT_COUNT.into(), 0);
        for slot in slots.iter() {
            self.counts[usize::from(slot)] = 0;
        }
        for (slot, keys) in keys_by_slot.iter().filter(|(slot, _)| slots.contains(*slot)) {
            self.counts[usize::from(*slot)] = u32::try_from(*keys).unwrap_or(u32::MAX);
        }
    }

    /// The keys of the old owner at its last reply since the move; 0 if it has no slots left, or has not replied since.
    fn count_kept(&self, loss: &MovedLoss, view: &ClusterView) -> u64 {
        let Some(old) = view.member(loss.old_owner).filter(|old| old.owns_slots()) else { return 0 };
        let last = self.holders.get(&old.id).filter(|holder| holder.replied_at >= loss.seen_at);
        count_keys(old).or(last.map(|holder| holder.total)).unwrap_or(0)
    }

    /// Returns an upper limit of the number of keys that have arrived at the new owners of the moved slots; `None` while that is not
    /// known. Adds the nodes that need a key count to `to_count`.
    fn count_arrived(
        &self,
        moved: &mut Move,
        view: &ClusterView,
        to_count: &mut BTreeSet<NodeId>,
    ) -> Option<u64> {
        moved.unchanged_polls += 1;
        let mut totals = KeysByNode::new();
        let mut in_first_database = 0u64;
        for owner in owners_of(view, &moved.loss.slots) {
            totals.insert(owner.id, count_keys(owner)?);
            in_first_database =
                in_first_database.saturating_add(count_first_database(owner.snapshot.as_ref()?));
        }

        let highest = moved.add_totals(totals);
        if moved.unchanged_polls < SETTLED_POLLS
            || moved.loss.keys_before < MIN_LOST_KEYS
            || moved.loss.slots.is_disjoint(&view.coverage.covered)
        {
            return None;
        }
        if moved.is_without_keys {
            return Some(0);
        }

        if moved.uncounted.is_empty() {
            // The counts by slot miss the keys of other databases, and the keys that clients have deleted since the move. Both are added.
            return Some(
                self.sum_counts(&moved.loss.slots).saturating_add(highest.saturating_sub(in_first_database)),
            );
        }

        // The old owner is counted once, too, because it may still have the keys as orphaned keys.
        if moved.unchanged_polls == SETTLED_POLLS {
            to_count.insert(moved.loss.old_owner);
        }
        to_count.extend(owners_of(view, &moved.uncounted).map(|owner| owner.id));
        is_loss(moved.loss.keys_before, highest).then_some(highest)
    }
}

impl Move {
    /// Stores the total keys of the new owners. Returns their sum plus the keys that were deleted on them since the move.
    fn add_totals(&mut self, totals: KeysByNode) -> u64 {
        for (id, keys) in &totals {
            let before = self.latest.get(id).unwrap_or(keys);
            self.deleted = self.deleted.saturating_add(before.saturating_sub(*keys));
        }
        self.latest = totals;
        sum(&self.latest).saturating_add(self.deleted)
    }

    fn is_loss(
        &self,
        arrived: u64,
        kept: u64,
        view: &ClusterView,
        orphaned: &BTreeMap<NodeId, OrphanedKeys>,
    ) -> bool {
        let MovedLoss { keys_before, old_owner, .. } = self.loss;
        // A loss is real only if the old owner has lost about that many keys, or still has them as orphaned keys. Otherwise the key count
        // from before the move was outdated.
        let orphaned = orphaned.get(&old_owner).map_or(0, |orphaned| orphaned.keys);
        let gone = self.before[&old_owner].saturating_sub(kept.saturating_sub(orphaned));
        is_loss(keys_before, arrived) && !is_most_lost(keys_before, gone) && !self.is_flushed(view)
    }

    /// Whether the slots that kept their owner have lost most keys, too. Clients have then emptied the cluster, and the move is not
    /// the cause.
    fn is_flushed(&self, view: &ClusterView) -> bool {
        let mut now = totals_of(view.owners());
        now.retain(|id, _| self.before.contains_key(id));
        let before = now.keys().map(|id| self.before[id]).fold(0, u64::saturating_add);
        let moved = if now.contains_key(&self.loss.old_owner) { self.loss.keys_before } else { 0 };
        is_loss(before.saturating_sub(moved), sum(&now))
    }
}

/// Lists the other nodes that have copies of an owner's keys. These are its replicas, and those of the `earlier` copies that nothing has
/// replaced since, such as a failed former primary.
fn list_copies(view: &ClusterView, owner: &Member, earlier: &[NodeId]) -> Vec<NodeId> {
    let mut copies = Vec::from_iter(view.followers(owner.id).map(|replica| replica.id));
    for id in earlier {
        if copies.contains(id) {
            continue;
        }

        let Some(node) = view.member(*id) else { continue };
        let is_replaced = node.is_link_up() || view.is_voting_primary(node.id) || node.keys() == Some(0);
        if !is_replaced {
            copies.push(node.id);
        }
    }
    copies
}

/// Counts the keys of database 0, which are the only keys that are counted by slot.
fn count_first_database(snapshot: &NodeSnapshot) -> u64 {
    snapshot.databases.iter().find(|database| database.number == 0).map_or(0, |database| database.keys)
}

fn owners_of<'a>(view: &'a ClusterView, slots: &'a SlotSet) -> impl Iterator<Item = &'a Member> {
    view.owners().filter(|owner| !owner.slots.is_disjoint(slots))
}

fn totals_of<'a>(nodes: impl Iterator<Item = &'a Member>) -> KeysByNode {
    nodes.filter_map(|node| Some((node.id, count_keys(node)?))).collect()
}

fn sum(totals: &KeysByNode) -> u64 {
    totals.values().copied().fold(0, u64::saturating_add)
}
