//! The rate before a fault: what applications sent to a node in the last half minute without a sign of a fault. The impact, the
//! traffic after a failover and the records of incidents all compare with it.
//!
//! The rate has a lower and an upper limit. They come from the rates in the two halves of that half minute, and from the rate of the last
//! poll if it differs by more than chance. If the rate was changing, the limits are widened by as much again, because the change may have
//! continued during the fault.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use rce_cluster::model::time::MonotonicTime;

/// Length of each half of the measured time, in seconds.
const HALF_SECONDS: f64 = 15.0;
/// The fewest seconds that give a rate. Polls are joined into one step until the step is that long.
pub(super) const MIN_SECONDS: f64 = 3.0;
/// Seconds by which a gradual fault can precede its first sign. Clients are also taken to need this long to return after any fault.
const DOUBTFUL_SECONDS: f64 = 10.0;
/// The lower and the upper limit of a rate are widened by this share, because even a steady load varies.
const MARGIN: f64 = 0.05;
/// Share by which two rates must differ for the load to have changed.
const MIN_CHANGE: f64 = 0.2;
/// Two rates must differ by more than this many standard deviations, so that chance is ruled out.
const CHANCE_DEVIATIONS: f64 = 3.0;

/// The successful commands per second that applications sent to a node just before a fault, with a lower and an upper limit.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RateBeforeFault {
    pub low: f64,
    pub likely: f64,
    pub high: f64,
    /// The share of these commands that are certainly whole requests. The others may be parts of scripts or transactions.
    pub request_share: f64,
    pub measured_at: MonotonicTime,
}

impl RateBeforeFault {
    /// A rate that was not seen to change.
    pub(super) fn from_steady(rate: f64, measured_at: MonotonicTime) -> Self {
        let low = rate * (1.0 - MARGIN);
        let high = rate * (1.0 + MARGIN);
        Self { low, likely: rate, high, request_share: 1.0, measured_at }
    }
}

/// How soon after its start a fault shows in the polls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Onset {
    /// The fault shows in the first poll after it has begun, as a missing reply does.
    Sudden,
    /// The fault shows one or two polls after it has begun. Errors do, because they are judged only once INFO commandstats has been read.
    Gradual,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Step {
    pub(super) commands: f32,
    pub(super) seconds: f32,
}

/// The successful commands of a node in its most recent poll intervals (*steps*) without a fault.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct RecentRequests {
    /// Oldest first.
    steps: VecDeque<Step>,
    request_share: f32,
    measured_at: Option<MonotonicTime>,
    /// The last poll with a fault.
    fault_at: Option<MonotonicTime>,
    /// The seconds of the steps that were added since the last fault.
    #[serde(skip)]
    new_seconds: f64,
}

impl RecentRequests {
    pub(super) fn add_fault(&mut self, onset: Onset, now: MonotonicTime) {
        let new_seconds = std::mem::take(&mut self.new_seconds);
        let mut doubtful = if onset == Onset::Gradual { new_seconds.min(DOUBTFUL_SECONDS) } else { 0.0 };
        while doubtful >= 1.0 && self.steps.len() > 1 {
            doubtful -= self.steps.pop_back().map_or(0.0, |step| f64::from(step.seconds));
        }
        self.fault_at = Some(now);
    }

    pub(super) fn add_step(&mut self, step: Step, request_share: f64, now: MonotonicTime) {
        let seconds = f64::from(step.seconds);
        // Steps that began within `DOUBTFUL_SECONDS` after a fault are skipped, because clients are still returning. One second is
        // subtracted, because polls start slightly early or late.
        if self.fault_at.is_some_and(|at| now.seconds_since(at) - seconds < DOUBTFUL_SECONDS - 1.0) {
            return;
        }

        match self.steps.back_mut().filter(|last| f64::from(last.seconds) < MIN_SECONDS) {
            Some(last) => {
                *last = Step { commands: last.commands + step.commands, seconds: last.seconds + step.seconds }
            }
            None => self.steps.push_back(step),
        }

        while self.steps.iter().skip(1).map(|step| f64::from(step.seconds)).sum::<f64>()
            >= 2.0 * HALF_SECONDS + DOUBTFUL_SECONDS
        {
            self.steps.pop_front();
        }

        self.new_seconds += seconds;
        self.request_share = request_share as f32;
        self.measured_at = Some(now);
    }

    /// Computes the rate before a fault from the recent steps; `None` until some seconds were measured.
    pub(super) fn measure(&self) -> Option<RateBeforeFault> {
        let mut steps = self.steps.iter().rev().copied();
        let (recent, seconds) =
            join_steps(&mut steps, HALF_SECONDS).filter(|(_, seconds)| *seconds >= MIN_SECONDS)?;
        let earlier = join_steps(&mut steps, HALF_SECONDS).map_or(recent, |(rate, _)| rate);

        let mut low = recent.min(earlier);
        let mut high = recent.max(earlier);
        let is_changing = has_changed(earlier, recent, seconds);
        let mut likely = if is_changing { recent } else { (recent + earlier) / 2.0 };

        let (last, seconds) = join_steps(&mut self.steps.iter().rev().copied(), MIN_SECONDS)?;
        let has_ended = last <= 0.0 && recent < earlier / 2.0;
        let has_jumped = has_ended || has_changed(likely, last, seconds);
        if is_changing || has_jumped {
            let next = (2.0 * last - recent).max(0.0);
            low = low.min(last).min(next);
            high = high.max(last).max(next);
        }
        if has_jumped {
            likely = last;
        }

        Some(RateBeforeFault {
            low: low * (1.0 - MARGIN),
            likely,
            high: high * (1.0 + MARGIN),
            request_share: self.request_share.into(),
            measured_at: self.measured_at?,
        })
    }
}

/// Takes steps until they cover `wanted` seconds. Returns their rate and their seconds; `None` without steps.
fn join_steps(steps: &mut impl Iterator<Item = Step>, wanted: f64) -> Option<(f64, f64)> {
    let mut commands = 0.0;
    let mut seconds = 0.0;
    for step in steps {
        commands += f64::from(step.commands);
        seconds += f64::from(step.seconds);
        // Polls start slightly early or late.
        if seconds >= wanted - 0.5 {
            break;
        }
    }
    (seconds > 0.0).then(|| (commands / seconds, seconds))
}

/// The standard deviation of a rate of independent requests that was measured for some seconds.
pub fn compute_deviation(rate: f64, seconds: f64) -> f64 {
    super::divide(rate, seconds).sqrt()
}

/// Whether a rate that was measured for some seconds differs from an earlier one by more than chance.
pub fn has_changed(earlier: f64, now: f64, seconds: f64) -> bool {
    let chance = CHANCE_DEVIATIONS * compute_deviation(earlier.max(now), seconds);
    (now - earlier).abs() > chance.max(MIN_CHANGE * earlier)
}
