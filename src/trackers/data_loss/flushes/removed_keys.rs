//! What a flush between two polls has removed.
//!
//! If the number of keys has fallen, the flush is taken to be at the largest fall. Otherwise clients have written the keys again
//! before the next poll, and the flush has removed at least the smallest number that any poll showed.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::data_loss::key_counts::KeyCounts;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::event_log::flush_command::FlushCommand;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::{MIN_LOST_KEYS, is_cache, is_loss, is_most_lost};

/// A fall in the number of keys can be a flush only if at least one in this many keys is gone: for example, 500 of 5000. A smaller fall
/// is taken for everyday expiry and deletion.
const SMALLEST_FALL: u64 = 10;

/// If two polls are further apart than this, a loss of most keys suggests no flush, because clients had time to delete them one by one.
const SHORT_TIME: Duration = Duration::from_secs(120);

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct Keys {
    all: u64,
    /// The keys whose loss would matter: they are not part of a cache, and do not expire soon.
    lasting: u64,
}

fn add_up<'a>(databases: impl Iterator<Item = &'a (u32, Keys)>) -> Keys {
    databases.fold(Keys::default(), |sum, (_, keys)| Keys {
        all: sum.all.saturating_add(keys.all),
        lasting: sum.lasting.saturating_add(keys.lasting),
    })
}

/// The numbers of keys of a node in one poll, with its role and its slots.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct KeyspaceReading {
    at: MonotonicTime,
    /// The keys of each database, with the number of that database.
    databases: Vec<(u32, Keys)>,
    /// Whether clients can select another database than the first.
    has_databases: bool,
    /// Whether the server treats all keys as a cache.
    is_cache: bool,
    shard: Arc<str>,
    slots: u32,
    pub(super) is_primary: bool,
    /// INFO `total_commands_processed`, which CONFIG RESETSTAT sets to 0.
    pub(super) commands: u64,
}

impl KeyspaceReading {
    pub(super) fn new(view: &ClusterView, member: &Member, snapshot: &NodeSnapshot) -> Self {
        let databases = snapshot.databases.iter().map(|database| {
            let counts = KeyCounts::from_databases(view, snapshot, std::slice::from_ref(database));
            let lasting = counts.remaining_after(0.0).all;
            (database.number, Keys { all: database.keys, lasting })
        });
        let is_configured = match snapshot.unsigned_setting("cluster-databases") {
            Some(count) => count > 1,
            None => snapshot.settings.is_err() && snapshot.text("valkey_version").is_some(),
        };

        Self {
            at: view.polled_at,
            databases: databases.collect(),
            has_databases: is_configured || snapshot.has_keys_in_other_databases(),
            is_cache: is_cache(snapshot),
            shard: Arc::clone(&member.shard),
            slots: member.slots.len(),
            is_primary: member.is_primary(),
            commands: snapshot.count_commands().unwrap_or(0),
        }
    }

    /// Whether the node no longer holds the keys of its shard: it has given its last slots away, or was a replica and is reset.
    pub(super) fn has_left_shard(&self, before: &Self) -> bool {
        let has_served = before.slots > 0 || !before.is_primary;
        has_served && self.slots == 0 && (self.is_primary || (before.slots > 0 && self.shard != before.shard))
    }

    fn count_keys_in(&self, database: u32) -> u64 {
        add_up(self.databases.iter().filter(|(number, _)| *number == database)).all
    }
}

/// What a flush would have removed if it happened in one step, which is the time from one poll to the next.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Removal {
    from: MonotonicTime,
    to: MonotonicTime,
    /// The keys at the beginning of the step.
    keys: Keys,
    /// The part of `keys` that is gone if the flush in this step was a FLUSHDB.
    in_flushed_databases: Keys,
    /// By how much the number of keys fell; 0 for a small fall.
    fall: u64,
    /// Whether the node had the data of a shard, as a primary or as a replica, and was not used as a cache.
    is_store: bool,
    /// Whether most keys are gone, and neither expiry, eviction nor moved slots explain that.
    pub(super) is_unexplained: bool,
}

impl Removal {
    pub(super) fn new(before: &KeyspaceReading, now: &KeyspaceReading) -> Self {
        let keys = add_up(before.databases.iter());
        let left = add_up(now.databases.iter()).all;
        let is_emptied = |(number, keys): &&(u32, Keys)| is_most_lost(keys.all, now.count_keys_in(*number));
        let emptied = add_up(before.databases.iter().filter(is_emptied));
        let fall = keys.all.saturating_sub(left);

        Self {
            from: before.at,
            to: now.at,
            keys,
            in_flushed_databases: if before.has_databases { emptied } else { keys },
            fall: emptied.all.max(if fall >= keys.all / SMALLEST_FALL { fall } else { 0 }),
            // A replica counts as serving the slots of its primary.
            is_store: !before.is_cache && (before.slots > 0 || !before.is_primary),
            is_unexplained: is_loss(keys.lasting, left)
                && !before.is_cache
                && now.slots >= before.slots
                && now.at.duration_since(before.at) <= SHORT_TIME,
        }
    }

    /// Returns this step or the `earlier` one, whichever fits a flush better: the step with the larger fall. If the falls are equal, it is
    /// the step that began with fewer keys.
    pub(super) fn or_better(self, earlier: Option<Self>) -> Self {
        let rank = |step: &Self| (step.fall, Reverse(step.keys.all));
        earlier.filter(|earlier| rank(earlier) > rank(&self)).unwrap_or(self)
    }

    /// Returns how many keys the flush `command` has removed if it ran in this step, and whether that is a loss of data. It is a loss if
    /// it emptied a node that is not a cache.
    pub(super) fn count_keys(&self, command: FlushCommand) -> (u64, bool) {
        let removed = if command == FlushCommand::FlushAll { self.keys } else { self.in_flushed_databases };
        let is_emptied = is_most_lost(self.keys.all, self.keys.all.saturating_sub(removed.all));
        let has_lasting_keys = removed.lasting >= MIN_LOST_KEYS || removed.lasting > removed.all / 2;
        (removed.all, self.is_store && is_emptied && has_lasting_keys)
    }

    /// The times of the polls before and after the fall in the number of keys; `None` if the number has not fallen.
    pub(super) fn fall_times(&self) -> Option<(MonotonicTime, MonotonicTime)> {
        (self.fall > 0).then_some((self.from, self.to))
    }
}
