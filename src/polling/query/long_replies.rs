//! Decides for how long a node gets none of the optional commands with long replies, after its replies were too long for a query.

use std::time::{Duration, Instant};

/// The first pause is short. One closed connection, or a fault that ends between two attempts, looks like replies that are too long.
const FIRST_PAUSE: Duration = Duration::from_secs(30);

/// The pause if the replies were too long again. It is long because each such query wastes the work of the server.
const REPEATED_PAUSE: Duration = Duration::from_secs(600);

/// Returns the end of a pause that begins `now`. `previous_end` is the end of the node's last pause.
pub(super) fn find_end_of_pause(previous_end: Option<Instant>, now: Instant) -> Instant {
    let is_repeated = previous_end.is_some_and(|end| now < end + REPEATED_PAUSE);
    if is_repeated { now + REPEATED_PAUSE } else { now + FIRST_PAUSE }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pause_is_long_only_soon_after_another_pause() {
        let start = Instant::now();
        let first_end = find_end_of_pause(None, start);
        let soon = first_end + Duration::from_secs(5);
        let much_later = first_end + Duration::from_secs(3600);

        assert_eq!(first_end - start, FIRST_PAUSE);
        assert_eq!(find_end_of_pause(Some(first_end), soon) - soon, REPEATED_PAUSE);
        assert_eq!(find_end_of_pause(Some(first_end), much_later) - much_later, FIRST_PAUSE);
    }
}
