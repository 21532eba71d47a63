//! Replies of one node in one poll, not parsed yet.

use std::sync::Arc;
use std::time::Duration;

use super::{CommandId, Need};
use crate::model::address::Target;
use crate::model::errors::{ClassifiedError, CommandError, CommandResult, ErrorCause, QueryError};
use crate::model::node_snapshot::{CertificateExpiry, KeyCount};
use crate::model::reply::Reply;
use crate::model::time::MonotonicTime;

/// Reply to one command.
#[derive(Clone, Debug)]
pub struct CommandReply {
    /// The command.
    pub command: CommandId,
    /// When the pipeline with the command was sent. Commands that are not sent in every poll keep the time of their last reply.
    pub sent_at: MonotonicTime,
    /// Time from sending the pipeline that contained the command until the last reply of that pipeline.
    pub duration: Duration,
    /// The reply; it can be an error reply.
    pub reply: Arc<Reply>,
}

/// Replies of one node in one poll.
#[derive(Clone, Debug)]
pub struct Replies {
    /// Where the exporter connected.
    pub target: Target,
    /// When the pipeline of this poll was sent, or should have been.
    pub queried_at: MonotonicTime,
    /// Time until the first byte of the first reply; `None` without a reply.
    pub response_time: Option<Duration>,
    /// Time until the last reply, or until the query failed.
    pub duration: Duration,
    /// Why the query failed; `None` if it succeeded.
    pub error: Option<QueryError>,
    /// The cause of `error`. It is `None` in a capture that has only the text of the error.
    pub error_cause: Option<ErrorCause>,
    /// Replies in the order of the command table. Commands that are not sent in every poll are here with their last
    /// reply.
    pub command_replies: Vec<CommandReply>,
    /// `CLUSTER COUNTKEYSINSLOT` of single slots: slot and reply.
    pub slot_key_counts: Vec<(u16, Reply)>,
    /// Complete key count of the node, if one was finished since the previous poll.
    pub full_key_count: CommandResult<KeyCount>,
    /// When the certificates of this connection expire.
    pub certificate_expiry: CertificateExpiry,
    /// Number of commands from this exporter that the node has replied to since the first connection, those of key
    /// counts included; 0 if unknown.
    pub exporter_commands: u64,
}

impl Replies {
    /// Creates the result of a failed query.
    pub fn from_error(target: Target, at: MonotonicTime, duration: Duration, error: QueryError) -> Self {
        Self { duration, error: Some(error), ..Self::new(target, at) }
    }

    /// Creates the result of a query, still without replies.
    pub fn new(target: Target, queried_at: MonotonicTime) -> Self {
        Self {
            target,
            queried_at,
            response_time: None,
            duration: Duration::ZERO,
            error: None,
            error_cause: None,
            command_replies: Vec::new(),
            slot_key_counts: Vec::new(),
            full_key_count: Err(CommandError::NotQueried),
            certificate_expiry: CertificateExpiry::default(),
            exporter_commands: 0,
        }
    }

    /// Marks the query as failed.
    pub fn with_error(self, ClassifiedError { error, cause }: ClassifiedError) -> Self {
        Self { error: Some(error), error_cause: Some(cause), ..self }
    }

    /// Whether the ACL user may not run a required command.
    pub fn lacks_required_right(&self) -> bool {
        self.command_replies.iter().any(|reply| {
            reply.command.definition().need == Need::Required
                && matches!(&*reply.reply, Reply::Error { code, .. } if code == "NOPERM")
        })
    }

    /// Whether a command that is kept in parsed form has no reply, so that its result must come from the previous poll.
    pub fn needs_previous_results(&self) -> bool {
        let mut kept_parsed = CommandId::ALL.into_iter().filter(|id| id.definition().is_kept_parsed());
        self.error.is_none() && kept_parsed.any(|id| self.reply_to(id).is_none())
    }

    /// The reply to a command.
    pub fn reply_to(&self, command: CommandId) -> Option<&CommandReply> {
        self.command_replies.iter().find(|reply| reply.command == command)
    }
}
