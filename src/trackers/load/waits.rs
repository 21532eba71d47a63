//! Collects the long waits for a node, and decides in which of them the server was blocked.

use std::time::Duration;

use super::activity::{ActivityTracker, Delay};
use super::stalls::{MAX_COUNTED, find_shortest_stall};
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::clock_offset::ClockOffset;
use rce_cluster::model::cluster_view::{ClusterView, Member, are_all_silent, measure_response};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::pings::{Scope, Wait};
use rce_cluster::model::time::MonotonicTime;

/// Queries in a row without a reply.
#[derive(Clone, Copy, Debug)]
struct MissedQueries {
    first: MonotonicTime,
    last: MonotonicTime,
    /// Whether no node replied in one of these polls.
    was_blind: bool,
    /// The number of queries that got no connection, minus the number of those that got one. The host of a blocked server still accepts
    /// connections. So a value of 0 or more suggests that the network is the cause.
    unconnected_lead: i64,
}

impl MissedQueries {
    /// Whether at least half of the queries have not reached the host.
    fn was_cut_off(self) -> bool {
        self.unconnected_lead >= 0
    }
}

/// The long waits of the exporter for one server process, oldest first. They do not overlap.
#[derive(Clone, Debug, Default)]
pub(super) struct Waits {
    /// The waits up to the last reply, which stay here until the caller takes them. Those in which the server was blocked have
    /// [`Scope::Node`].
    pub(super) decided: Vec<Wait>,
    /// The waits since the last reply. The counters in the next reply will show whether the server was blocked during them.
    new: Vec<Wait>,
    silence: Option<MissedQueries>,
    /// Whether the network loses packets on the way to the node. Its clients may then send fewer requests, too.
    pub(super) is_path_lossy: bool,
    activity: ActivityTracker,
}

impl Waits {
    /// Adds the waits for the PINGs since the last poll, and the wait for this query. A round trip to the node takes the `usual` time.
    pub(super) fn add_query(
        &mut self,
        view: &ClusterView,
        snapshot: &NodeSnapshot,
        clock: Option<ClockOffset>,
        usual: Duration,
        member: &Member,
        limits: &Limits,
    ) {
        self.add_ping_waits(snapshot, usual, limits);

        let response = if snapshot.info.is_ok() { measure_response(view, snapshot) } else { None };
        let Some(response) = response else {
            self.extend_silence(view, member, snapshot.queried_at);
            return;
        };

        // Most replicas get no PINGs between polls. Their counters are not compared as long as they reply in time.
        let max_response = limits.node_response_seconds;
        let is_calm = self.silence.is_none() && self.new.is_empty() && response.as_secs_f64() <= max_response;
        if is_calm && !member.owns_slots() && snapshot.pings.sent == 0 {
            return;
        }

        let waited = snapshot.measure_wait_for_info(clock).unwrap_or(response);
        let delay = self.add_reply(snapshot, response, waited, max_response);
        let was_blocked = self.activity.add_reply(snapshot, waited, delay) == Some(true);
        self.decide_new_waits(was_blocked);
    }

    /// Adds the waits for PINGs that are long enough for a stall, without the `usual` time of a round trip.
    fn add_ping_waits(&mut self, snapshot: &NodeSnapshot, usual: Duration, limits: &Limits) {
        for wait in snapshot.pings.waits.iter().filter(|wait| wait.scope != Scope::OneConnection) {
            let wait = Wait { start: wait.start.plus(usual), ..*wait };
            let is_full = self.decided.len() + self.new.len() >= MAX_COUNTED;
            if wait.seconds() >= find_shortest_stall(limits) && !is_full {
                self.new.push(wait);
            }
        }
    }

    /// Notes a query that got no reply.
    fn extend_silence(&mut self, view: &ClusterView, member: &Member, at: MonotonicTime) {
        let silence = self.silence.get_or_insert(MissedQueries {
            first: at,
            last: at,
            was_blind: false,
            unconnected_lead: 0,
        });
        silence.last = at;
        silence.unconnected_lead += if member.has_connect_failure() { 1 } else { -1 };
        silence.was_blind = silence.was_blind || are_all_silent(view);
    }

    /// Ends the silence, and adds a wait if the reply is late. Returns the delay that the counters of the server must explain.
    ///
    /// The reply has arrived after `response`, and the server has run INFO after `waited`.
    fn add_reply(
        &mut self,
        snapshot: &NodeSnapshot,
        response: Duration,
        waited: Duration,
        max_response: f64,
    ) -> Option<Delay> {
        let silence = self.silence.take();
        let mut seconds: f64 =
            self.new.iter().filter(|wait| wait.scope.has_common_end()).map(Wait::seconds).sum();
        let was_blind = seconds == 0.0 && silence.is_some_and(|silence| silence.was_blind);
        let may_include_clients =
            was_blind || self.is_path_lossy || silence.is_some_and(MissedQueries::was_cut_off);

        let start = silence.map_or(snapshot.queried_at, |silence| silence.first);
        let end = snapshot.queried_at.plus(response);
        let was_held_up = silence.is_some() || waited.as_secs_f64() > max_response;
        let is_late = was_held_up && end.seconds_since(start) > max_response;
        if is_late && !self.is_query_measured(snapshot, silence) {
            self.add_late_query(start, end);
            // The delay covers the whole silence, because the queries that never reached the server also lowered its number of wake-ups.
            let silent = silence.map_or(0.0, |silence| silence.last.seconds_since(silence.first));
            seconds = seconds.max(silent).max(waited.as_secs_f64()).max(max_response);
        }

        (seconds > 0.0).then_some(Delay { seconds, may_include_clients })
    }

    /// Moves the new waits to the decided waits. If the server was blocked, the network path is ruled out as their cause.
    fn decide_new_waits(&mut self, was_blocked: bool) {
        for mut wait in self.new.drain(..) {
            if was_blocked && wait.scope == Scope::NodeOrPath {
                wait.scope = Scope::Node;
            }
            self.decided.push(wait);
        }
    }

    /// Whether further PINGs have shown what held up a late query, or when the silence before it ended.
    fn is_query_measured(&self, snapshot: &NodeSnapshot, silence: Option<MissedQueries>) -> bool {
        match silence {
            Some(silence) => {
                self.new.iter().any(|wait| wait.end >= silence.last && wait.scope.has_common_end())
            }
            None => {
                snapshot.pings.find_wait(snapshot.queried_at).is_some_and(|wait| wait.scope != Scope::Unknown)
            }
        }
    }

    /// Adds a wait that no PING has measured, from the times of the queries. It replaces the waits that it overlaps.
    /// The new wait keeps their earliest start, so the stall of a frozen host counts from the first PING that waited.
    fn add_late_query(&mut self, start: MonotonicTime, end: MonotonicTime) {
        let mut wait = Wait { replied_at: MonotonicTime::default(), start, end, scope: Scope::NodeOrPath };
        while let Some(part) = self.new.pop_if(|other| other.end > start) {
            wait.replied_at = part.replied_at;
            wait.start = part.start.min(start);
        }
        self.new.push(wait);
    }
}
