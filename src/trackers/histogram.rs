//! Counts durations in buckets with fixed bounds, like a histogram of Prometheus.

/// The most bounds that a histogram can have. Each is one series for each node or command.
const MAX_BOUNDS: usize = 14;

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Histogram {
    /// The upper bounds of the buckets in seconds, ascending. One more bucket has the durations above the last bound.
    bounds: &'static [f64],
    /// The number of durations in each bucket alone.
    counts: [u64; MAX_BOUNDS + 1],
    /// The sum of all durations in seconds.
    pub sum: f64,
}

impl Histogram {
    pub(crate) const fn new<const BOUNDS: usize>(bounds: &'static [f64; BOUNDS]) -> Self {
        const { assert!(BOUNDS <= MAX_BOUNDS) };
        Self { bounds, counts: [0; MAX_BOUNDS + 1], sum: 0.0 }
    }

    /// A histogram with the same bounds and no durations.
    pub(crate) fn to_empty(self) -> Self {
        Self { counts: [0; MAX_BOUNDS + 1], sum: 0.0, ..self }
    }

    /// The index of the bucket for a duration.
    pub(crate) fn find_bucket(&self, seconds: f64) -> usize {
        self.bounds.partition_point(|bound| *bound < seconds)
    }

    /// Adds a number of durations to one bucket. The caller adds their time to `sum`.
    pub(crate) fn add_to_bucket(&mut self, bucket: usize, count: u64) {
        self.counts[bucket] = self.counts[bucket].saturating_add(count);
    }

    pub(crate) fn add_duration(&mut self, seconds: f64) {
        self.add_to_bucket(self.find_bucket(seconds), 1);
        self.sum += seconds;
    }

    /// Adds all durations of a histogram with the same bounds.
    pub(crate) fn add_all(&mut self, other: &Self) {
        for (bucket, count) in other.counts.into_iter().enumerate() {
            self.add_to_bucket(bucket, count);
        }
        self.sum += other.sum;
    }

    pub fn count(&self) -> u64 {
        self.counts.into_iter().fold(0, u64::saturating_add)
    }

    /// Estimates the seconds within which this `share` of the durations lies, as `histogram_quantile` of Prometheus does; `None` without
    /// durations. The result is at most the last bound.
    pub fn estimate_quantile(&self, share: f64) -> Option<f64> {
        let mut rank = share * self.count() as f64;
        let mut lower_bound = 0.0;
        for (bound, count) in self.list_buckets() {
            if count > 0 && rank <= count as f64 {
                let width = if bound.is_finite() { bound - lower_bound } else { 0.0 };
                return Some(lower_bound + width * rank / count as f64);
            }
            rank -= count as f64;
            lower_bound = bound;
        }
        None
    }

    /// The upper bound of each bucket, and the number of durations in that bucket alone. The last bound is infinite.
    pub fn list_buckets(&self) -> impl Iterator<Item = (f64, u64)> {
        self.bounds.iter().copied().chain([f64::INFINITY]).zip(self.counts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duration_on_a_bound_belongs_to_the_bucket_of_that_bound() {
        let mut histogram = Histogram::new(&[1.0, 2.0]);

        for seconds in [0.0, 1.0, 1.5, 2.0, 2.5] {
            histogram.add_duration(seconds);
        }

        assert_eq!(Vec::from_iter(histogram.list_buckets()), [(1.0, 2), (2.0, 2), (f64::INFINITY, 1)]);
        assert_eq!(histogram.sum, 7.0);
    }

    #[test]
    fn quantile_is_interpolated_within_its_bucket_and_ends_at_the_last_bound() {
        let mut histogram = Histogram::new(&[1.0, 3.0]);
        assert_eq!(histogram.estimate_quantile(0.5), None);

        for seconds in [0.5, 2.0, 2.0, 60.0] {
            histogram.add_duration(seconds);
        }

        assert_eq!(
            [0.25, 0.5, 0.99].map(|share| histogram.estimate_quantile(share)),
            [Some(1.0), Some(2.0), Some(3.0)]
        );
    }
}
