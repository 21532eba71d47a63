//! Finds stalls and their causes.
//!
//! INFO commandstats has the calls and the time of each command. If the new calls of a command took `node_response_seconds` on average,
//! one of them blocked the node. A slow call among many fast ones shows only together with a late reply, or in the slow log.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::background_flush::has_run_in_background;
use super::busy_time::{Calls, CommandReading, Counter};
use super::facts::{NodeLoad, TimeUse};
use crate::counters::Span;
use crate::model::check_limits::Limits;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::event_log::Event;
use crate::model::event_log::stall::{Stall, StallCause};
use crate::model::node_snapshot::NodeSnapshot;
use crate::model::time::MonotonicTime;

/// Seconds in which further stalls of a node with the same cause are no new event, unless they are twice as long.
const EVENT_INTERVAL: f64 = 60.0;
/// Number of stalls that are kept of one node.
const MAX_PER_NODE: usize = 8;
/// By how much the time of an entry of the slow log may be off.
const SLOW_LOG_PRECISION: Duration = Duration::from_secs(2);

/// How long the exporter has waited for a node since its last reply to INFO commandstats.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Wait {
    /// The first of the queries in a row without a reply.
    since: Option<MonotonicTime>,
    /// The longest wait, if it was too long, and its end.
    longest: Option<(f64, MonotonicTime)>,
    /// Whether the counters of the server show that it was blocked.
    is_confirmed: bool,
}

impl Wait {
    pub(super) fn add_query(
        &mut self,
        view: &ClusterView,
        snapshot: &NodeSnapshot,
        is_confirmed: bool,
        limits: &Limits,
    ) {
        self.is_confirmed |= is_confirmed;
        let since = *self.since.get_or_insert(snapshot.queried_at);
        let Some(response) = view.measure_response(snapshot).filter(|_| snapshot.info.is_ok()) else {
            return;
        };
        self.since = None;
        let end = snapshot.queried_at.plus(response);
        let seconds = end.seconds_since(since);
        if seconds > self.longest.map_or(limits.node_response_seconds, |(longest, _)| longest) {
            self.longest = Some((seconds, end));
        }
    }
}

/// The longest stall between two readings. `earlier_use` is the time use before them.
pub(super) fn find_stall(
    member: &Member,
    now: &CommandReading,
    (span, last): (Span, &CommandReading),
    earlier_use: Option<&TimeUse>,
    wait: Wait,
    limits: &Limits,
) -> Option<Stall> {
    let limit = limits.node_response_seconds;
    let waited = wait.longest.map(|(seconds, _)| seconds);
    let growth = |counter| now.counters.growth_since(&last.counters, counter, span);
    let mut causes = Vec::new();
    for calls in now.list_calls_since(last, span) {
        let seconds = measure_blocking(&calls, earlier_use, span.seconds, waited, limit);
        // The command inside a script says more than the script.
        let weight = if calls.name.is_script() { 0.5 } else { 1.0 };
        causes.extend(
            seconds.map(|seconds| (seconds * weight, seconds, StallCause::Command((**calls.name).into()))),
        );
    }
    if growth(Counter::Forks) > 0.0 && now.fork_seconds >= limit {
        // BGSAVE and PSYNC have the fork in their own time.
        causes.push((now.fork_seconds * 2.0, now.fork_seconds, StallCause::Fork));
    }
    // Removing many small keys takes its time in slices, and blocks nobody for long.
    let expiry = growth(Counter::ExpiryMillis) / 1e3;
    let expired = growth(Counter::ExpiredKeys);
    if expiry >= limit
        && ((1.0..=expiry / limit).contains(&expired) || waited.is_some_and(|waited| expiry >= waited / 2.0))
    {
        causes.push((expiry, expiry, StallCause::Expiry));
    }
    let (seconds, cause) = match causes.into_iter().max_by(|one, other| one.0.total_cmp(&other.0)) {
        Some((_, seconds, cause)) => (seconds, cause),
        None => (waited.filter(|_| wait.is_confirmed)?, StallCause::Unknown),
    };
    let before = wait.longest.map_or(now.reading.at, |(_, end)| end);
    Some(Stall {
        node: member.id,
        label: Arc::clone(&member.label),
        cause,
        seconds,
        after: last.reading.at,
        before,
    })
}

/// For how long a command has blocked its node within `passed` seconds; `None` if nothing shows that it reached the `limit`.
fn measure_blocking(
    calls: &Calls<'_>,
    earlier_use: Option<&TimeUse>,
    passed: f64,
    waited: Option<f64>,
    limit: f64,
) -> Option<f64> {
    let average = calls.seconds / calls.count;
    // The time of a module's command can be that of its own threads.
    if average >= limit && (waited.is_some() || !calls.name.contains('.')) {
        return Some(average);
    }
    let waited = waited?;
    let earlier = earlier_use.and_then(|time| time.find_command(calls.name));
    let excess = calls.seconds - earlier.map_or(0.0, |it| it.seconds_per_call() * calls.count).min(passed);
    // Without an earlier measurement, the excess can be the sum of many fast calls.
    (excess >= limit.max(waited / 2.0)).then(|| if earlier.is_some() { excess } else { excess.min(waited) })
}

/// The stalls of the last `stall_recent_seconds`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct RecentStalls {
    /// Oldest first.
    pub(crate) all: Vec<Stall>,
    /// New events, until they are taken.
    #[serde(skip)]
    pub(crate) events: Vec<Event>,
    /// The stalls of the events within [`EVENT_INTERVAL`].
    #[serde(skip)]
    logged: Vec<Stall>,
}

impl RecentStalls {
    pub(super) fn forget_old(&mut self, view: &ClusterView, limits: &Limits) {
        let age = |stall: &Stall| view.polled_at.seconds_since(stall.before);
        self.all
            .retain(|stall| age(stall) < limits.stall_recent_seconds && view.member(stall.node).is_some());
        self.logged.retain(|stall| age(stall) < EVENT_INTERVAL);
    }

    /// Adds a stall. It replaces those of its node with the same cause, unless they were twice as long.
    pub(super) fn add(&mut self, stall: Stall) {
        let is_alike = |other: &Stall| other.node == stall.node && other.cause == stall.cause;
        if !self.logged.iter().any(|other| is_alike(other) && other.seconds * 2.0 > stall.seconds) {
            self.logged.push(stall.clone());
            self.events.push(Event::NodeStalled(stall.clone()));
        }
        self.all.retain(|other| !is_alike(other) || other.seconds >= stall.seconds * 2.0);
        let mut of_node = self.all.iter().enumerate().filter(|(_, other)| other.node == stall.node);
        if let Some((oldest, _)) = of_node.next().filter(|_| of_node.count() + 1 >= MAX_PER_NODE) {
            self.all.remove(oldest);
        }
        self.all.push(stall);
    }

    /// The recent stalls in the slow log of a node that are not known yet, oldest first.
    pub(super) fn find_in_slow_log(
        &self,
        view: &ClusterView,
        member: &Member,
        load: &NodeLoad,
        limits: &Limits,
    ) -> Vec<Stall> {
        let (Some(Ok(entries)), Some(snapshot)) = (&load.slow_log, member.snapshot_with_info()) else {
            return Vec::new();
        };
        let mut stalls = Vec::new();
        for entry in entries.iter().rev().filter(|entry| entry.seconds >= limits.node_response_seconds) {
            let Some(name) = entry.name.clone().filter(|name| &**name != "exec") else { continue };
            let age = snapshot.server_time(view.wall_clock).seconds_since(entry.ended_at).max(0.0);
            if age + entry.seconds >= limits.stall_recent_seconds
                || has_run_in_background(snapshot, &name, entry.seconds)
            {
                continue;
            }
            let before = view.polled_at.minus(Duration::from_secs_f64(age));
            let cause = StallCause::Command(name);
            let is_known = |known: &Stall| {
                let is_later = known.before.plus(SLOW_LOG_PRECISION) >= before;
                let is_same_time = is_later && known.after <= before.plus(SLOW_LOG_PRECISION);
                known.node == member.id
                    && ((is_same_time && known.cause != StallCause::Unknown)
                        || (is_later && known.cause == cause))
            };
            if !self.all.iter().any(is_known) {
                let after = before.minus(Duration::from_secs_f64(entry.seconds));
                let label = Arc::clone(&member.label);
                stalls.push(Stall { node: member.id, label, cause, seconds: entry.seconds, after, before });
            }
        }
        stalls
    }
}
