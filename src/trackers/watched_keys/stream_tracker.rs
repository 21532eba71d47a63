//! Follows the consumer groups of one watched stream from poll to poll.
//!
//! A server lists all groups of a stream in one reply, whatever their number. So the number is remembered, and sets the size of requests.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::group_history::GroupHistory;
use super::group_progress::StreamState;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::model::watched_keys::key_commands::{KeyArguments, KeyCall, KeyCommand};
use rce_cluster::model::watched_keys::{GoneGroup, LOSS_NOTE_SECONDS, MAX_GROUPS, StreamGroups};
use rce_cluster::parse::{parse_pending_age, parse_stream_groups};

/// How long the groups of a stream are not listed after it had too many groups.
const LONG_PAUSE: Duration = Duration::from_secs(3600);

/// Time for which the groups of a stream are not listed after their requests have failed, or after the cluster had too many
/// groups.
const SHORT_PAUSE: Duration = Duration::from_secs(600);

/// After this many failed requests in a row, the groups of a stream are not listed for `SHORT_PAUSE`.
const MAX_FAILURES: u32 = 2;

/// The lower limit for how many deleted groups of a stream are remembered. A stream that had more groups remembers as many as it had.
const MIN_GONE_GROUPS: usize = 10;

#[derive(Clone, Debug, Default)]
pub(super) struct StreamTracker {
    pub(super) groups: StreamGroups,
    /// The exported groups of the last list, by their names.
    histories: BTreeMap<Arc<str>, GroupHistory>,
    /// The groups that no longer exist, the newest first.
    pub(super) gone_groups: Vec<GoneGroup>,
    /// The number of all groups in the last list; `None` during a pause.
    pub(super) count: Option<usize>,
    /// The number of requests in a row that had this stream and have failed.
    pub(super) failures: u32,
    paused_until: Option<MonotonicTime>,
}

impl StreamTracker {
    pub(super) fn start_poll(&mut self, now: MonotonicTime) {
        self.paused_until.take_if(|until| *until <= now);
        self.gone_groups.retain(|group| now.seconds_since(group.since) < LOSS_NOTE_SECONDS);
    }

    pub(super) fn is_paused(&self) -> bool {
        self.paused_until.is_some()
    }

    /// Returns the calls that list the groups, and read the oldest pending entry of each. They also read the length again, because a lag
    /// can only be compared with the length at the same moment.
    pub(super) fn list_reads(&self, key: &Arc<str>) -> Vec<KeyCall> {
        let mut reads = vec![
            KeyCall::with_key(KeyCommand::StreamGroups, key),
            KeyCall::with_key(KeyCommand::StreamLength, key),
        ];
        for group in self.histories.keys() {
            let arguments = KeyArguments::OldestPending { key: Arc::clone(key), group: Arc::clone(group) };
            reads.push(KeyCall { command: KeyCommand::OldestPending, arguments });
        }
        reads
    }

    /// The number of groups that the next list probably has.
    pub(super) fn estimate_groups(&self) -> usize {
        self.count.unwrap_or(MAX_GROUPS)
    }

    /// Adds the `list` of the groups, and the ages of their oldest pending entries from the other `replies`. Returns whether a further read
    /// is needed, because that age was not queried for a group with pending entries.
    pub(super) fn add_list(
        &mut self,
        list: &Reply,
        replies: &[(KeyCall, Reply)],
        stream: &StreamState,
    ) -> bool {
        self.failures = 0;
        self.groups = parse_stream_groups(list);
        if self.groups == StreamGroups::TooMany {
            self.pause(StreamGroups::TooMany, stream.polled_at.plus(LONG_PAUSE));
        }
        let StreamGroups::Listed { count, exported } = &mut self.groups else { return false };

        let mut oldest_entries = BTreeMap::new();
        for (call, reply) in replies {
            if let KeyArguments::OldestPending { group, .. } = &call.arguments {
                oldest_entries.insert(&**group, reply);
            }
        }

        let max_gone = self.histories.len();
        let mut unlisted = std::mem::take(&mut self.histories);
        let mut lacks_age = false;
        for group in exported.iter_mut() {
            match oldest_entries.get(&*group.name) {
                Some(reply) => group.oldest_pending_age = parse_pending_age(reply, stream.server_time),
                None => lacks_age |= group.oldest_pending_age.is_none(),
            }

            let mut history = unlisted.remove(&group.name).unwrap_or_default();
            history.update(group, stream);
            self.histories.insert(Arc::clone(&group.name), history);
        }

        self.count = Some(*count);
        // If the stream has more groups than are exported, a missing group may still exist: a new group may have taken its place.
        if *count <= MAX_GROUPS {
            self.add_gone_groups(unlisted, max_gone, stream.polled_at);
        }
        self.gone_groups.retain(|group| !self.histories.contains_key(&group.name));
        lacks_age
    }

    /// Forgets the stream, because its key was deleted or has another type. All its groups are recorded as gone.
    pub(super) fn reset(&mut self, now: MonotonicTime) {
        let earlier = std::mem::take(self);
        let max_gone = earlier.histories.len();
        self.gone_groups = earlier.gone_groups;
        self.add_gone_groups(earlier.histories, max_gone, now);
    }

    /// Records `groups` as gone. Only the newest `limit` gone groups are kept (at least `MIN_GONE_GROUPS`), so that groups with ever new
    /// names do not make the memory grow.
    fn add_gone_groups(
        &mut self,
        groups: BTreeMap<Arc<str>, GroupHistory>,
        limit: usize,
        now: MonotonicTime,
    ) {
        if groups.is_empty() {
            return;
        }

        let older = std::mem::take(&mut self.gone_groups);
        for (name, history) in groups {
            self.gone_groups.push(GoneGroup { name, last_delivered: history.last_delivered, since: now });
        }
        self.gone_groups.extend(older);
        self.gone_groups.truncate(limit.max(MIN_GONE_GROUPS));
    }

    /// Records that a request with this stream has failed. The stream is paused only if it `was_alone` in the request, because otherwise
    /// another stream may be the cause.
    pub(super) fn add_failure(&mut self, was_alone: bool, is_too_large: bool, now: MonotonicTime) {
        self.failures = self.failures.saturating_add(1);
        if was_alone && is_too_large {
            self.pause(StreamGroups::TooMany, now.plus(LONG_PAUSE));
        } else if was_alone && self.failures >= MAX_FAILURES {
            self.pause(StreamGroups::Unknown, now.plus(SHORT_PAUSE));
        }
    }

    /// Pauses the listing of the stream's groups, because the cluster has too many groups.
    pub(super) fn leave_out(&mut self, now: MonotonicTime) {
        let count = self.count.unwrap_or(0);
        self.pause(StreamGroups::OverClusterLimit { count }, now.plus(SHORT_PAUSE));
    }

    /// Drops the values of the last read, so that no old value is exported.
    pub(super) fn forget_values(&mut self) {
        if !self.is_paused() {
            self.groups = StreamGroups::Unknown;
        }
    }

    fn pause(&mut self, groups: StreamGroups, until: MonotonicTime) {
        self.groups = groups;
        self.histories.clear();
        self.count = None;
        self.paused_until = Some(until);
    }
}
