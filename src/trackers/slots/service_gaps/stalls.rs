//! Whether a server shows that it was blocked while the exporter waited for its reply. Otherwise the delay may have been on the
//! exporter's own path, and no client noticed it.
//!
//! If its host has acknowledged the request, the server was blocked. Where a proxy may have done that, the counters decide.
//!
//! A blocked server either works for longer than usual, or wakes up for its clients less often than usual: when it sleeps, waits
//! for a disk or is stopped. Without clients, only its slow log shows it.
//!
//! The counters are those of the moment in which the server ran INFO. If they were dated by the arrival of the reply, the wake-ups
//! of its way back would seem to be missing.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use crate::counters::{Continuity, Readings, Window, count_growth};
use crate::load::ThreadTime;
use crate::model::clock_offset::ClockOffset;
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::info::Number;
use crate::model::node_snapshot::NodeSnapshot;
use crate::model::node_snapshot::pings::Delivery;
use crate::model::time::MonotonicTime;

/// Number of times between two polls that show what is usual: at least, and at most.
const MIN_USUAL: usize = 2;
const MAX_USUAL: usize = 6;
/// Wake-ups that must be missing. One or two are a matter of timing.
const MIN_MISSING_WAKE_UPS: f64 = 3.0;
/// Wake-ups that a probe causes: its connection, its login, its PING and its end.
const WAKE_UPS_PER_CONNECTION: f64 = 4.0;
/// Wake-ups for each PING between polls. The other exporter of a pair sends as many, and may share the broken path.
const WAKE_UPS_PER_PING: f64 = 2.0;
/// Time in which a new entry of the slow log was written: its length is read only by slow polls.
const SLOW_LOG_DELAY: Duration = Duration::from_secs(60);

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

/// What the exporter has seen since the last reply of an owner.
#[derive(Clone, Debug, Default)]
struct Silence {
    /// The first and the last query without a reply.
    missed: Option<(MonotonicTime, MonotonicTime)>,
    /// Whether no node replied in one of these polls.
    was_blind: bool,
    /// Seconds for which acknowledged requests have waited.
    acknowledged: f64,
    has_reached_host: bool,
}

#[derive(Clone, Debug, Default)]
struct OwnerActivity {
    /// Its counters, with the connections and the PINGs of this exporter.
    readings: Readings<(Activity, [u64; 2])>,
    /// When it wrote its last reply.
    replied_at: Option<MonotonicTime>,
    silence: Silence,
    usual: VecDeque<Activity>,
    slow_log_length: Option<u64>,
}

/// Owners that show a stall, each with the time after which it began.
type BlockedOwners = Vec<(NodeId, MonotonicTime)>;

/// The activity of the owners of slots.
#[derive(Clone, Debug, Default)]
pub(super) struct StallTracker {
    owners: BTreeMap<NodeId, OwnerActivity>,
}

impl StallTracker {
    /// Adds a view. Returns the owners whose counters show a stall, and those whose slow log does. A reply is late after
    /// `max_response` seconds. `clocks` is by index of the member.
    pub(super) fn update(
        &mut self,
        view: &ClusterView,
        clocks: &[Option<ClockOffset>],
        max_response: f64,
    ) -> (BlockedOwners, BlockedOwners) {
        self.owners.retain(|id, _| view.member(*id).is_some_and(Member::owns_slots));
        if view.are_all_silent() {
            for known in self.owners.values_mut() {
                known.silence.was_blind = true;
                known.slow_log_length = None;
            }
        }
        let (mut by_counters, mut by_slow_log) = (Vec::new(), Vec::new());
        for (owner, clock) in view.members.iter().zip(clocks).filter(|(member, _)| member.owns_slots()) {
            let Some(snapshot) = &owner.snapshot else { continue };
            let known = self.owners.entry(owner.id).or_default();
            let waited = snapshot.measure_wait_for_info(*clock).or_else(|| view.measure_response(snapshot));
            let waited = waited.unwrap_or_default();
            by_counters
                .extend(known.add_counters(snapshot, waited, max_response).map(|after| (owner.id, after)));
            by_slow_log.extend(known.add_slow_log(snapshot, view.polled_at).map(|after| (owner.id, after)));
        }
        (by_counters, by_slow_log)
    }
}

impl OwnerActivity {
    /// Returns the time of the last reply before a stall, if the counters show one since. The server ran INFO after the
    /// query had `waited` so long.
    fn add_counters(
        &mut self,
        snapshot: &NodeSnapshot,
        waited: Duration,
        max_response: f64,
    ) -> Option<MonotonicTime> {
        // An earlier stall proves nothing about a late query.
        let is_in_time = snapshot.info.is_ok() && waited.as_secs_f64() <= max_response;
        let waits = snapshot.pings.waits.iter().filter(|wait| is_in_time || wait.end > snapshot.queried_at);
        for wait in waits.filter(|wait| wait.delivery != Delivery::Unknown) {
            self.silence.acknowledged += wait.seconds();
            self.silence.has_reached_host |= wait.delivery == Delivery::ToHost;
        }
        let Some(now) = Activity::from_snapshot(snapshot) else {
            let first = self.silence.missed.map_or(snapshot.queried_at, |(first, _)| first);
            self.silence.missed = Some((first, snapshot.queried_at));
            return None;
        };
        let Silence { missed, was_blind, acknowledged, has_reached_host } = std::mem::take(&mut self.silence);
        let silence = missed.map(|(first, last)| last.seconds_since(first));
        let is_late = silence.is_some() || !is_in_time;
        let own = [snapshot.exporter_connections, snapshot.pings.sent];
        let replied_at = snapshot.queried_at.plus(waited);
        let is_restarted = self.readings.follow(snapshot) == Continuity::Restarted;
        let step = self.readings.add(snapshot, replied_at, (now, own), Window::PREVIOUS);
        let before_at = self.replied_at.replace(replied_at)?;
        if is_restarted {
            return is_late.then_some(before_at);
        }
        let (span, (before, earlier_own)) = step?;
        let (busy, wake_ups) =
            span.growth(now.busy, before.busy).zip(span.growth(now.wake_ups, before.wake_ups))?;
        let (growth, seconds) = (Activity { busy, wake_ups }, span.seconds);
        // A delay on the exporter's path holds up its probes and PINGs, too, so their wake-ups must not be missed then.
        let [connections, pings] = [0, 1].map(|it| count_growth(own[it], earlier_own[it]) as f64);
        let wake_ups = (wake_ups - pings * WAKE_UPS_PER_PING).max(0.0);
        if is_late || acknowledged > 0.0 {
            // The queries that never arrived are missing wake-ups, too. So the counters must explain the whole silence.
            let of_polls = waited.as_secs_f64().max(max_response).max(silence.unwrap_or(0.0));
            let delay = acknowledged.max(if is_late { of_polls } else { 0.0 });
            let is_stall = match was_blind && acknowledged == 0.0 {
                // The clients may have been behind the same broken network, so only the timer of the server counts.
                true => growth.wake_ups < self.count_timer_cycles(snapshot) * (seconds - delay / 2.0),
                false => has_reached_host || self.is_stall(Activity { busy, wake_ups }, seconds, delay),
            };
            return is_stall.then_some(before_at);
        }
        if seconds > 0.0 {
            let wake_ups = (wake_ups - connections * WAKE_UPS_PER_CONNECTION).max(0.0);
            self.usual.push_back(Activity { busy: growth.busy / seconds, wake_ups: wake_ups / seconds });
            self.usual.drain(..self.usual.len().saturating_sub(MAX_USUAL));
        }
        None
    }

    /// The wake-ups per second that the server counts without any client.
    fn count_timer_cycles(&self, snapshot: &NodeSnapshot) -> f64 {
        let hz = snapshot.unsigned("eventloop_cycles").and(snapshot.unsigned("configured_hz")).unwrap_or(0);
        self.usual.back().map_or(0.0, |usual| usual.wake_ups.min(hz as f64))
    }

    /// Whether the growth in so many seconds explains half of a delay.
    fn is_stall(&self, growth: Activity, seconds: f64, delay: f64) -> bool {
        if self.usual.len() < MIN_USUAL {
            return false;
        }
        let busy = self.usual.iter().map(|usual| usual.busy).sum::<f64>() / self.usual.len() as f64;
        let wake_ups = self.usual.iter().map(|usual| usual.wake_ups).fold(f64::INFINITY, f64::min);
        // A server that always works has no time left to show more.
        let is_saturated = growth.busy > seconds - delay / 2.0;
        is_saturated
            || growth.busy - busy * seconds >= delay / 2.0
            || wake_ups * seconds - growth.wake_ups >= (wake_ups * delay / 2.0).max(MIN_MISSING_WAKE_UPS)
    }

    /// Returns the time after which a slow command ran, if the slow log has grown.
    fn add_slow_log(&mut self, snapshot: &NodeSnapshot, now: MonotonicTime) -> Option<MonotonicTime> {
        let length = *snapshot.slowlog_length.as_ref().ok()?;
        let before = self.slow_log_length.replace(length)?;
        (length > before).then(|| now.minus(SLOW_LOG_DELAY))
    }
}
