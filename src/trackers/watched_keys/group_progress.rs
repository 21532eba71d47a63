//! Measures for how long a consumer group has had work and has made no progress. The number of consumers cannot show a dead worker, because
//! a server keeps listing it.

use rce_cluster::model::time::{MonotonicTime, WallTime};
use rce_cluster::model::watched_keys::{ConsumerGroup, EntryId};

/// A group that was behind at the first poll, and does nothing for this many seconds, counts as idle since its last entry was added.
const PROBATION_SECONDS: f64 = 60.0;

/// A stream at the moment at which its groups were listed.
pub(super) struct StreamState {
    /// The number of entries; `None` if the exporter is not allowed to read it.
    pub(super) length: Option<u64>,
    /// Whether the lags of the server contain the entries that were removed unread.
    pub(super) has_removed_in_lag: bool,
    /// Whether the server drops the removed entries from the lag when the group reads on.
    pub(super) corrects_lag: bool,
    pub(super) polled_at: MonotonicTime,
    pub(super) server_time: WallTime,
}

#[derive(Clone, Debug, Default)]
pub(super) struct GroupProgress {
    /// The last delivered entry and the pending entries in the previous poll; `None` before the first poll.
    last: Option<(Option<EntryId>, Option<u64>)>,
    /// The least lag that the server has reported since the last read, or else the least length of the stream.
    least_entries: Option<u64>,
    /// The first poll that showed unread entries since the last read.
    unread_since: Option<MonotonicTime>,
    /// The first poll that showed unread or pending entries since the last read or acknowledgement.
    stalled_since: Option<MonotonicTime>,
    /// The age of the last delivered entry at the first poll, until the group makes progress or has no unread entry.
    seconds_before_start: f64,
}

impl GroupProgress {
    /// Fills in the times of a group. `reported_lag` is that of the server, before its correction.
    pub(super) fn update(
        &mut self,
        group: &mut ConsumerGroup,
        reported_lag: Option<u64>,
        stream: &StreamState,
    ) {
        let now = stream.polled_at;
        match self.last.replace((group.last_delivered, group.pending)) {
            None => {
                let added_at = group.last_delivered.and_then(EntryId::to_seconds);
                self.seconds_before_start =
                    added_at.map_or(0.0, |at| (stream.server_time.as_seconds() - at).max(0.0));
            }
            Some((delivered, _)) if delivered != group.last_delivered => {
                *self = Self { last: self.last, ..Self::default() }
            }
            Some((_, pending)) if pending != group.pending => self.forget_stall(),
            Some(_) => {}
        }

        let has_unread = self.find_unread(group, reported_lag.or(stream.length), stream);
        if has_unread == Some(true) {
            self.unread_since.get_or_insert(now);
        } else {
            self.unread_since = None;
            self.seconds_before_start = 0.0;
        }
        if has_unread == Some(true) || group.pending.is_some_and(|pending| pending > 0) {
            self.stalled_since.get_or_insert(now);
        } else {
            self.forget_stall();
        }

        group.not_reading_seconds = has_unread.map(|_| self.measure_since(self.unread_since, now));
        group.stalled_seconds = self.measure_since(self.stalled_since, now);
    }

    fn forget_stall(&mut self) {
        self.stalled_since = None;
        self.seconds_before_start = 0.0;
    }

    /// Whether the group has unread entries; `None` if that is unknown. Without a lag, a number of `entries` that has grown since the last
    /// read proves it, and stays a proof after the stream was trimmed.
    fn find_unread(
        &mut self,
        group: &ConsumerGroup,
        entries: Option<u64>,
        stream: &StreamState,
    ) -> Option<bool> {
        self.least_entries = self.least_entries.into_iter().chain(entries).min();
        if group.lag == Some(0) || stream.length == Some(0) {
            return Some(false);
        }
        if group.lag.is_some() || group.has_uncounted_lag || self.unread_since.is_some() {
            return Some(true);
        }
        (entries? > self.least_entries?).then_some(true)
    }

    fn measure_since(&self, since: Option<MonotonicTime>, now: MonotonicTime) -> f64 {
        let observed = since.map_or(0.0, |since| now.seconds_since(since));
        if observed >= PROBATION_SECONDS { observed + self.seconds_before_start } else { observed }
    }
}
