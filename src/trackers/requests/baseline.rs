//! What is usual for a node, learned while it serves its requests. Nothing is learned while it does not, so a fault never becomes
//! normal by lasting.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::facts::RequestRates;
use crate::model::time::MonotonicTime;
use crate::trackers::statistics::lower_median;

/// Seconds after the first reply in which errors count as older than the exporter's knowledge.
const LEARNING_SECONDS: f64 = 10.0;
/// Seconds between two levels, and their number.
const LEVEL_SECONDS: f64 = 30.0;
const MAX_LEVELS: usize = 10;
/// Seconds before the last measurement in which a level may already contain the beginning of a fault.
const DOUBTFUL_SECONDS: f64 = 45.0;
/// Seconds without an old error after which it would be new again.
const OLD_ERROR_SECONDS: f64 = 86_400.0;
/// Number of errors by which chance may exceed twice the old rate.
const CHANCE_ERRORS: f64 = 5.0;
/// Share of its calls that must succeed for a command to count as working.
const WORKING_SHARE: f64 = 0.9;
const MAX_COMMANDS: usize = 200;

/// The load of a node. All but `clients` are per second.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Level {
    pub(super) successful: f64,
    pub(super) logins: f64,
    pub(super) refused_logins: f64,
    pub(super) clients: f64,
}

/// An error that was there from the start.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct OldError {
    per_second: f64,
    share: f64,
    seen_at: MonotonicTime,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Baseline {
    /// The start of the first measurement.
    began_at: Option<MonotonicTime>,
    /// The last measurement that was learned from.
    pub(super) learned_at: Option<MonotonicTime>,
    /// Oldest first.
    levels: VecDeque<(MonotonicTime, Level)>,
    /// The commands that have worked, with their last successful calls per second.
    pub(super) commands: BTreeMap<Box<str>, f32>,
    /// By code.
    old_errors: BTreeMap<Box<str>, OldError>,
}

impl Baseline {
    fn is_learning(&self, now: MonotonicTime) -> bool {
        self.began_at.is_none_or(|began_at| now.seconds_since(began_at) <= LEARNING_SECONDS)
    }

    /// Records the errors of the first measurements as old. Returns whether this is one of them.
    pub(super) fn add_errors(&mut self, rates: &RequestRates, now: MonotonicTime) -> bool {
        let is_learning = self.is_learning(now);
        self.began_at.get_or_insert(now.minus(Duration::from_secs_f64(rates.seconds)));
        self.old_errors.retain(|_, old| now.seconds_since(old.seen_at) < OLD_ERROR_SECONDS);
        for (code, per_second) in rates.own_errors() {
            if is_learning {
                self.old_errors.insert(
                    code.into(),
                    OldError { per_second, share: rates.share(per_second), seen_at: now },
                );
            } else if let Some(old) = self.old_errors.get_mut(code) {
                old.seen_at = now;
            }
        }
        is_learning
    }

    /// Whether errors with this code were there from the start. They are not if both their rate and their share have doubled:
    /// either one changes with the load.
    pub(super) fn is_old(&self, code: &str, rates: &RequestRates) -> bool {
        let per_second = rates.failed_with(code);
        self.old_errors.get(code).is_some_and(|old| {
            per_second <= 2.0 * old.per_second + CHANCE_ERRORS / rates.seconds
                || rates.share(per_second) <= 2.0 * old.share
        })
    }

    /// Learns from a measurement of a node that serves its requests.
    pub(super) fn add_level(&mut self, rates: &RequestRates, clients: f64, now: MonotonicTime) {
        self.learned_at = Some(now);
        if self.is_learning(now) {
            // The first measurements begin at the same time, and the longest is the best.
            self.levels.clear();
        }
        // Polls start slightly early or late.
        if self.levels.back().is_some_and(|(at, _)| now.seconds_since(*at) < LEVEL_SECONDS - 1.0) {
            return;
        }
        let level = Level {
            successful: rates.successful,
            logins: rates.logins,
            refused_logins: rates.refused_logins(),
            clients,
        };
        self.levels.push_back((now, level));
        self.levels.drain(..self.levels.len().saturating_sub(MAX_LEVELS));
        self.commands.values_mut().for_each(|rate| *rate = 0.0);
        for command in
            rates.commands.iter().filter(|it| it.successful > 0.0 && it.failed_share() <= 1.0 - WORKING_SHARE)
        {
            if self.commands.len() < MAX_COMMANDS || self.commands.contains_key(&command.name) {
                self.commands.insert(command.name.clone(), command.successful as f32);
            }
        }
    }

    /// The usual load; `None` if none was measured. Logins come in bursts when applications start, so their lowest rate counts.
    pub(super) fn usual(&self) -> Option<Level> {
        let learned_at = self.learned_at?;
        let certain = self
            .levels
            .iter()
            .take_while(|(at, _)| learned_at.seconds_since(*at) >= DOUBTFUL_SECONDS)
            .count();
        let levels = self.levels.iter().take(certain.max(1)).map(|(_, level)| level);
        Some(Level {
            successful: lower_median(levels.clone().map(|level| level.successful).collect())?,
            logins: levels.clone().map(|level| level.logins).reduce(f64::min)?,
            refused_logins: levels.clone().map(|level| level.refused_logins).reduce(f64::max)?,
            clients: lower_median(levels.map(|level| level.clients).collect())?,
        })
    }

    /// Forgets the load, which changes with the time of day.
    pub(super) fn forget_levels(&mut self) {
        self.levels.clear();
    }
}
