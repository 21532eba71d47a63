//! Helpers for restarting a poll loop, or the task that sends the PINGs, after a panic.

use std::any::Any;
use std::time::Duration;

/// Longest pause before a restart, unless the poll interval is longer.
const MAX_PAUSE: Duration = Duration::from_secs(60);

/// The pause before the next start, after `panics` panics in a row: one poll interval after the first,
/// then doubled each time.
pub fn choose_restart_pause(panics: u32, interval: Duration) -> Duration {
    let doubled = interval.saturating_mul(1 << (panics.saturating_sub(1)).min(16));
    doubled.min(MAX_PAUSE.max(interval))
}

/// The message of a panic.
pub fn panic_message(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("without a message")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pause_doubles_from_one_interval_to_a_minute() {
        let seconds = |interval: u64| {
            [1, 2, 3, 4, 5, 6, u32::MAX]
                .map(|panics| choose_restart_pause(panics, Duration::from_secs(interval)).as_secs())
        };

        assert_eq!(seconds(5), [5, 10, 20, 40, 60, 60, 60]);
        assert_eq!(seconds(300), [300; 7]);
    }
}
