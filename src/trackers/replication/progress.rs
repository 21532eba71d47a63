//! Follows how one replica receives and applies the writes of its primary.

use super::facts::{LagDetails, StreamRates};
use super::offsets::{OffsetSample, OffsetSeries};
use crate::recent::{Dated, Recent};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::MonotonicTime;

/// Seconds over which rates are measured: 20, less a tolerance for polls that start early.
const WINDOW_SECONDS: f64 = 19.7;
/// The shortest time over which a rate is measured, in seconds.
const MIN_SECONDS: f64 = 0.9;
/// A replica counts as keeping up while its lag is below this many seconds.
const KEEPS_UP_SECONDS: f64 = 1.0;

/// Where a replica is in the replication stream in one poll.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReplicaPosition {
    at: MonotonicTime,
    /// The earliest time at which the server can have read the offsets: the start of the query. A busy exporter handles the reply much
    /// later.
    earliest: MonotonicTime,
    applied: u64,
    received: Option<u64>,
    /// The offset of the primary at the same time.
    written: u64,
    /// The response times of the replica and of its primary, in seconds.
    replies: Option<(f64, f64)>,
    delayed_fsyncs: Option<u64>,
}

impl Dated for ReplicaPosition {
    fn at(&self) -> MonotonicTime {
        self.at
    }
}

impl ReplicaPosition {
    pub(super) fn new(
        applied: OffsetSample,
        lag: u64,
        reply: Option<&NodeSnapshot>,
        primary: &NodeSnapshot,
    ) -> Self {
        let reply_seconds = |reply: &NodeSnapshot| Some(reply.response_time?.as_secs_f64());
        let written = applied.offset.saturating_add(lag);
        let received = reply.and_then(|reply| reply.unsigned("slave_read_repl_offset"));

        Self {
            at: applied.at,
            earliest: reply.map_or(applied.at, |reply| reply.queried_at),
            applied: applied.offset,
            received: received.map(|offset| offset.clamp(applied.offset, written)),
            written,
            replies: reply.and_then(reply_seconds).zip(reply_seconds(primary)),
            delayed_fsyncs: reply.and_then(|reply| reply.unsigned("aof_delayed_fsync")),
        }
    }

    fn measure_rates_since(&self, earlier: &Self) -> Option<StreamRates> {
        let seconds = self.at.seconds_since(earlier.at);
        if seconds < MIN_SECONDS {
            return None;
        }

        let rate = |now: u64, before: u64| now.saturating_sub(before) as f64 / seconds;
        let (received, before) =
            self.received.zip(earlier.received).unwrap_or((self.applied, earlier.applied));
        Some(StreamRates {
            written: rate(self.written, earlier.written),
            received: rate(received, before),
            applied: rate(self.applied, earlier.applied),
        })
    }
}

/// The progress of one replica since its link came up, within one replication history.
#[derive(Clone, Debug, Default)]
pub(super) struct ReplicaProgress {
    replid: String,
    /// The first poll that showed the link up.
    linked_at: MonotonicTime,
    /// The positions of the last 20 seconds, oldest first.
    positions: Recent<ReplicaPosition>,
    /// The oldest sampled offset of the primary that the replica has not reached. It is copied here because the primary's series drops old
    /// samples.
    first_missing: Option<OffsetSample>,
    is_after_link_loss: bool,
    written_before: Option<f64>,
}

impl ReplicaProgress {
    pub(super) fn after_link_loss() -> Self {
        Self { is_after_link_loss: true, ..Self::default() }
    }

    /// Adds the position of a poll, at which the lag is `age` seconds old.
    pub(super) fn update(&mut self, now: ReplicaPosition, age: f64, primary: &OffsetSeries) -> LagDetails {
        self.follow_history(&now, primary);
        let previous = self.positions.back().copied();
        self.positions.push_covering(now, WINDOW_SECONDS);
        let first = self.positions[0];

        let was_missing = self.first_missing.filter(|sample| sample.offset > now.applied);
        self.first_missing = was_missing.or_else(|| primary.first_after(now.applied));
        if age < KEEPS_UP_SECONDS && !primary.starts_after(now.applied) {
            self.is_after_link_loss = false;
            self.written_before = primary.rate();
        }

        let missing_since = self.first_missing.map(|sample| sample.at.max(self.linked_at));
        let replies = self.positions.iter().filter_map(|position| position.replies);
        LagDetails {
            unreceived: now.received.map(|received| now.written - received),
            unapplied: now.received.map(|received| received - now.applied),
            min_seconds: missing_since.map_or(0.0, |since| now.earliest.seconds_since(since).max(0.0)),
            max_next_write: self.first_missing.map_or(0, |sample| sample.offset - now.applied),
            has_stopped_applying: was_missing.is_some()
                && previous.is_some_and(|it| it.applied == now.applied),
            has_stopped_receiving: previous
                .is_some_and(|it| it.received.is_some() && it.received == now.received),
            is_after_link_loss: self.is_after_link_loss,
            rates: now.measure_rates_since(&first),
            written_before: self.written_before,
            fastest_replies: replies.reduce(|one, other| (one.0.min(other.0), one.1.min(other.1))),
            has_delayed_fsyncs: now
                .delayed_fsyncs
                .zip(first.delayed_fsyncs)
                .is_some_and(|(now, first)| now > first),
        }
    }

    /// Forgets the progress after a failover, or after a restart of the replica between two polls.
    fn follow_history(&mut self, now: &ReplicaPosition, primary: &OffsetSeries) {
        if let Some(last) = self.positions.back()
            && (self.replid != primary.replid || now.applied < last.applied)
        {
            *self = Self::after_link_loss();
        }

        if self.positions.is_empty() {
            self.replid = primary.replid.clone();
            self.linked_at = now.at;
        }
    }
}
