//! Confirms that a failover was a handover, which loses no writes. Reported by `failover_happened`. Three conditions must hold:
//!
//! 1. The roles changed within one poll of a request, which the new primary counts as a message `mfstart`. The end of a primary
//!    with `shutdown-on-sigterm failover` is a request, too.
//! 2. The old primary kept replying until then. It may be stopped at once afterwards, as in a rolling restart.
//! 3. The new primary counted exactly one `CLUSTER FAILOVER`. A request that timed out, followed by `FORCE`, counts two.
//!
//! INFO commandstats is read one poll after a request, so the third condition is often decided one poll after the others.

use std::time::Duration;

use crate::counters::{Continuity, Readings, Window, measure_growth};
use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::{NodeId, Role};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::MonotonicTime;

/// Longest time from the last reply before a request to the poll that shows the new roles, in poll intervals: one until a poll shows
/// the request, one more for the roles, and half of one because polls start late.
const MAX_REQUEST_AGE: f64 = 2.5;

/// How long the exporter waits for the new primary's count of `CLUSTER FAILOVER`, in poll intervals. That allows for one missed poll.
const MAX_WAIT: f64 = 2.5;

/// The messages that announce a failed node. Every automatic failover follows one of them.
pub(super) const FAIL_MESSAGES: [&str; 2] =
    ["cluster_stats_messages_fail_sent", "cluster_stats_messages_fail_received"];

/// The counters of one node that show handovers and failures, as one reply reported them.
#[derive(Clone, Copy, Debug)]
struct HandoverReading {
    at: MonotonicTime,
    requests: u64,
    fail_messages: u64,
    /// The accepted calls of `CLUSTER FAILOVER` at their last reading; `None` if they were never read. An outdated number is safe: it
    /// makes a handover seem to have more calls, so the handover is not confirmed.
    calls: Option<u64>,
}

impl HandoverReading {
    /// Returns a reading with all counters at 0, dated at the start of the process; `None` if the server does not report its uptime.
    fn from_start(snapshot: &NodeSnapshot, now: MonotonicTime) -> Option<Self> {
        let at = now.minus(Duration::from_secs(snapshot.uptime_seconds()?));
        Some(Self { at, requests: 0, fail_messages: 0, calls: Some(0) })
    }
}

/// What the counters of one process show about handovers.
#[derive(Clone, Debug, Default)]
struct NodeCounters {
    readings: Readings<HandoverReading>,
    /// The reading before the last one.
    previous: Option<HandoverReading>,
    /// The last reading before the latest request for a handover; `None` if there was no request since the counters began.
    before_request: Option<HandoverReading>,
    /// The last poll that showed a new message about a failed node.
    failure_seen_at: Option<MonotonicTime>,
}

impl NodeCounters {
    fn add_reply(&mut self, member: &Member, at: MonotonicTime) {
        let Some((snapshot, cluster)) = member.snapshot_with_info().zip(member.cluster_info()) else {
            return;
        };

        let continuity = self.readings.follow(snapshot);
        let before = match continuity {
            Continuity::Continued => self.readings.last().copied(),
            // After a restart the counters are compared with 0, because a replica may take over before its first poll.
            Continuity::Restarted => HandoverReading::from_start(snapshot, at),
            Continuity::Reset => None,
        };

        let earlier_calls =
            if continuity == Continuity::Reset { Some(0) } else { before.and_then(|it| it.calls) };
        let now = HandoverReading {
            at,
            requests: cluster.count_handover_requests(),
            fail_messages: cluster.sum_lines(&FAIL_MESSAGES),
            calls: count_calls(snapshot).or(earlier_calls),
        };
        self.readings.add(snapshot, at, now, Window::PREVIOUS);

        if continuity != Continuity::Continued {
            self.before_request = None;
        }
        self.previous = before;

        let Some(before) = before else { return };
        if measure_growth(now.requests, before.requests).is_some_and(|new| new > 0) {
            self.before_request = Some(before);
        }
        if measure_growth(now.fail_messages, before.fail_messages).is_some_and(|new| new > 0) {
            self.failure_seen_at = Some(at);
        }
    }
}

/// The calls of `CLUSTER FAILOVER` that a node has accepted; `None` unless this poll has read them. They are always 0 on servers
/// that do not count subcommands.
fn count_calls(snapshot: &NodeSnapshot) -> Option<u64> {
    if snapshot.command_stats_at != Some(snapshot.queried_at) {
        return None;
    }

    let counts = snapshot.command_counts.as_ref()?;
    Some(counts.find("cluster|failover").unwrap_or_default().count_successes())
}

#[derive(Clone, Debug, Default)]
pub(super) struct HandoverTracker {
    nodes: PerNode<NodeCounters>,
}

impl HandoverTracker {
    pub(super) fn update(&mut self, view: &ClusterView) {
        self.nodes.update(view, |node, member| node.add_reply(member, view.polled_at));
    }

    /// Records a request for a handover on the `new` primary if the `old` one has just shut down with `shutdown-on-sigterm failover`.
    /// Valkey sends that request through replication, so the `mfstart` counter does not show it.
    pub(super) fn add_shutdown(&mut self, view: &ClusterView, last: &ClusterView, old: NodeId, new: NodeId) {
        let setting = last.member(old).and_then(|old| old.setting("shutdown-on-sigterm"));
        let uptime =
            view.member(old).and_then(Member::snapshot_with_info).and_then(NodeSnapshot::uptime_seconds);
        let elapsed = view.polled_at.seconds_since(last.polled_at);
        let has_ended = uptime.is_none_or(|uptime| uptime as f64 <= elapsed);

        if let Some(node) = self.nodes.get_mut(&new)
            && has_ended
            && setting.is_some_and(|words| words.contains("failover"))
            && node
                .before_request
                .is_none_or(|before| view.polled_at.seconds_since(before.at) > MAX_REQUEST_AGE * elapsed)
        {
            node.before_request = node.previous;
        }
    }

    /// Whether the old primary kept replying until a failover that this view is the first to show. `last` is the view before it.
    pub(super) fn has_kept_replying(
        &self,
        view: &ClusterView,
        last: &ClusterView,
        old: NodeId,
        new: NodeId,
    ) -> bool {
        let Some((before, now)) = last.member(old).zip(view.member(old)) else { return false };

        // After a handover, the old primary is listed as a replica of the new one. If it has failed and is not, it failed as a primary.
        let has_failed_as_primary = now.is_failed && now.primary != Some(new);
        // Between slow polls, a primary can fail, be replaced and return.
        let may_have_returned = now.is_up()
            && view.polled_at.seconds_since(last.polled_at) > view.node_timeout()
            && self.nodes.get(&new).is_some_and(|node| node.failure_seen_at == Some(view.polled_at));
        before.is_up() && !before.is_failed && !has_failed_as_primary && !may_have_returned
    }

    /// Whether a single `CLUSTER FAILOVER` on the `new` primary has caused the failover that the poll at `seen_at` showed. `None`
    /// if a later poll must decide that.
    pub(super) fn was_requested_once(
        &self,
        view: &ClusterView,
        new: NodeId,
        seen_at: MonotonicTime,
        interval: Duration,
    ) -> Option<bool> {
        let undecided =
            (view.polled_at.duration_since(seen_at) > interval.mul_f64(MAX_WAIT)).then_some(false);
        let member = view.member(new).filter(|member| member.is_up());
        let Some(snapshot) = member.and_then(Member::snapshot_with_info) else { return undecided };

        // Within one poll, the new primary can reply as a replica, and its peers can show its promotion a moment later.
        let role = snapshot.replication.as_ref().map(|replication| replication.role);
        if seen_at == view.polled_at && matches!(role, Ok(Role::Replica)) {
            return undecided;
        }

        let earliest = seen_at.minus(interval.mul_f64(MAX_REQUEST_AGE));
        let before = self.nodes.get(&new).and_then(|node| node.before_request);
        let calls_before = before.filter(|it| (earliest..=seen_at).contains(&it.at)).and_then(|it| it.calls);
        match (calls_before, count_calls(snapshot)) {
            (Some(before), Some(now)) => Some(measure_growth(now, before) == Some(1)),
            (Some(_), None) if snapshot.command_counts.is_some() => undecided,
            _ => Some(false),
        }
    }
}
