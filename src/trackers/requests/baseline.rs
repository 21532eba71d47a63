//! The usual load of a node, against which a fall of its requests is judged. It is learned only while the node serves its requests, so a
//! fault never becomes normal by lasting. The impact of a fault is not computed from it, but from `rate_before_fault`.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::facts::RequestRates;
use crate::recent::Recent;
use crate::statistics::lower_median;
use rce_cluster::model::command_kinds::CommandName;
use rce_cluster::model::time::MonotonicTime;

/// Errors that appear within this many seconds of a node's first reply may have begun before the exporter started.
const LEARNING_SECONDS: f64 = 10.0;
/// Seconds between two stored samples of a node's load (see `Level`).
const LEVEL_SECONDS: f64 = 30.0;
/// The usual load is computed from at most this many samples, which cover five minutes.
const MAX_LEVELS: usize = 10;
/// The usual load leaves out the samples that are younger than this many seconds, because they may contain the beginning of a fault.
const DOUBTFUL_SECONDS: f64 = 45.0;
/// Length of a period for which the lowest usual rate is stored, in seconds.
const LOWEST_SECONDS: f64 = 600.0;
/// Number of periods of `LOWEST_SECONDS` that are kept. The oldest began an hour ago.
const MAX_LOWEST: usize = 7;
/// Share of its calls that must succeed for a command to count as working.
const WORKING_SHARE: f64 = 0.9;

/// The most commands for which a usual rate or an old share of errors is remembered. It limits the memory use.
pub(super) const MAX_COMMANDS: usize = 200;
/// A fall of the requests is judged only on a node that usually has at least this many requests per second.
pub(super) const MIN_USUAL_REQUESTS: f64 = 2.0;

/// One sample of the load of a node. All values except `clients` are per second.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Level {
    pub(super) successful: f64,
    pub(super) logins: f64,
    pub(super) refused_logins: f64,
    pub(super) clients: f64,
    /// Errors that concern the request itself.
    #[serde(default)]
    pub(super) errors: f64,
    /// Reads from the network.
    #[serde(default)]
    pub(super) reads: f64,
    /// The successful requests of all other owners of slots.
    #[serde(default)]
    pub(super) elsewhere: f64,
}

impl Level {
    pub(super) fn new(rates: &RequestRates, clients: f64, elsewhere: f64) -> Self {
        Self {
            successful: rates.successful,
            logins: rates.logins,
            refused_logins: rates.refused_logins(),
            clients,
            errors: rates.sum_own_errors(),
            reads: rates.reads,
            elsewhere,
        }
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Baseline {
    /// The start of the first measurement.
    began_at: Option<MonotonicTime>,
    /// The time of the last measurement that was learned from.
    pub(super) learned_at: Option<MonotonicTime>,
    /// Oldest first.
    levels: Recent<(MonotonicTime, Level)>,
    /// The commands that have worked, with their last successful calls per second.
    pub(super) commands: BTreeMap<CommandName, f32>,
    /// For each period of ten minutes, its start and the lowest usual rate of successful requests in it. Oldest first.
    #[serde(default)]
    lowest: Recent<(MonotonicTime, f64)>,
}

impl Baseline {
    fn is_learning(&self, now: MonotonicTime) -> bool {
        self.began_at.is_none_or(|began_at| now.seconds_since(began_at) <= LEARNING_SECONDS)
    }

    /// Records a measurement. Returns whether it is within the first `LEARNING_SECONDS`.
    pub(super) fn add_measurement(&mut self, rates: &RequestRates, now: MonotonicTime) -> bool {
        let is_learning = self.is_learning(now);
        self.began_at.get_or_insert(now.minus(Duration::from_secs_f64(rates.seconds)));
        is_learning
    }

    /// Learns from a measurement of a node that serves its requests.
    pub(super) fn add_level(&mut self, rates: &RequestRates, level: Level, now: MonotonicTime) {
        self.learned_at = Some(now);
        if self.is_learning(now) {
            // The first measurements all begin at the same time, so the newest one is the longest and replaces the others.
            self.levels.clear();
        }

        // One second is subtracted, because polls start slightly early or late.
        if self.levels.back().is_some_and(|(at, _)| now.seconds_since(*at) < LEVEL_SECONDS - 1.0) {
            return;
        }

        self.levels.push_limited((now, level), MAX_LEVELS);
        if !self.is_learning(now)
            && let Some(usual) = self.usual()
        {
            self.lowest.add_to_period(now, usual.successful, LOWEST_SECONDS, MAX_LOWEST);
        }

        let mut commands = std::mem::take(&mut self.commands);
        for rate in commands.values_mut() {
            *rate = 0.0;
        }
        for command in
            rates.commands.iter().filter(|it| it.successful > 0.0 && it.failed_share() <= 1.0 - WORKING_SHARE)
        {
            // The entry is removed and inserted again, so that a name loaded from a state file is replaced with the copy that all nodes
            // share.
            let was_known = commands.remove(&command.name).is_some();
            if was_known || commands.len() < MAX_COMMANDS {
                commands.insert(command.name.clone(), command.successful as f32);
            }
        }

        // The map is rebuilt to save memory: a B-tree that is built in one piece has full nodes.
        self.commands = commands.into_iter().collect();
    }

    /// Returns the usual load; `None` if none was measured. For logins the lowest rate counts, because they come in bursts when
    /// applications start.
    pub(super) fn usual(&self) -> Option<Level> {
        let levels = self.list_certain_levels()?;
        let median = |value: fn(&Level) -> f64| lower_median(levels.clone().map(value).collect());
        Some(Level {
            successful: median(|level| level.successful)?,
            logins: levels.clone().map(|level| level.logins).reduce(f64::min)?,
            refused_logins: self.usual_refused_logins()?,
            clients: median(|level| level.clients)?,
            errors: median(|level| level.errors)?,
            reads: median(|level| level.reads)?,
            elsewhere: median(|level| level.elsewhere)?,
        })
    }

    pub(super) fn usual_refused_logins(&self) -> Option<f64> {
        self.list_certain_levels()?.map(|level| level.refused_logins).reduce(f64::max)
    }

    /// Lists the samples that are old enough not to contain the beginning of a fault. If none is that old, it lists the oldest one.
    fn list_certain_levels(&self) -> Option<impl Iterator<Item = &Level> + Clone> {
        let learned_at = self.learned_at?;
        let certain = self
            .levels
            .iter()
            .take_while(|(at, _)| learned_at.seconds_since(*at) >= DOUBTFUL_SECONDS)
            .count();
        Some(self.levels.iter().take(certain.max(1)).map(|(_, level)| level))
    }

    /// The lowest usual rate of successful requests in the last hour. A job that runs for less than an hour does not raise this rate.
    pub(super) fn find_lowest(&self) -> Option<f64> {
        let usual = self.usual()?.successful;
        Some(self.lowest.lowest().map_or(usual, |lowest| lowest.min(usual)))
    }

    /// Whether the load was measured for an hour.
    pub(super) fn has_full_hour(&self) -> bool {
        self.lowest.len() == MAX_LOWEST
    }

    /// Forgets the usual load. After a long absence of the exporter it is outdated, because the load changes with the time of day.
    pub(super) fn forget_levels(&mut self) {
        self.levels.clear();
        self.lowest.clear();
    }
}
