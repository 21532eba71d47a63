//! Tracks what a node misses while it neither serves its shard nor receives the shard's writes. Its *successor* is the node that serves
//! the shard now. The steps of a finding rescue the absent node's keys only if that node has writes that the successor never got, or if
//! the successor has lost keys since.
//!
//! A successor loses keys in a flush, in a restart without a complete AOF or RDB file, or when slots leave it without a migration. Keys
//! that clients delete are not a loss, so this module never compares the numbers of keys of two nodes.

mod dataset;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::client_writes::ClientWrites;
use super::flushes::facts::Flushes;
use super::last_writes::Replicated;
use super::lost_keys::facts::{DataLoss, MovedLoss};
use super::position::Position;
use crate::per_node::PerNode;
use dataset::{Dataset, Start};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::event_log::{NodeChange, TopologyChange};
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::DELETING_COMMANDS;

/// The commands that a source runs when slots leave it with their keys.
pub const MIGRATING_COMMANDS: [&str; 3] = ["migrate", "cluster|migrateslots", "cluster|syncslots"];

/// What has happened in a shard since one of its nodes was last up to date with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Absence {
    pub successor: NodeId,
    /// Whether the exporter has seen the absence begin, and has polled since. Only then can the exporter rule out a loss.
    pub is_observed: bool,
    /// The node has writes that its successor never got.
    pub has_own_writes: bool,
    /// `None` if the replication ids of the successor do not show it.
    pub last_own_writes: Option<OwnWrites>,
    /// The successor has lost keys.
    pub has_missed_loss: bool,
    /// Slots have left the successor without a migration.
    pub has_missed_loss_of_slots: bool,
    /// Slots have left the successor in a migration.
    pub has_missed_migration: bool,
    /// The number of calls of [`DELETING_COMMANDS`] that the exporter has seen on the successor during the absence.
    pub missed_deletes: u64,
}

/// The writes that a node had at its last reply as a primary or as a connected replica, and that its successor never got.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OwnWrites {
    /// An upper limit of their bytes in the replication stream.
    pub bytes: u64,
    /// The time of that reply.
    pub at: MonotonicTime,
}

/// What other trackers have found in the same poll.
pub(crate) struct LossFacts<'a> {
    pub(crate) changes: &'a [NodeChange],
    pub(crate) data_losses: &'a BTreeMap<NodeId, DataLoss>,
    pub(crate) moved_losses: &'a [MovedLoss],
    pub(crate) flushes: &'a Flushes,
    pub(crate) replicated: &'a BTreeMap<NodeId, Replicated>,
    pub(crate) writes: &'a ClientWrites,
}

/// The slots and the migration counter of a primary, as one of its replies showed them.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct OwnerState {
    at: MonotonicTime,
    slots: SlotSet,
    /// The owner's calls of [`MIGRATING_COMMANDS`].
    migrations: u64,
}

impl OwnerState {
    fn from_owner(owner: &Member, at: MonotonicTime) -> Self {
        Self { at, slots: owner.slots.clone(), migrations: owner.count_calls(&MIGRATING_COMMANDS) }
    }
}

/// What is known about one node's copy of its shard's data: how recent it is, and when the shard last lost keys.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct NodeCopy {
    /// The node that serves the shard of this node. It may be this node itself.
    owner: Option<NodeId>,
    dataset: Dataset,
    /// The replication position of the node at its last reply as the shard's primary, or as a connected replica.
    position: Option<Position>,
    /// The most recent reply of the shard's primary whose writes have all reached this node.
    applied: Option<OwnerState>,
    since_applied: SinceApplied,
    /// The last poll in which this node lost keys as the owner, or in which the owner that it has replaced lost keys.
    lost_keys_at: Option<MonotonicTime>,
    /// Like `lost_keys_at`, for slots that left the owner without their keys.
    lost_slots_at: Option<MonotonicTime>,
}

/// What has happened to a node since it was last up to date with its shard. It is reset when the node catches up.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct SinceApplied {
    was_owner: bool,
    /// Whether a replica got the last writes of the node before the node stopped replying.
    was_replicated: bool,
    has_restarted: bool,
    /// Whether the node has started without some of its keys.
    is_incomplete: bool,
    has_own_writes: bool,
    has_missed_loss_of_slots: bool,
    #[serde(default)]
    has_missed_migration: bool,
    /// Whether the exporter was away for so long that it may have missed a loss.
    is_unobserved: bool,
    /// The successor, and its number of calls of [`DELETING_COMMANDS`] at the first reading. Later deletes are counted from that number.
    #[serde(skip)]
    first_deletes: Option<(NodeId, u64)>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct AbsenceTracker {
    nodes: PerNode<NodeCopy>,
}

impl AbsenceTracker {
    /// Adds a view. Returns the absences of the nodes that neither own slots nor receive the writes of an owner.
    pub(crate) fn update(&mut self, view: &ClusterView, facts: &LossFacts<'_>) -> BTreeMap<NodeId, Absence> {
        if !view.members.is_empty() {
            self.nodes.forget_departed(view);
        }

        for member in &view.members {
            let node = self.nodes.entry(member.id).or_default();
            let start = node.follow_process(member, facts, view.polled_at);
            if let Some(start) = start
                && !self.is_complete(member, &start)
            {
                self.nodes.entry(member.id).or_default().since_applied.is_incomplete = true;
            }
        }

        for event in facts.changes {
            if let TopologyChange::Failover { before_id, .. } = &event.change
                && let Some(new) = view.member(event.id)
            {
                self.add_failover(*before_id, new, facts.writes);
            }
        }

        // The owners are updated after the other nodes, because each replica must be compared with the previous reply of its primary.
        let (owners, others): (Vec<_>, Vec<_>) = view.members.iter().partition(|it| is_owner(view, it));
        let mut away = Vec::new();
        for member in others {
            let is_linked = self.follow_replica(view, member);
            if !is_linked {
                away.push(member);
            }
        }
        for owner in owners {
            self.nodes.entry(owner.id).or_default().follow_owner(owner, view.polled_at);
        }

        self.add_losses(facts);

        let mut absences = BTreeMap::new();
        for member in away {
            if let Some(absence) = self.follow_absence(view, member, facts.writes) {
                absences.insert(member.id, absence);
            }
        }
        absences
    }

    /// Notes that the exporter was away for long, so that it may have missed a loss.
    pub(crate) fn mark_unobserved(&mut self) {
        for node in self.nodes.values_mut() {
            node.since_applied.is_unobserved = true;
        }
    }

    /// Whether a restarted node has come back with all keys that any node of its shard had. A complete AOF proves that. So does a file
    /// with the offset of the node's last reply, but only if no replica was connected then, because a replica may have received later
    /// writes.
    fn is_complete(&self, member: &Member, start: &Start) -> bool {
        let own = self.nodes.get(&member.id).filter(|node| node.owner == Some(member.id));
        let Some(last) = own.and_then(|node| node.position.as_ref()) else { return start.has_all_keys };
        let shard = self.nodes.values().filter(|node| node.owner == Some(member.id));
        let linked = shard.filter_map(|node| node.position.as_ref()).filter(|it| it.at >= last.at);
        start.has_all_keys || (linked.count() == 1 && (start.was_empty || last.is_in_file_of(member)))
    }

    fn add_failover(&mut self, old_id: NodeId, new: &Member, writes: &ClientWrites) {
        let old = self.nodes.get(&old_id).cloned().unwrap_or_default();
        let promoted = self.nodes.entry(new.id).or_default();
        let has_all =
            old.position.as_ref().is_some_and(|last| last.was_reached_by(new, writes) == Some(true));
        promoted.since_applied.is_incomplete &= !has_all;

        // The promoted replica inherits a loss of keys only if it has replicated that loss. Otherwise it still has the keys.
        let applied_at = promoted.applied.as_ref().map(|state| state.at);
        let is_copied = |at: &MonotonicTime| has_all || applied_at.is_some_and(|applied| *at <= applied);
        promoted.lost_keys_at = old.find_last_loss().filter(is_copied).max(promoted.lost_keys_at);
        promoted.lost_slots_at = old.lost_slots_at.max(promoted.lost_slots_at);

        let linked_at = promoted.position.as_ref().map(|position| position.at);
        for (id, node) in self.nodes.iter_mut().filter(|(id, it)| **id == old_id || it.owner == Some(old_id))
        {
            node.owner = Some(new.id);
            if let Some(applied) = &mut node.applied {
                applied.migrations = new.count_calls(&MIGRATING_COMMANDS);
            }
            // The former primary is left out here, because `last_writes` follows its writes.
            if *id != old_id
                && *id != new.id
                && let Some(last) = &node.position
            {
                let is_ahead = match last.was_reached_by(new, writes) {
                    Some(is_reached) => !is_reached,
                    None => linked_at.is_none_or(|linked_at| last.at > linked_at),
                };
                node.since_applied.has_own_writes |= is_ahead;
            }
        }
    }

    /// Follows a node that owns no slots, and returns whether it receives the writes of an owner.
    fn follow_replica(&mut self, view: &ClusterView, replica: &Member) -> bool {
        let Some(primary) = view.primary_of(replica).filter(|primary| is_owner(view, primary)) else {
            return false;
        };

        let is_linked = primary.is_followed_by(replica) && !replica.is_loading();
        let position = if is_linked { Position::from_member(replica, view.polled_at) } else { None };
        let applied = position.as_ref().and_then(|own| self.find_applied_state(primary, own));

        let node = self.nodes.entry(replica.id).or_default();
        node.owner = Some(primary.id);
        if applied.is_some() {
            node.applied = applied;
            node.since_applied = SinceApplied::default();
        }
        node.position = position.or(node.position.take());
        is_linked
    }

    /// Finds the latest state of a primary whose writes a replica has applied. That is the state of this poll if the replica has reached
    /// the present offset, or else the state of the primary's previous reply. Returns `None` if the replica has reached neither.
    fn find_applied_state(&self, primary: &Member, replica: &Position) -> Option<OwnerState> {
        if primary.replication()?.offset? <= replica.offset {
            return Some(OwnerState::from_owner(primary, replica.at));
        }
        let known = self.nodes.get(&primary.id)?;
        let before = known.position.as_ref()?;
        let is_reached = before.replid == replica.replid && before.offset <= replica.offset;
        if is_reached { known.applied.clone() } else { None }
    }

    fn add_losses(&mut self, facts: &LossFacts<'_>) {
        let flushes = facts.flushes.recent.iter().map(|flush| (flush.node, flush.emptied_at));
        for (id, at) in facts.data_losses.iter().map(|(id, loss)| (*id, loss.seen_at)).chain(flushes) {
            if let Some(owner) = self.find_owner(id) {
                owner.lost_keys_at = owner.lost_keys_at.max(Some(at));
            }
        }
        for loss in facts.moved_losses {
            if let Some(owner) = self.find_owner(loss.old_owner) {
                owner.lost_slots_at = owner.lost_slots_at.max(Some(loss.seen_at));
            }
        }
    }

    fn find_owner(&mut self, id: NodeId) -> Option<&mut NodeCopy> {
        let owner = self.nodes.get(&id)?.owner?;
        self.nodes.get_mut(&owner)
    }

    fn follow_absence(
        &mut self,
        view: &ClusterView,
        member: &Member,
        writes: &ClientWrites,
    ) -> Option<Absence> {
        let successor = view.member(self.nodes.get(&member.id)?.owner.filter(|id| *id != member.id)?)?;
        let owner = self.nodes.get(&successor.id)?;
        let lost_keys_at = owner.find_last_loss();
        let lost_slots_at = owner.lost_slots_at;

        let node = self.nodes.get_mut(&member.id)?;
        node.follow_own_writes(member, successor, writes);
        let has_lost_slots = node.follow_slots(view, successor);

        let applied_at = node.applied.as_ref().map(|state| state.at);
        let is_missed = |lost_at| applied_at.is_none_or(|applied_at| applied_at < lost_at);
        Some(Absence {
            successor: successor.id,
            is_observed: applied_at.is_some() && !node.since_applied.is_unobserved,
            has_own_writes: node.since_applied.has_own_writes,
            last_own_writes: node.position.as_ref().and_then(|last| {
                Some(OwnWrites { bytes: last.measure_missing(successor, writes)?, at: last.at })
            }),
            has_missed_loss: lost_keys_at.is_some_and(is_missed),
            has_missed_loss_of_slots: has_lost_slots || lost_slots_at.is_some_and(is_missed),
            has_missed_migration: node.since_applied.has_missed_migration,
            missed_deletes: node.follow_deletes(successor),
        })
    }
}

impl NodeCopy {
    /// Updates what is known about the node's process. Returns a `Start` if this poll is the first to show a restart.
    fn follow_process(
        &mut self,
        member: &Member,
        facts: &LossFacts<'_>,
        now: MonotonicTime,
    ) -> Option<Start> {
        let since = &mut self.since_applied;
        if let Some(replicated) = facts.replicated.get(&member.id) {
            since.was_replicated = matches!(replicated, Replicated::UpTo(_));
        }

        let start = self.dataset.update(member, now);
        if let Some(start) = &start {
            since.has_restarted = true;
            self.lost_keys_at = self.lost_keys_at.max(start.unexplained_fall_at);
        }

        // A node need not be a voting primary to count here, because the loser of a split brain is not one and still accepts writes.
        if member.owns_slots() && member.cluster_info().is_some_and(|info| info.state_ok) {
            since.was_owner = true;
            since.was_replicated = false;
        }
        start
    }

    fn follow_owner(&mut self, owner: &Member, now: MonotonicTime) {
        self.owner = Some(owner.id);
        if owner.is_loading() {
            return;
        }
        let Some(position) = Position::from_member(owner, now) else { return };

        if self.since_applied.is_incomplete {
            self.lost_keys_at = Some(now);
        }
        self.position = Some(position);
        self.applied = Some(OwnerState::from_owner(owner, now));
        self.since_applied = SinceApplied { was_owner: true, ..SinceApplied::default() };
    }

    /// Finds the last poll in which the node has lost keys, or may have lost some.
    fn find_last_loss(&self) -> Option<MonotonicTime> {
        self.lost_keys_at.max(self.dataset.unexplained_fall_at)
    }

    /// Decides whether a former primary that waits for a sync has writes that its successor lacks. A restart can replace the replication
    /// id, which makes the two nodes incomparable. So a restarted node has no such writes if a replica got its last writes before it
    /// failed.
    fn follow_own_writes(&mut self, member: &Member, successor: &Member, writes: &ClientWrites) {
        let since = &mut self.since_applied;
        // The node is also judged if its successor has failed, because the winner of a split brain can fail before the loser has synced.
        let can_judge = successor.replication().is_some() || (successor.is_failed && !member.is_link_up());
        if since.was_owner && member.link().is_some() && can_judge {
            let is_replicated = since.was_replicated && since.has_restarted;
            since.has_own_writes |= !is_replicated
                && !successor.has_history_of(member)
                && writes.measure_own_writes(member, successor) != Some(0);
        }
    }

    /// Counts the delete commands that the successor has run since the absence began, or since its counters started again.
    fn follow_deletes(&mut self, successor: &Member) -> u64 {
        if !successor.is_up() {
            return 0;
        }
        let first = &mut self.since_applied.first_deletes;
        let calls = successor.count_calls(&DELETING_COMMANDS);
        first.take_if(|(id, before)| *id != successor.id || *before > calls);
        calls - first.get_or_insert((successor.id, calls)).1
    }

    /// Returns whether slots have left the successor without a migration. INFO commandstats, which shows a migration, is not read in
    /// every poll. So until it is read, slots that have left count as lost.
    fn follow_slots(&mut self, view: &ClusterView, successor: &Member) -> bool {
        let Some(applied) = &mut self.applied else { return false };
        let taken = applied.slots.difference(&successor.slots).intersection(&view.coverage.covered);
        if taken.is_empty() {
            return self.since_applied.has_missed_loss_of_slots;
        }

        let migrations = successor.count_calls(&MIGRATING_COMMANDS);
        if migrations != 0 && migrations != applied.migrations {
            applied.slots = applied.slots.difference(&taken);
            self.since_applied.has_missed_migration = true;
            return self.since_applied.has_missed_loss_of_slots;
        }

        let is_read =
            successor.snapshot_with_info().is_some_and(|it| it.command_stats_at == Some(it.queried_at));
        self.since_applied.has_missed_loss_of_slots |= is_read;
        true
    }
}

/// Whether a member owns slots and is a voting primary. Its own claim is not enough, because a restarted former primary claims its slots
/// for a moment, until it learns of its successor.
fn is_owner(view: &ClusterView, member: &Member) -> bool {
    member.owns_slots() && view.is_voting_primary(member.id)
}
