//! Follows which replicas have the last writes of a primary, also after the primary has stopped replying.
//!
//! A replica has the last writes if it was connected at the primary's last reply, has reached the offset of that reply, and has stayed
//! connected to the cluster since. The exporter cannot see writes after that reply. If the primary's process has stopped, these are only
//! the writes of its last moment, which every failover can lose. But a silent primary may be cut off together with its clients, and then
//! confirms their writes until `cluster-node-timeout` has passed. So its last writes are unknown, unless it was taking no writes.
//!
//! If the primary was already cut off and refused writes at its last reply, its successor only needs the stream up to the last write of a
//! client, without the later pings and expiries. If the primary still accepted writes, the successor needs the whole stream: missing
//! pings show a broken link, and the primary may have accepted more writes after the link broke.

use serde::{Deserialize, Serialize};

use super::client_writes::ClientWrites;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::{Presence, find_winner};

/// A primary counts as taking writes for this many seconds after the last write that a poll has shown.
const QUIET_SECONDS: f64 = 300.0;

/// How far a primary had written at its last reply, and which replicas may have received all of that.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct LastWrites {
    /// The offset that a replica must reach, with the time of the primary's last reply; `None` if the primary has never replied.
    offset: Option<(u64, MonotonicTime)>,
    /// The replicas that may have all of the primary's last writes.
    receivers: Vec<NodeId>,
    /// Whether the primary claimed no slots at its last reply, and so took no writes.
    is_idle: bool,
    /// The last reply that showed a new write of a client.
    #[serde(default)]
    written_at: Option<MonotonicTime>,
    /// Whether the primary took no writes at its last reply: it refused them because it was cut off, or no client had written for
    /// [`QUIET_SECONDS`].
    #[serde(default)]
    is_quiet: bool,
    /// Whether a poll since the primary's last reply has failed to reach its host. The primary may then have served other clients before it
    /// stopped.
    #[serde(default)]
    was_out_of_reach: bool,
}

/// Whether the last writes of a primary that does not reply are on another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Replicated {
    /// A replica has the writes up to the poll at this time. The primary has stopped then, or took no writes.
    UpTo(MonotonicTime),
    /// A replica has the writes up to the last reply, but the primary may have confirmed more since.
    Unknown,
    /// Each replica lagged, had no link, or was away.
    Incompletely,
}

impl LastWrites {
    /// Decides whether a replica has the last writes of `primary`. Returns `None` if no poll has shown the primary, and nothing suggests
    /// that its replicas lack writes.
    pub(crate) fn judge(&self, view: &ClusterView, primary: &Member) -> Option<Replicated> {
        if self.receivers.is_empty() && !self.is_idle {
            return Some(Replicated::Incompletely);
        }

        let (_, replied_at) = self.offset?;
        let has_stopped = view.is_stopped(primary) && !self.was_out_of_reach;
        if has_stopped || self.is_idle || self.is_quiet {
            return Some(Replicated::UpTo(replied_at));
        }
        Some(Replicated::Unknown)
    }

    /// Updates `written_at` and `is_quiet` from a new reply. `last_write` is the offset at which the last write of a client ends.
    fn follow_writes(&mut self, offset: u64, last_write: u64, now: MonotonicTime) {
        let Some((before, _)) = self.offset else { return };
        let has_written = offset < before || last_write > before;
        if has_written {
            self.written_at = Some(now);
        }
        self.is_quiet = self.written_at.is_none_or(|at| now.seconds_since(at) >= QUIET_SECONDS);
    }

    /// Removes the replicas that turn out to lack writes from `receivers`. Once a replica is promoted, only that one stays, because the
    /// others replace their data with its data.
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
        let last_write = writes.find_last_write(&own.replid, offset);
        last.follow_writes(offset, last_write, view.polled_at);
        last.offset = Some((offset, view.polled_at));
        last.was_out_of_reach = false;
        last.is_idle = member.claimed_slots().is_some_and(SlotSet::is_empty);

        last.receivers.clear();
        let linked = view.followers(member.id).filter(|replica| replica.link().is_none_or(|link| link.up));
        last.receivers.extend(linked.filter(|replica| !is_away(replica, view)).map(|replica| replica.id));

        if member.flagged_by > 0 && member.cluster_info().is_some_and(|info| !info.state_ok) {
            last.offset = Some((last_write, view.polled_at));
            last.is_quiet = true;
            let winner =
                find_winner(view, member).filter(|it| writes.measure_own_writes(member, it) == Some(0));
            last.receivers.extend(winner.map(|winner| winner.id));
        }
    } else if known.is_some() || member.owns_slots() {
        let receivers = || view.followers(member.id).map(|replica| replica.id).collect();
        let last =
            known.get_or_insert_with(|| LastWrites { receivers: receivers(), ..LastWrites::default() });
        last.follow_receivers(view);
        last.was_out_of_reach |= is_out_of_reach(member, view);
    }
}

/// Whether a silent node does not even accept connections, which points to the network. A crashing server does not count, because it
/// still accepts connections while it writes its crash report.
fn is_out_of_reach(node: &Member, view: &ClusterView) -> bool {
    view.find_presence(node) == Presence::Silent
        && node.error_cause().is_some_and(|cause| !cause.is_missing_reply())
}

/// Whether a replica may have received the writes up to an offset.
fn may_have_received(replica: &Member, offset: u64, view: &ClusterView) -> bool {
    if replica.is_primary() {
        let missing = replica.replication().and_then(|own| replica.measure_missing(&own.replid2, offset));
        return missing.is_none_or(|bytes| bytes == 0);
    }
    let has_restarted = replica.link().is_some_and(|link| link.has_never_been_up);
    let is_behind = replica.replication().is_some_and(|it| it.offset.unwrap_or(0) < offset);
    // The replica replaces its data with that of a new primary.
    let primary = view.primary_of(replica).filter(|primary| primary.owns_slots() && primary.is_primary());
    let loses_them = primary.is_some_and(|primary| !may_have_received(primary, offset, view));
    !has_restarted && !is_behind && !loses_them && !is_away(replica, view)
}

fn is_away(replica: &Member, view: &ClusterView) -> bool {
    replica.flagged_by > 0 && view.find_presence(replica) != Presence::Connected
}
