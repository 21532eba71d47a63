//! Whether a node replies much slower than it usually does.
//!
//! A reply is slow if it exceeds the node's usual time by `slow_reply_seconds`, and takes twice that time. Time in which the exporter
//! itself did not run is not counted, and neither is a lost packet or a measured stall.
//! If most nodes are late in the same poll, only the busy ones count.
//!
//! A node that has been busy ever since the exporter started has no usual time of its own, and gets the longest one of the other
//! nodes.

use std::collections::VecDeque;

use super::facts::SlowReplies;
use super::stalls::find_tolerated_wait;
use crate::statistics::lower_median;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_view::{ClusterView, Member, measure_response};
use rce_cluster::model::errors::{ErrorCause, QueryError};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::pings::Scope;
use rce_cluster::model::time::MonotonicTime;

/// Number of the last queries that are judged.
const WINDOW: u64 = 40;
/// Number of slow replies that are needed at least, and the seconds between the first and the last of them.
const MIN_SLOW: usize = 4;
const MIN_SECONDS: f64 = 10.0;
/// Probability of a row of fast replies, at the share of slow ones so far, below which the trouble is over.
const MIN_CHANCE: f64 = 0.01;
/// Seconds without a slow reply after which nothing is reported, until the next slow reply. It is less than the hold of `node_slow`.
const MAX_QUIET_SECONDS: f64 = 40.0;
/// The time without a slow reply must also have more than so many queries.
const MAX_QUIET_QUERIES: u64 = 4;
/// The usual time is the shortest within so many periods of so many seconds. So a longer path becomes usual within an hour.
const PERIODS: usize = 6;
const PERIOD_SECONDS: f64 = 600.0;
/// Busy share from which a node may never reply at once, so that its replies do not show the length of its path.
const MAX_USUAL_BUSY: f64 = 0.85;
/// Busy share from which a node explains a late reply although most nodes are late.
const MIN_BUSY: f64 = 0.5;
/// Number of the last queries that the network must hold up for the link of a node to be broken.
const MIN_LOST: u32 = 14;

/// What the replies of one node are compared with.
pub(super) struct Surroundings<'a> {
    view: &'a ClusterView,
    limits: &'a Limits,
    /// The longest usual time of any node.
    usual_of_peers: Option<f64>,
    are_most_late: bool,
    do_most_lose_packets: bool,
}

impl<'a> Surroundings<'a> {
    /// `replies` are those of the members.
    pub(super) fn new<'b>(
        view: &'a ClusterView,
        replies: impl Iterator<Item = Option<&'b ReplyTimes>>,
        limits: &'a Limits,
    ) -> Self {
        let mut new =
            Self { view, limits, usual_of_peers: None, are_most_late: false, do_most_lose_packets: false };
        let mut late = 0;
        let mut losing = 0;
        let mut all = 0;

        for (member, replies) in view.members.iter().zip(replies) {
            if replies.is_some_and(|it| it.lost != 0) {
                losing += 1;
            }

            let Some(usual) = replies.and_then(ReplyTimes::usual) else { continue };
            new.usual_of_peers = Some(usual.max(new.usual_of_peers.unwrap_or(0.0)));
            let Some(time) = member.snapshot.as_ref().and_then(|it| it.response_time) else { continue };
            if new.is_late(time.as_secs_f64(), usual) {
                late += 1;
            }
            all += 1;
        }
        Self { are_most_late: late > 1 && 2 * late > all, do_most_lose_packets: 2 * losing > all, ..new }
    }

    fn is_late(&self, seconds: f64, usual: f64) -> bool {
        seconds - usual > usual.max(self.limits.slow_reply_seconds)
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
    /// One bit for each of the last queries: whether the network has held it up.
    lost: u64,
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
        busy: Option<f64>,
        surroundings: &Surroundings<'_>,
    ) -> Option<SlowReplies> {
        let snapshot = member.snapshot.as_deref()?;
        let at = snapshot.queried_at;
        let is_missing = member.error_cause().is_some_and(ErrorCause::is_missing_reply)
            || matches!(member.query_error(), Some(QueryError::Busy(_)));
        let response = if is_missing { None } else { measure_response(surroundings.view, snapshot) };
        let seconds = response.map(|time| time.as_secs_f64());
        if !is_missing && let Some(time) = snapshot.response_time {
            self.learn(at, time.as_secs_f64(), busy, surroundings);
        }

        let usual = self.usual().or(surroundings.usual_of_peers).unwrap_or(0.0);
        let is_busy = busy.is_some_and(|share| share >= MIN_BUSY);
        let concerns_node = self.add_wait(snapshot, is_busy, surroundings);
        let is_slow =
            concerns_node && seconds.map_or(is_missing, |seconds| surroundings.is_late(seconds, usual));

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

    /// Adds what has held up a query, and returns whether a late reply to it counts.
    fn add_wait(&mut self, snapshot: &NodeSnapshot, is_busy: bool, surroundings: &Surroundings<'_>) -> bool {
        let wait = snapshot.pings.find_wait(snapshot.queried_at);
        let is_lost = snapshot.pings.was_overtaken(snapshot.queried_at);
        let is_on_link = is_lost || wait.is_some_and(|it| it.scope == Scope::EachConnection && !is_busy);
        self.lost = (self.lost << 1 | u64::from(is_on_link)) % (1 << WINDOW);
        if is_on_link {
            let is_broken =
                self.lost.count_ones() >= MIN_LOST || self.lost.trailing_ones() >= MIN_SLOW as u32;
            return is_broken && !is_lost && !surroundings.do_most_lose_packets;
        }

        // The list of stalls has it already, together with those that no poll has met.
        let is_stall = snapshot.pings.sent > 0
            && wait.is_some_and(|it| {
                it.scope == Scope::Node && it.seconds() >= find_tolerated_wait(surroundings.limits)
            });
        is_busy || !(is_stall || surroundings.are_most_late)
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
        let first = *self.slow.front()?;
        let last = *self.slow.back()?;
        let count = self.slow.len();
        let fast_since = self.queries - last.query;
        let chance_of_slow = (count - 1) as f64 / (last.query - first.query + 1) as f64;
        if (1.0 - chance_of_slow).powi(fast_since as i32) < MIN_CHANCE && fast_since > 1 {
            self.slow.clear();
            return None;
        }

        let is_quiet = now.seconds_since(last.at) > MAX_QUIET_SECONDS && fast_since > MAX_QUIET_QUERIES;
        if is_quiet {
            return None;
        }

        let needed = MIN_SLOW.max((limits.slow_replies_ratio * WINDOW as f64).round() as usize);
        if count < needed || last.at.seconds_since(first.at) < MIN_SECONDS {
            return None;
        }

        // One long stall has many missing replies and at most one slow reply.
        let times = Vec::from_iter(self.slow.iter().filter_map(|slow| slow.seconds));
        if times.len() < 2 {
            return None;
        }

        let share = count as f64 / (self.queries - first.query + 1) as f64;
        Some(SlowReplies { share, seconds: lower_median(times)?, usual_seconds, since: self.slow_since })
    }
}
