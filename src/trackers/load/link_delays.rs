//! Measures for how long the network holds up the requests to a node, and how much the node transfers in that time.

use std::sync::Arc;
use std::time::Duration;

use super::facts::{LinkDelay, ThreadTime};
use super::stalls::{STALL_WINDOW, find_tolerated_wait};
use crate::counters::{Readings, Window};
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::pings::{SHORTEST_STALL, Scope};

/// Waits on a single connection, which lost packets cause, count as a delay only beyond this share of the time. For example, of 3 s of
/// such waits within 10 s, 1 s counts. A packet loss of 5 % causes waits of about half this share.
const TOLERATED_LOSS_TIME: f64 = 0.2;
/// Weight of the newest poll interval in the moving average of the traffic and the busy time. Only intervals without a delay enter it.
const CALM_WEIGHT: f64 = 0.2;

/// Counters of a server, or their growth per second.
#[derive(Clone, Copy, Debug, Default)]
struct LinkCounters {
    /// Bytes that the server has sent and received.
    bytes: f64,
    /// Seconds in which the server's main thread worked.
    busy: f64,
}

/// For how many seconds the exporter's PINGs have waited since the node's last reply, by the kind of wait.
#[derive(Clone, Copy, Debug, Default)]
struct WaitedSeconds {
    on_one_connection: f64,
    on_each_connection: f64,
    /// The seconds of stalls, and of waits with an unknown cause.
    other: f64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct LinkDelays {
    pub(super) recent: Arc<[LinkDelay]>,
    readings: Readings<LinkCounters>,
    waited: WaitedSeconds,
    calm: Option<LinkCounters>,
    /// Bytes per second of the previous interval. A server counts bytes before they wait in the queue of its link, so they can delay
    /// the next interval.
    previous_bytes: f64,
}

impl LinkDelays {
    /// Adds a query and the waits before it. A round trip to the node takes the `usual` time.
    pub(super) fn add_query(&mut self, snapshot: &NodeSnapshot, usual: Duration, limits: &Limits) {
        let at = snapshot.queried_at;
        let old = self.recent.partition_point(|delay| at.seconds_since(delay.at) > STALL_WINDOW);
        if old > 0 {
            self.recent = self.recent[old..].into();
        }

        self.add_waits(snapshot, usual, limits);
        if snapshot.info.is_err() {
            return;
        }

        let waited = std::mem::take(&mut self.waited);
        let Some((rates, elapsed)) = self.measure_rates(snapshot) else { return };
        let bytes = rates.bytes.max(self.previous_bytes);
        self.previous_bytes = rates.bytes;

        let seconds =
            waited.on_each_connection + (waited.on_one_connection - elapsed * TOLERATED_LOSS_TIME).max(0.0);
        if seconds + waited.other == 0.0 {
            self.add_calm(rates);
        }

        // The delay is blamed on the network only if extra work of the node explains less than half of it. A busy main thread also
        // replies to its connections at different times, which looks the same.
        let extra_work = (rates.busy - self.calm.unwrap_or_default().busy).max(0.0) * elapsed;
        if extra_work < seconds / 2.0 {
            let delay = LinkDelay { at, seconds, bytes, calm_bytes: self.calm.map(|calm| calm.bytes) };
            self.recent = self.recent.iter().copied().chain([delay]).collect();
        }
    }

    fn add_waits(&mut self, snapshot: &NodeSnapshot, usual: Duration, limits: &Limits) {
        for wait in &snapshot.pings.waits {
            let seconds = (wait.seconds() - usual.as_secs_f64()).max(0.0);
            // Short waits count, unless the user has raised a limit for replies.
            if seconds.max(SHORTEST_STALL) < find_tolerated_wait(limits) {
                continue;
            }

            match wait.scope {
                Scope::OneConnection => self.waited.on_one_connection += seconds,
                Scope::EachConnection => self.waited.on_each_connection += seconds,
                Scope::Unknown | Scope::NodeOrPath | Scope::Node => self.waited.other += seconds,
            }
        }
    }

    /// Adds a reply. Returns the growth per second since the previous reply, and the seconds between the two.
    fn measure_rates(&mut self, snapshot: &NodeSnapshot) -> Option<(LinkCounters, f64)> {
        let sent = snapshot.unsigned("total_net_output_bytes")? as f64;
        let received = snapshot.unsigned("total_net_input_bytes")? as f64;
        let now =
            LinkCounters { bytes: sent + received, busy: ThreadTime::from_snapshot(snapshot)?.seconds() };
        let (span, before) = self.readings.add(snapshot, snapshot.queried_at, now, Window::PREVIOUS)?;
        if span.seconds <= 0.0 {
            return None;
        }

        let bytes = span.growth(now.bytes, before.bytes)? / span.seconds;
        let busy = span.growth(now.busy, before.busy)? / span.seconds;
        Some((LinkCounters { bytes, busy }, span.seconds))
    }

    fn add_calm(&mut self, rates: LinkCounters) {
        let calm = self.calm.get_or_insert(rates);
        calm.bytes += (rates.bytes - calm.bytes) * CALM_WEIGHT;
        calm.busy += (rates.busy - calm.busy) * CALM_WEIGHT;
    }
}
