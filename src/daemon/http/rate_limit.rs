//! The rate limit on requests: a token bucket, as in Prometheus' exporter-toolkit.

use std::time::Instant;

use rce_config::web_config::Rate;

/// Holds `burst` tokens, one for each request, and gets one back every `interval`.
#[derive(Clone, Copy, Debug)]
pub(super) struct TokenBucket {
    rate: Rate,
    /// When all tokens will be back.
    full_at: Instant,
}

impl TokenBucket {
    pub(super) fn new(rate: Rate, now: Instant) -> Self {
        Self { rate, full_at: now }
    }

    /// Takes a token.
    ///
    /// # Errors
    /// The bucket is empty. The error is the number of seconds until the next token, rounded up.
    pub(super) fn take(&mut self, now: Instant) -> Result<(), u64> {
        let Rate { interval, burst } = self.rate;
        let full_at = self.full_at.max(now) + interval;
        let wait = (full_at - now).saturating_sub(interval.saturating_mul(burst));
        if !wait.is_zero() {
            return Err(wait.as_secs_f64().ceil() as u64);
        }
        self.full_at = full_at;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn allows_burst_and_then_one_request_every_interval() {
        let start = Instant::now();
        let at = |millis| start + Duration::from_millis(millis);
        let mut bucket = TokenBucket::new(Rate { interval: Duration::from_millis(1500), burst: 2 }, start);

        assert_eq!(bucket.take(at(0)), Ok(()));
        assert_eq!(bucket.take(at(0)), Ok(()));
        assert_eq!(bucket.take(at(1)), Err(2));
        assert_eq!(bucket.take(at(1499)), Err(1));
        assert_eq!(bucket.take(at(1500)), Ok(()));

        // The time since the last token counts for the next one.
        assert_eq!(bucket.take(at(2999)), Err(1));
        assert_eq!(bucket.take(at(3000)), Ok(()));

        // The bucket never holds more than the burst, however long there was no request.
        assert_eq!(bucket.take(at(3_600_000)), Ok(()));
        assert_eq!(bucket.take(at(3_600_000)), Ok(()));
        assert_eq!(bucket.take(at(3_600_000)), Err(2));
    }

    #[test]
    fn burst_of_zero_allows_no_request() {
        let start = Instant::now();
        let mut bucket = TokenBucket::new(Rate { interval: Duration::from_secs(1), burst: 0 }, start);

        assert_eq!(bucket.take(start + Duration::from_secs(3600)), Err(1));
    }
}
