//! Remembers when a replica was in a full sync. A stall that begins in that time has the sync as its cause.
//!
//! A stall that began earlier has another cause. For example, a replica that was frozen for long needs a full sync afterwards.

use std::ops::Range;
use std::time::Duration;

use crate::replication::FullSyncs;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::event_log::stall::Stall;
use rce_cluster::model::time::MonotonicTime;

/// Shows whether a replica receives a full sync, also while it is silent.
#[derive(Clone, Debug, Default)]
pub(crate) struct SyncDetector {
    /// Whether the replica can be expected to acknowledge offsets. It is false for a replica that was never seen, and for a replica
    /// that uses `SYNC`, which never acknowledges anything.
    may_acknowledge: bool,
}

impl SyncDetector {
    /// Adds a poll, and returns whether the replica is in a full sync. For a silent replica, its primary shows that: the replica
    /// has connected again, and has acknowledged nothing yet.
    pub(crate) fn update(&mut self, view: &ClusterView, member: &Member) -> bool {
        let is_unacknowledged = view.connection_at_primary(member).is_some_and(|line| line.acked_offset == 0);
        let Some(snapshot) = member.snapshot_with_info() else {
            return self.may_acknowledge && is_unacknowledged;
        };

        self.may_acknowledge = !(member.is_link_up() && is_unacknowledged);
        snapshot.text("master_sync_in_progress") == Some("1")
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct SyncTimes {
    polled_at: MonotonicTime,
    detector: SyncDetector,
    was_syncing: bool,
    /// From the last poll before the sync to the first poll after it.
    last_sync: Range<MonotonicTime>,
}

impl SyncTimes {
    /// Adds a poll. `full_syncs` has the syncs that primaries have counted, which also show a sync that began and ended between two
    /// polls.
    pub(super) fn update(&mut self, view: &ClusterView, member: &Member, full_syncs: &[FullSyncs]) {
        let mut new = full_syncs.iter().rev().take_while(|sync| sync.seen_at == view.polled_at);
        let is_counted = new.any(|sync| sync.count > 0 && sync.shard == member.shard);
        let is_shown = self.detector.update(view, member);
        let is_syncing = !member.is_primary() && (is_counted || is_shown);

        if is_syncing && !self.was_syncing {
            self.last_sync.start = self.polled_at;
        }
        if is_syncing || self.was_syncing {
            self.last_sync.end = view.polled_at;
        }
        self.was_syncing = is_syncing;
        self.polled_at = view.polled_at;
    }

    pub(super) fn contains_start(&self, stall: &Stall) -> bool {
        let length = Duration::try_from_secs_f64(stall.seconds).unwrap_or_default();
        self.last_sync.contains(&stall.before.minus(length))
    }
}
