//! Measures how far a server's clock is from the exporter's, using the time in the server's replies.
//!
//! The server writes its time after the exporter has sent the command and before the exporter has read the reply. So
//! each exchange limits the clock offset to a range as wide as its round trip. The ranges of several exchanges are
//! intersected, and the fastest one gives the most exact offset. With it, even a delayed reply can be dated by the
//! server's clock.

use super::time::{MonotonicTime, WallClock, WallTime};

/// Maximum drift between two clocks: 100 µs per second.
const MAX_DRIFT: f64 = 100e-6;
/// Maximum age of the cached time that a server writes into its reply, in microseconds.
const MAX_CACHE_AGE: f64 = 100.0;

/// A server's time in a reply, with the exporter's time before and after.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockReading {
    /// Time by the server's clock.
    pub server: WallTime,
    /// When the command was sent.
    pub sent: MonotonicTime,
    /// When the last reply to the same pipeline had been read.
    pub received: MonotonicTime,
}

impl ClockReading {
    /// Converts the server's time to the exporter's monotonic clock, using the known offset. The result is clamped to the time between
    /// `sent` and `received`.
    pub fn local_time(&self, offset: ClockOffset) -> MonotonicTime {
        let local = self.server.0 as f64 - f64::midpoint(offset.low, offset.high);
        MonotonicTime((local.max(0.0) as u64).clamp(self.sent.0, self.received.0.max(self.sent.0)))
    }
}

/// Range of the difference between a server's clock and the exporter's monotonic clock, in microseconds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ClockOffset {
    low: f64,
    high: f64,
    measured_at: MonotonicTime,
}

impl ClockOffset {
    /// Calculates the offset from one exchange.
    pub fn from_reading(reading: &ClockReading) -> Self {
        let server = reading.server.0 as f64;
        Self {
            low: server - reading.received.0 as f64 - MAX_CACHE_AGE,
            high: server - reading.sent.0 as f64 + MAX_CACHE_AGE,
            measured_at: reading.sent,
        }
    }

    /// Narrows this offset range with a `newer` measurement. If the ranges do not overlap, one of the clocks was set, so only the newer
    /// range is returned.
    #[must_use]
    pub fn intersect(self, newer: Self) -> Self {
        let older = self.with_drift(newer.measured_at);
        let low = newer.low.max(older.low);
        let high = newer.high.min(older.high);
        if low <= high { Self { low, high, measured_at: newer.measured_at } } else { newer }
    }

    /// Widens the range by the possible drift until `at`.
    #[must_use]
    pub fn with_drift(self, at: MonotonicTime) -> Self {
        let drift = at.seconds_since(self.measured_at).abs() * MAX_DRIFT * 1e6;
        Self { low: self.low - drift, high: self.high + drift, measured_at: at }
    }

    /// Minimum and maximum by which the server's clock is ahead of the exporter's wall clock, in seconds.
    pub fn bounds(self, wall_clock: WallClock) -> (f64, f64) {
        let ahead = wall_clock.micros_ahead() as f64;
        ((self.low - ahead) / 1e6, (self.high - ahead) / 1e6)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000;
    /// How far the server's clock is ahead.
    const AHEAD: u64 = 5 * SECOND;

    fn at(micros: u64) -> MonotonicTime {
        MonotonicTime(100 * SECOND + micros)
    }

    fn server(micros: u64) -> WallTime {
        WallTime(at(micros).0)
    }

    #[test]
    fn fast_exchange_dates_a_slow_one() {
        let quick = ClockReading { server: server(AHEAD + 100), sent: at(0), received: at(200) };
        let written = at(SECOND + 40_000);
        let server = WallTime(written.0 + AHEAD);
        let slow = ClockReading { server, sent: at(SECOND), received: at(SECOND + 50_000) };

        let both = ClockOffset::from_reading(&quick).intersect(ClockOffset::from_reading(&slow));

        let error = slow.local_time(both).seconds_since(written).abs();
        assert!(error < 0.000_3, "{error}");
    }

    #[test]
    fn drops_old_offset_when_a_clock_was_set() {
        let exchange = |server, sent| ClockReading { server, sent, received: MonotonicTime(sent.0 + 100) };
        let before = ClockOffset::from_reading(&exchange(server(AHEAD), at(0)));

        let after = before.intersect(ClockOffset::from_reading(&exchange(server(SECOND), at(SECOND))));

        let dated = exchange(server(2 * SECOND), at(2 * SECOND)).local_time(after);
        assert!(dated.seconds_since(at(2 * SECOND)).abs() <= 0.000_1);
    }

    #[test]
    fn intersects_ranges_of_two_replies_in_one_exchange() {
        // One reply was written at the beginning of the exchange, the other at its end.
        let exchange = |server| ClockReading { server, sent: at(0), received: at(SECOND) };
        let first = exchange(server(AHEAD + 1000));
        let last = exchange(server(AHEAD + SECOND - 1000));

        let (low, high) = ClockOffset::from_reading(&first)
            .intersect(ClockOffset::from_reading(&last))
            .bounds(WallClock::default());

        assert!(low > 4.99 && low < 5.0, "{low} to {high}");
        assert!(high > 5.0 && high < 5.01, "{low} to {high}");
    }
}
