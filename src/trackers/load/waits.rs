//! Collects the long waits for a node, and decides in which of them the server was blocked.

use std::time::Duration;

use super::activity::{ActivityTracker, Delay};
use super::stalls::{MAX_COUNTED, find_shortest_stall};
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::clock_offset::ClockOffset;
use rce_cluster::model::cluster_view::{ClusterView, are_all_silent, measure_response};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::pings::{Scope, Wait};
use rce_cluster::model::time::MonotonicTime;

/// Queries in a row without a reply.
#[derive(Clone, Copy, Debug)]
struct Silence {
    first: MonotonicTime,
    last: MonotonicTime,
    /// Whether no node replied in one of these polls.
    was_blind: bool,
}

/// The long waits for one process. They do not overlap, and the oldest is first.
#[derive(Clone, Debug, Default)]
pub(super) struct Waits {
    /// Those up to the last reply, until they are taken. The proven ones have [`Scope::Node`].
    pub(super) decided: Vec<Wait>,
    new: Vec<Wait>,
    silence: Option<Silence>,
    activity: ActivityTracker,
}

impl Waits {
    /// Adds the waits for PINGs, and that for the poll. A round trip to the node takes the `usual` time.
    pub(super) fn add_query(
        &mut self,
        view: &ClusterView,
        snapshot: &NodeSnapshot,
        clock: Option<ClockOffset>,
        usual: Duration,
        is_owner: bool,
        limits: &Limits,
    ) {
        let at = snapshot.queried_at;
        let max_response = limits.node_response_seconds;
        for wait in snapshot.pings.waits.iter().filter(|wait| wait.scope != Scope::OneConnection) {
            let wait = Wait { start: wait.start.plus(usual), ..*wait };
            if wait.seconds() >= find_shortest_stall(limits)
                && self.decided.len() + self.new.len() < MAX_COUNTED
            {
                self.new.push(wait);
            }
        }
        let Some(response) = measure_response(view, snapshot).filter(|_| snapshot.info.is_ok()) else {
            let silence = self.silence.get_or_insert(Silence { first: at, last: at, was_blind: false });
            (silence.last, silence.was_blind) = (at, silence.was_blind || are_all_silent(view));
            return;
        };
        let silence = self.silence.take();
        // Most replicas get no PINGs. Their counters need no comparison while they reply in time.
        let is_calm = silence.is_none() && self.new.is_empty() && response.as_secs_f64() <= max_response;
        if is_calm && !is_owner && snapshot.pings.sent == 0 {
            return;
        }
        let waited = snapshot.measure_wait_for_info(clock).unwrap_or(response);
        let mut seconds: f64 =
            self.new.iter().filter(|it| it.scope.has_common_end()).map(Wait::seconds).sum();
        let may_include_clients = seconds == 0.0 && silence.is_some_and(|it| it.was_blind);
        let start = silence.map_or(at, |it| it.first);
        let end = at.plus(response);
        let is_late = (silence.is_some() || waited.as_secs_f64() > max_response)
            && end.seconds_since(start) > max_response;
        if is_late && !self.is_query_measured(snapshot, silence) {
            self.add_late_query(start, end);
            // The queries that never arrived are missing wake-ups, too. So the counters must explain the whole silence.
            let silent = silence.map_or(0.0, |it| it.last.seconds_since(it.first));
            seconds = seconds.max(silent).max(waited.as_secs_f64()).max(max_response);
        }
        let delay = (seconds > 0.0).then_some(Delay { seconds, may_include_clients });
        let was_blocked = self.activity.add_reply(snapshot, waited, delay) == Some(true);
        for wait in self.new.drain(..) {
            let is_proven = was_blocked && wait.scope == Scope::NodeOrPath;
            self.decided.push(if is_proven { Wait { scope: Scope::Node, ..wait } } else { wait });
        }
    }

    /// Whether further PINGs have shown what held up a late query, or when the silence before it ended.
    fn is_query_measured(&self, snapshot: &NodeSnapshot, silence: Option<Silence>) -> bool {
        match silence {
            Some(silence) => {
                self.new.iter().any(|wait| wait.end >= silence.last && wait.scope.has_common_end())
            }
            None => {
                snapshot.pings.find_wait(snapshot.queried_at).is_some_and(|wait| wait.scope != Scope::Unknown)
            }
        }
    }

    /// Adds a wait that only polls have met. It replaces the waits within it.
    fn add_late_query(&mut self, start: MonotonicTime, end: MonotonicTime) {
        let mut wait = Wait { replied_at: MonotonicTime::default(), start, end, scope: Scope::NodeOrPath };
        while let Some(part) = self.new.pop_if(|other| other.end > start) {
            wait = Wait { replied_at: part.replied_at, start: part.start.min(start), ..wait };
        }
        self.new.push(wait);
    }
}
