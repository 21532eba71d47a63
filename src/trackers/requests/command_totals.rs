//! The calls and durations of each command in the whole cluster, since the exporter started.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::histogram::Histogram;
use rce_cluster::model::time::MonotonicTime;

/// The most commands with totals of their own.
const MAX_COMMANDS: usize = 64;

/// The longest name of a command with totals of its own, in bytes.
const LONGEST_NAME: usize = 64;

/// The name of the totals of all further commands.
const OTHER: &str = "other";

/// A command gives up its place to a new one if it has had no call for this long.
const IDLE_TIME: Duration = Duration::from_secs(3600);

/// The longest time for which a new command is exported with no calls. Prometheus sees no increase in the first sample of a series, and would
/// miss the single call of a rare command. The durations appear a poll after the calls, and a scrape every 30 s must see their zero, too.
const MAX_TIME_AT_ZERO: Duration = Duration::from_secs(45);

/// Below that limit, the time at zero is this many periods of the slow polls.
const PERIODS_AT_ZERO: f64 = 1.5;

#[derive(Clone, Debug, Default)]
pub struct CommandTotals(BTreeMap<Box<str>, CommandTotal>);

#[derive(Clone, Debug)]
pub struct CommandTotal {
    calls: u64,
    /// `None` until a node has reported the durations of the command.
    durations: Option<Histogram>,
    pub recent: RecentCalls,
    exported_from: MonotonicTime,
    last_called_at: MonotonicTime,
}

/// The calls of a command between the last two slow polls.
#[derive(Clone, Copy, Debug, Default)]
pub struct RecentCalls {
    pub per_second: f64,
    /// The time of these calls on all nodes together, as a share of the elapsed time.
    pub time_share: f64,
    /// `None` until the durations of some calls were read. They are those of the period before until the next poll.
    pub durations: Option<Histogram>,
    /// Whether `durations` is from the period before.
    has_old_durations: bool,
}

impl CommandTotal {
    /// The calls, as they are exported at a time.
    pub fn count_calls(&self, now: MonotonicTime) -> u64 {
        if now < self.exported_from { 0 } else { self.calls }
    }

    /// The durations, as they are exported at a time.
    pub fn find_durations(&self, now: MonotonicTime) -> Option<Histogram> {
        let durations = self.durations?;
        Some(if now < self.exported_from { durations.to_empty() } else { durations })
    }
}

impl CommandTotals {
    pub fn iter(&self) -> impl Iterator<Item = (&str, &CommandTotal)> {
        self.0.iter().map(|(name, total)| (&**name, total))
    }

    /// Begins the calls of a new slow poll.
    pub(super) fn start_period(&mut self) {
        for CommandTotal { recent, .. } in self.0.values_mut() {
            let durations = if recent.has_old_durations { None } else { recent.durations };
            *recent = RecentCalls { durations, has_old_durations: true, ..RecentCalls::default() };
        }
    }

    /// Adds the calls of a command in the `period` before `now`, which have taken so many `seconds`.
    pub(super) fn add_calls(
        &mut self,
        command: &str,
        calls: u64,
        seconds: f64,
        now: MonotonicTime,
        period: Duration,
    ) {
        let has_place = self.0.contains_key(command) || self.make_place(command, now);
        let name = if has_place { command } else { OTHER };

        let total = self.0.entry(name.into()).or_insert(CommandTotal {
            calls: 0,
            durations: None,
            recent: RecentCalls::default(),
            exported_from: now.plus(period.mul_f64(PERIODS_AT_ZERO).min(MAX_TIME_AT_ZERO)),
            last_called_at: now,
        });
        total.calls = total.calls.saturating_add(calls);
        total.last_called_at = now;
        if !period.is_zero() {
            total.recent.per_second += calls as f64 / period.as_secs_f64();
            total.recent.time_share += seconds / period.as_secs_f64();
        }
    }

    /// Adds the durations of calls that were added before.
    pub(super) fn add_durations(&mut self, command: &str, durations: &Histogram) {
        let name = if self.0.contains_key(command) { command } else { OTHER };
        let Some(total) = self.0.get_mut(name) else { return };
        total.durations.get_or_insert(durations.to_empty()).add_all(durations);

        let recent = &mut total.recent;
        if recent.has_old_durations {
            recent.has_old_durations = false;
            recent.durations = None;
        }
        recent.durations.get_or_insert(durations.to_empty()).add_all(durations);
    }

    /// Returns whether a new command can have totals of its own. If there is no free place, it takes that of an idle command.
    fn make_place(&mut self, command: &str, now: MonotonicTime) -> bool {
        if command.len() > LONGEST_NAME {
            return false;
        }

        let named = self.0.iter().filter(|(name, _)| &***name != OTHER);
        if named.clone().count() < MAX_COMMANDS {
            return true;
        }

        let Some((name, oldest)) = named.min_by_key(|(_, total)| total.last_called_at) else { return false };
        if now.duration_since(oldest.last_called_at) < IDLE_TIME {
            return false;
        }

        let name = name.clone();
        self.0.remove(&name);
        true
    }
}
