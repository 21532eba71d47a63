//! Whether the counters of a server show that it was blocked. They decide about the waits that further PINGs could not.
//!
//! A blocked server either works for longer than usual, or wakes up for its clients less often than usual: when it sleeps, waits
//! for a disk or is stopped.
//!
//! The counters are those of the moment in which the server ran INFO. If they were dated by the arrival of the reply, the wake-ups
//! of its way back would seem to be missing.

use std::collections::VecDeque;
use std::time::Duration;

use super::facts::ThreadTime;
use crate::counters::{Readings, Window, count_growth};
use rce_cluster::model::info::Number;
use rce_cluster::model::node_snapshot::NodeSnapshot;

/// Number of times between two polls that show what is usual: at least, and at most.
const MIN_USUAL: usize = 2;
const MAX_USUAL: usize = 6;
/// Wake-ups that must be missing. One or two are a matter of timing.
const MIN_MISSING_WAKE_UPS: f64 = 3.0;
/// Seconds of a delay that missing wake-ups must explain to four fifths. Of the rest, half is enough.
const SHORT_DELAY: f64 = 2.0;
/// Wake-ups that a probe causes: its connection, its login, its PING and its end.
const WAKE_UPS_PER_CONNECTION: f64 = 4.0;
/// Wake-ups for each PING between polls. The other exporter of a pair sends as many, and may share the broken path.
const WAKE_UPS_PER_PING: f64 = 2.0;

/// Counters of a server, or their growth per second.
#[derive(Clone, Copy, Debug)]
struct Activity {
    /// Seconds in which its main thread worked.
    busy: f64,
    /// Cycles of its event loop; reads from clients where these are not counted.
    wake_ups: f64,
}

impl Activity {
    fn from_snapshot(snapshot: &NodeSnapshot) -> Option<Self> {
        let info = snapshot.info.as_ref().ok()?;
        let number = |field| info.number(field).map(Number::as_f64);
        Some(Self {
            busy: ThreadTime::from_snapshot(snapshot).map_or(0.0, |time| time.seconds()),
            wake_ups: number("eventloop_cycles").or_else(|| number("total_reads_processed")).unwrap_or(0.0),
        })
    }
}

/// The time for which the exporter has waited since the previous reply.
#[derive(Clone, Copy, Debug)]
pub(super) struct Delay {
    pub(super) seconds: f64,
    /// Whether the clients may have been behind the same broken network.
    pub(super) may_include_clients: bool,
}

/// The activity of one process.
#[derive(Clone, Debug, Default)]
pub(super) struct ActivityTracker {
    /// Its counters, with the connections and the PINGs of this exporter.
    readings: Readings<(Activity, [u64; 2])>,
    usual: VecDeque<Activity>,
}

impl ActivityTracker {
    /// Adds a reply to INFO, which ran after the query had `waited` so long. Returns whether the server was blocked during the `delay`;
    /// `None` without a delay or an earlier reply.
    pub(super) fn add_reply(
        &mut self,
        snapshot: &NodeSnapshot,
        waited: Duration,
        delay: Option<Delay>,
    ) -> Option<bool> {
        let now = Activity::from_snapshot(snapshot)?;
        let own = [snapshot.exporter_connections, snapshot.pings.sent];
        let (span, (before, earlier_own)) =
            self.readings.add(snapshot, snapshot.queried_at.plus(waited), (now, own), Window::PREVIOUS)?;
        let (busy, all_wake_ups) =
            span.growth(now.busy, before.busy).zip(span.growth(now.wake_ups, before.wake_ups))?;
        // A delay on the exporter's path holds up its probes and PINGs, too, so their wake-ups must not be missed then.
        let [connections, pings] = [0, 1].map(|it| count_growth(own[it], earlier_own[it]) as f64);
        let wake_ups = (all_wake_ups - pings * WAKE_UPS_PER_PING).max(0.0);
        let seconds = span.seconds;
        if let Some(delay) = delay {
            return Some(match delay.may_include_clients {
                true => all_wake_ups < self.count_timer_cycles(snapshot) * (seconds - delay.seconds / 2.0),
                false => self.is_stall(Activity { busy, wake_ups }, seconds, delay.seconds),
            });
        }
        if seconds > 0.0 {
            let wake_ups = (wake_ups - connections * WAKE_UPS_PER_CONNECTION).max(0.0);
            self.usual.push_back(Activity { busy: busy / seconds, wake_ups: wake_ups / seconds });
            self.usual.drain(..self.usual.len().saturating_sub(MAX_USUAL));
        }
        None
    }

    /// The wake-ups per second that the server counts without any client.
    fn count_timer_cycles(&self, snapshot: &NodeSnapshot) -> f64 {
        let hz = snapshot.unsigned("eventloop_cycles").and(snapshot.unsigned("configured_hz")).unwrap_or(0);
        self.usual.back().map_or(0.0, |usual| usual.wake_ups.min(hz as f64))
    }

    /// Whether the growth in so many seconds explains a delay.
    fn is_stall(&self, growth: Activity, seconds: f64, delay: f64) -> bool {
        if self.usual.len() < MIN_USUAL {
            return false;
        }

        let busy = self.usual.iter().map(|usual| usual.busy).sum::<f64>() / self.usual.len() as f64;
        let wake_ups = self.usual.iter().map(|usual| usual.wake_ups).fold(f64::INFINITY, f64::min);
        // A short delay takes away fewer wake-ups than an uneven load does.
        let spread = self.usual.iter().map(|usual| usual.wake_ups - wake_ups).fold(0.0, f64::max);
        let by_chance = (spread * seconds).min(wake_ups * seconds / 3.0).max(MIN_MISSING_WAKE_UPS);
        let explained = f64::midpoint(delay, delay.min(SHORT_DELAY) * 0.6);
        // A server that always works has no time left to show more.
        let is_saturated = growth.busy > seconds - delay / 2.0;
        is_saturated
            || growth.busy - busy * seconds >= delay / 2.0
            || wake_ups * seconds - growth.wake_ups >= (wake_ups * explained).max(by_chance)
    }
}
