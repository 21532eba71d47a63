//! Follows one watched key from poll to poll.
//!
//! The commands for a key depend on its type and its consumer groups. Both are remembered, so one request is enough until they change.

use std::sync::Arc;
use std::time::Duration;

use super::read_targets::{ReadTarget, Redirect, find_owner};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::error_codes::NOPERM;
use rce_cluster::model::errors::{QueryError, find_denied_user};
use rce_cluster::model::reply::Reply;
use rce_cluster::model::slots::compute_slot;
use rce_cluster::model::time::{MonotonicTime, WallTime};
use rce_cluster::model::watched_keys::key_commands::{KeyCall, KeyCommand};
use rce_cluster::model::watched_keys::{KeyContents, KeyRefusal, StreamGroups, WatchedKey};
use rce_cluster::parse::{parse_pending_age, parse_stream_groups};

/// Time for which the groups of a stream are not listed after they were too many.
const GROUPS_PAUSE: Duration = Duration::from_secs(3600);

/// The reply to `TYPE` for a key that does not exist.
pub(super) const NO_TYPE: &str = "none";

/// What follows the replies for a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextRead {
    /// Nothing in this poll.
    Done,
    /// Another request, because the key has changed or moved.
    At(ReadTarget),
}

/// What is known of one key.
#[derive(Clone, Debug)]
pub struct KeyTracker {
    name: Arc<str>,
    slot: u16,
    /// What this poll has read.
    contents: KeyContents,
    /// The node that had the slot at the last read.
    owner: Option<NodeId>,
    /// The command for its length; `None` unless it had a type with entries at the last read.
    length_command: Option<KeyCommand>,
    /// The exported groups at the last read.
    groups: Vec<Arc<str>>,
    /// Until when its groups are not listed.
    groups_paused_until: Option<MonotonicTime>,
    /// Whether its groups were in a reply that was too large, and have not been read since.
    has_suspected_groups: bool,
    /// The commands that are not sent again, because a node logs each refusal.
    refusals: Vec<KeyRefusal>,
}

impl KeyTracker {
    pub fn new(name: &Arc<str>) -> Self {
        Self {
            name: Arc::clone(name),
            slot: compute_slot(name.as_bytes()),
            contents: KeyContents::Unknown,
            owner: None,
            length_command: None,
            groups: Vec::new(),
            groups_paused_until: None,
            has_suspected_groups: false,
            refusals: Vec::new(),
        }
    }

    /// Begins a poll, and returns where the key is read first.
    pub fn start_poll(&mut self, view: &ClusterView) -> NextRead {
        self.groups_paused_until.take_if(|until| *until <= view.polled_at);
        let Some(target) = find_owner(view, self.slot, self.owner) else { return NextRead::Done };

        // Each node has its own permissions.
        let earlier_owner = self.owner.replace(target.node);
        if earlier_owner != self.owner {
            self.retry_refused_commands();
        }

        if self.is_refused(KeyCommand::Type) { NextRead::Done } else { NextRead::At(target) }
    }

    /// Ends a poll, and returns what it has read.
    pub fn end_poll(&mut self) -> WatchedKey {
        let contents = std::mem::replace(&mut self.contents, KeyContents::Unknown);
        WatchedKey { name: Arc::clone(&self.name), contents, refusals: self.refusals.clone() }
    }

    /// The reads of the next request. The first one is `TYPE`.
    pub fn list_reads(&self) -> Vec<KeyCall<'_>> {
        let call = |command, group| KeyCall { command, key: &self.name, group };
        let mut reads = vec![call(KeyCommand::Type, None)];
        reads.extend(self.length_command.map(|command| call(command, None)));

        if self.lists_groups() {
            reads.push(call(KeyCommand::StreamGroups, None));
            reads.extend(self.groups.iter().map(|group| call(KeyCommand::OldestPending, Some(group))));
        }

        reads.retain(|read| !self.is_refused(read.command));
        reads
    }

    /// Whether its next request lists consumer groups.
    pub fn lists_groups(&self) -> bool {
        self.length_command == Some(KeyCommand::StreamLength) && self.groups_paused_until.is_none()
    }

    /// Adds the replies to [`Self::list_reads`], each with its command, from the node of `target`.
    pub fn add_replies(
        &mut self,
        replies: &[(KeyCommand, Reply)],
        target: ReadTarget,
        view: &ClusterView,
        server_time: WallTime,
    ) -> NextRead {
        if self.lists_groups() {
            self.has_suspected_groups = false;
        }

        if let Some(redirect) = replies.iter().find_map(|(_, reply)| Redirect::from_reply(reply)) {
            let next = redirect.follow(view, self.slot);
            let possible = next.filter(|next| !next.needs_asking || !self.is_refused(KeyCommand::Asking));
            return possible.map_or(NextRead::Done, NextRead::At);
        }
        for (command, reply) in replies {
            self.add_refusal(*command, reply);
        }

        let find_reply = |wanted| replies.iter().find(|(command, _)| *command == wanted).map(|(_, it)| it);
        let Some(type_name) = find_reply(KeyCommand::Type).and_then(Reply::text) else {
            return NextRead::Done;
        };

        let length_command = KeyCommand::for_length_of(type_name);
        let has_new_type = length_command != self.length_command;
        if has_new_type {
            self.length_command = length_command;
            self.groups.clear();
        }

        let length = length_command.and_then(find_reply).and_then(Reply::unsigned);
        let mut has_new_groups = false;
        self.contents = match length_command {
            None if type_name == NO_TYPE => KeyContents::Missing,
            None => KeyContents::OtherType(type_name.to_owned()),
            Some(KeyCommand::StreamLength) => {
                let groups = self.read_groups(replies, server_time);
                has_new_groups = self.remember_groups(&groups, view.polled_at);
                KeyContents::Stream { length, groups }
            }
            Some(_) => KeyContents::Collection { length },
        };

        let is_incomplete = has_new_groups || (has_new_type && length_command.is_some());
        if is_incomplete { NextRead::At(target) } else { NextRead::Done }
    }

    /// Parses the groups, and gives each the age from its `XPENDING`.
    fn read_groups(&self, replies: &[(KeyCommand, Reply)], server_time: WallTime) -> StreamGroups {
        if self.groups_paused_until.is_some() {
            return StreamGroups::TooMany;
        }

        let replies_to = |wanted| replies.iter().filter(move |(command, _)| *command == wanted);
        let Some((_, list)) = replies_to(KeyCommand::StreamGroups).next() else {
            return StreamGroups::Unknown;
        };
        let mut groups = parse_stream_groups(list);

        if let StreamGroups::Listed { exported, .. } = &mut groups {
            for (name, (_, reply)) in self.groups.iter().zip(replies_to(KeyCommand::OldestPending)) {
                if let Some(group) = exported.iter_mut().find(|group| group.name == *name) {
                    group.oldest_pending_age = parse_pending_age(reply, server_time);
                }
            }
        }
        groups
    }

    /// Keeps the names of the groups for the next request. Returns whether there is a new one.
    fn remember_groups(&mut self, groups: &StreamGroups, now: MonotonicTime) -> bool {
        let exported = match groups {
            StreamGroups::Listed { exported, .. } => exported,
            StreamGroups::Unknown => return false,
            StreamGroups::TooMany => {
                self.pause_groups(now);
                return false;
            }
        };

        let has_new_group = exported.iter().any(|group| !self.groups.contains(&group.name));
        self.groups.clear();
        self.groups.extend(exported.iter().map(|group| Arc::clone(&group.name)));
        has_new_group
    }

    /// Records that the replies to a request were too large, perhaps because of the list of its groups.
    pub fn suspect_groups(&mut self) {
        self.has_suspected_groups = true;
    }

    /// Whether its next request may be too large. A request then has no second such key, so that a failure shows the cause.
    pub fn is_suspected(&self) -> bool {
        self.has_suspected_groups && self.lists_groups()
    }

    /// Leaves its groups out for some time.
    pub fn pause_groups(&mut self, now: MonotonicTime) {
        self.groups.clear();
        self.groups_paused_until.get_or_insert(now.plus(GROUPS_PAUSE));
    }

    /// Remembers a command if this reply refuses it permanently.
    pub fn add_refusal(&mut self, command: KeyCommand, reply: &Reply) {
        let Reply::Error { code, text } = reply else { return };
        let is_denied = code == NOPERM;
        let is_permanent = is_denied || QueryError::is_unsupported_reply(code, text);
        if !is_permanent || self.is_refused(command) {
            return;
        }

        let user = find_denied_user(&format!("{code} {text}")).map(str::to_owned);
        self.refusals.push(KeyRefusal { command, is_denied, user });
    }

    /// Whether a command is not sent for this key.
    pub fn is_refused(&self, command: KeyCommand) -> bool {
        self.refusals.iter().any(|refusal| refusal.command == command)
    }

    /// The commands that the node has refused for this key.
    pub fn list_refused_commands(&self) -> Vec<KeyCommand> {
        self.refusals.iter().map(|refusal| refusal.command).collect()
    }

    /// Sends the refused commands again with the next request.
    pub fn retry_refused_commands(&mut self) {
        self.refusals.clear();
    }
}
