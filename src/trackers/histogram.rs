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
    /// The seconds of the longest duration; `None` without durations, and if only their buckets are known.
    longest: Option<f64>,
}

/// The seconds within which a share of the durations lies.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Quantile {
    pub seconds: f64,
    /// Whether the quantile is above the last bound of its histogram. `seconds` is that bound then.
    pub is_lower_limit: bool,
}

impl Histogram {
    pub(crate) const fn new<const BOUNDS: usize>(bounds: &'static [f64; BOUNDS]) -> Self {
        const { assert!(BOUNDS <= MAX_BOUNDS) };
        Self { bounds, counts: [0; MAX_BOUNDS + 1], sum: 0.0, longest: None }
    }

    /// A histogram with the same bounds and no durations.
    pub(crate) fn to_empty(self) -> Self {
        Self { counts: [0; MAX_BOUNDS + 1], sum: 0.0, longest: None, ..self }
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
        self.longest = Some(self.longest.unwrap_or(0.0).max(seconds));
    }

    /// Adds all durations of a histogram with the same bounds.
    pub(crate) fn add_all(&mut self, other: &Self) {
        for (bucket, count) in other.counts.into_iter().enumerate() {
            self.add_to_bucket(bucket, count);
        }
        self.sum += other.sum;
        self.longest = self.longest.into_iter().chain(other.longest).reduce(f64::max);
    }

    pub fn count(&self) -> u64 {
        self.counts.into_iter().fold(0, u64::saturating_add)
    }

    /// Estimates a quantile as `histogram_quantile` of Prometheus does, but never above the longest duration; `None` without durations.
    pub fn estimate_quantile(&self, share: f64) -> Option<Quantile> {
        let mut rank = share * self.count() as f64;
        let mut lower_bound = 0.0;
        for (bound, count) in self.list_buckets() {
            if count > 0 && rank <= count as f64 {
                if bound.is_infinite() {
                    return Some(Quantile { seconds: lower_bound, is_lower_limit: true });
                }

                let upper_bound = bound.min(self.longest.unwrap_or(bound));
                let seconds = lower_bound + (upper_bound - lower_bound) * rank / count as f64;
                return Some(Quantile { seconds, is_lower_limit: false });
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
    fn quantile_is_interpolated_within_its_bucket_and_is_a_lower_limit_beyond_the_last_bound() {
        let mut histogram = Histogram::new(&[1.0, 3.0]);
        assert_eq!(histogram.estimate_quantile(0.5), None);

        for seconds in [0.5, 2.0, 2.0, 60.0] {
            histogram.add_duration(seconds);
        }

        let quantiles = [0.25, 0.5, 0.99].map(|share| histogram.estimate_quantile(share).unwrap());
        assert_eq!(
            quantiles.map(|it| (it.seconds, it.is_lower_limit)),
            [(1.0, false), (2.0, false), (3.0, true)]
        );
    }

    #[test]
    fn quantile_is_not_above_the_longest_duration() {
        let mut earlier = Histogram::new(&[1.0, 5.0]);
        earlier.add_duration(1.2);
        let mut histogram = earlier.to_empty();
        histogram.add_duration(1.1);

        histogram.add_all(&earlier);

        assert!((1.1..=1.2).contains(&histogram.estimate_quantile(0.99).unwrap().seconds));
    }
}
