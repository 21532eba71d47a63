//! Decides from the PINGs between the polls whether the slow replies of a node go on.
//!
//! The polls are too few for that. If a script delays a tenth of all requests, eight polls in a row are fast almost every other time.

use crate::recent::Recent;
use crate::statistics::lower_median;
use rce_cluster::model::level::Level;

/// The number of the most recent PINGs among which the slow ones are counted.
const WINDOW: usize = 200;

/// The node has recovered when its fast PINGs in a row would have less than this probability if it were still slow. That takes about 130
/// PINGs if a tenth were slow, and 20 if half were.
const MIN_CHANCE: f64 = 1e-6;

/// The slow PINGs of a node.
pub(super) struct SlowPings {
    pub(super) share: f64,
    /// The median seconds of the slow PINGs.
    pub(super) seconds: f64,
}

/// The most recent PINGs, oldest first: the seconds of a slow one, and `None` for a fast one.
#[derive(Clone, Debug, Default)]
pub(super) struct RecentPings(Recent<Option<f32>>);

impl RecentPings {
    /// Adds a PING. Fast PINGs before the first slow one are not stored, so that a healthy node needs no memory.
    pub(super) fn add(&mut self, slow_seconds: Option<f64>) {
        self.0.push_limited(slow_seconds.map(|seconds| seconds as f32), WINDOW);
        while self.0.front() == Some(&None) {
            self.0.pop_front();
        }
    }

    /// Returns the slow PINGs, unless the node has recovered or their share has fallen far below the `limit` at which slow replies begin.
    pub(super) fn find_slow(&self, limit: f64) -> Option<SlowPings> {
        let times = Vec::from_iter(self.0.iter().flatten().map(|seconds| f64::from(*seconds)));
        if (times.len() as f64) < Level::Sampled.lower(limit) * WINDOW as f64 {
            return None;
        }

        let fast_in_a_row = self.0.iter().rev().take_while(|ping| ping.is_none()).count();
        let chance = compute_chance_of_fast_run(times.len(), self.0.len() - fast_in_a_row, fast_in_a_row);
        if chance < MIN_CHANCE {
            return None;
        }

        let share = times.len() as f64 / self.0.len() as f64;
        Some(SlowPings { share, seconds: lower_median(times)? })
    }
}

/// Computes the probability of `fast_in_a_row` fast replies, if they are as often slow as before. `slow` of the `earlier` replies were slow,
/// among them the first and the last.
pub(super) fn compute_chance_of_fast_run(slow: usize, earlier: usize, fast_in_a_row: usize) -> f64 {
    let chance_of_slow = slow.saturating_sub(1) as f64 / earlier as f64;
    (1.0 - chance_of_slow).powi(fast_in_a_row as i32)
}
