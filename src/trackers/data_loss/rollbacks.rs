//! Finds the writes that a primary loses when it restarts from an older RDB file and keeps its slots. Reported by `data_lost`.
//!
//! From Redis 7.0 on, a restarted primary reports the offset of its RDB file as the end of its former replication history. If that offset
//! is lower than the one in its last reply, that alone proves no loss, because pings and expiries advance the offset, too. Clients must
//! also have changed keys after the file was saved. No rollback can be found with an AOF, or for a primary that never had a replica,
//! because those files have no offset.
//!
//! Nothing is reported for a cache, or while another node shows that it still has the writes.

use std::time::Duration;

use super::client_writes::CHANGES;
use super::key_counts::{LastingKeys, count_lasting_keys};
use super::lost_writes::{LostWrites, WriteHistory};
use crate::counters::Process;
use rce_cluster::model::cluster_nodes::Role;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::eviction::Eviction;
use rce_cluster::model::node_snapshot::{NodeSnapshot, Replication};
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::{
    Histories, MIN_LOST_KEYS, count_keys_at_start, find_winner, is_cache, is_loss, is_most_lost,
};

/// A server that has loaded no replication history from its file reports at most this offset as the end of its former history.
const NO_HISTORY: u64 = 1;

/// Watches one primary for a restart from an RDB file that lacks its latest writes.
#[derive(Clone, Debug, Default)]
pub(crate) struct RollbackTracker {
    saves: Option<Box<SaveHistory>>,
    /// A rollback that is not reported yet, because a replica that has the writes may still be promoted.
    pending: Option<Box<Rollback>>,
}

#[derive(Clone, Debug)]
struct Rollback {
    loss: LostWrites,
    replid: String,
    offset: u64,
}

/// The offset, the save counters and the keys of a primary in one reply.
#[derive(Clone, Copy, Debug)]
struct SaveReading {
    at: MonotonicTime,
    offset: u64,
    /// The changes since the last completed save.
    changes: u64,
    /// `rdb_last_save_time` and `rdb_saves`. One of them changes with each save.
    saved_at: Option<u64>,
    saves: Option<u64>,
    is_saving: bool,
    keys: u64,
    lasting_keys: LastingKeys,
}

/// The saves and the writes of one process within one replication history.
#[derive(Clone, Debug)]
struct SaveHistory {
    process: Process,
    replid: String,
    last: SaveReading,
    /// The last reply without a running save.
    last_idle: Option<SaveReading>,
    /// The last reply without a running save before the latest save began.
    before_save: Option<SaveReading>,
    /// When the last save began that had finished before the exporter first saw this process.
    first_save_at: MonotonicTime,
    /// The offset at the start of the latest poll interval in which a client changed keys.
    written_after: Option<u64>,
    /// The changes that the process may have counted as a replica, before its promotion. They do not count as unsaved, because a full
    /// sync may have put them into its RDB file.
    inherited_changes: u64,
}

impl RollbackTracker {
    /// Adds a poll, and returns a loss in the poll that proves it. Call this before the same poll is added to `writes`.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        member: &Member,
        writes: &WriteHistory,
    ) -> Option<LostWrites> {
        let (snapshot, own) = member.snapshot_with_info().zip(member.replication())?;
        if member.is_loading() {
            return None;
        }
        if own.role != Role::Primary || member.has_aof() || is_cache(snapshot) {
            *self = Self::default();
            return None;
        }

        let now = SaveReading::from_snapshot(view, snapshot, own)?;
        if let Some(saves) = &self.saves
            && !saves.process.has_sent(snapshot)
            && let Some(rollback) = saves.find_rollback(member, &now, writes)
        {
            self.pending = Some(Box::new(rollback));
        }

        match &mut self.saves {
            Some(saves) if saves.replid == own.replid && saves.process.has_sent(snapshot) => saves.add(now),
            saves => *saves = Some(Box::new(SaveHistory::new(snapshot, own, now))),
        }

        let rollback = self.pending.take_if(|rollback| rollback.is_final(view, member))?;
        Some(LostWrites { seen_at: view.polled_at, ..rollback.loss })
    }
}

impl Rollback {
    /// Whether the restarted primary serves its slots, and no node that replies has the writes.
    fn is_final(&self, view: &ClusterView, primary: &Member) -> bool {
        let is_serving = primary.owns_slots() && primary.cluster_info().is_some_and(|info| info.state_ok);
        if !is_serving || !view.is_voting_primary(primary.id) || find_winner(view, primary).is_some() {
            return false;
        }

        view.members.iter().all(|node| node.measure_missing(&self.replid, self.offset) != Some(0))
    }
}

impl SaveReading {
    fn from_snapshot(view: &ClusterView, snapshot: &NodeSnapshot, own: &Replication) -> Option<Self> {
        let (keys, _) = snapshot.count_keys()?;
        Some(Self {
            at: view.polled_at,
            offset: own.offset?,
            changes: snapshot.unsigned(CHANGES)?,
            saved_at: snapshot.unsigned("rdb_last_save_time"),
            saves: snapshot.unsigned("rdb_saves"),
            is_saving: snapshot.unsigned("rdb_bgsave_in_progress") == Some(1),
            keys,
            lasting_keys: count_lasting_keys(view, snapshot)?,
        })
    }

    /// Whether `keys` keys are a negligible part of all keys of the node.
    fn are_few(&self, keys: u64) -> bool {
        keys < MIN_LOST_KEYS && is_most_lost(self.keys, keys)
    }
}

impl SaveHistory {
    fn new(snapshot: &NodeSnapshot, own: &Replication, first: SaveReading) -> Self {
        let clock = own.server_time.map(|time| time.as_seconds() as u64);
        let age = clock.zip(first.saved_at).map_or(0, |(now, saved_at)| now.saturating_sub(saved_at));
        let duration = snapshot.unsigned("rdb_last_bgsave_time_sec").unwrap_or(0);
        let may_be_promoted = own.second_offset.is_some();

        Self {
            process: Process::from_snapshot(snapshot),
            replid: own.replid.clone(),
            last: first,
            last_idle: (!first.is_saving).then_some(first),
            before_save: None,
            first_save_at: first.at.minus(Duration::from_secs(age.saturating_add(duration))),
            written_after: None,
            inherited_changes: if may_be_promoted { first.changes } else { 0 },
        }
    }

    fn add(&mut self, now: SaveReading) {
        let has_saved = now.saved_at != self.last.saved_at || now.saves != self.last.saves;
        if has_saved {
            self.before_save = self.last_idle;
            self.inherited_changes = 0;
        } else if now.changes > self.last.changes {
            self.written_after = Some(self.last.offset);
        }

        if !now.is_saving {
            self.last_idle = Some(now);
        }
        self.last = now;
    }

    /// Compares the last reply before a restart with the first reply after it. Returns a rollback if the loaded RDB file lacks writes.
    fn find_rollback(
        &self,
        restarted: &Member,
        now: &SaveReading,
        writes: &WriteHistory,
    ) -> Option<Rollback> {
        let own = restarted.replication()?;
        // The offset of the file is compared even if its replication id differs, because offsets continue when the id changes.
        let loaded = Histories::from_replication(own).find_end(&own.replid2)?;
        if own.replid2 != self.replid && loaded <= NO_HISTORY {
            return None;
        }
        let lasting = self.last.lasting_keys;
        if !self.has_writes_after(loaded) || self.last.are_few(lasting.all) {
            return None;
        }

        let snapshot = restarted.snapshot_with_info()?;
        let may_be_cache =
            self.last.are_few(lasting.protected) || snapshot.eviction() == Some(Eviction::AllKeys);

        // If most keys are gone, `lost_keys` reports that instead, and its finding ends when the keys are restored.
        let keys = count_keys_at_start(restarted).unwrap_or(0).max(now.keys);
        if is_loss(if may_be_cache { lasting.all } else { lasting.protected }, keys) {
            return None;
        }

        let readings = [self.last_idle, self.before_save].into_iter().flatten();
        let in_file = readings.filter(|reading| reading.offset <= loaded).map(|reading| reading.at);
        let uptime = snapshot.uptime_seconds().unwrap_or(0);
        let loss = LostWrites {
            new_primary: restarted.id,
            commands: writes.count_writes_after(loaded).max(1),
            bytes: self.last.offset - loaded,
            after: in_file.chain(writes.find_time_before(loaded)).max().unwrap_or(self.first_save_at),
            until: now.at.minus(Duration::from_secs(uptime)).max(self.last.at),
            seen_at: now.at,
            may_be_cache,
            may_be_older: false,
        };
        Some(Rollback { loss, replid: self.replid.clone(), offset: self.last.offset })
    }

    /// Whether clients have changed keys after a file with this offset was made.
    fn has_writes_after(&self, offset: u64) -> bool {
        if offset >= self.last.offset {
            return false;
        }

        // A save that was running at the last reply may have all changes that were counted then.
        let has_unsaved_changes = !self.last.is_saving && self.last.changes > self.inherited_changes;
        has_unsaved_changes || self.written_after.is_some_and(|written_after| written_after >= offset)
    }
}
