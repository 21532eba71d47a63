//! Detects nodes that hold the keys of another shard. A replica that comes from another shard keeps the keys of that shard until its
//! first sync, and the servers can elect it meanwhile. It is recognised by its replication id, which is still that of its former
//! primary.
//!
//! So the exporter must have seen that primary. A replica that restarts with an AOF gets a new replication id, and is no longer
//! recognised.

use itertools::Itertools;

use super::member::ForeignKeys;
use super::{ClusterView, Member};
use crate::model::cluster_nodes::Role;

impl Member {
    /// Number of the node's keys, without those that are known to be from another shard.
    pub fn count_shard_keys(&self) -> Option<u64> {
        Some(self.keys()?.saturating_sub(self.foreign_keys.as_ref().map_or(0, |foreign| foreign.count)))
    }

    /// Whether the node has come from another shard, and has never copied the keys of its present shard.
    pub fn has_foreign_keys(&self) -> bool {
        self.foreign_keys.is_some()
    }
}

/// Finds the foreign keys of all members. A node that does not reply keeps its result of the previous poll.
pub(super) fn assign_foreign_keys(view: &mut ClusterView, previous: Option<&ClusterView>) {
    for index in 0..view.members.len() {
        let member = &view.members[index];
        view.members[index].foreign_keys = match member.replication() {
            Some(_) if member.is_link_up() => None,
            Some(_) => find_foreign_keys(view, previous, member),
            None => previous.and_then(|previous| previous.member(member.id)?.foreign_keys.clone()),
        };
    }
}

fn find_foreign_keys(
    view: &ClusterView,
    previous: Option<&ClusterView>,
    member: &Member,
) -> Option<Box<ForeignKeys>> {
    let (own, keys) = member.replication().zip(member.keys())?;
    let before = previous.and_then(|previous| previous.member(member.id));
    let known = before.and_then(|before| before.foreign_keys.as_deref());
    // A replica that was reset and then got slots has the same replication ids as a replica that was elected. So a primary counts
    // only if the previous poll saw it as a replica, or already with foreign keys.
    if member.is_primary() && known.is_none() && before.is_none_or(Member::is_primary) {
        return None;
    }

    let replid = if own.role == Role::Primary { &own.replid2 } else { &own.replid };
    let known = known.filter(|known| known.replid == *replid);
    let owner = view.primary_of(member).unwrap_or(member);
    let slots = match known {
        Some(known) => &known.slots,
        None => {
            &find_writer(view, replid)
                .or_else(|| find_writer(previous?, replid))
                .filter(|it| it.id != owner.id)?
                .slots
        }
    };

    let count = match known {
        Some(known) if member.is_primary() => known.count.min(keys),
        _ => keys,
    };
    // Around an election, the node's primary can be without slots for a moment. That alone must not make the node's keys foreign.
    let is_foreign = (owner.owns_slots() || known.is_some()) && owner.slots.is_disjoint(slots);
    is_foreign.then(|| Box::new(ForeignKeys { replid: replid.clone(), slots: slots.clone(), count }))
}

/// The owner of slots that has this replication id; `None` if several owners report the id, because it then proves nothing.
fn find_writer<'a>(view: &'a ClusterView, replid: &str) -> Option<&'a Member> {
    if replid.is_empty() {
        return None;
    }

    let writers = view.owners().filter(|owner| owner.replication().is_some_and(|own| own.replid == replid));
    writers.exactly_one().ok()
}
