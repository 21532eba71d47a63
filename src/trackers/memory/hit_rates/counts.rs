//! The reads and evictions of a shard in some time, and whether two hit rates differ by more than chance.

use serde::{Deserialize, Serialize};

/// The reads and evictions of a shard in some time. The numbers have single precision, because each shard keeps hundreds of them.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Counts {
    pub(super) seconds: f32,
    pub(super) hits: f32,
    pub(super) misses: f32,
    pub(super) evicted: f32,
}

impl Counts {
    /// Adds up steps, beginning with the newest, until the sum `is_enough` or no step is left. Returns the remaining older steps and
    /// the sum.
    pub(super) fn sum_newest(mut steps: &[Self], is_enough: impl Fn(Self) -> bool) -> (&[Self], Self) {
        let mut sum = Self::default();
        while let Some((newest, older)) = steps.split_last()
            && !is_enough(sum)
        {
            steps = older;
            sum = sum.plus(*newest);
        }
        (steps, sum)
    }

    pub(super) fn plus(self, other: Self) -> Self {
        Self {
            seconds: self.seconds + other.seconds,
            hits: self.hits + other.hits,
            misses: self.misses + other.misses,
            evicted: self.evicted + other.evicted,
        }
    }

    /// Whether the counts cover at least about `seconds`. The tolerance is needed because polls start a little early or late.
    pub(super) fn covers(self, seconds: f32) -> bool {
        self.seconds >= seconds * 0.97
    }

    pub(super) fn reads(self) -> f32 {
        self.hits + self.misses
    }

    /// The share of the reads that found their key; `None` without reads.
    pub(super) fn hit_rate(self) -> Option<f32> {
        (self.reads() > 0.0).then(|| self.hits / self.reads())
    }

    /// The counts of an average second; `None` if no time has passed.
    pub(super) fn per_second(self) -> Option<Self> {
        let Self { seconds, hits, misses, evicted } = self;
        (seconds > 0.0).then(|| Self {
            seconds: 1.0,
            hits: hits / seconds,
            misses: misses / seconds,
            evicted: evicted / seconds,
        })
    }

    /// Measures how significantly two hit rates differ, as the statistic of a G-test. If reads are independent and the true hit rates are
    /// equal, the result follows the chi-squared distribution with one degree of freedom. Unlike a z-test, this also holds if misses are
    /// rare.
    pub(super) fn measure_difference(self, other: Self) -> f64 {
        let rows = [self, other].map(|counts| [f64::from(counts.hits), f64::from(counts.misses)]);
        let total: f64 = rows.as_flattened().iter().sum();
        let mut sum = 0.0;
        for row in rows {
            for (column, observed) in row.into_iter().enumerate().filter(|(_, observed)| *observed > 0.0) {
                let expected = (row[0] + row[1]) * (rows[0][column] + rows[1][column]) / total;
                sum += observed * (observed / expected).ln();
            }
        }
        2.0 * sum
    }
}
