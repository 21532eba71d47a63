//! Measures how fast the usage of one resource has grown in the last moments, and when that growth reaches the limit.
//!
//! A *step* is recorded each time the usage has risen by 0.5 % of the limit. Unlike samples at fixed times, steps fit both a job that
//! writes all the time and a job that writes one batch a minute. The growth is that of the fewest newest steps that are *even*: they cover
//! enough time, and no single one has most of the growth or of the time. So a jump is no growth.

use super::facts::{Resource, Usage};
use crate::recent::Recent;
use rce_cluster::model::time::MonotonicTime;

/// The share of the limit by which the usage must rise for a new step.
const STEP_SHARE: f64 = 0.005;

/// The fewest seconds between two steps, so that the kept steps cover enough time at any poll interval.
const MIN_STEP_SECONDS: f64 = 4.0;

const MAX_STEPS: usize = 32;

/// The largest share of the growth, and of its time, that one step may have. So at least three steps are needed.
const MAX_SHARE_OF_ONE_STEP: f64 = 0.45;

/// The seconds for which memory must have grown.
const MIN_SECONDS: f64 = 30.0;

/// The seconds for which connections must have grown. The pools of a deployment take a while to open.
const MIN_SECONDS_OF_CONNECTIONS: f64 = 90.0;

/// Growth has stopped if its next step takes this many times as long as its slowest step.
const PAUSE_FACTOR: f64 = 2.0;

/// A fall by this share of the limit ends the growth. The usage before the fall is a *passed peak*.
const FALL_SHARE: f64 = 0.05;

/// The share of the limit by which the usage must exceed a passed peak. Below that, the growth is taken for the next tooth of a sawtooth.
/// No peak is known after a start of the exporter. So the first tooth looks like a node that fills, and can end a hold.
const PEAK_MARGIN: f64 = 0.03;

/// A peak above this share of the limit came too close to it to excuse the next rise.
const MAX_PEAK_SHARE: f64 = 0.92;

/// The seconds for which a passed peak counts. They cover a job that runs once a day.
const MAX_PEAK_AGE: f64 = 25.0 * 3600.0;

/// What the newest steps show.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Outlook {
    /// The steps are too few or uneven, or the usage has come back from this level before.
    Unknown,
    /// The usage grew evenly, and has stopped or will stop below the limit.
    Stops,
    /// The limit is reached in so many seconds.
    ReachesLimit(f64),
}

#[derive(Clone, Copy, Debug)]
struct GrowthStep {
    at: MonotonicTime,
    used: f64,
    unfilled_backlog: f64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct RecentGrowth {
    steps: Recent<GrowthStep>,
    /// The highest usage from which the resource has come back, and when it last did.
    passed_peak: Option<(f64, MonotonicTime)>,
}

impl RecentGrowth {
    pub(super) fn add(&mut self, usage: &Usage, now: MonotonicTime) {
        self.passed_peak.take_if(|(_, at)| now.seconds_since(*at) > MAX_PEAK_AGE);

        if let Some(last) = self.steps.back().copied() {
            let change = (usage.used - last.used) / usage.limit;
            if change <= -FALL_SHARE {
                self.add_passed_peak(last.used, usage.limit, now);
                self.steps.clear();
            } else if change < STEP_SHARE || now.seconds_since(last.at) < MIN_STEP_SECONDS {
                return;
            }
        }

        let step = GrowthStep { at: now, used: usage.used, unfilled_backlog: usage.unfilled_backlog };
        self.steps.push_limited(step, MAX_STEPS);
    }

    fn add_passed_peak(&mut self, peak: f64, limit: f64, now: MonotonicTime) {
        let known = self.passed_peak.map_or(0.0, |(known, _)| known);
        if peak <= limit * MAX_PEAK_SHARE && peak >= known - limit * PEAK_MARGIN {
            self.passed_peak = Some((peak.max(known), now));
        }
    }

    /// Continues the newest even growth from the present `usage` to its limit.
    pub(super) fn project(&self, usage: &Usage, now: MonotonicTime) -> Outlook {
        if self.passed_peak.is_some_and(|(peak, _)| usage.used <= peak + usage.limit * PEAK_MARGIN) {
            return Outlook::Unknown;
        }

        let min_seconds =
            if usage.resource == Resource::Connections { MIN_SECONDS_OF_CONNECTIONS } else { MIN_SECONDS };
        let Some(growth) = self.find_even_growth(min_seconds) else { return Outlook::Unknown };
        if now.seconds_since(growth.last.at) > growth.slowest_step * PAUSE_FACTOR {
            return Outlook::Stops;
        }

        let seconds = growth.last.at.seconds_since(growth.first.at);
        let grown = growth.last.used - growth.first.used;
        let room = (usage.limit - usage.used).max(0.0);
        let at_this_speed = seconds * room / grown;

        // A backlog stops at its size. The room that is left beyond that size is filled only by the rest of the growth.
        let room_beyond_backlog = room - usage.unfilled_backlog;
        if room_beyond_backlog <= 0.0 {
            return Outlook::ReachesLimit(at_this_speed);
        }

        let grown_in_backlog = (growth.first.unfilled_backlog - growth.last.unfilled_backlog).max(0.0);
        let grown_otherwise = grown - grown_in_backlog;
        if grown_otherwise <= 0.0 {
            return Outlook::Stops;
        }
        Outlook::ReachesLimit(at_this_speed.max(seconds * room_beyond_backlog / grown_otherwise))
    }

    fn find_even_growth(&self, min_seconds: f64) -> Option<EvenGrowth> {
        let last = *self.steps.back()?;
        let mut slowest_step: f64 = 0.0;
        let mut largest_step: f64 = 0.0;

        let newest_first = self.steps.iter().rev();
        for (later, first) in newest_first.clone().zip(newest_first.skip(1)) {
            slowest_step = slowest_step.max(later.at.seconds_since(first.at));
            largest_step = largest_step.max(later.used - first.used);

            let seconds = last.at.seconds_since(first.at);
            let is_even = slowest_step <= seconds * MAX_SHARE_OF_ONE_STEP
                && largest_step <= (last.used - first.used) * MAX_SHARE_OF_ONE_STEP;
            if is_even && seconds >= min_seconds {
                return Some(EvenGrowth { first: *first, last, slowest_step });
            }
        }
        None
    }
}

struct EvenGrowth {
    first: GrowthStep,
    last: GrowthStep,
    /// The most seconds between two of the steps.
    slowest_step: f64,
}
