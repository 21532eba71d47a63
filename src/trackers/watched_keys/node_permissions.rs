//! Remembers which commands for watched keys a node accepts.
//!
//! A node logs each refusal, and counts it as an error. So a command is tried with one key before it is sent for all.

use rce_cluster::model::error_codes::NOPERM;
use rce_cluster::model::errors::{QueryError, find_denied_user};
use rce_cluster::model::reply::Reply;
use rce_cluster::model::watched_keys::key_commands::KeyCommand;
use rce_cluster::model::watched_keys::{KeyRefusal, RefusalReason};

/// Part of each `NOPERM` reply about a key. A `NOPERM` reply about a command has "permissions to run" instead.
const DENIED_KEY: &str = "permissions to access";

#[derive(Clone, Debug, Default)]
pub(super) struct NodePermissions([Permission; KeyCommand::ALL.len()]);

#[derive(Clone, Debug, Default)]
enum Permission {
    #[default]
    Untried,
    Accepted,
    Refused(KeyRefusal),
    /// The node has refused the command, and the next request tries it again.
    DueAgain(KeyRefusal),
}

impl NodePermissions {
    pub(super) fn is_refused(&self, command: KeyCommand) -> bool {
        matches!(self.0[command as usize], Permission::Refused(_))
    }

    /// Whether the permission for a command must be tested. The next request then has that command only once.
    pub(super) fn is_on_trial(&self, command: KeyCommand) -> bool {
        matches!(self.0[command as usize], Permission::Untried | Permission::DueAgain(_))
    }

    pub(super) fn find_refusal(&self, command: KeyCommand) -> Option<&KeyRefusal> {
        match &self.0[command as usize] {
            Permission::Refused(refusal) | Permission::DueAgain(refusal) => Some(refusal),
            Permission::Untried | Permission::Accepted => None,
        }
    }

    /// Records whether a reply refuses its command for all keys.
    pub(super) fn add_reply(&mut self, command: KeyCommand, reply: &Reply) {
        self.0[command as usize] = match parse_refusal(command, reply) {
            Some(refusal) if refusal.reason != RefusalReason::DeniedKey => Permission::Refused(refusal),
            _ => Permission::Accepted,
        };
    }

    /// Lets the next request try each refused command again.
    pub(super) fn retry_refused_commands(&mut self) {
        for permission in &mut self.0 {
            if let Permission::Refused(refusal) = permission {
                *permission = Permission::DueAgain(refusal.clone());
            }
        }
    }
}

/// The refusal in a reply; `None` unless the same call would fail again.
pub(super) fn parse_refusal(command: KeyCommand, reply: &Reply) -> Option<KeyRefusal> {
    let Reply::Error { code, text } = reply else { return None };
    let reason = match code.as_str() {
        NOPERM if text.contains(DENIED_KEY) => RefusalReason::DeniedKey,
        NOPERM => RefusalReason::DeniedCommand,
        _ if QueryError::is_unsupported_reply(code, text) => RefusalReason::Unsupported,
        _ => return None,
    };

    let user = find_denied_user(&format!("{code} {text}")).map(str::to_owned);
    Some(KeyRefusal { command, reason, user })
}
