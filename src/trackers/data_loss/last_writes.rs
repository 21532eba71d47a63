//! Follows which replicas have the last writes of a primary, also after the primary has stopped replying.
//!
//! A replica has them if it had a link at the last reply of the primary, has reached the offset of that reply, and has stayed
//! connected to the cluster since. Writes after that reply are not seen: every failover can lose those of the last moment.

use serde::{Deserialize, Serialize};

use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::slots::SlotSet;
use crate::model::time::MonotonicTime;
use crate::shard::Presence;

/// The last writes of a primary.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(in crate::trackers) struct LastWrites {
    /// Its replication offset at its last reply, with the time of that poll; `None` if it has never replied.
    offset: Option<(u64, MonotonicTime)>,
    /// The replicas that may have all of them.
    receivers: Vec<NodeId>,
    /// It claimed no slots at that reply, so it took no writes.
    is_idle: bool,
}

/// Whether the last writes of a primary that does not reply are on another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Replicated {
    /// A replica has the writes up to the poll at this time.
    UpTo(MonotonicTime),
    /// Each replica lagged, had no link, or was away.
    Incompletely,
}

impl LastWrites {
    /// `None` if no poll has shown the primary, and nothing speaks against its replicas.
    pub(in crate::trackers) fn judge(&self) -> Option<Replicated> {
        match self.offset {
            _ if self.receivers.is_empty() && !self.is_idle => Some(Replicated::Incompletely),
            Some((_, at)) => Some(Replicated::UpTo(at)),
            None => None,
        }
    }

    /// Removes the replicas that turn out to lack writes. Once one of them is promoted, the others copy it.
    fn follow_receivers(&mut self, view: &ClusterView) {
        let offset = self.offset.map_or(0, |(offset, _)| offset);
        let is_promoted = |id: &NodeId| view.member(*id).is_some_and(Member::owns_slots);
        if self.receivers.iter().any(is_promoted) {
            self.receivers.retain(is_promoted);
        }
        self.receivers
            .retain(|id| view.member(*id).is_some_and(|replica| may_have_received(replica, offset, view)));
    }
}

/// Adds what a poll shows about a node.
pub(in crate::trackers) fn update_last_writes(
    known: &mut Option<LastWrites>,
    member: &Member,
    view: &ClusterView,
) {
    if !member.is_primary() {
        *known = None;
    } else if let Some(offset) = member.replication().and_then(|replication| replication.offset) {
        let last = known.get_or_insert_default();
        last.offset = Some((offset, view.polled_at));
        last.is_idle = member.claimed_slots().is_some_and(SlotSet::is_empty);
        last.receivers.clear();
        let linked = view.followers(member.id).filter(|replica| replica.link().is_none_or(|link| link.up));
        last.receivers.extend(linked.filter(|replica| !is_away(replica, view)).map(|replica| replica.id));
    } else if known.is_some() || member.owns_slots() {
        let receivers = || view.followers(member.id).map(|replica| replica.id).collect();
        known
            .get_or_insert_with(|| LastWrites { receivers: receivers(), ..LastWrites::default() })
            .follow_receivers(view);
    }
}

/// Whether a replica may have received the writes up to an offset.
fn may_have_received(replica: &Member, offset: u64, view: &ClusterView) -> bool {
    if replica.is_primary() {
        // The history of a promoted replica is that of its former primary up to `second_repl_offset`.
        return replica.replication().and_then(|it| it.second_offset).is_none_or(|next| next > offset);
    }
    let has_restarted = replica.link().is_some_and(|link| link.has_never_been_up);
    let is_behind = replica.replication().is_some_and(|it| it.offset.unwrap_or(0) < offset);
    !has_restarted && !is_behind && !is_away(replica, view)
}

fn is_away(replica: &Member, view: &ClusterView) -> bool {
    replica.flagged_by > 0 && view.find_presence(replica) != Presence::Connected
}
