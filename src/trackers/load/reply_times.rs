//! Whether a node replies much slower than it usually does.
//!
//! A reply is slow if it exceeds the node's usual time by `slow_reply_seconds`, and takes twice that time. Time in which the exporter
//! itself did not run is not counted. If most nodes are late in the same poll, the cause is likely on the exporter's side: a reply then
//! counts only if the server's clock shows that the query waited before it ran.
//!
//! A node that has been busy ever since the exporter started has no usual time of its own, and gets the longest one of the other
//! nodes.

use std::collections::VecDeque;

use super::facts::SlowReplies;
use crate::model::check_limits::Limits;
use crate::model::clock_offset::ClockOffset;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::errors::{ErrorCause, QueryError};
use crate::model::node_snapshot::NodeSnapshot;
use crate::model::time::MonotonicTime;
use crate::statistics::lower_median;

/// Number of the last queries that are judged.
const WINDOW: u64 = 40;
/// Number of slow replies that are needed at least, and the seconds between the first and the last of them.
const MIN_SLOW: usize = 4;
const MIN_SECONDS: f64 = 10.0;
/// Probability of a row of fast replies, at the share of slow ones so far, below which the trouble is over.
const MIN_CHANCE: f64 = 0.01;
/// Seconds and queries without a slow reply after which nothing is reported, until the next one. It is less than the hold of `node_slow`.
const MAX_QUIET: (f64, u64) = (40.0, 4);
/// The usual time is the shortest within so many periods of so many seconds. So a longer path becomes usual within an hour.
const PERIODS: usize = 6;
const PERIOD_SECONDS: f64 = 600.0;
/// Busy share from which a node may never reply at once, so that its replies do not show the length of its path.
const MAX_USUAL_BUSY: f64 = 0.85;
/// Share of a delay that must have passed before the server ran the query, if most nodes are late.
const MIN_WAITED: f64 = 0.75;

/// What the replies of one node are compared with.
pub(super) struct Surroundings<'a> {
    view: &'a ClusterView,
    limits: &'a Limits,
    /// The longest usual time of any node.
    usual_of_peers: Option<f64>,
    are_most_late: bool,
}

impl<'a> Surroundings<'a> {
    /// `usual_times` are those of the members.
    pub(super) fn new(
        view: &'a ClusterView,
        usual_times: impl Iterator<Item = Option<f64>>,
        limits: &'a Limits,
    ) -> Self {
        let mut new = Self { view, limits, usual_of_peers: None, are_most_late: false };
        let (mut late, mut all) = (0, 0);
        for (member, usual) in view.members.iter().zip(usual_times) {
            let Some(usual) = usual else { continue };
            new.usual_of_peers = Some(usual.max(new.usual_of_peers.unwrap_or(0.0)));
            let Some(time) = member.snapshot.as_ref().and_then(|it| it.response_time) else { continue };
            late += usize::from(new.is_late(time.as_secs_f64(), usual));
            all += 1;
        }
        Self { are_most_late: late > 1 && 2 * late > all, ..new }
    }

    fn is_late(&self, seconds: f64, usual: f64) -> bool {
        seconds - usual > usual.max(self.limits.slow_reply_seconds)
    }

    /// Whether a late reply is to be blamed on the node or on its own path.
    fn concerns_node(&self, snapshot: &NodeSnapshot, clock: Option<ClockOffset>, seconds: f64) -> bool {
        !self.are_most_late
            || snapshot
                .measure_wait_for_info(clock)
                .is_some_and(|waited| waited.as_secs_f64() >= seconds * MIN_WAITED)
    }
}

/// A slow or missing reply.
#[derive(Clone, Copy, Debug)]
struct SlowReply {
    /// Number of the query.
    query: u64,
    at: MonotonicTime,
    /// `None` if it was missing.
    seconds: Option<f64>,
}

/// The response times of one node.
#[derive(Clone, Debug, Default)]
pub(super) struct ReplyTimes {
    queries: u64,
    /// The start of each period and its shortest time, oldest first.
    shortest: VecDeque<(MonotonicTime, f64)>,
    slow: VecDeque<SlowReply>,
    /// Since when there have been slow replies in the window.
    slow_since: MonotonicTime,
}

impl ReplyTimes {
    /// The usual response time; `None` if the node has never replied while it was not busy.
    pub(super) fn usual(&self) -> Option<f64> {
        self.shortest.iter().map(|(_, seconds)| *seconds).reduce(f64::min)
    }

    /// Whether at most one recent reply was slow.
    pub(super) fn is_calm(&self) -> bool {
        self.slow.len() < 2
    }

    /// Adds the query of this poll, and returns the slow replies if they are too many.
    pub(super) fn add_query(
        &mut self,
        member: &Member,
        clock: Option<ClockOffset>,
        busy: Option<f64>,
        surroundings: &Surroundings<'_>,
    ) -> Option<SlowReplies> {
        let snapshot = member.snapshot.as_deref()?;
        let (at, seconds) = (
            snapshot.queried_at,
            surroundings.view.measure_response(snapshot).map(|time| time.as_secs_f64()),
        );
        let is_missing = member.error_cause().is_some_and(ErrorCause::is_missing_reply)
            || matches!(member.query_error(), Some(QueryError::Busy(_)));
        let seconds = seconds.filter(|_| !is_missing);
        if let Some(time) = snapshot.response_time.filter(|_| !is_missing) {
            self.learn(at, time.as_secs_f64(), busy, surroundings);
        }
        let usual = self.usual().or(surroundings.usual_of_peers).unwrap_or(0.0);
        let is_slow = seconds.map_or(is_missing, |seconds| {
            surroundings.is_late(seconds, usual) && surroundings.concerns_node(snapshot, clock, seconds)
        });
        self.queries += 1;
        self.slow.retain(|slow| self.queries - slow.query < WINDOW);
        if self.slow.is_empty() {
            self.slow_since = at;
        }
        if is_slow {
            self.slow.push_back(SlowReply { query: self.queries, at, seconds });
        }
        self.judge(at, usual, surroundings.limits)
    }

    /// Adds a response time to those that show what is usual. A slow reply does not if its node is busy, or may be so.
    fn learn(&mut self, at: MonotonicTime, seconds: f64, busy: Option<f64>, surroundings: &Surroundings<'_>) {
        let is_first = self.queries == 0;
        let is_fast = !surroundings.is_late(seconds, self.usual().unwrap_or(0.0));
        if !is_fast && busy.map_or(is_first, |busy| busy >= MAX_USUAL_BUSY) {
            return;
        }
        match self.shortest.back_mut() {
            Some((start, shortest)) if at.seconds_since(*start) < PERIOD_SECONDS => {
                *shortest = shortest.min(seconds);
            }
            _ => self.shortest.push_back((at, seconds)),
        }
        if self.shortest.len() > PERIODS {
            self.shortest.pop_front();
        }
    }

    fn judge(&mut self, now: MonotonicTime, usual_seconds: f64, limits: &Limits) -> Option<SlowReplies> {
        let (first, last, count) = (*self.slow.front()?, *self.slow.back()?, self.slow.len());
        let fast_since = self.queries - last.query;
        let chance_of_slow = (count - 1) as f64 / (last.query - first.query + 1) as f64;
        if (1.0 - chance_of_slow).powi(fast_since as i32) < MIN_CHANCE && fast_since > 1 {
            self.slow.clear();
            return None;
        }
        let times = Vec::from_iter(self.slow.iter().filter_map(|slow| slow.seconds));
        let is_quiet = now.seconds_since(last.at) > MAX_QUIET.0 && fast_since > MAX_QUIET.1;
        let needed = MIN_SLOW.max((limits.slow_replies_ratio * WINDOW as f64).round() as usize);
        // One long stall has many missing replies and at most one slow one.
        if count < needed || times.len() < 2 || last.at.seconds_since(first.at) < MIN_SECONDS || is_quiet {
            return None;
        }
        let share = count as f64 / (self.queries - first.query + 1) as f64;
        Some(SlowReplies { share, seconds: lower_median(times)?, usual_seconds, since: self.slow_since })
    }
}
