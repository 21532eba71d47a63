//! The load of each shard in the last half hour, for the charts of the status page.
//!
//! A point takes 16 bytes. The points of all shards are stored together by step, and a finished step never changes. So
//! all poll results share the finished steps, and a poll copies only the current one.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use rce_cluster::model::time::MonotonicTime;

/// The time that one point of a chart covers (a *step*), in seconds.
pub const STEP_SECONDS: u64 = 15;

/// Number of steps that are kept, the current one included.
pub const MAX_STEPS: usize = 120;

/// If two polls are more than this many poll intervals apart, the charts show a gap between them.
pub const MAX_PAUSE_INTERVALS: f64 = 1.5;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Figure {
    /// Requests per second to all nodes of the shard.
    Requests,
    /// The share of the shard's requests that fails.
    Failed,
    /// Response time of the shard's primary, in seconds.
    Response,
    /// The longest PING to the shard's primary, in seconds.
    Ping,
    /// The share of the time in which the main thread of the shard's primary works.
    Busy,
    /// The longest PING to any node of the shard, in seconds.
    ShardPing,
    /// The highest busy share of any node of the shard.
    ShardBusy,
    /// The bytes per second that all nodes of the shard send, also to their replicas.
    SentBytes,
}

impl Figure {
    pub const ALL: [Self; 8] = [
        Self::Requests,
        Self::Failed,
        Self::Response,
        Self::Ping,
        Self::Busy,
        Self::ShardPing,
        Self::ShardBusy,
        Self::SentBytes,
    ];
}

/// The values of one shard at one time. Each is stored as a 16-bit code on a logarithmic scale, exact to three digits. A higher
/// value has a higher code, so codes can be compared without decoding them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Point([u16; Figure::ALL.len()]);

const UNKNOWN: u16 = 0;
const ZERO: u16 = 1;
/// The code of the response time of a primary whose query has failed.
const UNREACHABLE: u16 = u16::MAX;
const CODE_OF_ONE: f64 = 32_768.0;
const CODES_PER_DOUBLING: f64 = 1024.0;

impl Point {
    pub(crate) fn set(&mut self, figure: Figure, value: Option<f64>) {
        self.0[figure as usize] = match value.filter(|value| value.is_finite()) {
            None => UNKNOWN,
            Some(value) if value <= 0.0 => ZERO,
            Some(value) => {
                let code = (CODE_OF_ONE + value.log2() * CODES_PER_DOUBLING).round() as u16;
                code.clamp(ZERO + 1, UNREACHABLE - 1)
            }
        };
    }

    /// Decodes the value of one figure; `None` if it is not known.
    pub fn get(self, figure: Figure) -> Option<f64> {
        match self.0[figure as usize] {
            UNKNOWN | UNREACHABLE => None,
            ZERO => Some(0.0),
            code => {
                let value = ((f64::from(code) - CODE_OF_ONE) / CODES_PER_DOUBLING).exp2();
                let decimals = 2 - value.log10().floor() as i32;
                let factor = 10_f64.powi(decimals.abs());
                Some(if decimals > 0 {
                    (value * factor).round() / factor
                } else {
                    (value / factor).round() * factor
                })
            }
        }
    }

    pub(crate) fn set_unreachable(&mut self) {
        self.0[Figure::Response as usize] = UNREACHABLE;
    }

    /// Whether the primary has replied; `None` if it was not queried.
    pub fn is_up(self) -> Option<bool> {
        let code = self.0[Figure::Response as usize];
        (code != UNKNOWN).then_some(code != UNREACHABLE)
    }

    /// The higher value of each figure. A primary that was unreachable in one of the points stays so.
    pub fn merge(self, other: Self) -> Self {
        Self(std::array::from_fn(|index| self.0[index].max(other.0[index])))
    }

    /// The highest value of a figure in some points.
    pub fn find_peak(points: &[Self], figure: Figure) -> Option<f64> {
        let codes = points.iter().map(|point| point.0[figure as usize]);
        Self([codes.filter(|code| *code != UNREACHABLE).max()?; Figure::ALL.len()]).get(figure)
    }
}

/// The index of one shard's point within each step of the series.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Column {
    pub(crate) index: usize,
    /// The number of the shard's first step. In earlier steps, the index may have belonged to another shard.
    pub(crate) first_step: u64,
}

/// The time series of all shards. Each point has the highest values that the polls in its step have measured.
#[derive(Clone, Debug, Default)]
pub struct ShardSeries {
    /// The column of each shard, by the name of the shard.
    pub(crate) columns: Arc<BTreeMap<Arc<str>, Column>>,
    /// The steps before the current one, oldest first. A step without a poll is empty.
    pub(crate) finished: Arc<VecDeque<Arc<[Point]>>>,
    pub(crate) step: u64,
    pub(crate) current: Vec<Point>,
    /// The figures of the last poll alone.
    pub(crate) latest: Vec<Point>,
}

impl ShardSeries {
    /// The number of the step that contains a time.
    pub fn to_step(time: MonotonicTime) -> u64 {
        time.0 / (STEP_SECONDS * 1_000_000)
    }

    /// Number of steps since the first poll, up to `MAX_STEPS`.
    pub fn count_steps(&self) -> usize {
        self.finished.len() + 1
    }

    /// When the first of the last `steps` steps began.
    pub fn find_start(&self, steps: usize) -> MonotonicTime {
        MonotonicTime((self.step + 1).saturating_sub(steps as u64) * STEP_SECONDS * 1_000_000)
    }

    /// The figures of a shard in the last poll.
    pub fn find_latest(&self, shard: &str) -> Point {
        self.columns.get(shard).and_then(|column| self.latest.get(column.index)).copied().unwrap_or_default()
    }

    /// The points of a shard in the last `steps` steps, oldest first.
    pub fn list_points(&self, shard: &str, steps: usize) -> Vec<Point> {
        let mut points = Vec::with_capacity(steps);
        if let Some(column) = self.columns.get(shard) {
            let finished = self.finished.iter().rev().map(|step| &step[..]);
            let own_steps = steps.min((self.step - column.first_step) as usize + 1);
            for step in [&self.current[..]].into_iter().chain(finished).take(own_steps) {
                points.push(step.get(column.index).copied().unwrap_or_default());
            }
        }
        points.resize(steps, Point::default());
        points.reverse();
        points
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn store(value: Option<f64>) -> Option<f64> {
        let mut point = Point::default();
        point.set(Figure::Response, value);
        point.get(Figure::Response)
    }

    #[test]
    fn keeps_three_digits_in_two_bytes() {
        assert_eq!(size_of::<Point>(), 2 * Figure::ALL.len());

        for digits in 100..1000 {
            for value in [f64::from(digits) / 1e7, f64::from(digits) / 1e3, f64::from(digits) * 1e4] {
                assert_eq!(store(Some(value)), Some(value));
            }
        }
    }

    #[test]
    fn extreme_values_become_neither_zero_nor_unknown() {
        assert_eq!([None, Some(f64::NAN), Some(0.0)].map(store), [None, None, Some(0.0)]);
        assert!(store(Some(1e-300)).unwrap() > 0.0);
        assert!(store(Some(1e300)).unwrap() > 4e9);
    }
}
