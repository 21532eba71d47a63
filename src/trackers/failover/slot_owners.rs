//! Keeps the last known owner of every slot, and when that owner last served clients. A failover is detected when slots belong to a
//! former replica of their last known owner. That works however many polls lie in between, and whatever the node tables showed meanwhile.
//! Used for `failover_happened`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::counters::{Process, as_run_id};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member, OutageReason};
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;

/// Longest silence of a node that its peers do not flag, as a multiple of the node timeout: they send a ping after half of it, and wait for
/// the reply for all of it. With a node timeout of 15 s, that is 22.5 s.
const MAX_UNFLAGGED_SILENCE: f64 = 1.5;

/// If the owner served clients in one poll and was replaced by the next, the time between the two counts as a gap in service, up to this
/// many seconds. After a longer pause of the exporter no gap is reported, because nothing is known about that time.
const MAX_UNOBSERVED_GAP: f64 = 60.0;

/// The last known owner of some slots, and when it last served clients.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Owner {
    label: Arc<str>,
    shard: Arc<str>,
    /// The slots of this owner for which no later owner is known.
    slots: SlotSet,
    /// The last poll in which the owner served clients.
    served_at: MonotonicTime,
    /// Whether the owner did not reply, or served no clients, in a poll after `served_at`.
    is_silent: bool,
    /// Whether a poll after `served_at` had no reply from the owner at all. An owner can also reply and serve no clients.
    #[serde(default)]
    has_missed_poll: bool,
    #[serde(rename = "run_id", default, with = "as_run_id")]
    process: Process,
}

/// Slots that have another owner than before.
#[derive(Clone, Debug)]
pub(super) struct Takeover {
    pub(super) old_owner: NodeId,
    pub(super) old_label: Arc<str>,
    pub(super) old_shard: Arc<str>,
    /// Whether the new owner had other slots.
    pub(super) had_slots: bool,
    pub(super) new_owner: NodeId,
    /// Seconds from the last reply of the old owner to this poll; 0 if it replied in every poll.
    pub(super) gap_seconds: f64,
    /// Whether the old owner has replied in every poll since it last served clients, this poll included.
    pub(super) has_replied: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct SlotOwnerTracker {
    owners: BTreeMap<NodeId, Owner>,
}

impl SlotOwnerTracker {
    /// The last poll in which an owner served clients or got its slots; `None` if no slot has had an owner.
    pub(super) fn last_served_at(&self) -> Option<MonotonicTime> {
        self.owners.values().map(|owner| owner.served_at).max()
    }

    /// The slots of each last known owner, and the last poll in which it served clients.
    pub(super) fn list_owned_slots(&self) -> BTreeMap<NodeId, (SlotSet, MonotonicTime)> {
        self.owners.iter().map(|(id, owner)| (*id, (owner.slots.clone(), owner.served_at))).collect()
    }

    /// Adds a view and returns the slots that have changed their owner. Slots that nobody owns keep their last owner.
    pub(super) fn update(&mut self, view: &ClusterView) -> Vec<Takeover> {
        let mut takeovers = Vec::new();
        for member in view.owners() {
            if self.owners.get(&member.id).is_none_or(|owner| owner.slots != member.slots) {
                self.assign_slots(view, member, &mut takeovers);
            }
        }
        for (id, owner) in &mut self.owners {
            owner.update_service(view, view.member(*id));
        }
        self.owners.retain(|_, owner| !owner.slots.is_empty());
        takeovers
    }

    /// Gives a member the slots that it owns now. Where two nodes claim a slot, the higher configuration epoch wins, as in
    /// Redis.
    fn assign_slots(&mut self, view: &ClusterView, member: &Member, takeovers: &mut Vec<Takeover>) {
        let lost = view.primaries().filter(|other| other.config_epoch > member.config_epoch);
        let slots = lost.fold(member.slots.clone(), |slots, other| slots.difference(&other.slots));
        if slots.is_empty() {
            return;
        }

        let had_slots = self.owners.contains_key(&member.id);
        for (id, owner) in self.owners.iter_mut().filter(|(id, _)| **id != member.id) {
            if !owner.slots.is_disjoint(&slots) {
                owner.slots = owner.slots.difference(&slots);
                takeovers.push(Takeover {
                    old_owner: *id,
                    old_label: owner.label.clone(),
                    old_shard: owner.shard.clone(),
                    had_slots,
                    new_owner: member.id,
                    gap_seconds: owner.gap_seconds(view, view.member(*id)),
                    has_replied: !owner.has_missed_poll && view.member(*id).and_then(Member::info).is_some(),
                });
            }
        }

        let owner = self.owners.entry(member.id).or_insert_with(|| Owner {
            label: member.label.clone(),
            shard: member.shard.clone(),
            slots: SlotSet::new(),
            served_at: view.polled_at,
            is_silent: false,
            has_missed_poll: false,
            process: Process::default(),
        });
        owner.slots = owner.slots.union(&slots);
    }
}

impl Owner {
    /// Returns for how many seconds nobody served this owner's slots, given that another node has taken them over in this view.
    fn gap_seconds(&self, view: &ClusterView, member: Option<&Member>) -> f64 {
        let snapshot = member.and_then(Member::snapshot_with_info);
        let is_same_process = snapshot.is_some_and(|snapshot| self.process.has_sent(snapshot));
        let gap = view.polled_at.seconds_since(self.served_at);
        let served_in_last_poll = !self.is_silent;
        if served_in_last_poll && (is_same_process || gap > MAX_UNOBSERVED_GAP) { 0.0 } else { gap }
    }

    /// Whether the owner no longer claims its slots, while most nodes know no successor.
    fn has_resigned(&self, view: &ClusterView, member: &Member) -> bool {
        member.slots.is_disjoint(&self.slots)
            && view.voting_primaries().all(|row| row.id == member.id || row.slots.is_disjoint(&self.slots))
    }

    fn update_service(&mut self, view: &ClusterView, member: Option<&Member>) {
        if let Some(member) = member {
            self.label = member.label.clone();
            self.shard = member.shard.clone();
        }

        // A poll in which no node replies does not count as a gap in service, because only the exporter may be cut off.
        if view.is_blind() && !self.is_silent {
            self.served_at = view.polled_at;
            self.has_missed_poll = true;
            return;
        }

        // A hung node that replies again and is still flagged FAIL serves no clients either, because its replica is being promoted.
        // Nor does a node that replies as a replica.
        let signs = member.map(|member| view.find_signs(member)).unwrap_or_default();
        let has_failed = matches!(signs.outage, Some(OutageReason::Failed | OutageReason::Unresponsive));
        let is_down = (has_failed && signs.is_uncovered)
            || member.is_some_and(|member| self.has_resigned(view, member));
        if !is_down
            && !signs.is_loading
            && let Some(snapshot) = member.and_then(Member::snapshot_with_info)
        {
            self.served_at = view.polled_at;
            self.is_silent = false;
            self.has_missed_poll = false;
            self.process.follow(snapshot);
            return;
        }

        // The exporter has not seen the outage begin if `served_at` is only assumed: it is the first poll with this owner, or a poll
        // without any reply. The time since the peers last heard from the owner then dates the outage.
        let is_start_unseen = !self.is_silent && (self.has_missed_poll || self.served_at == view.polled_at);
        self.is_silent = true;
        self.has_missed_poll |= member.and_then(Member::info).is_none();

        let Some(member) = member else { return };
        let may_serve = !is_down && !signs.is_uncovered && view.is_reported_healthy(member);
        if may_serve && view.find_peer_contact(member).reaching > 0 {
            // Perhaps only the exporter does not reach the owner. Its peers would have flagged it after a longer silence than this.
            let silence = MAX_UNFLAGGED_SILENCE * view.node_timeout();
            self.served_at = self.served_at.max(view.polled_at.minus(Duration::from_secs_f64(silence)));
        } else if is_start_unseen && let Some(silence) = view.find_peer_contact(member).silence {
            let silence = Duration::try_from_secs_f64(silence).unwrap_or_default();
            self.served_at = self.served_at.min(view.polled_at.minus(silence));
        }
    }
}
