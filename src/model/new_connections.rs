//! Whether a node takes new connections: what the exporter's probes found, and what the node's own counters show.

use std::time::Duration;

use super::errors::{ErrorCause, QueryError};

/// Number of other exporters that may watch the same cluster. Their connections are not those of applications.
pub(crate) const OTHER_EXPORTERS: u64 = 2;

/// The result of the newest probe of a node: a new connection with TLS handshake, login and PING.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum ConnectionProbe {
    /// Recorded replies have no probes.
    #[default]
    NotRecorded,
    /// The configuration turns probes off.
    Off,
    /// The node did not reply to INFO, and is not probed. If the connection was lost, polls open new ones themselves.
    NoReply,
    /// The node took the connection. It has no duration if it was that of a poll, which replaces the first probe.
    Succeeded(Option<Duration>),
    /// The node did not take the connection.
    Failed {
        /// Why not.
        error: QueryError,
        /// The cause of that error.
        cause: ErrorCause,
        /// Number of probes that have failed in a row.
        failures: u32,
    },
}

/// What the counters of a node show about the connections of other clients. It is that of its last reply while it is silent.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct NewConnections {
    /// Connections per second that it has rejected lately, without those of this exporter; `None` until that is measured.
    pub rejected_per_second: Option<f64>,
    /// Whether that rate covers its whole window, so that it has missed no peak.
    pub has_full_window: bool,
    /// Whether it has accepted a connection of another client lately.
    pub accepts_others: bool,
    /// Present if it has accepted no connection at all lately, after a time in which it did.
    pub standstill: Option<Standstill>,
    /// Whether it can open no more files.
    pub lacks_descriptors: bool,
    /// The id of its process.
    pub process_id: Option<u64>,
}

/// A time in which `total_connections_received` has not grown.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Standstill {
    /// How long it has lasted, in seconds.
    pub seconds: f64,
    /// Connections per second before it, without those of exporters.
    pub usual_per_second: f64,
}
