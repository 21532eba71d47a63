//! Decides when the slow log of a node is read for new entries, and counts them.
//!
//! Each entry has the next number, also after `SLOWLOG RESET`. So the newest one shows how many there were, even if the log is full.

use super::facts::NodeLoad;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::{MonotonicTime, WallClock};
use rce_cluster::parse::slow_log::{SlowCommand, SlowLogFailure};

/// Seconds between two readings of a log whose length stays the same: if it is full and has a recent entry, if it is full, and otherwise.
const ACTIVE_INTERVAL: f64 = 14.5;
const FULL_INTERVAL: f64 = 60.0;
const QUIET_INTERVAL: f64 = 300.0;
/// The default of `slowlog-max-len`.
const DEFAULT_LENGTH: u64 = 128;

/// What the slow log of a process has shown so far.
#[derive(Clone, Copy, Debug, Default)]
enum Position {
    #[default]
    NeverSeen,
    /// It was empty, perhaps after a reset. That does not show the next number.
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

/// The slow log of one node.
#[derive(Clone, Debug, Default)]
pub(super) struct SlowLogTracker {
    position: Position,
    total: u64,
    /// Whether it is due until a result arrives. A poll reads only some logs of a large cluster.
    is_awaited: bool,
    /// Its length when it was last due, and that time.
    last: Option<(u64, MonotonicTime)>,
}

impl SlowLogTracker {
    /// A new process numbers its entries from 0.
    pub(super) fn follow_restart(&mut self) {
        if self.last.take().is_some() {
            self.position = Position::NextId(0);
        }
    }

    /// Adds the newest entries, newest first.
    pub(super) fn add_entries(&mut self, entries: &[SlowCommand]) {
        self.is_awaited = false;

        let Some(next) = entries.first().map(|newest| newest.id.saturating_add(1)) else { return };
        let new = match std::mem::replace(&mut self.position, Position::NextId(next)) {
            Position::NeverSeen => 0,
            Position::NextId(known) => next.saturating_sub(known),
            Position::Empty => self.last.map_or(0, |(length, _)| length).max(entries.len() as u64),
        };
        self.total = self.total.saturating_add(new);
    }

    /// Sets the number of slow commands, and has the log read if it may have new entries.
    pub(super) fn update(
        &mut self,
        snapshot: &NodeSnapshot,
        clock: WallClock,
        permission: &mut Permission,
        load: &mut NodeLoad,
    ) {
        let (Ok(length), now) = (snapshot.slowlog_length.as_ref().copied(), snapshot.queried_at) else {
            return;
        };
        if length == 0 && matches!(self.position, Position::NeverSeen) {
            self.position =
                if has_never_dropped_entries(snapshot) { Position::NextId(0) } else { Position::Empty };
        }
        let own = match load.slow_log {
            Some(Ok(_)) => Permission::Granted,
            Some(Err(SlowLogFailure::Denied | SlowLogFailure::Unsupported)) => Permission::Refused,
            // A user with one right of administrators probably has the others, too.
            _ if snapshot.user_names.is_ok() => Permission::Granted,
            _ => *permission,
        };

        let is_counted = own != Permission::Refused && !matches!(self.position, Position::NeverSeen);
        load.slow_commands = is_counted.then_some(self.total);

        let is_due = self.last.is_none_or(|(known, at)| {
            known != length
                || (length > 0 && now.seconds_since(at) >= choose_interval(snapshot, length, clock, load))
        });
        load.needs_slow_log |= self.is_awaited;
        if !is_due || matches!(own, Permission::Refused | Permission::Requested) {
            return;
        }

        self.last = Some((length, now));
        self.is_awaited = length > 0 || load.slow_log.is_some();
        load.needs_slow_log |= self.is_awaited;
        if load.needs_slow_log && own == Permission::NeverTried {
            *permission = Permission::Requested;
        }
    }
}

fn choose_interval(snapshot: &NodeSnapshot, length: u64, clock: WallClock, load: &NodeLoad) -> f64 {
    if length < snapshot.setting("slowlog-max-len").and_then(|it| it.parse().ok()).unwrap_or(DEFAULT_LENGTH) {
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
