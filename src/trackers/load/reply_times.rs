//! Whether a node replies much slower than it usually does.
//!
//! A reply is slow if it exceeds the node's usual time by `slow_reply_seconds`, and takes twice that time. Time in which the exporter
//! itself did not run is not counted, and neither is a lost packet or a measured stall.
//!
//! There are two exceptions. If most nodes are late in the same poll, the exporter's own network may be slow, so only the replies of busy
//! nodes count as slow. And a response time that lasts for an hour becomes the usual one. Neither exception applies if the successful
//! requests fell when the replies became late, and are still low: see `requests::fall`. After a restart, `paths` keeps slow replies from
//! becoming usual at once.
//!
//! Slow replies begin by the polls alone. They end only when the PINGs between the polls are fast, too: see `slow_pings`.
//!
//! A node that has been busy ever since the exporter started has no usual time of its own, and gets the longest one of the other
//! nodes.

use std::time::Duration;

use super::facts::SlowReplies;
use super::paths::NodePath;
use super::slow_pings::{RecentPings, SlowPings, compute_chance_of_fast_run};
use super::stalls::find_tolerated_wait;
use super::surroundings::{EarlierReplies, Surroundings, is_late};
use crate::recent::Recent;
use crate::requests::RequestFall;
use crate::statistics::lower_median;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_view::{Member, measure_response};
use rce_cluster::model::errors::{ErrorCause, QueryError};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::pings::Scope;
use rce_cluster::model::time::MonotonicTime;

/// Slow replies are counted among this many of the most recent queries to a node.
const WINDOW: u64 = 40;
/// Slow replies are reported only if there are at least this many in the window.
const MIN_SLOW: usize = 4;
/// Slow replies are reported only if the first and the last of them are at least this many seconds apart.
const MIN_SECONDS: f64 = 10.0;
/// A node has recovered when its run of fast replies would have less than this probability if it were still slow. For example, if half of
/// its replies were slow, seven fast ones in a row are enough.
const MIN_CHANCE: f64 = 0.01;
/// Seconds without a slow reply after which nothing is reported, until the next slow reply. It is less than the hold of `node_slow`.
const MAX_QUIET_SECONDS: f64 = 40.0;
/// In addition to [`MAX_QUIET_SECONDS`], more than this many queries must pass without a slow reply before nothing is reported.
const MAX_QUIET_QUERIES: u64 = 4;
/// The usual response time is the shortest one in this many recent periods. So a permanently slower network becomes usual within an hour.
const PERIODS: usize = 6;
/// Length of one of the `PERIODS`, in seconds.
const PERIOD_SECONDS: f64 = 600.0;
/// The late replies of a node that is at least this busy are not learned as usual, because they show its load and not the network.
const MAX_USUAL_BUSY: f64 = 0.85;
/// A late reply of a node that is at least this busy counts as slow, even if most other nodes are late, too.
const MIN_BUSY: f64 = 0.5;
/// Number of recent queries that the network must have held up for the link of a node to count as broken. Four in a row are enough, too.
const MIN_LOST: u32 = 14;
/// Number of first queries during which the usual time of a node is limited by that of the other nodes. It takes several, because
/// some nodes may miss the first polls.
const FIRST_QUERIES: u64 = 12;

/// A slow or missing reply.
#[derive(Clone, Copy, Debug)]
struct SlowReply {
    query: u64,
    at: MonotonicTime,
    /// The time of the reply; `None` if the reply was missing.
    seconds: Option<f64>,
    are_most_nodes_late: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct ReplyTimes {
    queries: u64,
    /// One bit for each of the last queries: whether the network has held it up.
    lost: u64,
    /// The start of each period and its shortest time, oldest first.
    shortest: Recent<(MonotonicTime, f64)>,
    slow: Recent<SlowReply>,
    pings: RecentPings,
    /// The result of the last query.
    reported: Option<SlowReplies>,
    /// Since when there have been slow replies in the window.
    slow_since: MonotonicTime,
    /// The number of the last query with a late reply, whether that counted as slow or not.
    last_late_query: u64,
    /// The number of the last replies that were all late.
    late_in_a_row: usize,
    /// Seconds by which the node's usual time may exceed that of the fastest node after a restart; `None` if the node was not known before
    /// the restart.
    inherited_excess: Option<f64>,
}

impl ReplyTimes {
    /// The usual response time; `None` if the node has never replied while it was not busy.
    pub(super) fn usual(&self) -> Option<f64> {
        self.shortest.lowest()
    }

    pub(super) fn summarize(&self) -> EarlierReplies {
        EarlierReplies { usual_seconds: self.usual(), has_lost_packets: self.lost != 0 }
    }

    /// Whether at most one recent reply was slow, and no slow replies are reported.
    pub(super) fn is_calm(&self) -> bool {
        self.slow.len() < 2 && self.reported.is_none()
    }

    /// Adds the query of this poll, and returns the slow replies if they are too many.
    pub(super) fn add_query(
        &mut self,
        member: &Member,
        busy: Option<f64>,
        path: &mut NodePath,
        surroundings: &Surroundings<'_>,
    ) -> Option<SlowReplies> {
        let snapshot = member.snapshot.as_deref()?;
        let at = snapshot.queried_at;
        let is_missing = member.error_cause().is_some_and(ErrorCause::is_missing_reply)
            || matches!(member.query_error(), Some(QueryError::Busy(_)));
        let response = if is_missing { None } else { measure_response(surroundings.view, snapshot) };
        let seconds = response.map(|time| time.as_secs_f64());

        path.follow_role(member.owns_slots());
        self.inherit_usual(at, path, surroundings);
        let holds_usual = do_late_replies_cost_requests(path, surroundings);
        if !is_missing
            && !holds_usual
            && let Some(time) = snapshot.response_time
        {
            self.learn(at, time.as_secs_f64(), busy, surroundings.limits);
        }
        path.held_usual_seconds = if holds_usual { self.usual() } else { None };
        if let Some((usual, fastest)) = self.usual().zip(surroundings.fastest) {
            path.excess_seconds = Some((usual - fastest).max(0.0));
        }

        let usual = self.usual().or(surroundings.usual_of_peers).unwrap_or(0.0);
        let late_seconds = seconds.filter(|seconds| is_late(*seconds, usual, surroundings.limits));
        self.watch_requests(member, at, late_seconds, path, surroundings);
        let fall = if holds_usual { path.late_replies.find_fall() } else { None };

        let is_busy = busy.is_some_and(|share| share >= MIN_BUSY);
        let concerns_node = self.add_wait(snapshot, is_busy, fall.is_some(), surroundings);
        let is_slow = concerns_node && (is_missing || late_seconds.is_some());

        self.queries += 1;
        self.slow.retain(|slow| self.queries - slow.query < WINDOW);
        if self.slow.is_empty() && self.reported.is_none() {
            self.slow_since = at;
        }
        if is_slow {
            let are_most_nodes_late = surroundings.are_most_late;
            self.slow.push_back(SlowReply { query: self.queries, at, seconds, are_most_nodes_late });
        }

        self.add_pings(snapshot, usual, surroundings);
        let of_polls = self.judge(at, usual, fall, surroundings.limits);
        self.reported = of_polls.or_else(|| self.continue_by_pings(snapshot, fall, surroundings.limits));
        self.reported
    }

    /// Adds the PINGs before a query. A late PING counts as fast if the network may have delayed it.
    fn add_pings(&mut self, snapshot: &NodeSnapshot, usual: f64, surroundings: &Surroundings<'_>) {
        let may_be_network = surroundings.are_most_late || snapshot.pings.lost > 0;
        for seconds in snapshot.pings.times.iter().map(Duration::as_secs_f64) {
            let is_slow = !may_be_network && is_late(seconds, usual, surroundings.limits);
            self.pings.add(is_slow.then_some(seconds));
        }
    }

    /// Returns the slow replies that were reported, with the figures of the PINGs, if these show that they go on.
    fn continue_by_pings(
        &self,
        snapshot: &NodeSnapshot,
        fall: Option<RequestFall>,
        limits: &Limits,
    ) -> Option<SlowReplies> {
        let reported = self.reported?;
        if snapshot.pings.times.is_empty() {
            return None;
        }

        let SlowPings { share, seconds } = self.pings.find_slow(limits.slow_replies_ratio)?;
        Some(SlowReplies { share, seconds, fall, ..reported })
    }

    /// After a restart of the exporter or the node, caps the node's usual response time with the facts stored in `path`, so that slow
    /// replies do not become usual at once.
    fn inherit_usual(&mut self, at: MonotonicTime, path: &NodePath, surroundings: &Surroundings<'_>) {
        if self.queries == 0 {
            self.inherited_excess = path.excess_seconds.map(|_| surroundings.largest_excess);
            if let Some(held) = path.held_usual_seconds {
                self.add_time(at, held);
            }
        }

        if self.queries < FIRST_QUERIES
            && let Some((fastest, excess)) = surroundings.fastest.zip(self.inherited_excess)
        {
            self.add_time(at, fastest + excess);
        }
    }

    /// Follows whether the successful requests fall as the replies become late. `late_seconds` is the time of a late reply.
    fn watch_requests(
        &mut self,
        member: &Member,
        at: MonotonicTime,
        late_seconds: Option<f64>,
        path: &mut NodePath,
        surroundings: &Surroundings<'_>,
    ) {
        let requests = surroundings.requests;
        let watch = &mut path.late_replies;

        self.late_in_a_row = if late_seconds.is_some() { self.late_in_a_row + 1 } else { 0 };
        if let Some(seconds) = late_seconds {
            self.last_late_query = self.queries;
            watch.add_sign(seconds, requests.find_usual_rate(member.id), at);
        } else if self.is_calm() && self.queries - self.last_late_query > MAX_QUIET_QUERIES {
            watch.end_sign();
        }

        if watch.has_sign()
            && let Some(successes) = requests.estimate_successes(member.id)
        {
            watch.compare(successes, surroundings.limits.fallen_requests_ratio, at);
        }
    }

    /// Records whether the network has held up this query. Returns whether a late reply to the query counts as a slow reply of the node.
    fn add_wait(
        &mut self,
        snapshot: &NodeSnapshot,
        is_busy: bool,
        costs_requests: bool,
        surroundings: &Surroundings<'_>,
    ) -> bool {
        let wait = snapshot.pings.find_wait(snapshot.queried_at);
        let is_lost = snapshot.pings.was_overtaken(snapshot.queried_at);
        let is_on_link = is_lost || wait.is_some_and(|it| it.scope == Scope::EachConnection && !is_busy);
        self.lost = (self.lost << 1 | u64::from(is_on_link)) % (1 << WINDOW);
        if is_on_link {
            // Several late replies in a row count if the requests have fallen, too. Occasional lost packets would not delay every reply,
            // and a problem on the exporter's own path would not lower the requests.
            if costs_requests && self.late_in_a_row >= MIN_SLOW {
                return true;
            }

            let is_broken =
                self.lost.count_ones() >= MIN_LOST || self.lost.trailing_ones() >= MIN_SLOW as u32;
            return is_broken && !is_lost && !surroundings.do_most_lose_packets;
        }

        // A reply that was late because of a measured stall counts only on a busy node, because it is already reported as a stall.
        let is_stall = snapshot.pings.sent > 0
            && wait.is_some_and(|it| {
                it.scope == Scope::Node && it.seconds() >= find_tolerated_wait(surroundings.limits)
            });
        let may_be_own_path = surroundings.are_most_late && !costs_requests;
        is_busy || !(is_stall || may_be_own_path)
    }

    /// Adds a response time to those that show what is usual. A slow reply is left out if its node is busy, or may be busy.
    fn learn(&mut self, at: MonotonicTime, seconds: f64, busy: Option<f64>, limits: &Limits) {
        let is_first = self.queries == 0;
        let is_fast = !is_late(seconds, self.usual().unwrap_or(0.0), limits);
        if !is_fast && busy.map_or(is_first, |busy| busy >= MAX_USUAL_BUSY) {
            return;
        }
        self.add_time(at, seconds);
    }

    fn add_time(&mut self, at: MonotonicTime, seconds: f64) {
        self.shortest.add_to_period(at, seconds, PERIOD_SECONDS, PERIODS);
    }

    fn judge(
        &mut self,
        now: MonotonicTime,
        usual_seconds: f64,
        fall: Option<RequestFall>,
        limits: &Limits,
    ) -> Option<SlowReplies> {
        let first = *self.slow.front()?;
        let last = *self.slow.back()?;
        let count = self.slow.len();
        let fast_since = self.queries - last.query;
        let earlier = last.query - first.query + 1;
        if compute_chance_of_fast_run(count, earlier as usize, fast_since as usize) < MIN_CHANCE
            && fast_since > 1
        {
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

        // Two late replies must have arrived. That rules out one long stall, which causes many missing replies but at most one late
        // reply.
        let times = Vec::from_iter(self.slow.iter().filter_map(|slow| slow.seconds));
        if times.len() < 2 {
            return None;
        }

        let share = count as f64 / (self.queries - first.query + 1) as f64;
        let shared = self.slow.iter().filter(|slow| slow.are_most_nodes_late).count();
        Some(SlowReplies {
            share,
            seconds: lower_median(times)?,
            usual_seconds,
            since: self.slow_since,
            fall,
            are_most_nodes_late: 2 * shared > count,
        })
    }
}

/// Whether applications suffer from the late replies of a node. If most nodes are late, the requests must have fallen on most nodes,
/// because a fall on a single shard may only mean that a job has ended.
fn do_late_replies_cost_requests(path: &NodePath, surroundings: &Surroundings<'_>) -> bool {
    if surroundings.are_most_late {
        return surroundings.do_most_lose_requests;
    }
    path.late_replies.find_fall().is_some()
}
