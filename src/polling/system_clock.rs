//! Reads the system's clocks. [`rce_cluster::model::time`] explains why there are two.

#![allow(clippy::disallowed_methods, reason = "the only module that reads the wall clock")]

use std::sync::LazyLock;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rustix::time::{ClockId, clock_gettime};

use rce_cluster::model::time::{MonotonicTime, Now, WallClock, WallTime};

/// A clock that also runs while the machine is suspended, so that results from before are stale afterwards. If a hypervisor
/// pauses the whole virtual machine, all of its clocks stop, and the last result appears fresh until the next poll.
#[cfg(target_os = "linux")]
const STEADY: ClockId = ClockId::Boottime;
#[cfg(not(target_os = "linux"))]
const STEADY: ClockId = ClockId::Monotonic;

/// Earliest start of the monotonic clock, used if the wall clock is not set yet. It is later than zero, because events from
/// before the exporter started need a timestamp too.
const EARLIEST_START: WallTime = WallTime(365 * 86_400 * 1_000_000);

/// The wall clock has been changed if its difference from the monotonic clock has moved by this, in microseconds. Smaller
/// differences come from reading the clocks one after the other, and must not make displayed times jitter.
const MIN_CLOCK_CHANGE: u64 = 100_000;

/// Both clocks at the first reading.
static START: LazyLock<ClockStart> = LazyLock::new(|| {
    let since_boot = since_boot();
    let wall = wall_time();
    let at = MonotonicTime(wall.max(EARLIEST_START).0);
    ClockStart {
        since_boot,
        at,
        wall_ahead: AtomicI64::new(WallClock::from_reading(wall, at).micros_ahead()),
    }
});

struct ClockStart {
    since_boot: Duration,
    at: MonotonicTime,
    /// Difference between the wall clock and the monotonic clock, as last measured.
    wall_ahead: AtomicI64,
}

/// The current time by the monotonic clock.
pub fn now() -> MonotonicTime {
    START.at.plus(since_boot().saturating_sub(START.since_boot))
}

/// The current difference between the wall clock and the monotonic clock.
pub fn wall_clock() -> WallClock {
    let before = now();
    let wall = wall_time();
    let after = now();
    let known = START.wall_ahead.load(Relaxed);
    let measured = WallClock::from_reading(wall, before).micros_ahead();
    // If this thread was paused between the readings, the measurement is wrong: leave it to the next call.
    let is_exact = after.0.saturating_sub(before.0) < MIN_CLOCK_CHANGE;
    if !is_exact || measured.abs_diff(known) < MIN_CLOCK_CHANGE {
        return WallClock::ahead_by(known);
    }
    START.wall_ahead.store(measured, Relaxed);
    WallClock::ahead_by(measured)
}

/// Reads both clocks.
pub fn read_clocks() -> Now {
    Now { monotonic: now(), wall_clock: wall_clock() }
}

/// The current time by the wall clock. Times before 1970 are returned as 1970.
pub fn wall_time() -> WallTime {
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    WallTime(since_epoch.as_micros() as u64)
}

fn since_boot() -> Duration {
    Duration::try_from(clock_gettime(STEADY)).unwrap_or_default()
}
