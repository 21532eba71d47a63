//! Decides whether a node has all of its keys after a restart, and notices a fall in their number that may be a flush.

use serde::{Deserialize, Serialize};

use crate::counters::Process;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::{DELETING_COMMANDS, MIN_LOST_KEYS, is_most_lost};

/// The numbers of keys of a node at its last reply, for the comparison with its next reply.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Dataset {
    process: Option<Process>,
    has_aof: bool,
    keys: u64,
    keys_without_ttl: u64,
    /// The poll that first showed a primary without most of its keys. The next reading of INFO commandstats clears this field, because
    /// that reading shows whether a flush was the cause.
    pub(super) unexplained_fall_at: Option<MonotonicTime>,
}

/// What the first reply after a restart shows about the keys of a node.
pub(super) struct Start {
    /// Whether the new process has loaded an AOF with all writes of the previous process.
    pub(super) has_all_keys: bool,
    /// Whether the previous process had no keys to lose.
    pub(super) was_empty: bool,
    /// When the previous process lost most of its keys, if it ended before INFO commandstats could show the cause.
    pub(super) unexplained_fall_at: Option<MonotonicTime>,
}

impl Dataset {
    /// Adds a poll, and returns a `Start` if this poll is the first to show a restart. A node that is loading is skipped, because it has
    /// only a part of its keys.
    pub(super) fn update(&mut self, member: &Member, now: MonotonicTime) -> Option<Start> {
        if member.is_loading() {
            return None;
        }

        let snapshot = member.snapshot_with_info()?;
        let keys = member.keys()?;
        let keys_without_ttl = count_keys_without_ttl(snapshot);
        let process = self.process.get_or_insert_with(|| Process::from_snapshot(snapshot));
        let is_same_process = process.follow(snapshot);
        let start = if is_same_process {
            None
        } else {
            Some(Start {
                has_all_keys: self.has_aof
                    && member.has_aof()
                    && !self.is_shortened(member, keys_without_ttl),
                was_empty: self.keys == 0,
                unexplained_fall_at: self.unexplained_fall_at.take(),
            })
        };

        if snapshot.command_stats_at == Some(snapshot.queried_at) {
            self.unexplained_fall_at = None;
        } else if start.is_none() && member.owns_slots() && is_most_lost(self.keys, keys) {
            self.unexplained_fall_at = Some(now);
        }

        self.has_aof = member.has_aof();
        self.keys = keys;
        self.keys_without_ttl = keys_without_ttl;
        start
    }

    /// Whether the AOF that a new process has loaded lacked keys. The process then has clearly fewer keys than the previous one, and
    /// has not deleted any.
    fn is_shortened(&self, member: &Member, keys_without_ttl: u64) -> bool {
        let has_fewer = self.keys_without_ttl.saturating_sub(keys_without_ttl) >= MIN_LOST_KEYS
            || is_most_lost(self.keys_without_ttl, keys_without_ttl);
        has_fewer && member.count_calls(&DELETING_COMMANDS) == 0
    }
}

fn count_keys_without_ttl(snapshot: &NodeSnapshot) -> u64 {
    let lasting =
        snapshot.databases.iter().map(|database| database.keys.saturating_sub(database.expiring_keys));
    lasting.fold(0, u64::saturating_add)
}
