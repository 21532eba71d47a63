//! Finds replication links that reconnect after each break, but never let the replica catch up. A single poll shows such a link as up or as
//! down by chance. Reported by `replica_link_down`.
//!
//! A replica is *behind* while it has not received what its primary had written at the previous poll. Its link is then unstable if
//! its primary accepts partial resyncs again and again, or if the link is up again and has carried nothing since it was down.

use crate::counters::{Readings, Window};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::node_snapshot::{NodeSnapshot, PrimaryLink};
use rce_cluster::model::time::MonotonicTime;

/// Partial resyncs count as a loop once there are this many more than the primary has replicas, because it counts those of all replicas
/// together. For example, a primary with 2 replicas must have accepted 4 partial resyncs in a row.
const MIN_REPEATED_RESYNCS: u64 = 2;

/// Seconds without a partial resync after which a loop has ended.
const MAX_PAUSE_SECONDS: u64 = 30;

/// A link that does not let its replica catch up.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct UnstableLink {
    /// The bytes by which the replica is behind.
    pub lag: u64,
    /// The repeated partial resyncs; `None` if the primary has counted none.
    pub resyncs: Option<PartialResyncs>,
}

/// The partial resyncs that a primary has accepted in a row.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PartialResyncs {
    pub count: u64,
    /// The poll before the first of these resyncs.
    pub after: MonotonicTime,
    last_seen_at: MonotonicTime,
}

/// The link of one replica within one replication history.
#[derive(Clone, Debug, Default)]
pub(crate) struct LinkHistory {
    readings: Readings<PrimaryReading>,
    /// The highest offset that the replica has received. A break discards an incomplete write, so the offset can fall.
    received: u64,
    /// Whether a poll has shown the link as down since `received` last grew.
    was_down: bool,
    resyncs: Option<PartialResyncs>,
}

#[derive(Clone, Copy, Debug)]
struct PrimaryReading {
    at: MonotonicTime,
    offset: u64,
    partial_resyncs: u64,
}

impl LinkHistory {
    /// Adds a poll, and returns the lag and the partial resyncs of the replica if its link is unstable.
    pub(crate) fn update(&mut self, view: &ClusterView, replica: &Member) -> Option<UnstableLink> {
        let own = replica.replication()?;
        let Some((primary, link)) = view.primary_of(replica).zip(replica.link()) else {
            *self = Self::default();
            return None;
        };

        let stream = primary.replication()?;
        let is_in_full_sync = replica.is_loading() || link.sync_in_progress;
        if is_in_full_sync || own.replid != stream.replid {
            *self = Self::default();
            return None;
        }

        let applied = own.offset?;
        let received = replica.info()?.unsigned("slave_read_repl_offset").unwrap_or(0).max(applied);
        self.follow_link(link, received);

        let written = stream.offset?;
        let written_before = self.follow_primary(primary.snapshot_with_info()?, written, view.polled_at);
        if written_before.is_none_or(|offset| received >= offset) {
            self.received = received;
            self.resyncs = None;
            self.was_down = !link.up;
            return None;
        }

        let resyncs = self.find_loop(link, view.followers(primary.id).count() as u64);
        let is_unstable = resyncs.is_some() || (link.up && self.was_down);
        is_unstable.then_some(UnstableLink { lag: written.saturating_sub(applied), resyncs })
    }

    fn follow_link(&mut self, link: &PrimaryLink, received: u64) {
        if received > self.received {
            self.received = received;
            self.was_down = false;
        }
        self.was_down |= !link.up;
    }

    /// Adds the partial resyncs since the previous reply of the primary, and returns its offset in that reply.
    fn follow_primary(&mut self, primary: &NodeSnapshot, offset: u64, at: MonotonicTime) -> Option<u64> {
        let partial_resyncs = primary.unsigned("sync_partial_ok").unwrap_or(0);
        let now = PrimaryReading { at, offset, partial_resyncs };
        let (span, before) = self.readings.add(primary, primary.queried_at, now, Window::PREVIOUS)?;

        let new = span.count(partial_resyncs, before.partial_resyncs);
        if new > 0 {
            let first = PartialResyncs { count: 0, after: before.at, last_seen_at: at };
            let resyncs = self.resyncs.get_or_insert(first);
            resyncs.count = resyncs.count.saturating_add(new);
            resyncs.last_seen_at = at;
        }
        self.resyncs.take_if(|it| at.duration_since(it.last_seen_at).as_secs() > MAX_PAUSE_SECONDS);
        Some(before.offset)
    }

    fn find_loop(&self, link: &PrimaryLink, replicas: u64) -> Option<PartialResyncs> {
        // If this link has been idle or down for long, the resyncs are those of another replica.
        let idle_seconds = if link.up { link.last_io_seconds } else { link.down_seconds };
        if idle_seconds? > MAX_PAUSE_SECONDS {
            return None;
        }
        self.resyncs.filter(|resyncs| resyncs.count >= replicas + MIN_REPEATED_RESYNCS)
    }
}
