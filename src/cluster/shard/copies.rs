//! How the nodes of a shard are related, and how their copies of the keys compare.

use std::cmp::Ordering;

use crate::model::cluster_view::{ClusterView, Member};
use crate::model::node_snapshot::Replication;
use crate::shard::{Histories, is_most_lost};

/// The commands that delete all keys.
pub const FLUSHES: [&str; 2] = ["flushall", "flushdb"];

/// The bytes of a ping in the replication stream. Every write is longer.
pub const PING_BYTES: u64 = 14;

impl Member {
    /// Whether this node is known to have all keys of a `replica` that replies. Equal numbers of keys do not show that. A replica
    /// whose link is broken may have keys that were deleted since, perhaps by mistake.
    pub fn has_keys_of(&self, replica: &Self) -> bool {
        let is_in_sync = replica.is_link_up() && replica.flagged_by == 0;
        self.is_up()
            && self.has_history_of(replica)
            && (is_in_sync || (replica.keys() <= self.keys() && !self.has_run_flush()))
    }

    /// Whether a `replica` receives the writes of this node. Its link alone does not show that: a replica that was cut off still
    /// reports its link to a process that has ended since.
    pub fn is_replicated_by(&self, replica: &Self) -> bool {
        replica.is_link_up() && self.has_history_of(replica)
    }

    /// Whether a `replica` receives the writes of this node, and no peer flags that replica.
    pub fn is_followed_by(&self, replica: &Self) -> bool {
        self.is_replicated_by(replica) && replica.flagged_by == 0
    }

    /// Whether all writes that a `replica` has applied are a part of this node's replication history.
    pub fn has_history_of(&self, replica: &Self) -> bool {
        let (Some(own), Some(replica)) = (self.replication(), replica.replication()) else { return false };
        let offset = replica.offset.unwrap_or(0);
        // Two nodes of one history reply at different moments, so their offsets are not compared.
        let has = |id: &str| id == own.replid || reaches(own, id, offset);
        // A primary that starts from an RDB file takes a new replication id. Until its first write, its data is that of the former id
        // at the offset of the file.
        has(&replica.replid) || (reaches(replica, &replica.replid2, offset) && has(&replica.replid2))
    }

    /// Whether this node has received all writes of another `node`. That node may be ahead by one ping. The bytes of two pings could
    /// also be a write.
    pub fn has_writes_of(&self, node: &Self) -> bool {
        self.has_history_of(node) || self.measure_lead_of(node).is_some_and(|bytes| bytes <= PING_BYTES)
    }

    /// By how many bytes of the replication stream another `node` is ahead of this one; `None` if their replies do not show that.
    pub fn measure_lead_of(&self, node: &Self) -> Option<u64> {
        let other = node.replication()?;
        self.measure_missing(&other.replid, other.offset?)
    }

    /// Whether this primary may lack keys of another `node` that nobody meant to delete, although it has received their writes.
    pub fn may_have_lost_keys_of(&self, node: &Self) -> bool {
        self.has_run_flush() || find_key_shortage(self, node).is_some()
    }

    /// Whether the node has run a flush since it was started.
    pub fn has_run_flush(&self) -> bool {
        self.count_calls(&FLUSHES) > 0
    }
}

/// Whether a replica's keys can be deleted without loss: they are all from another shard, whose primary still has all of these writes.
pub fn is_spare_copy(view: &ClusterView, replica: &Member) -> bool {
    replica.has_foreign_keys()
        && !replica.is_primary()
        && view.owners().any(|owner| owner.has_history_of(replica) && !owner.has_run_flush())
}

/// The primary at the end of the chain that a node replicates. `None` for a primary, and for replicas of each other.
pub fn find_root<'a>(view: &'a ClusterView, member: &'a Member) -> Option<&'a Member> {
    let chain = std::iter::successors(view.primary_of(member), |node| view.primary_of(node));
    chain.take(view.members.len()).find(|node| node.is_primary())
}

/// The direct and indirect replicas of a primary.
pub fn list_replicas<'a>(view: &'a ClusterView, primary: &Member) -> impl Iterator<Item = &'a Member> {
    let id = primary.id;
    view.members.iter().filter(move |member| find_root(view, member).is_some_and(|root| root.id == id))
}

/// The primary that takes slots away from this one as soon as they reach each other: it claims them with a higher epoch.
pub fn find_winner<'a>(view: &'a ClusterView, primary: &Member) -> Option<&'a Member> {
    let mut others = view.owners().filter(|other| other.id != primary.id);
    others.find(|other| other.config_epoch > primary.config_epoch && !other.slots.is_disjoint(&primary.slots))
}

/// Finds the former replica that has taken over only some slots of a failed owner. That happens if the owner got the other slots just
/// before it failed.
pub fn find_heir<'a>(view: &'a ClusterView, owner: &Member) -> Option<&'a Member> {
    if owner.is_up() || view.followers(owner.id).next().is_some() {
        return None;
    }

    let mut shard = view.owners().filter(|other| other.shard == owner.shard);
    shard.find(|other| other.is_up() && other.config_epoch > owner.config_epoch)
}

/// Whether a node replies, and claims slots that another primary claims, too.
pub fn is_claimant(view: &ClusterView, node: &Member) -> bool {
    node.is_up() && !node.slots.is_disjoint(&view.coverage.conflicting)
}

/// Which of two copies has the later writes; `None` if they are not comparable.
///
/// Only the offsets within one replication history prove that. A node that has loaded an AOF has no offset, and one that has copied
/// a restarted primary has another history. The number of keys proves nothing, because writes also delete keys.
pub fn compare_copies(one: &Member, other: &Member) -> Option<Ordering> {
    let (one, other) = one.replication().zip(other.replication())?;
    // Before its first sync a replica reports -1, 0 or 1.
    let offsets = one.offset.zip(other.offset).filter(|(one, other)| *one > 1 && *other > 1)?;
    (one.replid == other.replid
        || reaches(one, &other.replid, offsets.1)
        || reaches(other, &one.replid, offsets.0))
    .then(|| offsets.0.cmp(&offsets.1))
}

/// Whether a node has all writes of the replication history `id` up to `offset`.
fn reaches(node: &Replication, id: &str, offset: u64) -> bool {
    Histories::from_replication(node).measure_missing(id, offset) == Some(0)
}

/// Why a primary has fewer than half of the keys of a replica that does not receive its writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyShortage {
    /// The primary has another replication history, or no key at all.
    Emptied,
    /// The primary has all writes of the replica, so clients have deleted the keys since. Only a person knows whether that was a
    /// mistake.
    Deleted,
}

/// Returns why a primary has fewer than half of the keys of a replica that does not receive its writes; `None` if that is not so, or if
/// one of them does not reply.
pub fn find_key_shortage(primary: &Member, replica: &Member) -> Option<KeyShortage> {
    let (left, copied) = primary.keys().zip(replica.count_shard_keys())?;
    if primary.is_replicated_by(replica) || !is_most_lost(copied, left) {
        return None;
    }
    Some(if left > 0 && primary.has_history_of(replica) {
        KeyShortage::Deleted
    } else {
        KeyShortage::Emptied
    })
}

/// How many more keys a replica has than the primary that it follows. Before Redis 7.2, a replica keeps the keys of slots that its primary
/// has lost.
pub fn count_extra_keys(primary: &Member, replica: &Member) -> u64 {
    match (replica.keys(), primary.keys()) {
        (Some(copied), Some(own)) if primary.is_followed_by(replica) => copied.saturating_sub(own),
        _ => 0,
    }
}
