//! Spreads the polls of several clusters over the interval.

use std::time::Duration;

use crate::system_clock::now;

/// Time until the second poll of a cluster. Each cluster is polled at its own offset within the interval, computed from its
/// name, so that the load is spread evenly and is the same after a restart.
pub(super) fn time_to_second_poll(name: &str, interval: Duration) -> Duration {
    let hash = name.bytes().fold(0u64, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into()));
    let passed = now().0 % (interval.as_micros().max(1) as u64);
    let offset = hash.wrapping_mul(0x9e37_79b9_7f4a_7c15) % (interval.as_micros().max(1) as u64);
    let wait = if offset > passed { offset - passed } else { offset + interval.as_micros() as u64 - passed };
    Duration::from_micros(wait)
}
