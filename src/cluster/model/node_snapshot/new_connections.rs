//! What the replies of a node show about its ability to take new connections.

use std::time::Duration;

use super::NodeSnapshot;
use crate::model::errors::{ErrorCause, QueryError};

/// INFO fields of the listeners. Servers number them without gaps: TCP, Unix socket, TLS, RDMA.
const LISTENERS: [&str; 4] = ["listener0", "listener1", "listener2", "listener3"];

impl NodeSnapshot {
    /// The lines of INFO about the sockets on which the server listens (7.2 and later).
    pub fn listeners(&self) -> impl Iterator<Item = &str> {
        LISTENERS.iter().map_while(|field| self.text(field))
    }

    /// Whether the server reports no resident memory. On Linux the server reads that value from a file, so the value is missing while
    /// the server is out of file descriptors.
    pub fn lacks_resident_memory(&self) -> bool {
        self.unsigned("used_memory_rss") == Some(0)
    }

    pub fn has_failed_probe(&self) -> bool {
        matches!(self.connection_probe, ConnectionProbe::Failed { .. })
    }
}

/// The result of the newest probe of a node: a new connection with TLS handshake, login and PING.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum ConnectionProbe {
    /// No probe result is known, as in recorded replies.
    #[default]
    NotRecorded,
    /// The configuration turns probes off.
    Off,
    /// The node did not reply to INFO, and is not probed. If the connection was lost, polls open new ones themselves.
    NoReply,
    /// The node accepted the connection, in this time. The time is `None` if the first probe was skipped because a poll had just opened
    /// a connection.
    Succeeded(Option<Duration>),
    /// The node did not accept the connection.
    Failed {
        /// Why the probe failed.
        error: QueryError,
        /// The cause of `error`.
        cause: ErrorCause,
        /// Number of probes that have failed in a row.
        failures: u32,
    },
}
