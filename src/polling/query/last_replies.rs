//! Keeps the last reply to each command on one connection. Polls that do not send a command reuse its last reply.

use crate::schedule::RETRY_AFTER_REFUSAL;
use rce_cluster::commands::{COMMANDS, CommandId, CommandReply, Frequency, Need};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::MonotonicTime;

/// The last replies on one connection, by command.
#[derive(Default)]
pub(super) struct LastReplies([LastReply; COMMANDS.len()]);

#[derive(Default)]
enum LastReply {
    #[default]
    NeverSent,
    Kept(CommandReply),
    Dropped,
}

impl LastReplies {
    /// The last reply to a command: `None` if it was never sent, nil if it succeeded and was not kept.
    pub(super) fn get(&self, id: CommandId) -> Option<&Reply> {
        match &self.0[id as usize] {
            LastReply::NeverSent => None,
            LastReply::Kept(reply) => Some(&reply.reply),
            LastReply::Dropped => Some(&Reply::Nil),
        }
    }

    /// Forgets that a command was sent.
    pub(super) fn remove(&mut self, id: CommandId) {
        self.0[id as usize] = LastReply::NeverSent;
    }

    /// Whether an optional command is left out because the user lacks the permission.
    pub(super) fn is_denied(&self, id: CommandId) -> bool {
        id.definition().need == Need::Optional && self.get(id).is_some_and(is_denial)
    }

    /// Records a reply that was no part of a poll, if it refuses its command.
    pub(super) fn record_refusal(&mut self, reply: &CommandReply) {
        if is_refusal(&reply.reply) {
            self.0[reply.command as usize] = LastReply::Kept(reply.clone());
        }
    }

    /// Makes the commands due again that were denied more than `RETRY_AFTER_REFUSAL` ago, except ACL USERS: see [`super::refused_users`].
    pub(super) fn expire_denials(&mut self, now: MonotonicTime) {
        self.remove_denials(|denial| {
            denial.command != CommandId::AclUsers && denial.sent_at.plus(RETRY_AFTER_REFUSAL) <= now
        });
    }

    fn remove_denials(&mut self, is_meant: impl Fn(&CommandReply) -> bool) {
        for last in &mut self.0 {
            if matches!(last, LastReply::Kept(old) if is_denial(&old.reply) && is_meant(old)) {
                *last = LastReply::NeverSent;
            }
        }
    }

    /// Records only those of the replies that report a missing permission.
    pub(super) fn record_denials(&mut self, replies: &[CommandReply]) {
        for denial in replies.iter().filter(|new| is_denial(&new.reply)) {
            self.0[denial.command as usize] = LastReply::Kept(denial.clone());
        }
    }

    /// Records the replies of a poll. Returns them together with the kept replies to commands that this poll did not send, in the order of
    /// `COMMANDS`.
    pub(super) fn record(&mut self, mut replies: Vec<CommandReply>) -> Vec<CommandReply> {
        let has_new_permission =
            replies.iter().any(|new| self.get(new.command).is_some_and(is_denial) && !is_denial(&new.reply));
        for (id, last) in CommandId::ALL.into_iter().zip(&mut self.0) {
            match (replies.iter().find(|reply| reply.command == id), &*last) {
                (Some(new), _) if is_kept(new) => *last = LastReply::Kept(new.clone()),
                (Some(_), _) => *last = LastReply::Dropped,
                (None, LastReply::Kept(old)) => replies.push(old.clone()),
                (None, _) => {}
            }
        }

        // A new permission may have been granted together with others, so all denied commands are tried again.
        if has_new_permission {
            self.remove_denials(|_| true);
        }
        replies.sort_by_key(|reply| reply.command);
        replies
    }
}

fn is_denial(reply: &Reply) -> bool {
    matches!(reply, Reply::Error { code, .. } if code == "NOPERM")
}

fn is_refusal(reply: &Reply) -> bool {
    is_denial(reply)
        || matches!(reply, Reply::Error { code, text } if QueryError::is_unsupported_reply(code, text))
}

/// Whether a reply is kept for later polls. Errors are kept, and so are the replies to commands that not every poll sends, unless their
/// parsed form is kept. With thousands of nodes, the other replies would take many megabytes.
fn is_kept(reply: &CommandReply) -> bool {
    let row = reply.command.definition();
    let is_needed_later = row.frequency != Frequency::EveryPoll && !row.is_kept_parsed();
    is_needed_later || matches!(*reply.reply, Reply::Error { .. })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn denied_command_is_due_again_after_an_hour() {
        let command = CommandId::Time;
        let sent_at = MonotonicTime::default();
        let mut last = LastReplies::default();
        last.record(vec![CommandReply {
            command,
            sent_at,
            duration: Duration::ZERO,
            reply: Reply::error("NOPERM no").into(),
        }]);

        last.expire_denials(sent_at.plus(Duration::from_secs(3599)));
        assert!(last.is_denied(command));

        last.expire_denials(sent_at.plus(Duration::from_secs(3600)));
        assert_eq!(last.get(command), None);
    }
}
