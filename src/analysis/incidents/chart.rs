//! The share of failing requests during an incident. The longer the incident lasts, the more time each point stands for.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use rce_cluster::model::time::MonotonicTime;
use rce_trackers::MAX_POLL_INTERVALS;

const MAX_POINTS: usize = 120;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Chart {
    pub start: MonotonicTime,
    pub step: Duration,
    /// The highest share within each step; `None` if it is unknown.
    pub points: Vec<Option<f32>>,
    /// The last poll that was added.
    pub(super) until: MonotonicTime,
}

impl Chart {
    pub(super) fn new(start: MonotonicTime, interval: Duration) -> Self {
        Self { start, step: interval.max(Duration::from_secs(1)), points: Vec::new(), until: start }
    }

    pub fn end(&self) -> MonotonicTime {
        self.start.plus(self.step * self.points.len() as u32)
    }

    /// Adds the share of failing requests in a poll. Polls start a little early or late, which can skip a point of the chart. Such a point
    /// gets the same share, unless polls were missed.
    pub(super) fn add(&mut self, at: MonotonicTime, share: Option<f64>, interval: Duration) {
        while self.find_index(at) >= MAX_POINTS {
            let pairs = self.points.chunks(2);
            self.points = pairs.map(|pair| pair.iter().copied().reduce(join_shares).flatten()).collect();
            self.step *= 2;
        }

        let follows = at.duration_since(self.until) <= interval * MAX_POLL_INTERVALS;
        let index = self.find_index(at);
        let share = share.map(|share| share as f32);
        if index >= self.points.len() {
            let share_in_between = if follows { share } else { None };
            self.points.resize(index, share_in_between);
            self.points.push(share);
        }

        self.points[index] = join_shares(self.points[index], share);
        self.until = at;
    }

    /// Raises all points from the time `at` on to at least this share.
    pub(super) fn raise_since(&mut self, at: MonotonicTime, share: f64) {
        let first = self.find_index(at);
        for point in self.points.iter_mut().skip(first) {
            *point = find_higher(*point, Some(share as f32));
        }
    }

    /// Makes the points from a time on unknown.
    pub(super) fn forget_since(&mut self, at: MonotonicTime) {
        let first = self.find_index(at);
        for point in self.points.iter_mut().skip(first) {
            *point = None;
        }
    }

    pub(super) fn cut_after(&mut self, at: MonotonicTime) {
        self.points.truncate(self.find_index(at).saturating_add(1));
    }

    fn find_index(&self, at: MonotonicTime) -> usize {
        (at.duration_since(self.start).as_micros() / self.step.as_micros().max(1)) as usize
    }
}

/// Joins two shares into the higher one. Returns `None` if one is unknown and the other is 0, because that 0 proves nothing.
fn join_shares(one: Option<f32>, other: Option<f32>) -> Option<f32> {
    let higher = find_higher(one, other)?;
    let are_both_known = one.is_some() && other.is_some();
    (are_both_known || higher > 0.0).then_some(higher)
}

fn find_higher(one: Option<f32>, other: Option<f32>) -> Option<f32> {
    one.into_iter().chain(other).reduce(f32::max)
}
