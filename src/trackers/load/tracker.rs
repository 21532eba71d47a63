//! Measures how busy each node is, with what, and how fast it replies. Reported by `shard_overloaded`, `node_saturated`,
//! `node_slow` and `node_stalled`.
//!
//! For each node, a poll adds the waits for its replies, and then its counters. Together they show the stalls and their causes. The reply
//! times then show whether the node is slow, and the slow log names the commands behind a stall or a high load.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::busy_time::{BusyReading, CommandReading};
use super::delays::DelayTracker;
use super::facts::{NodeLoad, TimeUse};
use super::link_delays::LinkDelays;
use super::packet_loss::LossTracker;
use super::paths::NodePath;
use super::reply_times::ReplyTimes;
use super::saturation::{find_busy_limit, is_saturated};
use super::slow_log::SlowLogTracker;
use super::stall_causes::{FoundStall, Period};
use super::stalls::{RecentStalls, find_shortest_stall};
use super::surroundings::{EarlierReplies, Surroundings};
use super::sync_times::SyncTimes;
use super::time_use::measure_time_use;
use super::waits::Waits;
use crate::counters::{Continuity, Readings, Span, Window};
use crate::per_node::PerNode;
use crate::replication::FullSyncs;
use crate::requests::RequestTracker;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::clock_offset::ClockOffset;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member, are_all_silent};
use rce_cluster::model::event_log::stall::{Stall, StallCause};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::pings::Scope;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::slow_log::SlowLog;

/// The window over which the load is measured. It is slightly less than 15 seconds, because polls start a little early or late.
const WINDOW: Window = Window { seconds: 14.7, spacing: 3.0 };
/// The load is computed only from readings that are at least this many seconds apart.
const MIN_SECONDS: f64 = 0.9;
/// Seconds between two updates of a node's usual time use.
const USUAL_INTERVAL: f64 = 300.0;
/// Time between two readings of the slow log of a node that stays saturated or slow.
const SLOW_LOG_INTERVAL: Duration = Duration::from_secs(30);

/// Tracks the load of all nodes. Only the long stalls and the facts about the network paths are saved in the state file.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct LoadTracker {
    pub(crate) stalls: RecentStalls,
    #[serde(default)]
    paths: PerNode<NodePath>,
    #[serde(skip)]
    processes: PerNode<Box<ProcessLoad>>,
    /// Whether the last reply of any node to SLOWLOG GET was a refusal.
    #[serde(skip)]
    is_slow_log_refused: bool,
}

impl LoadTracker {
    /// Adds a view, and returns the load of each member, by its index. `clocks` has the same order. `requests` must still have the
    /// state of the previous poll.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        clocks: &[Option<ClockOffset>],
        full_syncs: &[FullSyncs],
        requests: &RequestTracker,
        limits: &Limits,
    ) -> Vec<NodeLoad> {
        self.processes.forget_departed(view);
        self.paths.forget_departed(view);
        self.stalls.forget_old(view, limits);

        let replies = view.members.iter().map(|member| {
            self.processes.get(&member.id).map_or_else(EarlierReplies::default, |it| it.replies.summarize())
        });
        let surroundings = Surroundings::new(view, replies, &self.paths, requests, limits);
        // If no node replies, the exporter's own network may be the cause, so the poll does not count towards slow replies.
        let is_blind = are_all_silent(view);

        let mut loads = Vec::with_capacity(view.members.len());
        for (member, clock) in view.members.iter().zip(clocks) {
            let process = self.processes.entry(member.id).or_default();
            let Some(snapshot) = member.snapshot.as_deref() else {
                process.waits = Waits::default();
                loads.push(NodeLoad::default());
                continue;
            };

            process.follow_restart(snapshot);
            process.add_waits(view, member, snapshot, *clock, limits);
            process.syncs.update(view, member, full_syncs);

            process.load.forget_old_stalls(view.polled_at, limits);
            for mut stall in process.add_counters(member, snapshot, limits) {
                process.record_stall(&mut stall, limits);
                self.stalls.add(stall, limits);
            }

            if !is_blind {
                let path = self.paths.entry(member.id).or_default();
                process.add_reply_time(member, path, &surroundings);
                process.update_saturation(snapshot.queried_at, limits);
            }

            process.slow_log.update(view, snapshot, self.is_slow_log_refused, &mut process.load);
            if process.has_new_slow_log {
                process.has_new_slow_log = false;
                self.stalls.add_slow_log(view, member, &mut process.load, limits);
            }

            process.load.delays = process.delays.add_query(snapshot, &process.load, limits);
            loads.push(process.finish_poll(member));
        }
        loads
    }

    /// Adds a slow log that was read between two polls. The next poll evaluates it.
    pub(crate) fn add_slow_log(&mut self, node: NodeId, log: SlowLog) {
        if !matches!(log, Err(ReadFailure::Failed | ReadFailure::NoRoom)) {
            self.is_slow_log_refused = log.is_err();
        }

        if let Some(process) = self.processes.get_mut(&node) {
            process.slow_log.add_reading(&log);
            process.load.slow_log = Some(log);
            process.has_new_slow_log = true;
        }
    }
}

/// What is remembered about the load of one node. Most of it begins again when the node restarts.
#[derive(Clone, Debug, Default)]
struct ProcessLoad {
    readings: Readings<BusyReading>,
    command_readings: Readings<CommandReading>,
    /// The measurement that becomes the usual time use after [`USUAL_INTERVAL`], and its time.
    next_usual: Option<(Arc<TimeUse>, MonotonicTime)>,
    replies: ReplyTimes,
    waits: Waits,
    link: LinkDelays,
    loss: LossTracker,
    delays: DelayTracker,
    syncs: SyncTimes,
    /// The last time use without a stall in it.
    calm_use: Option<Arc<TimeUse>>,
    slow_log: SlowLogTracker,
    /// When the slow log is read again if the node stays saturated or slow.
    slow_log_due_at: MonotonicTime,
    /// Whether a slow log has arrived since the last poll.
    has_new_slow_log: bool,
    /// The results so far, of which each poll returns a copy.
    load: NodeLoad,
}

impl ProcessLoad {
    /// Forgets the load after a restart of the node. The load is also forgotten while the node loads its data, which keeps a thread busy by
    /// design.
    fn follow_restart(&mut self, snapshot: &NodeSnapshot) {
        let is_restarted = snapshot.info.is_ok() && self.readings.follow(snapshot) == Continuity::Restarted;
        if is_restarted || snapshot.is_loading() {
            let old = std::mem::take(self);
            self.load.stall_totals = old.load.stall_totals;
            self.slow_log = old.slow_log;
            self.syncs = old.syncs;
            self.readings = old.readings;
            self.readings.clear();
        }

        if is_restarted {
            self.slow_log.follow_restart();
        }
    }

    /// Adds how long the exporter has waited for the node since the last poll, and what the network has lost and delayed.
    fn add_waits(
        &mut self,
        view: &ClusterView,
        member: &Member,
        snapshot: &NodeSnapshot,
        clock: Option<ClockOffset>,
        limits: &Limits,
    ) {
        let usual = Duration::from_secs_f64(self.load.usual_response.unwrap_or(0.0));

        self.load.packet_loss = self.loss.add_query(snapshot);
        self.link.add_query(snapshot, usual, limits);
        self.load.link_delays = Arc::clone(&self.link.recent);

        self.waits.is_path_lossy = self.loss.is_lossy();
        self.waits.add_query(view, snapshot, clock, usual, member, limits);
    }

    /// Adds the counters in a reply, and returns the stalls that they show.
    fn add_counters(&mut self, member: &Member, snapshot: &NodeSnapshot, limits: &Limits) -> Vec<Stall> {
        if snapshot.is_loading() {
            return Vec::new();
        }
        let Some(reading) = BusyReading::from_snapshot(snapshot) else { return Vec::new() };
        self.update_busy_share(snapshot, reading);

        // The cause of a stall shows only in the statistics of the commands, and only in two replies that can be compared.
        self.command_readings.follow(snapshot);
        if snapshot.command_counts.is_none() {
            return self.take_unexplained_stalls(member);
        }

        let Some(now) = CommandReading::from_snapshot(snapshot, reading) else { return Vec::new() };
        self.load.stall_totals.get_or_insert_default();
        let step = self.command_readings.add(snapshot, reading.at, now.clone(), WINDOW);
        self.update_time_use(&now);

        let Some((span, last)) = step.filter(|(span, _)| !span.was_reset) else {
            self.load.needs_slow_log = now.has_slow_command(limits.node_response_seconds);
            return self.take_unexplained_stalls(member);
        };

        let waits = std::mem::take(&mut self.waits.decided);
        let period = Period {
            now: &now,
            last: &last,
            span,
            calm: self.calm_use.as_deref(),
            has_aof: !waits.is_empty() && snapshot.unsigned("aof_enabled") == Some(1),
            shortest: find_shortest_stall(limits),
            shortest_alone: limits.node_response_seconds,
        };
        let stalls = describe_stalls(member, &period, period.find_stalls(&waits));
        self.update_calm_use(&stalls, &now, &last, span);
        stalls
    }

    /// Measures for which share of [`WINDOW`] the main thread was busy.
    fn update_busy_share(&mut self, snapshot: &NodeSnapshot, reading: BusyReading) {
        self.readings.add(snapshot, reading.at, reading, WINDOW);
        let first = self.readings.since_first().filter(|(span, _)| span.seconds >= MIN_SECONDS);
        self.load.busy = first.and_then(|(span, first)| reading.measure_busy_since(first, span));
    }

    /// Turns the waits in which the server was blocked into stalls with an unknown cause. It is used where no counters can show the
    /// cause.
    fn take_unexplained_stalls(&mut self, member: &Member) -> Vec<Stall> {
        let mut stalls = Vec::new();
        for wait in self.waits.decided.drain(..).filter(|wait| wait.scope == Scope::Node) {
            stalls.push(Stall {
                node: member.id,
                label: Arc::clone(&member.label),
                cause: StallCause::Unknown,
                seconds: wait.seconds(),
                after: wait.start,
                before: wait.end,
                lacked_cpu: false,
            });
        }
        stalls
    }

    /// Measures what the main thread has spent its time on within [`WINDOW`].
    fn update_time_use(&mut self, now: &CommandReading) {
        if let Some((span, first)) = self.command_readings.since_first()
            && span.seconds >= MIN_SECONDS
        {
            self.load.time_use = Some(Arc::new(measure_time_use(now, first, span)));
        }

        // On a server that reports only CPU time, the busy share misses the time spent waiting for a processor. The time of commands
        // includes that waiting, so the higher of the two counts.
        if let (Some(busy), Some(time)) = (&mut self.load.busy, &self.load.time_use)
            && now.reading.has_only_cpu_time()
        {
            busy.share = busy.share.max(time.total()).min(1.0);
        }
    }

    /// Updates `calm_use`, the time use with which stalls are compared. It is that of the whole window if the window has no stall, or
    /// else that of the last `span` if that span has none.
    fn update_calm_use(
        &mut self,
        new_stalls: &[Stall],
        now: &CommandReading,
        last: &CommandReading,
        span: Span,
    ) {
        let last_stall = new_stalls.last().or(self.load.stalls.last());
        let window_start = self.command_readings.since_first().map(|(_, first)| first.reading.at);
        let is_window_calm =
            last_stall.is_none_or(|stall| window_start.is_some_and(|start| stall.before <= start));

        if is_window_calm {
            self.calm_use.clone_from(&self.load.time_use);
        } else if new_stalls.is_empty() && span.seconds >= MIN_SECONDS {
            self.calm_use = Some(Arc::new(measure_time_use(now, last, span)));
        }
    }

    /// Counts a stall, and requests the slow log if that may name its command. An unexplained stall that began during a full sync gets that
    /// sync as its cause.
    fn record_stall(&mut self, stall: &mut Stall, limits: &Limits) {
        if stall.cause == StallCause::Unknown && self.syncs.contains_start(stall) {
            stall.cause = StallCause::FullSync;
        }
        self.load.count_stall(stall);

        let is_long = stall.seconds >= limits.node_response_seconds;
        if is_long || stall.command().is_some() {
            self.load.needs_slow_log = true;
        }
    }

    /// Adds the time that the node's reply took, and decides whether its replies are slow.
    fn add_reply_time(&mut self, member: &Member, path: &mut NodePath, surroundings: &Surroundings<'_>) {
        let busy_share = self.load.busy.map(|busy| busy.share);
        self.load.slow_replies = self.replies.add_query(member, busy_share, path, surroundings);
        self.load.usual_response = self.replies.usual();
    }

    /// Decides whether the node is saturated. Requests its slow log while it is saturated or slow, and otherwise updates its usual time
    /// use.
    fn update_saturation(&mut self, now: MonotonicTime, limits: &Limits) {
        let busy_limit = find_busy_limit(&self.load, limits);
        self.load.is_saturated = is_saturated(&self.load, busy_limit);

        let is_saturated_or_slow = self.load.is_saturated || self.load.slow_replies.is_some();
        if !is_saturated_or_slow {
            self.update_usual_use(now, busy_limit);
        } else if self.slow_log_due_at <= now {
            self.slow_log_due_at = now.plus(SLOW_LOG_INTERVAL);
            self.load.needs_slow_log = true;
        }
    }

    /// Takes a calm time use once in each [`USUAL_INTERVAL`]. It becomes the usual one only when the next is taken, so that the usual time
    /// use is from before a problem. Only the first one counts at once.
    fn update_usual_use(&mut self, now: MonotonicTime, busy_limit: f64) {
        let is_due = self.next_usual.as_ref().is_none_or(|(_, at)| now.seconds_since(*at) >= USUAL_INTERVAL);
        if !is_due {
            return;
        }

        let Some(time_use) = self.load.time_use.clone() else { return };
        let is_calm = time_use.total() < busy_limit && self.replies.is_calm();
        if !is_calm {
            return;
        }

        let older = self.next_usual.replace((Arc::clone(&time_use), now));
        self.load.usual_time_use = Some(older.map_or(time_use, |(older, _)| older));
    }

    /// Returns the load in this poll, and forgets what is reported only once. Without a reply to INFO, only the lost packets and the delays
    /// are known.
    fn finish_poll(&mut self, member: &Member) -> NodeLoad {
        let load = if member.info().is_some() {
            self.load.clone()
        } else {
            NodeLoad { packet_loss: self.load.packet_loss, delays: self.load.delays, ..NodeLoad::default() }
        };

        self.load.needs_slow_log = false;
        self.load.new_stalls.clear();
        load
    }
}

/// Completes the stalls of a period with their node, and with whether the node lacked a CPU.
fn describe_stalls(member: &Member, period: &Period<'_>, found: Vec<FoundStall>) -> Vec<Stall> {
    let with_cause = found.iter().filter(|stall| stall.cause != StallCause::Unknown);
    let explained_seconds = with_cause.map(|stall| stall.seconds).sum();

    let mut stalls = Vec::new();
    for FoundStall { cause, seconds, latest_end } in found {
        let lacked_cpu = period.has_lacked_cpu(&cause, explained_seconds);
        stalls.push(Stall {
            node: member.id,
            label: Arc::clone(&member.label),
            cause,
            seconds,
            after: period.last.reading.at,
            before: latest_end,
            lacked_cpu,
        });
    }
    stalls
}
