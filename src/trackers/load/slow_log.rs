//! Decides when the slow log of a node is read for new entries, and counts them.
//!
//! Servers number the entries in sequence, also across `SLOWLOG RESET`. So the id of the newest entry shows how many slow commands
//! there were, even if the log is full. Where the ids do not show that, the node has no count.

use super::facts::NodeLoad;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::command_counts::CallField;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::time::{MonotonicTime, WallClock};
use rce_cluster::parse::slow_log::{REQUESTED_ENTRIES, SlowCommand, SlowLog};

/// Seconds between two readings of a full log that has a recent entry. New entries do not change the length of a full log.
const ACTIVE_INTERVAL: f64 = 14.5;
/// Seconds between two readings of a full log whose entries are old, and after a reading that has failed.
const FULL_INTERVAL: f64 = 60.0;
/// Seconds between two readings of a log that is not full and keeps its length.
const QUIET_INTERVAL: f64 = 300.0;
/// The default of `slowlog-max-len`.
const DEFAULT_LENGTH: u64 = 128;
/// The commands that empty the log. Valkey has both.
const RESETS: [&str; 2] = ["slowlog|reset", "commandlog|reset"];

/// The id that the next entry in a server's slow log will get, as far as it is known.
#[derive(Clone, Copy, Debug, Default)]
enum LogPosition {
    #[default]
    NeverSeen,
    /// The log was empty, perhaps after a reset, so the id of its next entry is unknown.
    Empty,
    NextId(u64),
}

/// Whether the ids of the slow log's entries give an exact count of a server's slow commands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Accuracy {
    #[default]
    Exact,
    /// Entries may have left the log before they were counted. The count continues with the next entry.
    Interrupted,
    /// The ids of the entries are not consecutive numbers, so they show no count.
    Uncountable,
}

/// A poll in which a slow log was due to be read.
#[derive(Clone, Copy, Debug)]
struct DuePoll {
    at: MonotonicTime,
    log_length: u64,
    max_length: u64,
    /// How often the log had been reset, if the node reports its commands.
    resets: Option<u64>,
}

impl DuePoll {
    fn shows_reset_since(self, earlier: Self) -> bool {
        let has_run_reset = self.resets.zip(earlier.resets).is_some_and(|(now, then)| now != then);
        has_run_reset || self.log_length < earlier.log_length
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct SlowLogTracker {
    position: LogPosition,
    total: u64,
    accuracy: Accuracy,
    /// Whether the log is due to be read and has not been read yet. That can take several polls, because in a large cluster each poll
    /// reads the logs of only some nodes.
    is_awaited: bool,
    /// Whether the log was reset since it was last read.
    was_reset: bool,
    last_due: Option<DuePoll>,
}

impl SlowLogTracker {
    /// Starts again after a restart of the node, because a new process numbers its entries from 0. The total so far stays.
    /// The entries that the restart has deleted before they were read are never counted.
    pub(super) fn follow_restart(&mut self) {
        if self.last_due.is_some() {
            *self = Self { position: LogPosition::NextId(0), total: self.total, ..Self::default() };
        }
    }

    /// Adds the result of SLOWLOG GET. A refused log stays awaited, because the permission can be granted later.
    pub(super) fn add_reading(&mut self, log: &SlowLog) {
        self.is_awaited = log.as_ref().is_err_and(|failure| failure.is_refusal());
        let Ok(entries) = log else { return };

        if entries.windows(2).any(|pair| pair[0].id != pair[1].id.saturating_add(1)) {
            self.accuracy = Accuracy::Uncountable;
        }
        if self.accuracy != Accuracy::Uncountable {
            self.add_entries(entries);
        }
        self.was_reset = false;
    }

    /// Counts the entries that are new since the last reading. `entries` begins with the newest entry.
    fn add_entries(&mut self, entries: &[SlowCommand]) {
        let Some(newest) = entries.first() else {
            if self.was_reset {
                self.accuracy = Accuracy::Interrupted;
            }
            return;
        };

        let next_id = newest.id.saturating_add(1);
        let new = match self.position {
            LogPosition::NeverSeen => Some(0),
            LogPosition::NextId(known) => next_id.checked_sub(known),
            LogPosition::Empty => self.count_first_entries(entries.len() as u64, next_id),
        };
        self.position = LogPosition::NextId(next_id);

        match new {
            None => self.accuracy = Accuracy::Interrupted,
            Some(0) => {}
            Some(new) => {
                self.accuracy = Accuracy::Exact;
                self.total = self.total.saturating_add(new);
            }
        }
    }

    /// Counts the slow commands since the log was last seen empty. SLOWLOG GET has returned `received` entries. Returns `None` if the
    /// log may have dropped some.
    fn count_first_entries(&self, received: u64, next_id: u64) -> Option<u64> {
        let due = self.last_due?;
        let has_all_ids = next_id == due.log_length.max(received);
        if has_all_ids {
            return Some(next_id);
        }
        if self.was_reset || self.accuracy != Accuracy::Exact {
            return None;
        }

        (received < due.max_length.min(REQUESTED_ENTRIES)).then_some(received)
    }

    /// Sets `slow_commands` and `is_slow_log_outdated` in `load`. If the log of this node was never requested, it counts as refused
    /// when another node has refused its log.
    pub(super) fn update(
        &mut self,
        view: &ClusterView,
        snapshot: &NodeSnapshot,
        is_refused_elsewhere: bool,
        load: &mut NodeLoad,
    ) {
        let Ok(length) = snapshot.slowlog_length else {
            load.slow_commands = None;
            load.is_slow_log_outdated = false;
            return;
        };
        if length == 0 && matches!(self.position, LogPosition::NeverSeen) {
            self.position =
                if has_never_dropped_entries(snapshot) { LogPosition::NextId(0) } else { LogPosition::Empty };
        }

        let poll = DuePoll {
            at: snapshot.queried_at,
            log_length: length,
            max_length: find_max_length(snapshot),
            resets: count_resets(snapshot),
        };
        let is_reset = self.last_due.is_some_and(|last| poll.shows_reset_since(last));
        if is_reset || self.is_due(snapshot, length, view.wall_clock, load) {
            self.last_due = Some(poll);
            self.was_reset |= is_reset;
            self.is_awaited = length > 0 || self.was_reset || load.slow_log.is_some();
        }
        load.is_slow_log_outdated = self.is_awaited;

        let is_readable = load.slow_log.as_ref().map_or(!is_refused_elsewhere, Result::is_ok);
        let has_useful_ids = poll.max_length > 0 && !view.facts.has_slow_log_per_thread();
        let is_exact = self.accuracy == Accuracy::Exact && !matches!(self.position, LogPosition::NeverSeen);
        load.slow_commands = (is_readable && has_useful_ids && is_exact).then_some(self.total);
    }

    /// Whether the log, which now has `length` entries, may have changed since it was last due.
    fn is_due(&self, snapshot: &NodeSnapshot, length: u64, clock: WallClock, load: &NodeLoad) -> bool {
        let Some(last) = self.last_due else { return true };
        if length != last.log_length {
            return true;
        }

        let seconds = snapshot.queried_at.seconds_since(last.at);
        if matches!(load.slow_log, Some(Err(ReadFailure::Failed | ReadFailure::NoRoom)))
            && seconds >= FULL_INTERVAL
        {
            return true;
        }
        length > 0 && seconds >= choose_interval(snapshot, length, clock, load)
    }
}

/// The seconds between two readings of a log whose length stays the same.
fn choose_interval(snapshot: &NodeSnapshot, length: u64, clock: WallClock, load: &NodeLoad) -> f64 {
    if length < find_max_length(snapshot) {
        return QUIET_INTERVAL;
    }

    let newest = load.slow_log.as_ref().and_then(|log| log.as_ref().ok()?.first());
    let is_old =
        newest.is_some_and(|it| snapshot.server_time(clock).seconds_since(it.ended_at) > QUIET_INTERVAL);
    if is_old { FULL_INTERVAL } else { ACTIVE_INTERVAL }
}

/// Whether INFO commandstats proves that nobody has reset the slow log. It cannot before Redis 7, because it does not list subcommands
/// such as `SLOWLOG RESET` there. An entry for `cluster|info` shows that it lists them.
fn has_never_dropped_entries(snapshot: &NodeSnapshot) -> bool {
    let has_run = |name| snapshot.command_counts.as_ref().is_some_and(|counts| counts.find(name).is_some());
    has_run("cluster|info")
        && count_resets(snapshot) == Some(0)
        && !has_run("config|resetstat")
        && find_max_length(snapshot) > 0
}

fn count_resets(snapshot: &NodeSnapshot) -> Option<u64> {
    let counts = snapshot.command_counts.as_ref()?;
    let calls = RESETS.iter().filter_map(|name| counts.find(name)).map(|it| it.count(CallField::Calls));
    Some(calls.fold(0, u64::saturating_add))
}

fn find_max_length(snapshot: &NodeSnapshot) -> u64 {
    snapshot.unsigned_setting("slowlog-max-len").unwrap_or(DEFAULT_LENGTH)
}
