//! How old a sample of keys or a list of clients may be.

use std::time::Duration;

const MAX_AGE: Duration = Duration::from_secs(120);

/// The age at which a result is dropped, if the next one is due after `interval`. One result may be missed.
pub(crate) fn choose_max_age(interval: Duration) -> Duration {
    MAX_AGE.max(interval.saturating_mul(2))
}
