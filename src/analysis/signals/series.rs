//! The four signals of a cluster in the last half hour, in the same steps as the load of its shards. State files do not store them.

use std::collections::VecDeque;
use std::time::Duration;

use super::values::{Signal, Signals};
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::load::{MAX_PAUSE_INTERVALS, MAX_STEPS, ShardSeries};

/// The worst value of each signal in one step. NaN is unknown, so that a step takes only 16 bytes.
type StepValues = [f32; Signal::ALL.len()];

const UNKNOWN: StepValues = [f32::NAN; Signal::ALL.len()];

#[derive(Clone, Debug, Default)]
pub struct SignalSeries {
    /// Oldest first. The last step is that of the last poll.
    steps: VecDeque<StepValues>,
    polled_at: Option<MonotonicTime>,
}

impl SignalSeries {
    /// Adds the signals of a poll. If the poll came on time, it also fills the steps since the previous one, so that a long `interval`
    /// leaves no gaps.
    pub(crate) fn add_poll(&mut self, signals: &Signals, polled_at: MonotonicTime, interval: Duration) {
        let values = Signal::ALL.map(|signal| signals.value(signal).map_or(f32::NAN, |value| value as f32));
        let Some(before) = self.polled_at.replace(polled_at) else {
            self.steps.push_back(values);
            return;
        };

        let is_on_time = polled_at.duration_since(before) <= interval.mul_f64(MAX_PAUSE_INTERVALS);
        let new_steps = ShardSeries::to_step(polled_at).saturating_sub(ShardSeries::to_step(before));
        for _ in 0..new_steps.min(MAX_STEPS as u64) {
            if self.steps.len() == MAX_STEPS {
                self.steps.pop_front();
            }
            self.steps.push_back(if is_on_time { values } else { UNKNOWN });
        }

        let Some(current) = self.steps.back_mut() else { return };
        for signal in Signal::ALL {
            let index = signal as usize;
            current[index] = choose_worse(signal, current[index], values[index]);
        }
    }

    /// Number of steps since the first poll, up to those of half an hour.
    pub fn count_steps(&self) -> usize {
        self.steps.len()
    }

    /// The worst value of a signal in each step, oldest first; see [`Signals::value`].
    pub fn list_values(&self, signal: Signal) -> impl Iterator<Item = Option<f64>> {
        self.steps.iter().map(move |step| decode(step[signal as usize]))
    }

    /// The worst value of a signal in all steps.
    pub fn find_worst(&self, signal: Signal) -> Option<f64> {
        let values = self.steps.iter().map(|step| step[signal as usize]);
        decode(values.fold(f32::NAN, |worst, value| choose_worse(signal, worst, value)))
    }
}

/// Returns the worse of two values, or the one that is known.
fn choose_worse(signal: Signal, one: f32, other: f32) -> f32 {
    if signal == Signal::Coverage { one.min(other) } else { one.max(other) }
}

/// Rounds to three decimals, because 1.08 would otherwise become 1.0800000429.
fn decode(value: f32) -> Option<f64> {
    value.is_finite().then(|| (f64::from(value) * 1000.0).round() / 1000.0)
}
