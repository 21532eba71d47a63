//! Why an operation ends without its result, and the exit code for that.

use rce_cluster::model::address::Target;
use rce_cluster::model::errors::QueryError;
use rce_daemon::run::exit_code::{FAILED, INVALID, UNKNOWN};
use rce_operations::decision::Refusal;

pub(super) type Result<T> = std::result::Result<T, RepairError>;

/// Why an operation ends without its result.
#[derive(Debug, thiserror::Error)]
pub(super) enum RepairError {
    /// `--dry-run` has reached the first change.
    #[error("Dry run: nothing was changed.")]
    DryRun,
    /// The operation would not be safe, or an argument names no node.
    #[error("Refused: {0}")]
    Refused(#[from] Refusal),
    /// The keys of a server cannot be read completely and without harm, so only its own file can preserve them.
    #[error("Refused: {0}")]
    NeedsOwnFile(Refusal),
    /// The person has not agreed.
    #[error("Cancelled.")]
    Cancelled,
    /// A signal has arrived.
    #[error("Interrupted.")]
    Interrupted,
    /// The operation has run, but has not reached its result.
    #[error("Failed: {0}")]
    Failed(String),
    /// A server has replied with an error. `command` has only the name of the command.
    #[error("Failed: {node} refuses {command}: {code} {text}")]
    ErrorReply { node: Target, command: String, code: String, text: String },
    /// The user may not run a command.
    #[error("Failed: this login may not run {command} on {node}: {text}")]
    Denied { node: Target, command: String, text: String },
    /// The login of the configuration will probably lack a permission.
    #[error("The login of the exporter may only monitor.")]
    MonitoringLogin { node: Target },
    /// A server has refused the login, or demands one.
    #[error("Login failed on {node}: {text}")]
    Login { node: Target, text: String },
    /// No connection to a server, or no reply in time.
    #[error("Failed: {node} does not reply: {reason}")]
    NoReply { node: Target, reason: QueryError },
    /// No node of the cluster replies.
    #[error("Cannot reach the cluster: {0}\nName a node that replies with --seed HOST:PORT.")]
    Unreachable(String),
    /// A flag, the configuration or an input file cannot be used.
    #[error("{0}")]
    Invalid(String),
}

impl RepairError {
    pub(super) fn refuse(reason: impl Into<String>) -> Self {
        Refusal::Unsafe(reason.into()).into()
    }

    /// The error for a failed query or login.
    pub(super) fn from_query(node: &Target, reason: QueryError) -> Self {
        let node = node.clone();
        match reason {
            QueryError::Auth(text) => Self::Login { node, text },
            QueryError::Denied(text) => {
                Self::Denied { node, command: "the commands of `check`".to_owned(), text }
            }
            reason => Self::NoReply { node, reason },
        }
    }

    /// Whether another login can help.
    pub(super) fn needs_other_login(&self) -> bool {
        matches!(self, Self::Denied { .. } | Self::Login { .. })
    }

    /// Whether a server has replied with this error code.
    pub(super) fn has_code(&self, wanted: &str) -> bool {
        matches!(self, Self::ErrorReply { code, .. } if code == wanted)
    }

    /// Whether a server has refused to run the command with this name.
    pub(super) fn is_refusal_of(&self, name: &str) -> bool {
        matches!(self, Self::ErrorReply { command, .. } | Self::Denied { command, .. } if command == name)
    }

    /// Whether a server denies a command to this login, or does not have it.
    pub(super) fn is_unavailable(&self) -> bool {
        match self {
            Self::Denied { .. } => true,
            Self::ErrorReply { code, text, .. } => QueryError::is_unsupported_reply(code, text),
            _ => false,
        }
    }

    pub(super) fn exit_code(&self) -> u8 {
        match self {
            Self::DryRun => 0,
            Self::Login { .. } | Self::Unreachable(_) => UNKNOWN,
            Self::Invalid(_) | Self::Refused(Refusal::UnknownNode(_) | Refusal::AmbiguousNode(_)) => INVALID,
            _ => FAILED,
        }
    }
}
