//! Spreads the polls and the key counts of several clusters over their intervals.

use std::time::Duration;

use crate::system_clock::now;
use rce_config::Poll;

/// The number of clusters whose key counts begin in the same poll interval.
const COUNTS_PER_INTERVAL: usize = 16;

/// Time until the first key count of a cluster, by its `position` among the clusters that start together. The later counts keep this offset.
///
/// A count of all slots takes 256 KiB until a poll has used it, however few nodes the cluster has. If 300 clusters counted at the same
/// time, that would be a third of the exporter's memory.
pub fn time_to_first_count(position: usize, poll: Poll) -> Duration {
    let polls_per_count = poll.sweep_interval.div_duration_f64(poll.interval) as usize;
    let polls = position / COUNTS_PER_INTERVAL % polls_per_count.max(1);
    poll.interval.saturating_mul(polls as u32)
}

/// Time until the second poll of a cluster. Each cluster is polled at its own offset within the interval, computed from its
/// name, so that the load is spread evenly and is the same after a restart.
pub(super) fn time_to_second_poll(name: &str, interval: Duration) -> Duration {
    let hash = name.bytes().fold(0u64, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into()));
    let passed = now().0 % (interval.as_micros().max(1) as u64);
    let offset = hash.wrapping_mul(0x9e37_79b9_7f4a_7c15) % (interval.as_micros().max(1) as u64);
    let wait = if offset > passed { offset - passed } else { offset + interval.as_micros() as u64 - passed };
    Duration::from_micros(wait)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_counts_begin_in_groups_and_within_one_sweep_interval() {
        let delay = |position| time_to_first_count(position, Poll::default()).as_secs();

        assert_eq!([0, 15, 16, 299, 959, 960].map(delay), [0, 0, 5, 90, 295, 0]);
    }
}
