//! Follows the consumer groups of one watched stream from poll to poll.
//!
//! A server lists all groups of a stream in one reply, whatever their number. So the number is remembered, and sets the size of requests.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::{MonotonicTime, WallTime};
use rce_cluster::model::watched_keys::key_commands::{KeyArguments, KeyCall, KeyCommand};
use rce_cluster::model::watched_keys::{MAX_GROUPS, StreamGroups};
use rce_cluster::parse::{parse_pending_age, parse_stream_groups};

/// Time for which the groups of a stream are not listed after they were too many.
const LONG_PAUSE: Duration = Duration::from_secs(3600);

/// The same after their requests have failed, or after the cluster had no room for them.
const SHORT_PAUSE: Duration = Duration::from_secs(600);

/// Failed requests in a row after which the groups of a stream get a pause.
const MAX_FAILURES: u32 = 2;

/// What is known of the groups of one stream.
#[derive(Clone, Debug, Default)]
pub(super) struct StreamTracker {
    /// The result of the last read.
    pub(super) groups: StreamGroups,
    /// The names of the exported groups in the last list.
    names: Vec<Arc<str>>,
    /// The number of all groups in the last list; `None` during a pause.
    pub(super) count: Option<usize>,
    /// The requests in a row that had this stream and have failed.
    pub(super) failures: u32,
    paused_until: Option<MonotonicTime>,
}

impl StreamTracker {
    pub(super) fn start_poll(&mut self, now: MonotonicTime) {
        self.paused_until.take_if(|until| *until <= now);
    }

    /// Whether its groups are not listed.
    pub(super) fn is_paused(&self) -> bool {
        self.paused_until.is_some()
    }

    /// The calls that list the groups, and read the oldest pending entry of each.
    pub(super) fn list_reads(&self, key: &Arc<str>) -> Vec<KeyCall> {
        let mut reads = vec![KeyCall::with_key(KeyCommand::StreamGroups, key)];
        for group in &self.names {
            let arguments = KeyArguments::OldestPending { key: Arc::clone(key), group: Arc::clone(group) };
            reads.push(KeyCall { command: KeyCommand::OldestPending, arguments });
        }
        reads
    }

    /// The number of groups that the next list probably has.
    pub(super) fn estimate_groups(&self) -> usize {
        self.count.unwrap_or(MAX_GROUPS)
    }

    /// Adds the `list` of the groups, and the ages in the other `replies`. Returns whether a group with pending entries was not queried
    /// for their age.
    pub(super) fn add_list(
        &mut self,
        list: &Reply,
        replies: &[(KeyCall, Reply)],
        now: MonotonicTime,
        server_time: WallTime,
    ) -> bool {
        self.failures = 0;
        self.groups = parse_stream_groups(list);
        if self.groups == StreamGroups::TooMany {
            self.pause(StreamGroups::TooMany, now.plus(LONG_PAUSE));
        }
        let StreamGroups::Listed { count, exported } = &mut self.groups else { return false };

        let mut oldest_entries = BTreeMap::new();
        for (call, reply) in replies {
            if let KeyArguments::OldestPending { group, .. } = &call.arguments {
                oldest_entries.insert(&**group, reply);
            }
        }

        let mut lacks_age = false;
        for group in exported.iter_mut() {
            match oldest_entries.get(&*group.name) {
                Some(reply) => group.oldest_pending_age = parse_pending_age(reply, server_time),
                None => lacks_age |= group.oldest_pending_age.is_none(),
            }
        }

        self.count = Some(*count);
        self.names = exported.iter().map(|group| Arc::clone(&group.name)).collect();
        lacks_age
    }

    /// Records that a request with this stream has failed. Only a request in which it `was_alone` shows that it is the cause.
    pub(super) fn add_failure(&mut self, was_alone: bool, is_too_large: bool, now: MonotonicTime) {
        self.failures = self.failures.saturating_add(1);
        if was_alone && is_too_large {
            self.pause(StreamGroups::TooMany, now.plus(LONG_PAUSE));
        } else if was_alone && self.failures >= MAX_FAILURES {
            self.pause(StreamGroups::Unknown, now.plus(SHORT_PAUSE));
        }
    }

    /// Leaves its groups out, because the cluster has too many.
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
        self.names = Vec::new();
        self.count = None;
        self.paused_until = Some(until);
    }
}
