//! The recent values of one measurement, limited by their number or by their age.

use std::collections::VecDeque;
use std::ops::{Deref, DerefMut};

use serde::{Deserialize, Serialize};

use crate::statistics::lower_median;
use rce_cluster::model::time::MonotonicTime;

/// A value that knows when it was measured.
pub(crate) trait Dated {
    fn at(&self) -> MonotonicTime;
}

impl Dated for MonotonicTime {
    fn at(&self) -> MonotonicTime {
        *self
    }
}

impl<T> Dated for (MonotonicTime, T) {
    fn at(&self) -> MonotonicTime {
        self.0
    }
}

/// Values over time, oldest first. State files store them as a list. For the counters of a server use `Readings`, which also notices
/// restarts and resets.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Recent<T>(VecDeque<T>);

impl<T> Recent<T> {
    /// Adds a value, and drops the oldest ones so that at most `max_values` remain.
    pub(crate) fn push_limited(&mut self, value: T, max_values: usize) {
        if self.0.len() >= max_values {
            self.0.drain(..=self.0.len() - max_values);
        }
        self.0.push_back(value);
    }
}

impl<T: Dated> Recent<T> {
    /// Adds a value, and drops those that are not needed to cover the `seconds` before it.
    pub(crate) fn push_covering(&mut self, value: T, seconds: f64) {
        self.trim_to_cover(value.at(), seconds);
        self.0.push_back(value);
    }

    /// Drops the values that are not needed to cover the last `seconds`. For example, of values that are 90, 70 and 20 s old, the last
    /// two cover a minute.
    pub(crate) fn trim_to_cover(&mut self, now: MonotonicTime, seconds: f64) {
        while self.0.get(1).is_some_and(|second| now.seconds_since(second.at()) >= seconds) {
            self.0.pop_front();
        }
    }

    /// Drops the values that are more than `max_age` seconds old.
    pub(crate) fn forget_older(&mut self, now: MonotonicTime, max_age: f64) {
        self.0.retain(|value| now.seconds_since(value.at()) <= max_age);
    }

    /// The seconds from the oldest to the newest value; 0 with fewer than two values.
    pub(crate) fn span_seconds(&self) -> f64 {
        let ends = self.0.front().zip(self.0.back());
        ends.map_or(0.0, |(first, last)| last.at().seconds_since(first.at()))
    }
}

impl Recent<f64> {
    /// The median, or the lower of the two middle values; `None` without values.
    pub(crate) fn median(&self) -> Option<f64> {
        lower_median(self.0.iter().copied().collect())
    }
}

/// Each entry is the start of a period, and the lowest value in that period.
impl Recent<(MonotonicTime, f64)> {
    /// Adds a value to the present period, or begins the next period with it.
    pub(crate) fn add_to_period(&mut self, at: MonotonicTime, value: f64, seconds: f64, max_periods: usize) {
        match self.0.back_mut() {
            Some((start, lowest)) if at.seconds_since(*start) < seconds => *lowest = lowest.min(value),
            _ => self.push_limited((at, value), max_periods),
        }
    }

    /// The lowest value of all periods; `None` without values.
    pub(crate) fn lowest(&self) -> Option<f64> {
        self.0.iter().map(|(_, lowest)| *lowest).reduce(f64::min)
    }
}

impl<T> Default for Recent<T> {
    fn default() -> Self {
        Self(VecDeque::new())
    }
}

impl<T> Deref for Recent<T> {
    type Target = VecDeque<T>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<T> DerefMut for Recent<T> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u32) -> MonotonicTime {
        MonotonicTime::from_seconds(seconds.into())
    }

    #[test]
    fn drops_the_oldest_values_beyond_the_limit() {
        let mut recent = Recent(VecDeque::from([9.0, 8.0, 3.0, 1.0]));

        recent.push_limited(2.0, 3);

        assert_eq!(*recent, [3.0, 1.0, 2.0]);
        assert_eq!(recent.median(), Some(2.0));
    }

    #[test]
    fn covers_a_window_with_one_value_from_before_it() {
        let mut recent = Recent::default();

        for second in [10, 30, 80, 100] {
            recent.push_covering(at(second), 60.0);
        }

        assert_eq!(*recent, [30, 80, 100].map(at));
        assert_eq!(recent.span_seconds(), 70.0);
    }

    #[test]
    fn keeps_a_value_of_exactly_the_maximum_age() {
        let mut recent = Recent([39, 40, 100].map(at).into());

        recent.forget_older(at(100), 60.0);

        assert_eq!(*recent, [40, 100].map(at));
    }

    #[test]
    fn forgets_the_lowest_value_with_its_period() {
        let mut recent = Recent::default();

        for (second, value) in [(0, 1.0), (10, 5.0), (15, 4.0), (19, 6.0), (20, 7.0)] {
            recent.add_to_period(at(second), value, 10.0, 2);
        }

        assert_eq!(recent.lowest(), Some(4.0));
    }
}
