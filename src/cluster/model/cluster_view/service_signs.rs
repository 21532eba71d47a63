//! The signs that a node does not serve its clients. They are worked out once in each poll. The coverage of the slots, priorities,
//! the impact, gaps and the records of incidents all read them.
//!
//! The cluster view has the signs that follow from this poll and the previous one. `trackers::service_signs` adds those that need
//! measured stalls or CLIENT LIST.

use super::peer_contact::is_lost_to_peers;
use super::{ClusterView, Member};
use crate::model::errors::{ErrorCause, QueryError};
use crate::model::gap_reason::GapReason;
use crate::model::time::MonotonicTime;

/// The most bytes that the pings of an idle primary add to the replication stream between two polls. More bytes mean writes.
const MAX_IDLE_STREAM: u64 = 500;

/// Why the slots of an owner count as uncovered. [`Coverage`](super::Coverage) describes each reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutageReason {
    Loading,
    Gone,
    Failed,
    Unreachable,
    Unresponsive,
}

/// What one poll shows about whether a node serves its clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ServiceSigns {
    /// Why an owner does not work, as far as its peers or a second poll confirm that.
    pub outage: Option<OutageReason>,
    /// Whether the node owns slots, and no working node serves any of them.
    pub is_uncovered: bool,
    /// Whether the node has not replied. That alone may be a fault on the exporter's own path.
    pub is_silent: bool,
    /// Whether the node is silent, and a replica has received writes from it since the previous poll.
    pub feeds_replica: bool,
    /// Whether the node's process or host has ended: nothing accepts connections there, and no peer is connected to it.
    pub has_ended: bool,
    /// Whether neither the exporter nor a peer reaches the node, and the flag FAIL is overdue.
    pub is_lost: bool,
    /// Whether the node accepts connections, and has stopped replying.
    pub is_slow: bool,
    /// Whether this poll has found a stall that is longer than a reply may take.
    pub has_stalled: bool,
    pub is_loading: bool,
    /// Whether the node reports `cluster_state:fail`.
    pub is_refusing: bool,
    /// Whether the node reports `cluster_state:fail`, and still runs reads.
    pub allows_reads: bool,
    /// Whether the node's writes are paused for longer than a handover takes.
    pub is_paused: bool,
    /// Whether clients that connect or follow a redirect may not reach the node.
    pub turns_clients_away: bool,
}

impl ServiceSigns {
    /// Works out the signs of a member. The view must have its members and node tables.
    pub(super) fn from_replies(view: &ClusterView, previous: Option<&ClusterView>, member: &Member) -> Self {
        let before = previous.and_then(|previous| previous.member(member.id));
        // One reply is enough: the exporter may lack permission for the other command, and the node still serves clients.
        let is_silent = member.info().is_none() && member.cluster_nodes().is_none();
        let is_refusing = member.cluster_info().is_some_and(|info| !info.state_ok);

        let mut signs = Self {
            is_silent,
            feeds_replica: is_silent
                && previous.is_some_and(|previous| feeds_replica(view, previous, member)),
            has_ended: is_silent && has_ended(view, member),
            is_slow: is_blocked(member) && !before.is_some_and(is_blocked),
            is_loading: member.is_loading(),
            is_refusing,
            allows_reads: is_refusing && member.setting("cluster-allow-reads-when-down") == Some("yes"),
            // Handovers and atomic migrations pause writes for milliseconds. So a pause counts only if it comes from CLIENT PAUSE, or
            // if the previous poll showed a pause, too.
            is_paused: member.pause_reason().is_some_and(|reason| {
                reason == "client_pause" || before.is_some_and(|before| before.pause_reason().is_some())
            }),
            ..Self::default()
        };

        if is_silent && !member.is_failed && !signs.feeds_replica && is_unreachable(member) {
            let was_lost = previous.is_some_and(|previous| previous.find_signs(member).is_lost);
            signs.is_lost = is_lost_to_peers(view, member, was_lost);
        }
        if member.owns_slots() {
            signs.outage = signs.find_outage(view, previous, member);
            signs.is_slow |= signs.outage == Some(OutageReason::Unresponsive);
        }
        signs
    }

    /// Whether clients of the node may be failing: it serves no requests, serves no writes, or does not reply to the exporter.
    pub fn may_block_clients(&self) -> bool {
        self.is_uncovered || self.is_silent || self.is_loading || self.is_refusing || self.is_paused
    }

    /// Why an owner does not serve its slots; `None` if it does, or if only the exporter seems not to reach it.
    pub fn find_gap_reason(&self) -> Option<GapReason> {
        if self.is_slow {
            Some(GapReason::SlowOwner)
        } else if self.has_ended || self.is_uncovered {
            Some(GapReason::NoOwner)
        } else if self.is_refusing {
            Some(GapReason::ClusterDown)
        } else {
            self.is_paused.then_some(GapReason::WritesPaused)
        }
    }

    fn find_outage(
        &self,
        view: &ClusterView,
        previous: Option<&ClusterView>,
        owner: &Member,
    ) -> Option<OutageReason> {
        if self.is_loading {
            return Some(OutageReason::Loading);
        }
        if !self.is_silent {
            return owner.is_failed.then_some(OutageReason::Failed);
        }
        if !view.facts.has_gossip {
            let before = previous.and_then(|previous| previous.member(owner.id));
            return (is_unreachable(owner) && before.is_some_and(is_unreachable))
                .then_some(OutageReason::Unreachable);
        }

        // While a peer is connected to the owner, the owner runs, and only the exporter has a wrong address for it.
        let has_lost_address = owner.target.is_none() || owner.replaced_by.is_some();
        if has_lost_address && view.count_connected_peers(owner.id) == 0 {
            Some(OutageReason::Gone)
        } else if owner.is_failed {
            Some(OutageReason::Failed)
        } else if !view.is_reported_healthy(owner) {
            Some(OutageReason::Unreachable)
        } else if !self.feeds_replica
            && previous.is_some_and(|previous| is_unresponsive(view, previous, owner))
        {
            Some(OutageReason::Unresponsive)
        } else {
            self.is_lost.then_some(OutageReason::Unreachable)
        }
    }
}

impl ClusterView {
    pub fn find_signs(&self, member: &Member) -> ServiceSigns {
        self.index_of(member.id).and_then(|index| self.signs.get(index)).copied().unwrap_or_default()
    }

    /// Whether the host of a node refuses the connection, or another server has its address.
    pub fn is_stopped(&self, member: &Member) -> bool {
        !self.is_running(member)
            && (member.error_cause() == Some(ErrorCause::ConnectionRefused) || !member.has_its_address())
    }

    /// Whether the poll cannot show if clients are served: no node replies, and no host shows that its server has ended.
    pub fn is_blind(&self) -> bool {
        self.signs.iter().all(|signs| signs.is_silent && !signs.has_ended) && !self.signs.is_empty()
    }
}

/// Whether the process or the host of a member has ended. A missing route counts only while the exporter reaches other nodes.
/// Otherwise the exporter's own network may be down.
fn has_ended(view: &ClusterView, member: &Member) -> bool {
    let has_no_route =
        matches!(member.query_error(), Some(QueryError::Connect(_))) && !view.node_tables.is_empty();
    (has_no_route || view.is_stopped(member)) && view.count_connected_peers(member.id) == 0
}

fn is_blocked(member: &Member) -> bool {
    member.error_cause().is_some_and(ErrorCause::is_missing_reply)
        || matches!(member.query_error(), Some(QueryError::Busy(_)))
}

/// Whether a node has accepted the connection but not replied, both in this poll and in the previous one. Always `false` if half of the
/// nodes or more behave like that, because the cause is then probably on the exporter's side.
fn is_unresponsive(view: &ClusterView, previous: &ClusterView, member: &Member) -> bool {
    previous.polled_at < view.polled_at
        && has_no_reply(member)
        && !are_all_silent(previous)
        && previous.member(member.id).is_some_and(has_no_reply)
        && view.members.iter().filter(|member| has_no_reply(member)).count() * 2 < view.members.len()
}

fn has_no_reply(member: &Member) -> bool {
    let (Some(snapshot), Some(error)) = (&member.snapshot, member.query_error()) else { return false };
    matches!(error, QueryError::Busy(_))
        || (snapshot.error_cause.is_some_and(ErrorCause::is_missing_reply)
            && snapshot.response_time.is_none())
}

fn feeds_replica(view: &ClusterView, previous: &ClusterView, primary: &Member) -> bool {
    let mut received = view.followers(primary.id).filter_map(|replica| received_bytes(previous, replica));
    received.any(|bytes| bytes > MAX_IDLE_STREAM)
}

/// Bytes that a replica has received since the previous poll, if its link was up in both.
fn received_bytes(previous: &ClusterView, replica: &Member) -> Option<u64> {
    let before = previous.member(replica.id).filter(|before| before.is_link_up() && replica.is_link_up())?;
    replica.replication()?.offset?.checked_sub(before.replication()?.offset?)
}

/// Whether the exporter could not reach a node. A node that rejects the exporter's login or commands counts as reached.
fn is_unreachable(member: &Member) -> bool {
    match member.query_error() {
        _ if member.error_cause() == Some(ErrorCause::RepliesCutOff) => false,
        Some(QueryError::Connect(_) | QueryError::Timeout { .. } | QueryError::Resolve { .. }) => true,
        Some(QueryError::Tls(_)) => !member.error_cause().is_some_and(ErrorCause::is_login_failure),
        _ => false,
    }
}

/// Whether the uptime of any node shows that it has been running since before `since`. If all hosts refused the exporter's connections
/// at that time, a firewall or a proxy caused the refusals, and clients may have been served.
pub fn has_kept_running(view: &ClusterView, since: MonotonicTime) -> bool {
    let mut uptimes = view.members.iter().filter_map(|member| member.snapshot_with_info()?.uptime_seconds());
    uptimes.any(|uptime| uptime as f64 > view.polled_at.seconds_since(since) + 1.0)
}

/// Whether no node replies. Such a poll does not show whether a node is blocked.
pub fn are_all_silent(view: &ClusterView) -> bool {
    view.signs.iter().all(|signs| signs.is_silent) && !view.members.iter().any(Member::is_busy)
}
