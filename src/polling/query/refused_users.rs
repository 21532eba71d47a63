//! Remembers that a node has refused ACL USERS. The recommended user may not run it, and the server logs each refusal. So the
//! command is not repeated on the same connection, and on a new one only after an hour.

use super::last_replies::LastReplies;
use crate::schedule::RETRY_AFTER_REFUSAL;
use rce_cluster::commands::{CommandId, CommandReply, Replies};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::MonotonicTime;

/// The last reply of a node to ACL USERS, if that was a refusal.
#[derive(Default)]
pub(super) struct RefusedUsers(Option<CommandReply>);

impl RefusedUsers {
    /// Records the reply to ACL USERS in a poll if it is a refusal, and otherwise forgets the last refusal.
    pub(super) fn update(&mut self, replies: &Replies) {
        self.0 = replies.reply_to(CommandId::AclUsers).filter(|last| is_refusal(&last.reply)).cloned();
    }

    /// Copies a refusal of the last hour to a new connection, so that the connection does not send ACL USERS again.
    pub(super) fn copy_to(&self, connection: &mut LastReplies, now: MonotonicTime) {
        let recent = self.0.iter().filter(|refusal| now < refusal.sent_at.plus(RETRY_AFTER_REFUSAL));
        connection.record(recent.cloned().collect());
    }
}

fn is_refusal(reply: &Reply) -> bool {
    let Reply::Error { code, text } = reply else { return false };
    !matches!(QueryError::from_error_reply(code, text), QueryError::Loading(_) | QueryError::Busy(_))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn refusal_ends_only_on_a_new_connection_after_an_hour() {
        let command = CommandId::AclUsers;
        let sent_at = MonotonicTime::default();
        let reply = Reply::error("NOPERM no").into();
        let refused = RefusedUsers(Some(CommandReply { command, sent_at, duration: Duration::ZERO, reply }));
        let connect = |seconds| {
            let mut connection = LastReplies::default();
            refused.copy_to(&mut connection, sent_at.plus(Duration::from_secs(seconds)));
            connection
        };

        assert!(!connect(3600).is_denied(command));

        let mut early = connect(3599);
        early.expire_denials(sent_at.plus(Duration::from_secs(86_400)));
        assert!(early.is_denied(command));
    }
}
