//! Decides when the slow log of a node is read for new entries, and counts them.
//!
//! Servers number the entries in sequence, also across `SLOWLOG RESET`. So the id of the newest entry shows how many slow commands
//! there were, even if the log is full.

use super::facts::NodeLoad;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::{MonotonicTime, WallClock};
use rce_cluster::parse::slow_log::{SlowCommand, SlowLogFailure};

/// Seconds between two readings of a full log that has a recent entry. New entries do not change the length of a full log.
const ACTIVE_INTERVAL: f64 = 14.5;
/// Seconds between two readings of a full log whose entries are old.
const FULL_INTERVAL: f64 = 60.0;
/// Seconds between two readings of a log that is not full and keeps its length.
const QUIET_INTERVAL: f64 = 300.0;
/// The default of `slowlog-max-len`.
const DEFAULT_LENGTH: u64 = 128;

/// What the slow log of a process has shown so far.
#[derive(Clone, Copy, Debug, Default)]
enum LogPosition {
    #[default]
    NeverSeen,
    /// The log was empty, perhaps after a reset, so the id of its next entry is unknown.
    Empty,
    NextId(u64),
}

/// What the nodes of a cluster have replied to SLOWLOG GET. A node logs each refusal, so only one node is tried.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Permission {
    #[default]
    NeverTried,
    Requested,
    Granted,
    Refused,
}

impl Permission {
    pub(super) fn add_result(&mut self, failure: Option<SlowLogFailure>) {
        *self = match failure {
            None => Self::Granted,
            Some(SlowLogFailure::Failed) if *self == Self::Requested => Self::NeverTried,
            Some(SlowLogFailure::Failed) => *self,
            Some(SlowLogFailure::Denied | SlowLogFailure::Unsupported) => Self::Refused,
        };
    }
}

/// A poll in which a slow log was due to be read.
#[derive(Clone, Copy, Debug)]
struct DuePoll {
    at: MonotonicTime,
    log_length: u64,
}

/// The slow log of one node.
#[derive(Clone, Debug, Default)]
pub(super) struct SlowLogTracker {
    position: LogPosition,
    total: u64,
    /// Whether the log was requested and has not arrived. A poll reads only some logs of a large cluster.
    is_awaited: bool,
    last_due: Option<DuePoll>,
}

impl SlowLogTracker {
    /// A new process numbers its entries from 0.
    pub(super) fn follow_restart(&mut self) {
        if self.last_due.is_some() {
            self.last_due = None;
            self.position = LogPosition::NextId(0);
        }
    }

    /// Adds the newest entries, newest first.
    pub(super) fn add_entries(&mut self, entries: &[SlowCommand]) {
        self.is_awaited = false;

        let Some(next) = entries.first().map(|newest| newest.id.saturating_add(1)) else { return };
        let new = match self.position {
            LogPosition::NeverSeen => 0,
            LogPosition::NextId(known) => next.saturating_sub(known),
            LogPosition::Empty => self.last_due.map_or(0, |due| due.log_length).max(entries.len() as u64),
        };

        self.position = LogPosition::NextId(next);
        self.total = self.total.saturating_add(new);
    }

    /// Sets the number of slow commands, and has the log read if it may have new entries.
    pub(super) fn update(
        &mut self,
        snapshot: &NodeSnapshot,
        clock: WallClock,
        cluster_permission: &mut Permission,
        load: &mut NodeLoad,
    ) {
        let Ok(length) = snapshot.slowlog_length else { return };
        if length == 0 && matches!(self.position, LogPosition::NeverSeen) {
            self.position =
                if has_never_dropped_entries(snapshot) { LogPosition::NextId(0) } else { LogPosition::Empty };
        }

        let permission = find_node_permission(snapshot, load, *cluster_permission);
        let is_counted =
            permission != Permission::Refused && !matches!(self.position, LogPosition::NeverSeen);
        load.slow_commands = is_counted.then_some(self.total);
        load.needs_slow_log |= self.is_awaited;

        if matches!(permission, Permission::Refused | Permission::Requested) {
            return;
        }
        if !self.is_due(snapshot, length, clock, load) {
            return;
        }

        self.last_due = Some(DuePoll { at: snapshot.queried_at, log_length: length });
        self.is_awaited = length > 0 || load.slow_log.is_some();
        load.needs_slow_log |= self.is_awaited;
        if load.needs_slow_log && permission == Permission::NeverTried {
            *cluster_permission = Permission::Requested;
        }
    }

    /// Whether the log, which now has `length` entries, may have changed since it was last due.
    fn is_due(&self, snapshot: &NodeSnapshot, length: u64, clock: WallClock, load: &NodeLoad) -> bool {
        let Some(last) = self.last_due else { return true };
        if length != last.log_length {
            return true;
        }
        if length == 0 {
            return false;
        }

        snapshot.queried_at.seconds_since(last.at) >= choose_interval(snapshot, length, clock, load)
    }
}

/// Whether one node allows SLOWLOG GET. If its own replies do not show that, it is taken to be like the rest of the cluster.
fn find_node_permission(snapshot: &NodeSnapshot, load: &NodeLoad, of_cluster: Permission) -> Permission {
    match load.slow_log {
        Some(Ok(_)) => Permission::Granted,
        Some(Err(SlowLogFailure::Denied | SlowLogFailure::Unsupported)) => Permission::Refused,
        // A user with one right of administrators probably has the others, too.
        _ if snapshot.user_names.is_ok() => Permission::Granted,
        _ => of_cluster,
    }
}

/// The seconds between two readings of a log whose length stays the same.
fn choose_interval(snapshot: &NodeSnapshot, length: u64, clock: WallClock, load: &NodeLoad) -> f64 {
    let max_length = snapshot.setting("slowlog-max-len").and_then(|it| it.parse().ok());
    if length < max_length.unwrap_or(DEFAULT_LENGTH) {
        return QUIET_INTERVAL;
    }

    let newest = load.slow_log.as_ref().and_then(|log| log.as_ref().ok()?.first());
    let is_old =
        newest.is_some_and(|it| snapshot.server_time(clock).seconds_since(it.ended_at) > QUIET_INTERVAL);
    if is_old { FULL_INTERVAL } else { ACTIVE_INTERVAL }
}

/// Whether the counts by command show that nobody has reset the log. Before Redis 7, they have no subcommands.
fn has_never_dropped_entries(snapshot: &NodeSnapshot) -> bool {
    let has_run = |name| snapshot.command_counts.as_ref().is_some_and(|counts| counts.find(name).is_some());
    has_run("cluster|info")
        && !has_run("slowlog|reset")
        && !has_run("config|resetstat")
        && snapshot.setting("slowlog-max-len") != Some("0")
}
