//! Decides when a series of events has ended, such as repeated stalls or closed links. The polls between two events look healthy, so
//! the end shows only in a pause that is much longer than the earlier ones.

use itertools::Itertools;

use rce_cluster::model::sorting::Ordered;
use rce_cluster::model::time::MonotonicTime;

/// The time without an event after which a series has ended. For example, with a `factor` of 2 and `min_seconds` of 40, a series with a
/// usual pause of 30 s ends after 60 s, and one with a usual pause of 5 s ends after 40 s.
#[derive(Clone, Copy, Debug)]
pub struct SeriesEnd {
    /// The multiple of the usual pause that ends a series.
    pub factor: f64,
    /// A series never ends sooner than this after its last event.
    pub min_seconds: f64,
    /// A series always ends once more than this time has passed since its last event.
    pub max_seconds: f64,
}

impl SeriesEnd {
    /// Whether a series has ended whose last event was at `last`. `usual_pause` is in seconds.
    pub fn has_ended(self, last: MonotonicTime, usual_pause: f64, now: MonotonicTime) -> bool {
        now.seconds_since(last) > (usual_pause * self.factor).clamp(self.min_seconds, self.max_seconds)
    }
}

/// Measures the second longest pause between `times`, which are oldest first, in seconds; `None` with fewer than three times. The
/// longest pause may only separate two bursts: events after 0, 5, 300 and 305 seconds do not mean that a third burst follows.
pub fn measure_second_longest_pause(times: impl Iterator<Item = MonotonicTime>) -> Option<f64> {
    let pauses = times.tuple_windows().map(|(one, next)| next.seconds_since(one));
    pauses.ordered_by(f64::total_cmp).nth_back(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn series_ends_after_a_multiple_of_its_pause_within_the_limits() {
        let end = SeriesEnd { factor: 2.0, min_seconds: 40.0, max_seconds: 100.0 };

        for (pause, seconds) in [(5.0, 40.0), (30.0, 60.0), (90.0, 100.0)] {
            let has_ended = |now| end.has_ended(MonotonicTime(0), pause, MonotonicTime::from_seconds(now));
            assert!(!has_ended(seconds), "{pause}");
            assert!(has_ended(seconds + 1.0), "{pause}");
        }
    }

    #[test]
    fn time_between_two_bursts_is_not_the_usual_pause() {
        let times = [0.0, 5.0, 300.0, 307.0].map(MonotonicTime::from_seconds);

        assert_eq!(measure_second_longest_pause(times.into_iter()), Some(7.0));
        assert_eq!(measure_second_longest_pause(times.into_iter().take(2)), None);
    }
}
