//! Errors of queries and of single commands. Each kind of query error has a stable short name, which is a label value
//! and a log field.

mod cause;
mod error_replies;
pub mod released_texts;

pub use cause::{ClassifiedError, ErrorCause};
pub use error_replies::find_denied_user;

/// The most rows of a node table. Each row becomes a member with its own history, findings and metrics, so one broken server could
/// otherwise use up the memory and the time of all clusters.
pub const MAX_TABLE_ROWS: usize = 4000;

/// Why a query of one node failed. The text is for people, [`QueryError::kind`] for programs.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum QueryError {
    /// The host name has no address, or the resolver failed.
    #[error("cannot resolve {host}: {text}")]
    Resolve {
        /// The name that was looked up.
        host: String,
        /// Error text of the resolver.
        text: String,
    },
    /// The connection could not be made, or it broke: refused, unreachable, closed, reset.
    #[error("cannot connect: {0}")]
    Connect(String),
    /// The TLS handshake failed, or its files could not be read.
    #[error("TLS: {0}")]
    Tls(String),
    /// The server rejected the credentials, or requires some.
    #[error("authentication failed: {0}")]
    Auth(String),
    /// The ACL user may not run a required command.
    #[error("not permitted: {0}")]
    Denied(String),
    /// No complete reply before the timeout.
    #[error("no complete reply within {after_ms} ms while {during}")]
    Timeout {
        /// What the exporter was doing.
        during: &'static str,
        /// The timeout, in milliseconds.
        after_ms: u64,
    },
    /// The server is loading its dataset and refuses a required command.
    #[error("loading: {0}")]
    Loading(String),
    /// The server is blocked by a script or module.
    #[error("busy: {0}")]
    Busy(String),
    /// The server rejected the connection: client limit reached, protected mode.
    #[error("connection rejected: {0}")]
    Rejected(String),
    /// The server does not have a required command; most often because it is not in cluster mode.
    #[error("unsupported: {0}")]
    Unsupported(String),
    /// The replies of one node need more memory than the limit.
    #[error("the replies need more than {limit_bytes} bytes of memory")]
    TooLarge {
        /// The limit, in bytes.
        limit_bytes: u64,
    },
    /// The node table of the server has more rows than [`MAX_TABLE_ROWS`].
    #[error("CLUSTER NODES lists {rows} nodes, and the limit is {MAX_TABLE_ROWS}")]
    TooManyNodes {
        /// The number of rows in the table.
        rows: usize,
    },
    /// The server sent something that is not the Redis protocol, or a reply that does not fit its command.
    #[error("protocol: {0}")]
    Protocol(String),
}

impl QueryError {
    /// All kinds, for metrics that must exist before the first error.
    pub const KINDS: [&str; 12] = [
        "resolve",
        "connect",
        "tls",
        "auth",
        "denied",
        "timeout",
        "loading",
        "busy",
        "rejected",
        "unsupported",
        "too_large",
        "protocol",
    ];

    /// Stable short name of the kind.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Resolve { .. } => "resolve",
            Self::Connect(_) => "connect",
            Self::Tls(_) => "tls",
            Self::Auth(_) => "auth",
            Self::Denied(_) => "denied",
            Self::Timeout { .. } => "timeout",
            Self::Loading(_) => "loading",
            Self::Busy(_) => "busy",
            Self::Rejected(_) => "rejected",
            Self::Unsupported(_) => "unsupported",
            Self::TooLarge { .. } | Self::TooManyNodes { .. } => "too_large",
            Self::Protocol(_) => "protocol",
        }
    }
}

/// A reply does not have the expected format.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected {what} at {at}")]
pub struct ParseError {
    /// What was expected.
    pub what: &'static str,
    /// Where: a line number, a field, or the beginning of the reply (at most 64 characters).
    pub at: String,
}

impl ParseError {
    /// Creates an error; `at` is cut to 64 characters.
    pub fn new(what: &'static str, at: impl AsRef<str>) -> Self {
        Self { what, at: at.as_ref().chars().take(64).collect() }
    }
}

/// Why there is no result of a command. *Failed*, *unsupported* and *not queried yet* are different values, and none of
/// them is an empty default.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CommandError {
    /// The query of the node failed, or the server replied with an error.
    #[error(transparent)]
    Failed(QueryError),
    /// The server does not have the command.
    #[error("this server does not have the command")]
    Unsupported,
    /// The command has not been sent since the connection was made: some are not part of every poll.
    #[error("not queried yet")]
    NotQueried,
    /// The reply does not have the expected format.
    #[error("unreadable reply: {0}")]
    Malformed(#[from] ParseError),
}

/// Result of one command on one node.
pub type CommandResult<T> = Result<T, CommandError>;
