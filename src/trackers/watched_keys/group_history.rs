//! Derives from the lag of one consumer group how many entries were removed before the group read them.
//!
//! Redis 7.0 and Valkey report as lag all entries that were added and not read. Example: with a lag of 4000 and a length of 1000, 3000 were
//! removed unread. Valkey drops them from the lag when the group reads on, and Redis 7.0 keeps them in it for ever. Later versions of Redis
//! limit the lag to the length, which only shows that the group has reached the oldest entry.

use super::group_progress::{GroupProgress, StreamState};
use rce_cluster::model::time::{MonotonicTime, WallTime};
use rce_cluster::model::watched_keys::{ConsumerGroup, EntryId};

/// A group that keeps reading counts as stuck at the oldest entry only if the stream has at least this many entries. A healthy consumer
/// that deletes what it has read also has all entries unread, but it keeps the stream shorter.
const MIN_BACKLOG: u64 = 100;

/// Seconds by which the estimated time of a server can be wrong.
const CLOCK_TOLERANCE: f64 = 0.5;

/// What the earlier polls have shown of one group.
#[derive(Clone, Debug, Default)]
pub(super) struct GroupHistory {
    pub(super) last_delivered: Option<EntryId>,
    last_counts: Option<GroupCounts>,
    /// The number of entries that the server counts in the lag, although they were removed from the stream.
    excess: u64,
    /// The lag that the server reported when the true lag became unknown. A server that keeps removed entries in its lag reports the same
    /// for a group that has read the whole stream, and for one that has read none of it.
    doubtful_lag: Option<u64>,
    removed: Option<u64>,
    removed_at: Option<MonotonicTime>,
    at_oldest_entry_since: Option<MonotonicTime>,
    progress: GroupProgress,
}

/// The counters of a group in one reply.
#[derive(Clone, Copy, Debug)]
struct GroupCounts {
    read: u64,
    /// All entries that were ever added to the stream.
    added: u64,
    server_time: WallTime,
}

impl GroupHistory {
    /// Adds a group as the server has listed it. Corrects its lag, and fills in what follows from the earlier polls.
    pub(super) fn update(&mut self, group: &mut ConsumerGroup, stream: &StreamState) {
        let has_moved = self.last_delivered != group.last_delivered;
        self.count_removed_entries(group, stream, has_moved);
        self.last_delivered = group.last_delivered;

        let reported_lag = group.lag;
        group.lag = group.lag.map(|lag| lag.saturating_sub(self.excess));
        if group.lag == Some(0) || self.excess == 0 {
            self.doubtful_lag = None;
        }
        if self.doubtful_lag.is_some() {
            group.lag = None;
        }

        group.removed_unread = self.removed;
        group.removed_at = self.removed_at;
        group.is_at_oldest_entry = self.follow_oldest_entry(group, stream, has_moved);
        self.progress.update(group, reported_lag, stream);
    }

    fn count_removed_entries(&mut self, group: &ConsumerGroup, stream: &StreamState, has_moved: bool) {
        let Some(read) = group.entries_read else {
            self.excess = 0;
            self.last_counts = None;
            return;
        };
        let (Some(lag), Some(length)) = (group.lag, stream.length) else { return };

        let counts = GroupCounts { read, added: read.saturating_add(lag), server_time: stream.server_time };
        let before = self.last_counts.replace(counts);
        if let Some(before) = before {
            let has_jumped = has_moved && read.saturating_sub(before.read) >= self.excess;
            if stream.corrects_lag && has_jumped {
                self.excess = 0;
            }
            // After a failover, `entries_read` can be lower although the group has not gone back. That inflates the lag, so it counts as
            // excess.
            if group.last_delivered.cmp(&self.last_delivered).is_ge() {
                self.excess = self.excess.saturating_add(before.read.saturating_sub(read));
            }
        }
        if lag < self.excess {
            self.excess = 0;
        }

        let mut max_unread = length;
        if let Some(before) = before
            && self.excess > 0
            && !stream.corrects_lag
            && has_read_beyond(group, before.server_time)
        {
            max_unread = length.min(counts.added.saturating_sub(before.added));
        }

        let removed = (lag - self.excess).saturating_sub(max_unread);
        self.excess += removed;

        let newly_read = read.saturating_sub(before.map_or(0, |before| before.read));
        let may_have_read_all = removed > 0 && newly_read >= length && !stream.corrects_lag;
        let is_behind_by_length =
            self.doubtful_lag.is_some_and(|earlier| lag >= earlier.saturating_add(length));
        if max_unread < length || (is_behind_by_length && !may_have_read_all) {
            self.doubtful_lag = None;
        } else if may_have_read_all {
            self.doubtful_lag = Some(lag);
        }

        if removed > 0 {
            self.removed_at = Some(stream.polled_at);
        }
        if removed > 0 || stream.has_removed_in_lag {
            self.removed = Some(self.removed.unwrap_or(0).saturating_add(removed));
        }
    }

    /// Returns whether the group is stuck at the oldest entry: it has had all entries of the stream unread in at least two polls in a row.
    fn follow_oldest_entry(&mut self, group: &ConsumerGroup, stream: &StreamState, has_moved: bool) -> bool {
        let length = stream.length.unwrap_or(0);
        let shows_removed = stream.has_removed_in_lag && group.entries_read.is_some();
        if shows_removed || length == 0 || group.lag.is_none_or(|lag| lag < length) {
            self.at_oldest_entry_since = None;
            return false;
        }

        if has_moved && length < MIN_BACKLOG {
            self.at_oldest_entry_since = None;
        }
        *self.at_oldest_entry_since.get_or_insert(stream.polled_at) < stream.polled_at
    }
}

/// Whether a group has read an entry that was added after `time`. If so, all older entries count as read.
fn has_read_beyond(group: &ConsumerGroup, time: WallTime) -> bool {
    let added_at = group.last_delivered.and_then(EntryId::to_seconds);
    added_at.is_some_and(|added_at| added_at > time.as_seconds() + CLOCK_TOLERANCE)
}
