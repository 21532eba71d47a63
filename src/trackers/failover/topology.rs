//! Detects failovers, and nodes that joined, left, or changed their address, role or slots. Failovers are reported by
//! `failover_happened`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::handovers::HandoverTracker;
use super::slot_owners::{SlotOwnerTracker, Takeover};
use crate::MAX_POLL_INTERVALS;
use crate::per_node::PerNode;
use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_nodes::{NodeId, Role};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::event_log::{NodeChange, TopologyChange};
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;

/// Last known state of a node.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct LastKnownNode {
    label: Arc<str>,
    shard: Arc<str>,
    announced: Option<Address>,
    role: Option<Role>,
    primary: Option<NodeId>,
    slots: SlotSet,
    /// When the node last reported its role and slots itself; `None` if they are known only from its peers.
    replied_at: Option<MonotonicTime>,
    /// When the node joined; `None` if it was there before the exporter.
    joined_at: Option<MonotonicTime>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct TopologyTracker {
    known: PerNode<LastKnownNode>,
    #[serde(skip)]
    totals: ChangeTotals,
    changed_at: Option<MonotonicTime>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    redirecting_changes: BTreeMap<NodeId, MonotonicTime>,
    failovers: Vec<Failover>,
    #[serde(skip)]
    failed_since: PerNode<MonotonicTime>,
    /// Failed nodes that were taken out of the cluster.
    removed: BTreeSet<NodeId>,
    slot_owners: SlotOwnerTracker,
    #[serde(skip)]
    handovers: HandoverTracker,
    /// Whether the stored topology is too old to date a failover. Failovers that the next poll finds then create events, but are not kept
    /// as recent failovers.
    #[serde(skip)]
    pub(crate) is_outdated: bool,
}

/// Maximum number of failovers that are kept.
const MAX_FAILOVERS: usize = 64;

/// How long a failover is kept, in seconds.
const MAX_FAILOVER_AGE: f64 = 86_400.0;

/// For how many seconds the time of a topology change is kept if that change causes redirects.
const MAX_CHANGE_AGE: f64 = 3600.0;

/// To recognise several failovers of one shard between two polls, the chain from the new owner to its former primary, and on to that
/// node's primary, is followed for at most this many steps.
const MAX_UNSEEN_FAILOVERS: usize = 8;

/// What is known about the topology after a poll.
#[derive(Clone, Debug, Default)]
pub struct Topology {
    /// The changes since the previous poll.
    pub changes: Vec<NodeChange>,
    pub totals: ChangeTotals,
    /// When the topology last changed; `None` if no change was seen.
    pub changed_at: Option<MonotonicTime>,
    /// For each node, the time of its last change that makes its shard redirect clients with an outdated slot map.
    pub redirecting_changes: BTreeMap<NodeId, MonotonicTime>,
    /// The failovers of the last 24 hours, oldest first.
    pub failovers: Vec<Failover>,
    /// Since when a majority flags a member FAIL.
    pub failed_since: BTreeMap<NodeId, MonotonicTime>,
    /// The members in `failed_since` that were taken out of the cluster: primaries without slots, and replicas for which others have
    /// joined since.
    pub removed: BTreeSet<NodeId>,
    /// The last poll in which a node served slots.
    pub slots_served_at: Option<MonotonicTime>,
    /// The slots of each last known owner, and when it last served them. Empty unless some slots are unassigned.
    pub owned_slots: BTreeMap<NodeId, (SlotSet, MonotonicTime)>,
}

impl Topology {
    /// Whether any remembered poll has shown a node that owns slots.
    pub fn had_slots(&self) -> bool {
        self.slots_served_at.is_some()
    }
}

impl TopologyTracker {
    /// Adds a view. `last` is that of the previous poll, and `interval` the configured time between polls.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        last: Option<&ClusterView>,
        interval: Duration,
    ) -> Topology {
        self.handovers.update(view);
        let changes = self.add_view(view, last, interval);
        self.confirm_handovers(view, interval);

        let is_complete = view.coverage.unassigned.is_empty();
        Topology {
            changes,
            totals: self.totals,
            changed_at: self.changed_at,
            redirecting_changes: self.redirecting_changes.clone(),
            failovers: self.failovers.clone(),
            failed_since: BTreeMap::clone(&self.failed_since),
            removed: self.removed.clone(),
            slots_served_at: self.slot_owners.last_served_at(),
            owned_slots: if is_complete { BTreeMap::new() } else { self.slot_owners.list_owned_slots() },
        }
    }

    /// Decides for each failover that may be a handover whether it is one, as soon as the counters show that.
    fn confirm_handovers(&mut self, view: &ClusterView, interval: Duration) {
        for failover in &mut self.failovers {
            let Some(new) = failover.awaited_node else { continue };
            let decision = self.handovers.was_requested_once(view, new, failover.seen_at, interval);
            let Some(is_handover) = decision else { continue };

            failover.is_handover = is_handover;
            failover.awaited_node = None;
            if is_handover {
                // A handover leaves no gap in service. If the old primary has stopped, it did so after it had handed over its slots.
                failover.uncovered_seconds = 0.0;
            }
        }
    }

    /// Adds a view, and returns the topology changes since the previous one. The first view with nodes is the baseline, and has no
    /// changes.
    fn add_view(
        &mut self,
        view: &ClusterView,
        last: Option<&ClusterView>,
        interval: Duration,
    ) -> Vec<NodeChange> {
        if view.node_tables.is_empty() {
            return Vec::new();
        }

        let replaced = if view.is_other_cluster { self.reset(view) } else { None };
        let is_first = self.known.is_empty();
        let mut events = Vec::new();
        for member in &view.members {
            self.detect_changes(member, |change| events.push(NodeChange::new(member, change)));
        }

        let known_failovers = self.failovers.len();
        events.extend(self.detect_failovers(view, last, interval));
        if self.is_outdated {
            self.is_outdated = false;
            self.failovers.truncate(known_failovers);
        }

        for (id, known) in self.known.iter().filter(|(id, _)| view.member(**id).is_none()) {
            events.push(NodeChange { node: known.label.clone(), id: *id, change: TopologyChange::Left });
        }
        self.known.forget_departed(view);
        for member in &view.members {
            self.store_node(member, view.polled_at, is_first);
        }

        if is_first {
            events.clear();
        }
        events.extend(replaced);
        self.count_changes(view, &events);

        self.failed_since.keep_members(view, |member| member.is_failed);
        for member in view.members.iter().filter(|member| member.is_failed) {
            self.failed_since.entry(member.id).or_insert(view.polled_at);
        }
        let failed = self.failed_since.keys().copied();
        self.removed = failed.filter(|id| self.removed.contains(id) || self.was_removed(*id)).collect();
        events
    }

    /// Whether a failed node was taken out of the cluster, and is only still listed. That holds for a primary that had no slots at its last
    /// reply. It holds for a failed replica if its shard has got at least as many new replicas since the replica's last reply as it has
    /// failed replicas.
    fn was_removed(&self, id: NodeId) -> bool {
        let Some(node) = self.known.get(&id).filter(|node| node.replied_at.is_some()) else { return false };
        if node.role == Some(Role::Primary) {
            return node.slots.is_empty();
        }
        let in_shard = self.known.iter().filter(|(_, other)| other.primary == node.primary);
        let failed = in_shard.clone().filter(|(other, _)| self.failed_since.contains_key(other));
        let joined = in_shard
            .filter(|(_, other)| other.joined_at > node.replied_at && other.replied_at > node.replied_at);
        failed.count() <= joined.count()
    }

    /// Clears everything except the totals, because `view` is the first one of another cluster. Returns the event for that.
    fn reset(&mut self, view: &ClusterView) -> Option<NodeChange> {
        let before = self.known.values().next()?.label.clone();
        *self = Self { totals: self.totals, ..Self::default() };
        let member = view.members.iter().find(|member| member.is_up())?;
        let change = TopologyChange::ClusterReplaced { before };
        Some(NodeChange::new(member, change))
    }

    fn count_changes(&mut self, view: &ClusterView, events: &[NodeChange]) {
        for event in events {
            self.changed_at = Some(view.polled_at);
            if causes_redirects(&event.change) {
                self.redirecting_changes.insert(event.id, view.polled_at);
            }
            match TopologyChange::KINDS.iter().position(|kind| *kind == event.change.kind()) {
                Some(kind) => self.totals.changes[kind] += 1,
                None => self.totals.failovers += 1,
            }
        }

        self.redirecting_changes.retain(|_, at| view.polled_at.seconds_since(*at) < MAX_CHANGE_AGE);
        self.failovers.retain(|failover| view.polled_at.seconds_since(failover.seen_at) < MAX_FAILOVER_AGE);
        let surplus = self.failovers.len().saturating_sub(MAX_FAILOVERS);
        self.failovers.drain(..surplus);
    }

    /// Detects slots that a replica has taken over from its primary, or from a primary before that one.
    fn detect_failovers(
        &mut self,
        view: &ClusterView,
        last: Option<&ClusterView>,
        interval: Duration,
    ) -> Vec<NodeChange> {
        let was_watching = last.is_some_and(|last| {
            last.has_reply() && view.polled_at.duration_since(last.polled_at) <= interval * MAX_POLL_INTERVALS
        });

        let mut events: Vec<NodeChange> = Vec::new();
        for takeover in self.slot_owners.update(view) {
            let Some(member) = view.member(takeover.new_owner) else { continue };
            if events.iter().any(|event| event.id == member.id) || !self.is_failover(view, member, &takeover)
            {
                continue;
            }

            let Takeover { old_owner, old_label, gap_seconds, has_replied, .. } = takeover;
            if let Some(last) = last {
                self.handovers.add_shutdown(view, last, old_owner, member.id);
            }
            let may_be_handover =
                last.is_some_and(|last| self.handovers.has_kept_replying(view, last, old_owner, member.id));

            self.failovers.push(Failover {
                seen_at: view.polled_at,
                shard: member.shard.clone(),
                old_primary: old_label.clone(),
                new_primary: member.label.clone(),
                uncovered_seconds: gap_seconds,
                has_old_primary_replied: has_replied,
                is_handover: false,
                awaited_node: may_be_handover.then_some(member.id),
            });

            let has_failed =
                view.member(old_owner).is_some_and(|old| old.is_failed) || gap_seconds >= view.node_timeout();
            let is_unplanned = was_watching && has_failed && !may_be_handover;
            let is_planned = is_unplanned.then_some(false);
            let change = TopologyChange::Failover { before: old_label, before_id: old_owner, is_planned };
            events.push(NodeChange::new(member, change));
        }
        events
    }

    /// Whether the new owner was a replica in the shard of the old one.
    fn is_failover(&self, view: &ClusterView, new: &Member, takeover: &Takeover) -> bool {
        let was_replica = self.known.get(&new.id).is_some_and(|known| known.role == Some(Role::Replica));
        let chain = std::iter::successors(Some(new.id), |id| self.known.get(id)?.primary);
        let followed_it = chain.skip(1).take(MAX_UNSEEN_FAILOVERS).any(|id| id == takeover.old_owner);
        let is_followed = view.member(takeover.old_owner).is_some_and(|old| old.primary == Some(new.id));
        // A replaced primary can return, copy the keys and take its slots back between two polls.
        let has_returned = !takeover.had_slots
            && new.is_up()
            && self.known.get(&new.id).is_some_and(|known| known.shard == takeover.old_shard);
        has_returned || was_replica && (followed_it || is_followed || takeover.old_shard == new.shard)
    }

    fn detect_changes(&self, member: &Member, mut push: impl FnMut(TopologyChange)) {
        let Some(known) = self.known.get(&member.id) else { return push(TopologyChange::Joined) };

        // The announced address is compared, not the label: `address_map` may change the label, and a node that has lost
        // its address (flag `noaddr`) has not moved.
        if let (Some(before), Some(now)) = (&known.announced, &member.announced_address)
            && before != now
        {
            push(TopologyChange::AddressChanged { before: known.label.clone() });
        }

        // Role and slots are compared in the node's own table: those of its peers are updated later.
        let Some(own_row) = member.own_row() else { return };
        let (Some(before), Some(now)) = (known.role, own_row.role) else { return };
        if before != now {
            push(TopologyChange::RoleChanged { now });
        }
        if known.slots != own_row.slots {
            let gained = own_row.slots.difference(&known.slots).len();
            push(TopologyChange::SlotsMoved { gained, lost: known.slots.difference(&own_row.slots).len() });
        }
    }

    fn store_node(&mut self, member: &Member, now: MonotonicTime, is_first: bool) {
        let known = self.known.entry(member.id).or_insert_with(|| LastKnownNode {
            label: member.label.clone(),
            shard: member.shard.clone(),
            announced: None,
            role: member.role,
            primary: member.primary,
            slots: member.slots.clone(),
            replied_at: None,
            joined_at: (!is_first).then_some(now),
        });

        known.label = member.label.clone();
        known.shard = member.shard.clone();
        known.announced = member.announced_address.clone().or(known.announced.take());
        if let Some(row) = member.own_row() {
            known.role = row.role;
            known.primary = row.primary;
            known.slots = row.slots.clone();
            known.replied_at = Some(now);
        }
    }
}

/// Whether the shard of the changed node redirects clients that do not know of the change yet. A node that only gains slots
/// redirects fewer commands than before.
fn causes_redirects(change: &TopologyChange) -> bool {
    !matches!(
        change,
        TopologyChange::SlotsMoved { lost: 0, .. } | TopologyChange::Joined | TopologyChange::Left
    )
}

/// Number of topology changes since the exporter started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ChangeTotals {
    /// Failovers, planned or not.
    pub failovers: u64,
    /// The number of changes of each kind, in the order of [`TopologyChange::KINDS`].
    pub changes: [u64; TopologyChange::KINDS.len()],
}

/// A failover that the exporter has seen.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Failover {
    /// Time of the first poll that showed the new primary.
    pub seen_at: MonotonicTime,
    /// Shard, as named by the new primary.
    pub shard: Arc<str>,
    /// Label of the previous primary.
    pub old_primary: Arc<str>,
    /// Label of the new primary.
    pub new_primary: Arc<str>,
    /// Seconds from the last reply of the previous primary to the first poll that showed the new one; 0 if the previous one
    /// served clients in every poll, or has handed its slots over.
    pub uncovered_seconds: f64,
    /// Whether the previous primary replied in every poll up to this failover, even if it served no clients.
    #[serde(default)]
    pub has_old_primary_replied: bool,
    /// Whether the failover is a confirmed handover.
    #[serde(default)]
    pub is_handover: bool,
    /// The new primary, while its counters must still show whether this is a handover.
    #[serde(skip)]
    pub awaited_node: Option<NodeId>,
}
