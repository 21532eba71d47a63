//! Times on two clocks. Calculations use the exporter's monotonic clock, which is never set. The wall clock is for
//! output, and is compared only with the wall clocks of servers. This module reads no clock: times are passed in.

use std::time::Duration;

use time::UtcDateTime;

/// The time between polls, unless the configuration sets another.
pub const DEFAULT_POLL_INTERVAL: Duration = Duration::from_secs(5);

/// A time on the exporter's monotonic clock, in microseconds. This clock starts near the wall-clock time at which the
/// exporter started and is never set, so durations are right whatever happens to the wall clock. For output it is
/// converted with [`WallClock::to_wall_time`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MonotonicTime(pub u64);

/// A time on a wall clock, of a server or of the exporter: microseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WallTime(pub u64);

/// The exporter's wall clock at one moment: how far it is ahead of the monotonic clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WallClock {
    /// Microseconds by which the wall clock is ahead of the monotonic clock; negative if it is behind.
    ahead: i64,
}

/// A time in which the exporter itself did not run.
pub type OwnPause = std::ops::Range<MonotonicTime>;

/// The current time on both clocks of the exporter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Now {
    /// Time on the monotonic clock.
    pub monotonic: MonotonicTime,
    /// The wall clock at that time.
    pub wall_clock: WallClock,
}

impl MonotonicTime {
    /// Creates a time from seconds; negative values and NaN become zero.
    pub fn from_seconds(seconds: f64) -> Self {
        Self((seconds * 1e6).max(0.0) as u64)
    }

    /// `self - earlier` in seconds; negative if `earlier` is later.
    pub fn seconds_since(self, earlier: Self) -> f64 {
        seconds_between(earlier.0, self.0)
    }

    /// The duration from `earlier` to `self`; zero if `earlier` is later.
    pub fn duration_since(self, earlier: Self) -> Duration {
        Duration::from_micros(self.0.saturating_sub(earlier.0))
    }

    /// The time that is later by `by`.
    #[must_use]
    pub fn plus(self, by: Duration) -> Self {
        Self(self.0.saturating_add(by.as_micros() as u64))
    }

    /// The time that is earlier by `by`.
    #[must_use]
    pub fn minus(self, by: Duration) -> Self {
        Self(self.0.saturating_sub(by.as_micros() as u64))
    }
}

impl WallTime {
    /// Creates a time from seconds since the Unix epoch; negative values and NaN become the epoch.
    pub fn from_seconds(seconds: f64) -> Self {
        Self((seconds * 1e6).max(0.0) as u64)
    }

    /// Seconds since the Unix epoch.
    pub fn as_seconds(self) -> f64 {
        self.0 as f64 / 1e6
    }

    /// `self - earlier` in seconds; negative if `earlier` is later.
    pub fn seconds_since(self, earlier: Self) -> f64 {
        seconds_between(earlier.0, self.0)
    }

    /// Formats the time in UTC with milliseconds, according to RFC 3339: `2026-11-22T17:51:29.448Z`. Unix time has no
    /// leap seconds. A time after the year 9999 is shown as the end of that year.
    pub fn to_rfc3339(self) -> String {
        let utc =
            UtcDateTime::from_unix_timestamp_nanos(i128::from(self.0) * 1000).unwrap_or(UtcDateTime::MAX);
        let (year, month, day) = utc.to_calendar_date();
        let (hour, minute, second, millisecond) = utc.as_hms_milli();
        format!(
            "{year:04}-{:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{millisecond:03}Z",
            u8::from(month)
        )
    }

    /// Formats the date and the time of day in UTC: `2026-11-22` and `17:51:29`.
    pub fn to_date_and_time(self) -> (String, String) {
        let text = self.to_rfc3339();
        let mut parts = text.split(['T', '.']).map(str::to_owned);
        (parts.next().unwrap_or_default(), parts.next().unwrap_or_default())
    }
}

impl WallClock {
    /// Creates a wall clock that is ahead of the monotonic clock by these microseconds; negative if it is behind.
    pub fn ahead_by(micros: i64) -> Self {
        Self { ahead: micros }
    }

    /// Creates a wall clock that shows `wall` at the time `at`.
    pub fn from_reading(wall: WallTime, at: MonotonicTime) -> Self {
        Self { ahead: (wall.0 as i64).wrapping_sub(at.0 as i64) }
    }

    /// Converts a time of the monotonic clock to this wall clock.
    pub fn to_wall_time(self, at: MonotonicTime) -> WallTime {
        WallTime(at.0.saturating_add_signed(self.ahead))
    }

    /// Converts a time of this wall clock to the monotonic clock.
    pub(crate) fn to_monotonic(self, wall: WallTime) -> MonotonicTime {
        MonotonicTime(wall.0.saturating_add_signed(self.ahead.saturating_neg()))
    }

    /// Microseconds by which this wall clock is ahead of the monotonic clock; negative if it is behind.
    pub fn micros_ahead(self) -> i64 {
        self.ahead
    }
}

impl Now {
    /// Converts a time of the monotonic clock to the current wall clock.
    pub fn to_wall_time(self, at: MonotonicTime) -> WallTime {
        self.wall_clock.to_wall_time(at)
    }
}

/// Creates a time whose wall clock equals the monotonic clock, as in recorded polls.
impl From<MonotonicTime> for Now {
    fn from(monotonic: MonotonicTime) -> Self {
        Self { monotonic, wall_clock: WallClock::default() }
    }
}

fn seconds_between(earlier: u64, later: u64) -> f64 {
    (later as i64).wrapping_sub(earlier as i64) as f64 / 1e6
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_times_in_utc() {
        for (microseconds, expected) in [
            (0, "1970-01-01T00:00:00.000Z"),
            (951_782_399_999_999, "2000-02-28T23:59:59.999Z"),
            (951_782_400_000_000, "2000-02-29T00:00:00.000Z"),
            (1_795_369_889_448_999, "2026-11-22T17:51:29.448Z"),
            (4_107_542_399_000_000, "2100-02-28T23:59:59.000Z"),
            (4_107_542_400_000_000, "2100-03-01T00:00:00.000Z"),
            (253_402_300_799_999_000, "9999-12-31T23:59:59.999Z"),
            (u64::MAX, "9999-12-31T23:59:59.999Z"),
        ] {
            assert_eq!(WallTime(microseconds).to_rfc3339(), expected);
        }
    }

    #[test]
    fn converts_to_the_wall_clock_and_back() {
        let hour = 3_600_000_000;
        let time = MonotonicTime(1_795_369_889_448_000);

        for (ahead, expected) in [(0, "17:51:29"), (hour, "18:51:29"), (-hour, "16:51:29")] {
            let wall = WallClock::ahead_by(ahead);
            assert!(wall.to_wall_time(time).to_rfc3339().contains(expected), "{ahead}");
            assert_eq!(wall.to_monotonic(wall.to_wall_time(time)), time);
            assert_eq!(WallClock::from_reading(wall.to_wall_time(time), time), wall);
        }

        assert_eq!(WallClock::ahead_by(-1).to_wall_time(MonotonicTime(0)), WallTime(0));
    }
}
