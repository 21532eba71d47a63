//! The pause between attempts to connect to a node that cannot be reached.

use std::time::{Duration, Instant};

use rce_cluster::model::errors::ClassifiedError;

/// The longest pause.
const LONGEST: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(super) struct Backoff {
    /// Failed attempts in a row.
    pub(super) failures: u32,
    /// When the next attempt may begin.
    pub(super) until: Instant,
    /// Why the last attempt failed.
    pub(super) error: ClassifiedError,
}

impl Backoff {
    /// Creates the pause after a failed attempt that began at `started`. `failures` is the number of failed attempts in a row.
    pub(super) fn new(failures: u32, started: Instant, longest: Duration, error: ClassifiedError) -> Self {
        Self { failures, until: started + pause(failures, longest, rand::random()), error }
    }
}

/// Returns the pause after a number of `failures` in a row. There is no pause after the first, because most faults are over by the next
/// poll. From then on the pause doubles from one second to ten, but no further than `longest`. `random`, from 0 to 1, takes away up to half
/// of the pause, so that the nodes of a rack that comes back are not all connected to at once.
fn pause(failures: u32, longest: Duration, random: f64) -> Duration {
    if failures < 2 {
        return Duration::ZERO;
    }
    let doubled = Duration::from_secs(1 << (failures - 2).min(4));
    doubled.min(LONGEST).min(longest).mul_f64(1.0 - random.clamp(0.0, 1.0) / 2.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retries_with_the_next_poll_after_the_first_failure() {
        assert_eq!(pause(0, LONGEST, 0.0), Duration::ZERO);
        assert_eq!(pause(1, LONGEST, 0.0), Duration::ZERO);
    }

    #[test]
    fn doubles_up_to_ten_seconds() {
        let seconds: Vec<u64> = (2..10).map(|failures| pause(failures, LONGEST, 0.0).as_secs()).collect();
        assert_eq!(seconds, [1, 2, 4, 8, 10, 10, 10, 10]);
        assert_eq!(pause(u32::MAX, LONGEST, 0.0), LONGEST);
    }

    #[test]
    fn jitter_takes_at_most_half() {
        assert_eq!(pause(7, LONGEST, 1.0), Duration::from_secs(5));
        assert_eq!(pause(7, LONGEST, 0.5), Duration::from_millis(7_500));
        assert_eq!(pause(7, Duration::from_millis(750), 0.0), Duration::from_millis(750));
    }
}
