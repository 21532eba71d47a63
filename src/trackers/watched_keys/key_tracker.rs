//! Follows one watched key from poll to poll.
//!
//! The commands for a key depend on its type. The type is remembered, so one request is enough for the length until the type changes.

use std::sync::Arc;

use super::group_progress::StreamState;
use super::node_permissions::{NodePermissions, parse_refusal};
use super::read_targets::{ReadTarget, Redirect, find_owner};
use super::schedule_tracker::ScheduleTracker;
use super::stream_tracker::StreamTracker;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::error_codes::to_public_code;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::slots::compute_slot;
use rce_cluster::model::time::WallTime;
use rce_cluster::model::watched_keys::key_commands::{KeyCall, KeyCommand};
use rce_cluster::model::watched_keys::{
    KeyContents, KeyFailure, KeyRefusal, OverdueJobs, RefusalReason, StreamGroups, WatchedKey,
};

/// The most requests for one key in one poll. A stream that is seen for the first time needs five, and each redirect one more.
const MAX_REQUESTS: usize = 8;

/// The reply to `TYPE` for a key that does not exist.
pub(super) const NO_TYPE: &str = "none";

/// What a request reads: the lengths of keys, or the consumer groups of streams. They are separate requests, so that a huge list of groups
/// cannot make the lengths fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ReadStage {
    Length,
    Groups,
}

/// A read of a key that still has to be sent, or whose replies have not arrived yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct DueRead {
    pub(super) stage: ReadStage,
    pub(super) target: ReadTarget,
}

pub(super) struct ReplySource<'a> {
    pub(super) view: &'a ClusterView,
    pub(super) permissions: &'a NodePermissions,
    /// The present time by the clock of the node.
    pub(super) server_time: WallTime,
}

#[derive(Clone, Debug)]
pub(super) struct KeyTracker {
    pub(super) name: Arc<str>,
    slot: u16,
    /// The node that had the slot at the last read.
    pub(super) owner: Option<NodeId>,
    pub(super) due: Option<DueRead>,
    /// The number of requests for the key in this poll.
    requests: usize,
    /// The result of the last read, without the groups. It is reported until the replies of the current poll have arrived.
    contents: KeyContents,
    /// Why the last read has failed.
    failure: Option<KeyFailure>,
    /// The command that reads the length of the key, such as `LLEN`; `None` if the key was missing, or had a type without a length.
    length_command: Option<KeyCommand>,
    pub(super) stream: StreamTracker,
    /// Counts the overdue jobs; `None` unless the configuration declares the key as a schedule.
    schedule: Option<ScheduleTracker>,
    was_seen: bool,
    /// The commands that the owner allows, but not with this key.
    denials: Vec<KeyRefusal>,
    /// Whether the next request tests the permissions for this key, even with commands that were denied before.
    pub(super) is_on_trial: bool,
}

impl KeyTracker {
    pub(super) fn new(name: &Arc<str>, is_schedule: bool) -> Self {
        Self {
            name: Arc::clone(name),
            slot: compute_slot(name.as_bytes()),
            owner: None,
            due: None,
            requests: 0,
            contents: KeyContents::Unknown,
            failure: None,
            length_command: None,
            stream: StreamTracker::default(),
            schedule: is_schedule.then(ScheduleTracker::default),
            was_seen: false,
            denials: Vec::new(),
            is_on_trial: true,
        }
    }

    /// Takes over what the tracker of the same key had seen before a reload of the configuration.
    pub(super) fn continue_from(&mut self, earlier: Self) {
        self.was_seen = earlier.was_seen;
        self.length_command = earlier.length_command;
        self.stream = earlier.stream;
        self.stream.forget_values();
    }

    /// Starts a poll by scheduling a read of the length on the owner of the key.
    pub(super) fn start_poll(&mut self, view: &ClusterView) {
        self.stream.start_poll(view.polled_at);
        self.requests = 0;

        let Some(target) = find_owner(view, self.slot, self.owner) else {
            self.contents = KeyContents::Unknown;
            self.fail(KeyFailure::NoOwner);
            return;
        };

        // Each node has its own ACL, so the permissions are tested again on a new owner.
        let earlier_owner = self.owner.replace(target.node);
        self.is_on_trial |= earlier_owner != self.owner;
        self.due = Some(DueRead { stage: ReadStage::Length, target });
    }

    /// Whether the owner has denied the key for any command.
    pub(super) fn is_denied(&self) -> bool {
        !self.denials.is_empty()
    }

    /// Whether the owner has denied the key for `TYPE`, without which nothing is read.
    pub(super) fn is_hidden(&self) -> bool {
        self.denials.iter().any(|denial| denial.command == KeyCommand::Type)
    }

    /// Lists the calls of a stage that the node allows. The list is empty if the first call is not allowed, because the others depend on
    /// it.
    pub(super) fn list_reads(
        &self,
        stage: ReadStage,
        permissions: &NodePermissions,
        server_time: WallTime,
    ) -> Vec<KeyCall> {
        let mut reads = match stage {
            ReadStage::Length => self.list_length_reads(server_time),
            ReadStage::Groups if self.stream.is_paused() => return Vec::new(),
            ReadStage::Groups => self.stream.list_reads(&self.name),
        };

        if reads.first().is_some_and(|first| self.is_refused(first.command, permissions)) {
            return Vec::new();
        }
        reads.retain(|read| !self.is_refused(read.command, permissions));
        reads
    }

    fn list_length_reads(&self, server_time: WallTime) -> Vec<KeyCall> {
        let commands = [KeyCommand::Type].into_iter().chain(self.length_command);
        let mut reads = Vec::from_iter(commands.map(|command| KeyCall::with_key(command, &self.name)));
        if let Some(schedule) = &self.schedule
            && self.has_jobs()
        {
            reads.extend(schedule.list_reads(&self.name, server_time));
        }
        reads
    }

    /// Whether the key is a schedule, and was a sorted set at the last read.
    fn has_jobs(&self) -> bool {
        self.schedule.is_some() && self.length_command == Some(KeyCommand::SortedSetLength)
    }

    fn is_refused(&self, command: KeyCommand, permissions: &NodePermissions) -> bool {
        let is_denied = self.denials.iter().any(|denial| denial.command == command);
        permissions.is_refused(command) || (is_denied && !self.is_on_trial)
    }

    /// Adds the replies to the calls of [`Self::list_reads`]. Schedules another read if the key has changed its type, has moved, or is a
    /// stream whose groups come next.
    pub(super) fn add_replies(&mut self, replies: &[(KeyCall, Reply)], source: &ReplySource<'_>) {
        let Some(due) = self.due else { return };
        let Some((_, first)) = replies.first() else { return };
        self.requests += 1;

        if let Some(redirect) = replies.iter().find_map(|(_, reply)| Redirect::from_reply(reply)) {
            self.follow_redirect(&redirect, due.stage, source);
            return;
        }

        self.add_denials(replies);
        let next_stage = match (first, due.stage) {
            // The stream was deleted or replaced after its length was read.
            (Reply::Error { code, .. }, ReadStage::Groups) if code == "ERR" || code == "WRONGTYPE" => {
                self.stream.forget_values();
                Some(ReadStage::Length)
            }
            (Reply::Error { code, .. }, _) => {
                self.fail(KeyFailure::ErrorReply(to_public_code(code)));
                return;
            }
            (_, ReadStage::Length) => self.add_length(first.text().unwrap_or_default(), replies, source),
            (_, ReadStage::Groups) => self.add_groups(first, replies, due.target.node, source),
        };

        match next_stage {
            Some(stage) if self.requests < MAX_REQUESTS => self.due = Some(DueRead { stage, ..due }),
            Some(_) => self.fail(KeyFailure::Late),
            None => self.due = None,
        }
    }

    fn follow_redirect(&mut self, redirect: &Redirect<'_>, stage: ReadStage, source: &ReplySource<'_>) {
        let lacks_asking = source.permissions.is_refused(KeyCommand::Asking);
        match redirect.follow(source.view, self.slot) {
            Some(target) if self.requests < MAX_REQUESTS && !(target.needs_asking && lacks_asking) => {
                self.due = Some(DueRead { stage, target });
            }
            _ => self.fail(KeyFailure::Redirected),
        }
    }

    fn add_denials(&mut self, replies: &[(KeyCall, Reply)]) {
        if self.is_on_trial {
            self.is_on_trial = false;
            self.denials.clear();
        }

        for (call, reply) in replies {
            if let Some(refusal) = parse_refusal(call.command, reply)
                && refusal.reason == RefusalReason::DeniedKey
                && !self.denials.contains(&refusal)
            {
                self.denials.push(refusal);
            }
        }
    }

    /// Records the type and the length of the key. Returns the stage that is read next; `None` if the key is done.
    fn add_length(
        &mut self,
        type_name: &str,
        replies: &[(KeyCall, Reply)],
        source: &ReplySource<'_>,
    ) -> Option<ReadStage> {
        let length_command = KeyCommand::for_length_of(type_name);
        let has_new_type = length_command != self.length_command;
        if has_new_type {
            self.length_command = length_command;
            self.stream.reset(source.view.polled_at);
        }
        self.was_seen |= type_name != NO_TYPE;

        let length_reply = replies.iter().find(|(call, _)| Some(call.command) == length_command);
        let length = length_reply.and_then(|(_, reply)| reply.unsigned());
        self.contents = match length_command {
            None if type_name == NO_TYPE => KeyContents::Missing,
            None => KeyContents::OtherType(type_name.to_owned()),
            Some(KeyCommand::StreamLength) => KeyContents::Stream { length, groups: StreamGroups::Unknown },
            Some(_) => KeyContents::Collection { length },
        };

        let counts_jobs = self.has_jobs() && !self.is_refused(KeyCommand::OverdueJobs, source.permissions);
        let mut lacks_jobs = false;
        if let Some(schedule) = &mut self.schedule {
            lacks_jobs = schedule.add_replies(replies);
        }

        match length_command {
            Some(_) if has_new_type || (counts_jobs && lacks_jobs) => Some(ReadStage::Length),
            Some(KeyCommand::StreamLength) => Some(ReadStage::Groups),
            _ => None,
        }
    }

    /// Records the consumer groups of the stream. Returns the stage that is read next; `None` if the key is done.
    fn add_groups(
        &mut self,
        list: &Reply,
        replies: &[(KeyCall, Reply)],
        node: NodeId,
        source: &ReplySource<'_>,
    ) -> Option<ReadStage> {
        if self.stream.is_paused() {
            return None;
        }

        let length_reply = replies.iter().find(|(call, _)| call.command == KeyCommand::StreamLength);
        let length = length_reply.and_then(|(_, reply)| reply.unsigned());
        let earlier_length = match self.contents {
            KeyContents::Stream { length, .. } => length.unwrap_or(0),
            _ => 0,
        };
        self.contents = KeyContents::Stream { length, groups: StreamGroups::Unknown };

        let has_feature = |feature| source.view.member(node).and_then(|member| member.has_feature(feature));
        let stream = StreamState {
            // The larger of the two lengths is used, because entries may have been deleted between listing the groups and reading the
            // length again.
            length: length.map(|length| length.max(earlier_length)),
            has_removed_in_lag: has_feature(Feature::LagWithoutRemovedEntries) == Some(false),
            corrects_lag: has_feature(Feature::SkippedEntriesCountAsRead) == Some(true),
            polled_at: source.view.polled_at,
            server_time: source.server_time,
        };

        let lacks_age = self.stream.add_list(list, replies, &stream);
        let can_read_age = !self.is_refused(KeyCommand::OldestPending, source.permissions);
        (lacks_age && can_read_age).then_some(ReadStage::Groups)
    }

    /// Cancels the read that is due, and drops the old values that it would have replaced, so that they are not exported.
    pub(super) fn skip_read(&mut self) {
        let due = self.due.take();
        if due.is_some_and(|due| due.stage == ReadStage::Length) {
            self.contents = KeyContents::Unknown;
        }
        self.stream.forget_values();
    }

    pub(super) fn fail(&mut self, failure: KeyFailure) {
        self.failure = Some(failure);
        self.skip_read();
    }

    /// Returns what is known of the key now. `permissions` are those of its owner.
    pub(super) fn summarize(&mut self, permissions: Option<&NodePermissions>) -> WatchedKey {
        let mut contents = self.contents.clone();
        if let KeyContents::Stream { length, groups } = &mut contents {
            groups.clone_from(&self.stream.groups);
            limit_lags(groups, length.unwrap_or(u64::MAX));
        }
        let overdue = self.find_overdue_jobs();

        let mut refusals = self.denials.clone();
        if let Some(permissions) = permissions {
            let commands = KeyCommand::ALL.into_iter().filter(|command| self.needs_command(*command));
            refusals.extend(commands.filter_map(|command| permissions.find_refusal(command)).cloned());
        }

        let is_unread = (self.has_jobs() && overdue.is_none())
            || matches!(
                contents,
                KeyContents::Unknown
                    | KeyContents::Collection { length: None }
                    | KeyContents::Stream { length: None, .. }
                    | KeyContents::Stream { groups: StreamGroups::Unknown, .. }
            );
        let is_explained = refusals.iter().any(|refusal| self.is_missing_without(refusal.command));
        self.failure = (is_unread && !is_explained).then_some(self.failure.unwrap_or(KeyFailure::Late));
        WatchedKey {
            name: Arc::clone(&self.name),
            contents,
            refusals,
            failure: self.failure,
            was_seen: self.was_seen,
            is_schedule: self.schedule.is_some(),
            overdue,
            gone_groups: self.stream.gone_groups.clone(),
        }
    }

    /// Returns the overdue jobs of the key. A schedule that does not exist has no overdue job.
    fn find_overdue_jobs(&self) -> Option<OverdueJobs> {
        let schedule = self.schedule.as_ref()?;
        match self.contents {
            KeyContents::Missing => Some(OverdueJobs::default()),
            KeyContents::Collection { .. } if self.has_jobs() => schedule.overdue,
            _ => None,
        }
    }

    /// Whether reading this key uses `command`.
    fn needs_command(&self, command: KeyCommand) -> bool {
        match command {
            KeyCommand::Type | KeyCommand::Asking | KeyCommand::NoTouch => true,
            KeyCommand::StreamGroups | KeyCommand::OldestPending => {
                self.length_command == Some(KeyCommand::StreamLength)
            }
            KeyCommand::OverdueJobs => self.has_jobs(),
            _ => self.length_command == Some(command),
        }
    }

    /// Whether a refusal of the command leaves the length, the groups or the overdue jobs unknown.
    fn is_missing_without(&self, command: KeyCommand) -> bool {
        matches!(command, KeyCommand::Type | KeyCommand::StreamGroups | KeyCommand::OverdueJobs)
            || self.length_command == Some(command)
    }
}

/// Caps the lag of each group at the length of the stream, because the two may have been read at different moments.
fn limit_lags(groups: &mut StreamGroups, length: u64) {
    let StreamGroups::Listed { exported, .. } = groups else { return };
    for group in exported {
        group.lag = group.lag.map(|lag| lag.min(length));
    }
}
