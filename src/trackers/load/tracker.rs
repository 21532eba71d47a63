//! Measures how busy each node is, with what, and how fast it replies. Reported by `shard_overloaded`, `node_saturated`,
//! `node_slow` and `node_stalled`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::busy_time::{CommandReading, Reading};
use super::facts::{NodeLoad, TimeUse};
use super::reply_times::{ReplyTimes, Surroundings};
use super::saturation::{find_busy_limit, is_saturated};
use super::stalls::{RecentStalls, Wait, find_stall};
use super::time_use::measure_time_use;
use crate::counters::{Continuity, Readings, Window};
use crate::model::check_limits::Limits;
use crate::model::clock_offset::ClockOffset;
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::event_log::stall::Stall;
use crate::model::node_snapshot::NodeSnapshot;
use crate::model::time::MonotonicTime;
use crate::parse::slow_log::SlowLog;

/// The load is measured over 15 seconds. Polls start a little early or late.
const WINDOW: Window = Window { seconds: 14.7, spacing: 3.0 };
/// Shortest time that shows a load, in seconds.
const MIN_SECONDS: f64 = 0.9;
/// Seconds after which another measurement becomes the usual one.
const USUAL_INTERVAL: f64 = 300.0;
/// Time between two readings of the slow log of a node that stays saturated or slow.
const SLOW_LOG_INTERVAL: Duration = Duration::from_secs(30);

/// One process of a node.
#[derive(Clone, Debug, Default)]
struct Process {
    readings: Readings<Reading>,
    command_readings: Readings<CommandReading>,
    /// The next usual time use, and when it was measured.
    next_usual: Option<(Arc<TimeUse>, MonotonicTime)>,
    replies: ReplyTimes,
    wait: Wait,
    slow_log_due_at: MonotonicTime,
    has_new_slow_log: bool,
    load: NodeLoad,
}

/// The load of all nodes. Only stalls are stored: reply times depend on where this process runs.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct LoadTracker {
    pub(crate) stalls: RecentStalls,
    #[serde(skip)]
    processes: BTreeMap<NodeId, Box<Process>>,
}

impl LoadTracker {
    /// Adds a view, and returns the load of each member, by its index. `clocks` has the same order. The counters of the `blocked`
    /// nodes confirm that their last late reply was no delay on the exporter's path.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        clocks: &[Option<ClockOffset>],
        blocked: &BTreeSet<NodeId>,
        limits: &Limits,
    ) -> Vec<NodeLoad> {
        self.processes.retain(|id, _| view.member(*id).is_some());
        self.stalls.forget_old(view, limits);
        let usual_times = view.members.iter().map(|member| self.processes.get(&member.id)?.replies.usual());
        let surroundings = Surroundings::new(view, usual_times, limits);
        // If no node replies, the exporter may have waited only for its own network.
        let is_blind = view.are_all_silent();
        let mut loads = Vec::with_capacity(view.members.len());
        for (member, clock) in view.members.iter().zip(clocks) {
            let process = self.processes.entry(member.id).or_default();
            let Some(snapshot) = member.snapshot.as_deref().filter(|_| !is_blind) else {
                process.wait = Wait::default();
                loads.push(NodeLoad::default());
                continue;
            };
            process.follow_restart(snapshot);
            process.wait.add_query(view, snapshot, blocked.contains(&member.id), limits);
            let mut stalls = process.add_counters(member, snapshot, limits);
            let busy = process.load.busy.map(|busy| busy.share);
            process.load.slow_replies = process.replies.add_query(member, *clock, busy, &surroundings);
            process.judge(snapshot.queried_at, limits);
            process.load.needs_slow_log |= !stalls.is_empty();
            if std::mem::take(&mut process.has_new_slow_log) {
                stalls.extend(self.stalls.find_in_slow_log(view, member, &process.load, limits));
            }
            stalls.into_iter().for_each(|stall| self.stalls.add(stall));
            loads.push(if member.info().is_some() { process.load.clone() } else { NodeLoad::default() });
            process.load.needs_slow_log = false;
        }
        loads
    }

    /// Stores the slow log of a node, for the next polls.
    pub(crate) fn add_slow_log(&mut self, node: NodeId, log: SlowLog) {
        if let Some(process) = self.processes.get_mut(&node) {
            process.load.slow_log = Some(log);
            process.has_new_slow_log = true;
        }
    }
}

impl Process {
    /// Forgets what another process has done. Loading data keeps a thread busy by design, so that time is forgotten, too.
    fn follow_restart(&mut self, snapshot: &NodeSnapshot) {
        if snapshot.is_loading()
            || (snapshot.info.is_ok() && self.readings.follow(snapshot) == Continuity::Restarted)
        {
            *self = Self::default();
        }
    }

    /// Adds the counters in a reply, and returns the stalls that they show.
    fn add_counters(&mut self, member: &Member, snapshot: &NodeSnapshot, limits: &Limits) -> Vec<Stall> {
        let Some(reading) = Reading::from_snapshot(snapshot).filter(|_| !snapshot.is_loading()) else {
            return Vec::new();
        };
        self.readings.add(snapshot, reading.at, reading, WINDOW);
        let first = self.readings.since_first().filter(|(span, _)| span.seconds >= MIN_SECONDS);
        self.load.busy = first.and_then(|(span, first)| reading.measure_busy_since(first, span));
        self.command_readings.follow(snapshot);
        let Some(now) = CommandReading::from_snapshot(snapshot, reading) else { return Vec::new() };
        let earlier_use = self.load.time_use.clone();
        let step = self.command_readings.add(snapshot, reading.at, now.clone(), WINDOW);
        if let Some((span, first)) =
            self.command_readings.since_first().filter(|(span, _)| span.seconds >= MIN_SECONDS)
        {
            self.load.time_use = Some(Arc::new(measure_time_use(&now, first, span)));
        }
        // Where only CPU time is reported, the time of commands also shows the waiting for a processor.
        if let (Some(busy), Some(time)) = (&mut self.load.busy, &self.load.time_use)
            && reading.has_only_cpu_time()
        {
            busy.share = busy.share.max(time.total()).min(1.0);
        }
        let wait = std::mem::take(&mut self.wait);
        let Some((span, last)) = step.filter(|(span, _)| !span.was_reset) else {
            self.load.needs_slow_log = now.has_slow_command(limits.node_response_seconds);
            return Vec::new();
        };
        Vec::from_iter(find_stall(member, &now, (span, &last), earlier_use.as_deref(), wait, limits))
    }

    /// Decides whether the node is saturated, and what is usual for it.
    fn judge(&mut self, now: MonotonicTime, limits: &Limits) {
        let load = &mut self.load;
        let limit = find_busy_limit(load, limits);
        load.is_saturated = is_saturated(load, limit);
        if load.is_saturated || load.slow_replies.is_some() {
            if self.slow_log_due_at <= now {
                self.slow_log_due_at = now.plus(SLOW_LOG_INTERVAL);
                load.needs_slow_log = true;
            }
            return;
        }
        let is_due = self.next_usual.as_ref().is_none_or(|(_, at)| now.seconds_since(*at) >= USUAL_INTERVAL);
        let time_use = load.time_use.clone().filter(|time| time.total() < limit && self.replies.is_calm());
        if is_due && let Some(time_use) = time_use {
            let older = self.next_usual.replace((Arc::clone(&time_use), now));
            load.usual_time_use = Some(older.map_or(time_use, |(older, _)| older));
        }
    }
}
