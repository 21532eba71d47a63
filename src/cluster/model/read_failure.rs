//! Why a read between the polls has no result.

use super::errors::QueryError;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadFailure {
    /// The permission is missing.
    Denied,
    /// The server does not have the command.
    Unsupported,
    /// The reply might not fit below `maxmemory`, or below a limit for the buffers of clients.
    NoRoom,
    /// The node has so many clients that listing them would block it for too long.
    TooManyClients,
    /// There was no usable reply.
    Failed,
}

impl ReadFailure {
    pub fn from_error(error: &QueryError) -> Self {
        match error {
            QueryError::Denied(_) => Self::Denied,
            QueryError::Unsupported(_) => Self::Unsupported,
            _ => Self::Failed,
        }
    }

    /// Whether the server has refused the command, and would refuse it again.
    pub fn is_refusal(self) -> bool {
        matches!(self, Self::Denied | Self::Unsupported)
    }

    /// Why the clients of a node were not listed, as a part of a sentence.
    pub fn describe_for_client_list(self) -> &'static str {
        match self {
            Self::Denied => "the exporter's user lacks +client|list",
            Self::NoRoom => "the reply to CLIENT LIST might exceed maxmemory or a limit for clients",
            Self::TooManyClients => "CLIENT LIST could block the server for too long",
            Self::Unsupported | Self::Failed => "CLIENT LIST failed",
        }
    }
}
