//! Proves that the copy of a node is *spare*: the primary of its shard has all writes that the node has, or has had. A restore of such a
//! copy can only bring deleted keys back.
//!
//! A node that does not reply proves nothing. When it replies again, one of two facts is the proof:
//!
//! - Its replication offset is in the history of that primary. A full sync erases this fact.
//! - Its process has counted no write since it was last in step with its shard, and the primary has received the writes up to then.
//!
//! The state file stores nothing of this, so an exporter that has started during an absence has no proof for it.

use std::collections::BTreeMap;

use super::absences::{Absence, LossFacts};
use super::client_writes::{ClientWrites, WriteCounters};
use super::kept_keys::KeptKeys;
use super::orphaned_keys::OrphanedKeys;
use super::position::Position;
use crate::counters::Process;
use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::{Histories, Presence, find_root, find_winner, is_claimant};

/// What other trackers have found in the same poll about keys that a node has outside the slots of its shard.
pub(crate) struct StrayKeys<'a> {
    pub(crate) absences: &'a BTreeMap<NodeId, Absence>,
    pub(crate) orphaned: &'a BTreeMap<NodeId, OrphanedKeys>,
    pub(crate) kept: &'a BTreeMap<NodeId, KeptKeys>,
}

impl StrayKeys<'_> {
    fn may_be_on(&self, node: &Member) -> bool {
        node.has_foreign_keys()
            || self.kept.contains_key(&node.id)
            || self.orphaned.get(&node.id).is_some_and(|orphans| orphans.keys > 0)
            || self.absences.get(&node.id).is_some_and(|absence| absence.has_missed_loss_of_slots)
    }
}

/// The last reply in which a node was *in step*: the undisputed primary of its shard, or a replica that received the writes.
#[derive(Clone, Debug)]
struct InStep {
    /// The shard has all writes that the node has had from this poll until that reply.
    since: MonotonicTime,
    /// The slots of the shard.
    slots: SlotSet,
    position: Position,
    process: Process,
    counters: WriteCounters,
    has_aof: bool,
    /// Whether the node was not in step in a later poll.
    was_away: bool,
    /// Whether a later reply may have had writes of its own. Somebody may have saved them from the memory of the node.
    was_ahead: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct SpareCopyTracker {
    nodes: PerNode<InStep>,
}

impl SpareCopyTracker {
    /// Adds a view. Returns the nodes with a spare copy that are not in step, or have just come back. The proof covers each copy that was
    /// taken from a node since the time in the result.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        losses: &LossFacts<'_>,
        stray: &StrayKeys<'_>,
    ) -> BTreeMap<NodeId, MonotonicTime> {
        let mut spare = BTreeMap::new();
        // After a loss, even an old file can have keys that the cluster lacks, and the offsets do not show that.
        if !losses.data_losses.is_empty()
            || !losses.moved_losses.is_empty()
            || !losses.flushes.recent.is_empty()
        {
            self.nodes.clear();
            return spare;
        }
        if !view.members.is_empty() {
            self.nodes.forget_departed(view);
        }

        for node in &view.members {
            if stray.may_be_on(node) {
                self.nodes.remove(&node.id);
            } else if let Some(since) = self.follow_node(view, node, losses.writes) {
                spare.insert(node.id, since);
            }
        }
        spare
    }

    /// Adds the poll of one node, and returns its entry for the result of [`Self::update`].
    fn follow_node(
        &mut self,
        view: &ClusterView,
        node: &Member,
        writes: &ClientWrites,
    ) -> Option<MonotonicTime> {
        let primary = find_serving_primary(view, node);
        let followed = primary.filter(|primary| is_in_step(view, node, primary));

        let mut since = None;
        let mut was_away = false;
        if let Some(last) = self.nodes.get_mut(&node.id) {
            let takes_no_other_writes = followed.is_some() || node.link().is_some();
            if takes_no_other_writes && primary.is_some_and(|primary| last.is_spare(node, primary, writes)) {
                since = Some(last.since);
            }

            last.was_away |= followed.is_none();
            last.was_ahead |= since.is_none() && node.is_up() && !node.is_loading();
            was_away = last.was_away;
        }

        if let Some(primary) = followed
            && let Some(now) = InStep::new(node, primary, since.unwrap_or(view.polled_at), view.polled_at)
        {
            self.nodes.insert(node.id, now);
        }
        if was_away { since } else { None }
    }
}

impl InStep {
    fn new(node: &Member, primary: &Member, since: MonotonicTime, now: MonotonicTime) -> Option<Self> {
        let snapshot = node.snapshot_with_info()?;
        Some(Self {
            since,
            slots: primary.slots.clone(),
            position: Position::from_member(node, now)?,
            process: Process::from_snapshot(snapshot),
            counters: WriteCounters::from_snapshot(snapshot),
            has_aof: node.has_aof(),
            was_away: false,
            was_ahead: false,
        })
    }

    /// Whether `primary` has all writes that the node had in this reply, or has got since.
    fn is_spare(&self, node: &Member, primary: &Member, writes: &ClientWrites) -> bool {
        let Some((snapshot, own)) = node.snapshot_with_info().zip(node.replication()) else { return false };
        if node.is_loading() || !self.slots.is_subset(&primary.slots) || primary.may_have_lost_keys_of(node) {
            return false;
        }

        if self.process.has_sent(snapshot) {
            let has_written = self.counters.is_unchanged_in(snapshot) != Some(true);
            if !has_written && self.position.was_reached_by(primary, writes) == Some(true) {
                return true;
            }
        } else if self.was_ahead || self.has_aof || node.has_aof() {
            // The offset of a new process is that of its RDB file. It does not cover an AOF, or keys that were saved from memory.
            return false;
        }

        let has_synced_fully = Histories::from_replication(own).find_end(&self.position.replid).is_none();
        !has_synced_fully && primary.has_writes_of(node)
    }
}

/// The primary that serves the shard of a node and reaches its peers. It may be that node itself.
fn find_serving_primary<'a>(view: &'a ClusterView, node: &'a Member) -> Option<&'a Member> {
    let last = find_root(view, node).or_else(|| view.find_successor(node)).unwrap_or(node);
    let primary = if is_claimant(view, last) { find_winner(view, last).unwrap_or(last) } else { last };

    let serves = primary.owns_slots() && view.is_voting_primary(primary.id) && !primary.is_loading();
    (serves && view.find_presence(primary) == Presence::Connected).then_some(primary)
}

fn is_in_step(view: &ClusterView, node: &Member, primary: &Member) -> bool {
    if node.id == primary.id {
        return node.flagged_by == 0 && !is_claimant(view, node);
    }
    primary.is_followed_by(node) && !node.is_loading()
}
