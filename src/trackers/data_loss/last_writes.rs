//! Follows which replicas have the last writes of a primary, also after the primary has stopped replying.
//!
//! A replica has them if it had a link at the last reply of the primary, has reached the offset of that reply, and has stayed
//! connected to the cluster since. Writes after that reply are not seen: every failover can lose those of the last moment.
//!
//! If the primary was cut off and refused writes at that reply, its successor need not have the pings and expiries after its last
//! write. If it still accepted writes, missing pings show a broken link, behind which it may have taken more writes.

use serde::{Deserialize, Serialize};

use super::client_writes::ClientWrites;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::{Presence, find_winner};

/// The last writes of a primary.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct LastWrites {
    /// The offset that a replica must reach, with the time of its last reply; `None` if it has never replied.
    offset: Option<(u64, MonotonicTime)>,
    /// The replicas that may have all of them.
    receivers: Vec<NodeId>,
    /// It claimed no slots at that reply, so it took no writes.
    is_idle: bool,
}

/// Whether the last writes of a primary that does not reply are on another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Replicated {
    /// A replica has the writes up to the poll at this time.
    UpTo(MonotonicTime),
    /// Each replica lagged, had no link, or was away.
    Incompletely,
}

impl LastWrites {
    /// `None` if no poll has shown the primary, and nothing speaks against its replicas.
    pub(crate) fn judge(&self) -> Option<Replicated> {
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
pub(crate) fn update_last_writes(
    known: &mut Option<LastWrites>,
    member: &Member,
    view: &ClusterView,
    writes: &ClientWrites,
) {
    if !member.is_primary() {
        *known = None;
    } else if let Some(own) = member.replication()
        && let Some(offset) = own.offset
    {
        let last = known.get_or_insert_default();
        last.offset = Some((offset, view.polled_at));
        last.is_idle = member.claimed_slots().is_some_and(SlotSet::is_empty);

        last.receivers.clear();
        let linked = view.followers(member.id).filter(|replica| replica.link().is_none_or(|link| link.up));
        last.receivers.extend(linked.filter(|replica| !is_away(replica, view)).map(|replica| replica.id));

        if member.flagged_by > 0 && member.cluster_info().is_some_and(|info| !info.state_ok) {
            last.offset = Some((writes.find_last_write(&own.replid, offset), view.polled_at));
            let winner =
                find_winner(view, member).filter(|it| writes.measure_own_writes(member, it) == Some(0));
            last.receivers.extend(winner.map(|winner| winner.id));
        }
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
        let missing = replica.replication().and_then(|own| replica.measure_missing(&own.replid2, offset));
        return missing.is_none_or(|bytes| bytes == 0);
    }
    let has_restarted = replica.link().is_some_and(|link| link.has_never_been_up);
    let is_behind = replica.replication().is_some_and(|it| it.offset.unwrap_or(0) < offset);
    !has_restarted && !is_behind && !is_away(replica, view)
}

fn is_away(replica: &Member, view: &ClusterView) -> bool {
    replica.flagged_by > 0 && view.find_presence(replica) != Presence::Connected
}
