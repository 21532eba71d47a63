//! Detects keys that were lost in a restart, a failover or a slot migration. The *holder* of a slot's keys is the server process that
//! serves the slot. When the holder changes, [`is_loss`] compares the keys of the new holder with those of the old one. Reported by
//! `data_lost`.
//!
//! After a restart or a promotion all keys of the two processes are compared, which INFO shows at once. Slots that go to
//! another shard need counts by slot: see `moved_slots`.
//!
//! A process that keeps its slots loses keys only through commands, expiry and eviction, and none of these is a loss. `key_counts`
//! decides which keys count; keys that expired while their server was down do not. Nothing is lost either if the new holder has all
//! writes of the old one: see `continuity`.

mod continuity;
pub(super) mod facts;
pub(super) mod moved_slots;
mod restored_slots;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::key_counts::{KeyCounts, LastingKeys, count_lasting_keys};
use super::position::Position;
use crate::counters::Process;
use crate::per_node::PerNode;
use crate::previous_poll::PreviousPoll;
use continuity::LastReply;
use facts::{DataLoss, KeyHistory, KeyLoss, LossCause, MinorLoss};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::event_log::{NodeChange, TopologyChange};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::{count_keys_at_start, has_started_without_file, is_loss, is_most_lost};

/// How long a loss is reported, in seconds, if the keys do not return. After a day they have been restored from a backup or
/// written again, or the application lives without them.
const MAX_LOSS_AGE: f64 = 86_400.0;

/// The field of INFO with the number of keys that a server skipped at its last load, because they had expired.
const EXPIRED_AT_LOAD: &str = "rdb_last_load_keys_expired";

/// The keys that a new holder is expected to have after a restart or a failover. They become a loss if most of them are missing.
struct PossibleLoss {
    keys: LastingKeys,
    /// The number of keys including those of a cache and those that expire soon.
    total: u64,
    held_until: Option<MonotonicTime>,
    cause: LossCause,
}

impl PossibleLoss {
    /// Returns the loss if the new holder, which accounts for `keys` keys, lacks most of the expected keys.
    fn confirm(&self, keys: u64, seen_at: MonotonicTime) -> Option<DataLoss> {
        is_loss(self.keys.all, keys).then(|| DataLoss {
            keys_before: self.keys.all,
            held_until: self.held_until,
            seen_at,
            cause: self.cause,
            may_be_cache: !is_loss(self.keys.protected, keys),
        })
    }

    /// Returns the missing keys if the new holder, which accounts for `keys` keys, lacks most of all keys, and that is no loss.
    fn find_minor_loss(&self, keys: u64, seen_at: MonotonicTime) -> Option<MinorLoss> {
        let is_minor = is_most_lost(self.total, keys) && !is_loss(self.keys.all, keys);
        is_minor.then(|| MinorLoss { keys: self.total - keys, seen_at })
    }
}

/// An owner of slots, and the keys in them at its last reply.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct SlotOwner {
    holder: Holder,
    slots: SlotSet,
    keys: KeyCounts,
    replied_at: MonotonicTime,
    loss: Option<DataLoss>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    minor_loss: Option<MinorLoss>,
    /// The number of the owner's keys, including those of a cache and those that expire soon. Keys from another shard are left out.
    total: u64,
    /// The keys that the owner has got with other slots since the loss, less those that it has given away. They do not count as
    /// restored.
    moved_in: i64,
    #[serde(default)]
    position: Option<Position>,
    #[serde(default)]
    last_reply: LastReply,
    /// The keys of all other owners in the same poll; `None` if one did not report them.
    #[serde(default)]
    keys_elsewhere: Option<u64>,
}

/// The server process that had the keys of an owner's slots at the last reply.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Holder {
    /// This process of the owner.
    Process(Process),
    /// The previous primary held the keys. The present owner has taken over, and has not replied since.
    PreviousPrimary(NodeId),
}

/// The owners of slots, with the losses that are not restored yet.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct DataLossTracker {
    owners: BTreeMap<NodeId, SlotOwner>,
}

impl DataLossTracker {
    /// Adds a view with its topology changes. Returns the losses by slot owner.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        previous: &PreviousPoll,
        changes: &[NodeChange],
    ) -> BTreeMap<NodeId, DataLoss> {
        for event in changes {
            if let TopologyChange::Failover { before_id, .. } = &event.change
                && let Some(owner) = self.owners.remove(before_id)
            {
                let holder = Holder::PreviousPrimary(*before_id);
                self.owners.insert(event.id, SlotOwner { holder, ..owner });
            }
        }

        let all_keys =
            view.owners().try_fold(0u64, |sum, owner| Some(sum.saturating_add(count_keys(owner)?)));
        for (index, member) in view.members.iter().enumerate() {
            let before = previous.snapshots.get(index).and_then(Option::as_deref);
            self.update_owner(view, member, before, all_keys);
        }
        self.owners.retain(|_, owner| view.polled_at.seconds_since(owner.replied_at) < MAX_LOSS_AGE);

        let mut losses = BTreeMap::new();
        for (id, owner) in &mut self.owners {
            owner.loss.take_if(|loss| view.polled_at.seconds_since(loss.seen_at) >= MAX_LOSS_AGE);
            if let Some(loss) = &owner.loss
                && view.member(*id).is_some_and(|member| !member.slots.is_empty())
            {
                losses.insert(*id, loss.clone());
            }
        }
        losses
    }

    /// The last minor loss of each owner of slots.
    pub(crate) fn list_minor_losses(&self) -> BTreeMap<NodeId, MinorLoss> {
        self.owners.iter().filter_map(|(id, owner)| Some((*id, owner.minor_loss?))).collect()
    }

    /// Forgets how many keys the owners had. Their losses stay.
    pub(crate) fn forget_keys(&mut self) {
        self.owners.retain(|_, owner| owner.loss.is_some());
    }

    /// Adds the reply of one member, and detects a new loss or the end of an open one. `before` is the previous snapshot of the same
    /// process, and `all_keys` is the sum of the keys of all owners.
    fn update_owner(
        &mut self,
        view: &ClusterView,
        member: &Member,
        before: Option<&NodeSnapshot>,
        all_keys: Option<u64>,
    ) {
        let has_no_slots = member.is_up() && member.claimed_slots().is_some_and(SlotSet::is_empty);
        if has_no_slots && self.owners.get(&member.id).is_some_and(|owner| owner.loss.is_none()) {
            // The keys have left with the slots. How many keys the node will get with other slots is not known.
            self.owners.remove(&member.id);
        }

        // Only voting primaries count, because a restarted old primary claims its former slots until it learns of the failover.
        if member.slots.is_empty() || !view.is_voting_primary(member.id) {
            return;
        }

        if member.is_loading() {
            return;
        }
        let Some(snapshot) = &member.snapshot else { return };
        let Some(total) = member.count_shard_keys() else { return };
        let Some(keys) = KeyCounts::from_snapshot(view, snapshot) else { return };
        let keys_elsewhere = all_keys.zip(member.keys()).map(|(all, own)| all.saturating_sub(own));

        let last = self.owners.remove(&member.id);
        let possible_loss = match &last {
            Some(last) => last.possible_loss(view, member, snapshot, keys_elsewhere),
            None => keys_on_cut_off_replica(view, member, snapshot).map(|keys| PossibleLoss {
                keys,
                total: keys.all,
                held_until: None,
                cause: LossCause::Restart,
            }),
        };

        // If the node has loaded more keys at its start than it has now, or had more as a replica, the higher number counts. The
        // difference is not a loss, because clients have deleted those keys since.
        let before = before.filter(|before| before.count_loaded_keys() == snapshot.count_loaded_keys());
        let mut held = total;
        let mut as_replica = 0;
        if !member.has_foreign_keys() {
            held = total.max(snapshot.count_loaded_keys().unwrap_or(0));
            as_replica = before.and_then(NodeSnapshot::count_keys).map_or(0, |(keys, _)| keys);
        }

        let mut new_loss = None;
        let mut minor_loss = last.as_ref().and_then(|last| last.minor_loss);
        if let Some(possible) = possible_loss {
            let expired = count_expired(member, snapshot, possible.cause, last.as_ref());
            let accounted = held.max(as_replica).saturating_add(expired);
            new_loss = possible.confirm(accounted, view.polled_at);
            minor_loss = possible.find_minor_loss(accounted, view.polled_at).or(minor_loss);
        }

        let moved_in = last.as_ref().map_or(0, |last| last.count_moved_in(member, total));
        let open_loss = last.and_then(|last| last.loss);
        let open_loss = open_loss.filter(|loss| {
            is_most_lost(loss.keys_before, held.saturating_add_signed(moved_in.saturating_neg()))
        });

        let moved_in = if open_loss.is_some() { moved_in } else { 0 };
        // If there are two losses, the earlier one is reported, unless its keys may be a cache and those of the new loss cannot be.
        let mut loss = [open_loss, new_loss].into_iter().flatten().min_by_key(|loss| loss.may_be_cache);
        // A loss of keys that may be a cache is dropped once the node has turned out to be a cache, for example by filling up.
        loss.take_if(|loss| loss.may_be_cache && keys.is_cache);

        let owner = SlotOwner {
            holder: Holder::Process(Process::from_snapshot(snapshot)),
            slots: member.slots.clone(),
            replied_at: view.polled_at,
            moved_in,
            position: Position::from_member(member, view.polled_at),
            loss,
            minor_loss,
            last_reply: LastReply::from_owner(view, member),
            keys,
            total,
            keys_elsewhere,
        };
        self.owners.insert(member.id, owner);
    }
}

/// Counts the keys that a restarted server lacks only because they have expired, either before it loaded an RDB file or since it loaded
/// an AOF. They need their own count, because the average time to live hides short-lived keys among long-lived ones.
fn count_expired(
    member: &Member,
    snapshot: &NodeSnapshot,
    cause: LossCause,
    last: Option<&SlotOwner>,
) -> u64 {
    if cause != LossCause::Restart {
        return 0;
    }

    let with_ttl = last.map(|last| last.keys.count_with_ttl());
    // Redis 6.2 does not count the keys that had expired at the load. If it may have loaded its keys from a file, all keys with a time to
    // live may have expired.
    let has_keys = member.count_shard_keys().is_some_and(|keys| keys > 0);
    let assumed = if has_keys && count_keys_at_start(member) != Some(0) { with_ttl } else { None };
    let at_load = snapshot.unsigned(EXPIRED_AT_LOAD).or(assumed).unwrap_or(0);
    // The count is limited to the keys that had a time to live before the restart. Any further expired keys were written after it.
    let since = snapshot.unsigned("expired_keys").unwrap_or(0).min(with_ttl.unwrap_or(u64::MAX));
    at_load.saturating_add(since)
}

/// Whether a node takes part in a resharding: its slots differ from `slots_before`, or it has an open migration. A change in its number
/// of keys may then come from the moved slots.
fn is_resharded(member: &Member, slots_before: &SlotSet) -> bool {
    member.slots != *slots_before || member.cluster_nodes().is_some_and(|reply| !reply.open_slots.is_empty())
}

/// Computes the change from `before` to `now`, which is negative if keys are gone.
fn subtract(now: u64, before: u64) -> i64 {
    now.wrapping_sub(before).cast_signed()
}

impl SlotOwner {
    /// Returns the new value of `moved_in`, for an owner that has `total` keys now.
    fn count_moved_in(&self, member: &Member, total: u64) -> i64 {
        let moved = if is_resharded(member, &self.slots) { subtract(total, self.total) } else { 0 };
        self.moved_in.saturating_add(moved)
    }

    /// Returns the keys that the owner should have if it was restarted or promoted since the last reply. Returns `None` if it is still
    /// the same process, if it has all writes of the previous process, or if an unknown number of keys has moved to other shards.
    fn possible_loss(
        &self,
        view: &ClusterView,
        member: &Member,
        snapshot: &NodeSnapshot,
        keys_elsewhere: Option<u64>,
    ) -> Option<PossibleLoss> {
        let position = self.position.as_ref();
        let cause = match &self.holder {
            Holder::Process(before) if before.has_sent(snapshot) => return None,
            Holder::Process(_) if self.last_reply.is_in_files_of(member, position) => return None,
            Holder::Process(_) => LossCause::Restart,
            Holder::PreviousPrimary(_) if self.last_reply.was_replicated_to(member, position) => return None,
            Holder::PreviousPrimary(id) => LossCause::Failover(*id),
        };

        let moved = self.count_moved_out(member, keys_elsewhere)?;
        let before = self.keys.remaining_after(view.polled_at.seconds_since(self.replied_at));
        let keys = LastingKeys {
            all: before.all.saturating_sub(moved),
            protected: before.protected.saturating_sub(moved),
        };
        let total = self.total.saturating_sub(moved);
        Some(PossibleLoss { keys, total, held_until: Some(self.replied_at), cause })
    }

    /// Estimates how many keys have moved to other shards with their slots since the last reply. The number of slots does not show that,
    /// because one slot can have all keys of a node. So the result is the number of keys that the other owners have gained. Returns
    /// `None` if their keys are not known, or if more than half of the slots have left.
    fn count_moved_out(&self, member: &Member, keys_elsewhere: Option<u64>) -> Option<u64> {
        let released = self.slots.difference(&member.slots);
        if released.is_empty() {
            return Some(0);
        }
        if released.len() > self.slots.len() / 2 {
            return None;
        }

        Some(keys_elsewhere?.saturating_sub(self.keys_elsewhere?))
    }
}

/// Estimates the keys that a primary had before its restart, if no earlier poll shows them. They are the keys of a replica that has
/// not been connected since the restart. The replica counts only if the primary has loaded no file, or a file that is older than the
/// replica's data.
fn keys_on_cut_off_replica(view: &ClusterView, primary: &Member, own: &NodeSnapshot) -> Option<LastingKeys> {
    let uptime = own.uptime_seconds().unwrap_or(0);
    let keys = view.followers(primary.id).filter_map(|replica| {
        let link = replica.link()?;
        if link.up || link.down_seconds? < uptime || replica.has_foreign_keys() {
            return None;
        }

        let copied = replica.replication()?;
        let missing = copied.offset.and_then(|offset| primary.measure_missing(&copied.replid, offset));
        let has_older_file = missing.is_some_and(|bytes| bytes > 0);
        if !has_older_file && !has_started_without_file(primary) {
            return None;
        }
        count_lasting_keys(view, replica.snapshot.as_deref()?)
    });
    keys.max_by_key(|keys| (keys.protected, keys.all))
}

/// Updates the number of keys of each node, whatever its role. A primary that has lost its files, and the replicas that then
/// copied it, show only their present keys, so the number before the loss is kept as evidence.
pub(crate) fn update_key_histories(histories: &mut PerNode<KeyHistory>, view: &ClusterView) {
    histories.forget_departed(view);
    for member in &view.members {
        if let Some(keys) = count_keys(member) {
            let history = update_history(histories.get(&member.id), keys, view.polled_at);
            histories.insert(member.id, history);
        }
    }
}

/// Number of keys of a member; `None` while it is loading its data set, because it then has only a part of them.
fn count_keys(member: &Member) -> Option<u64> {
    if member.is_loading() { None } else { member.keys() }
}

/// Returns the key history of a node after a reply that shows `keys` keys.
fn update_history(last: Option<&KeyHistory>, keys: u64, at: MonotonicTime) -> KeyHistory {
    let loss = last.and_then(|last| match last.loss {
        // Keys that are deleted over several polls are one loss.
        Some(loss) if is_most_lost(last.keys, keys) && loss.seen_at == last.replied_at => {
            Some(KeyLoss { seen_at: at, ..loss })
        }
        _ if is_most_lost(last.keys, keys) => Some(KeyLoss { keys_before: last.keys, seen_at: at }),
        loss => loss.filter(|loss| is_most_lost(loss.keys_before, keys)),
    });
    KeyHistory { keys, replied_at: at, loss }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plays one poll per second with these numbers of keys. Returns the keys before the loss, and the second of the loss.
    fn loss(counts: &[u64]) -> Option<(u64, u64)> {
        let mut history = None;
        for (second, keys) in (0..).zip(counts) {
            history = Some(update_history(history.as_ref(), *keys, MonotonicTime(second)));
        }
        history?.loss.map(|loss| (loss.keys_before, loss.seen_at.0))
    }

    #[test]
    fn keeps_number_of_keys_before_the_loss() {
        assert_eq!(loss(&[1000, 0]), Some((1000, 1)));
        assert_eq!(loss(&[1000, 0, 0, 0]), Some((1000, 1)));
        assert_eq!(loss(&[1000, 1000, 400, 100, 0, 0]), Some((1000, 4)));
        assert_eq!(loss(&[1, 0]), Some((1, 1)));
    }

    #[test]
    fn clears_loss_when_half_of_the_keys_are_back() {
        assert_eq!(loss(&[1000, 0, 499]), Some((1000, 1)));
        assert_eq!(loss(&[1000, 0, 500]), None);
    }

    #[test]
    fn reports_no_loss_while_half_of_the_keys_are_left() {
        assert_eq!(loss(&[0, 1000, 500, 250]), None);
        assert_eq!(loss(&[0, 0]), None);
    }

    #[test]
    fn keeps_last_of_several_losses() {
        assert_eq!(loss(&[1000, 0, 0, 10, 10, 2]), Some((10, 5)));
    }
}
