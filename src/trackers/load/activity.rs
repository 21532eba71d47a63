//! Decides from the counters of a server whether it was blocked while the exporter waited for it. This is needed for long waits in which
//! PINGs on other connections did not show whether the server or the network was the cause.
//!
//! A *wake-up* is one cycle of the server's event loop. A server that is blocked by work has more busy time than usual. A server that
//! sleeps, waits for a disk or is suspended has fewer wake-ups than usual. A server whose clients are cut off also has fewer wake-ups,
//! but its timer and its cluster bus keep running.
//!
//! The counters are dated by the moment in which the server ran INFO, not by the arrival of the reply. Otherwise the time that the reply
//! took to travel back would look like a time without wake-ups.

use std::time::Duration;

use super::facts::ThreadTime;
use crate::counters::{Readings, Window, count_growth};
use crate::recent::Recent;
use rce_cluster::model::info::Number;
use rce_cluster::model::node_snapshot::NodeSnapshot;

/// The usual activity of a server is known only after this many poll intervals without a delay.
const MIN_USUAL: usize = 2;
/// The usual activity of a server is taken from at most this many recent poll intervals without a delay.
const MAX_USUAL: usize = 6;
/// The fewest wake-ups that must be missing to show a stall. One or two can be missing through timing alone.
const MIN_MISSING_WAKE_UPS: f64 = 3.0;
/// Length of the first part of a delay, in seconds. To prove a stall, the missing wake-ups must account for 80 % of this first part, and
/// for half of the rest. For a delay of 4 s, that is 1.6 s + 1 s = 2.6 s.
const SHORT_DELAY: f64 = 2.0;
/// Weight of the first part of a delay. The mean of this weight and 1 gives the 80 % that [`SHORT_DELAY`] describes.
const SHORT_DELAY_WEIGHT: f64 = 0.6;
/// Wake-ups of the server that one new connection of the exporter causes: the connect, the login, the PING and the close.
const WAKE_UPS_PER_CONNECTION: f64 = 4.0;
/// Wake-ups that are subtracted for each PING that the exporter sends between polls. It is two, because the second exporter of a
/// redundant pair sends as many PINGs, perhaps over the same broken network path.
const WAKE_UPS_PER_PING: f64 = 2.0;
/// Bus pings that a server can send to each peer at the end of a stall: one is overdue, and one opens a new link.
const BUS_PINGS_AFTER_STALL: f64 = 2.0;
/// Bus pings per second that show a running server. Its timer pings a random peer about once a second.
const MIN_BUS_PING_RATE: f64 = 0.5;

/// Counters of a server, or their growth per second.
#[derive(Clone, Copy, Debug)]
struct LoopCounters {
    /// Seconds in which the server's main thread worked.
    busy: f64,
    /// Cycles of the server's event loop. For a server that does not count cycles, it is the number of reads from clients.
    wake_ups: f64,
    /// Pings that the server has sent on the cluster bus.
    bus_pings: f64,
}

impl LoopCounters {
    fn from_snapshot(snapshot: &NodeSnapshot) -> Option<Self> {
        let info = snapshot.info.as_ref().ok()?;
        let number = |field| info.number(field).map(Number::as_f64);
        let cluster_info = snapshot.cluster_info.as_ref().ok();
        let bus_pings = cluster_info.and_then(|it| it.lines.unsigned("cluster_stats_messages_ping_sent"));
        Some(Self {
            bus_pings: bus_pings.unwrap_or(0) as f64,
            busy: ThreadTime::from_snapshot(snapshot).map_or(0.0, |time| time.seconds()),
            wake_ups: number("eventloop_cycles").or_else(|| number("total_reads_processed")).unwrap_or(0.0),
        })
    }
}

/// The counters of a server at one reply, and how often this exporter had woken the server until then.
#[derive(Clone, Copy, Debug)]
struct ActivityReading {
    server: LoopCounters,
    own_connections: u64,
    own_pings: u64,
    pause_calls: Option<u64>,
}

/// The time for which the exporter has waited since the previous reply.
#[derive(Clone, Copy, Debug)]
pub(super) struct Delay {
    pub(super) seconds: f64,
    /// Whether the clients may have been behind the same broken network.
    pub(super) may_include_clients: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct ActivityTracker {
    readings: Readings<ActivityReading>,
    /// The growth per second in the last intervals without a delay, oldest first.
    usual: Recent<LoopCounters>,
}

impl ActivityTracker {
    /// Adds a reply to INFO. `waited` is the time from the start of the query until the server ran INFO. Returns whether the server was
    /// blocked during the `delay`; `None` without a delay or an earlier reply.
    pub(super) fn add_reply(
        &mut self,
        snapshot: &NodeSnapshot,
        waited: Duration,
        delay: Option<Delay>,
    ) -> Option<bool> {
        let now = ActivityReading {
            server: LoopCounters::from_snapshot(snapshot)?,
            own_connections: snapshot.exporter_connections,
            own_pings: snapshot.pings.sent,
            pause_calls: snapshot.count_pause_calls(),
        };
        let (span, before) =
            self.readings.add(snapshot, snapshot.queried_at.plus(waited), now, Window::PREVIOUS)?;
        let busy = span.growth(now.server.busy, before.server.busy)?;
        let all_wake_ups = span.growth(now.server.wake_ups, before.server.wake_ups)?;
        let bus_pings = span.growth(now.server.bus_pings, before.server.bus_pings).unwrap_or(0.0);

        // The wake-ups that the exporter causes are left out. A network delay holds up its own connections and PINGs, too, and their
        // missing wake-ups would look like a stall.
        let pings = count_growth(now.own_pings, before.own_pings) as f64;
        let wake_ups = (all_wake_ups - pings * WAKE_UPS_PER_PING).max(0.0);

        let Some(delay) = delay else {
            let connections = count_growth(now.own_connections, before.own_connections) as f64;
            let wake_ups = (wake_ups - connections * WAKE_UPS_PER_CONNECTION).max(0.0);
            self.add_usual(LoopCounters { busy, wake_ups, bus_pings }, span.seconds);
            return None;
        };

        // A running cluster bus rules out a stall, except after CLIENT PAUSE, which blocks the clients while the bus keeps running.
        let growth = LoopCounters { busy, wake_ups, bus_pings };
        let was_paused = now.pause_calls != before.pause_calls;
        if !was_paused && bus_pings >= self.count_pings_of_running_bus(snapshot, span.seconds, delay.seconds)
        {
            return Some(false);
        }
        if self.has_extra_work(growth, span.seconds, delay.seconds) {
            return Some(true);
        }

        if delay.may_include_clients {
            // Clients that are cut off cause no wake-ups either, so only missing cycles of the server's own timer prove a stall.
            let expected = self.count_timer_cycles(snapshot) * (span.seconds - delay.seconds / 2.0);
            return Some(all_wake_ups < expected);
        }
        Some(self.is_stall(growth, span.seconds, delay.seconds))
    }

    /// Computes how many bus pings a server must have sent within `seconds` to prove that it kept running during a `delay`. The result is
    /// more than a stalled server sends before and just after its stall.
    fn count_pings_of_running_bus(&self, snapshot: &NodeSnapshot, seconds: f64, delay: f64) -> f64 {
        let nodes = snapshot.cluster_info.as_ref().map_or(0, |info| info.known_nodes) as f64;
        let highest_rate = self.usual.iter().map(|usual| usual.bus_pings).fold(0.0, f64::max);
        highest_rate * (seconds - delay).max(0.0) + nodes * BUS_PINGS_AFTER_STALL + delay * MIN_BUS_PING_RATE
    }

    /// Whether the server has worked so much more than usual within `seconds` that this explains a `delay`.
    fn has_extra_work(&self, growth: LoopCounters, seconds: f64, delay: f64) -> bool {
        if self.usual.len() < MIN_USUAL {
            return false;
        }

        let usual_busy = self.usual.iter().map(|usual| usual.busy).sum::<f64>() / self.usual.len() as f64;
        growth.busy - usual_busy * seconds >= delay / 2.0
    }

    /// Remembers the growth of the counters in an interval without a delay.
    fn add_usual(&mut self, growth: LoopCounters, seconds: f64) {
        if seconds > 0.0 {
            let rates = LoopCounters {
                busy: growth.busy / seconds,
                wake_ups: growth.wake_ups / seconds,
                bus_pings: growth.bus_pings / seconds,
            };
            self.usual.push_limited(rates, MAX_USUAL);
        }
    }

    /// The wake-ups per second that the server counts without any client.
    fn count_timer_cycles(&self, snapshot: &NodeSnapshot) -> f64 {
        let hz = snapshot.unsigned("eventloop_cycles").and(snapshot.unsigned("configured_hz")).unwrap_or(0);
        self.usual.back().map_or(0.0, |usual| usual.wake_ups.min(hz as f64))
    }

    /// Whether the `growth` of the counters within `seconds` shows that the server was blocked for `delay` seconds.
    fn is_stall(&self, growth: LoopCounters, seconds: f64, delay: f64) -> bool {
        if self.usual.len() < MIN_USUAL {
            return false;
        }

        // A server that was busy nearly all the time counts as blocked, because its busy time cannot rise any further to show a stall.
        let is_saturated = growth.busy > seconds - delay / 2.0;
        if is_saturated {
            return true;
        }

        let lowest_rate = self.usual.iter().map(|usual| usual.wake_ups).fold(f64::INFINITY, f64::min);
        let expected_wake_ups = lowest_rate * seconds;
        let missing_wake_ups = expected_wake_ups - growth.wake_ups;

        // An uneven load alone can lower the wake-ups by more than a short stall does. So the missing wake-ups must also exceed their
        // usual variation.
        let spread = self.usual.iter().map(|usual| usual.wake_ups - lowest_rate).fold(0.0, f64::max);
        let by_chance = (spread * seconds).min(expected_wake_ups / 3.0).max(MIN_MISSING_WAKE_UPS);
        let seconds_to_explain = f64::midpoint(delay, delay.min(SHORT_DELAY) * SHORT_DELAY_WEIGHT);
        missing_wake_ups >= (lowest_rate * seconds_to_explain).max(by_chance)
    }
}
