//! What the PINGs between two polls have shown.

use crate::model::time::MonotonicTime;

/// Seconds from which a wait is a stall, unless `node_response_seconds` is lower.
pub const SHORTEST_STALL: f64 = 0.25;

/// The PINGs to one node.
#[derive(Clone, Debug, Default)]
pub struct Pings {
    /// Their number since the first connection.
    pub sent: u64,
    /// The long waits that have ended since the previous poll, oldest first. Those for the reply of a poll are included.
    pub waits: Vec<Wait>,
}

/// A time in which the exporter ran, and a node did not reply.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Wait {
    /// The last reply before it. A stall can have begun from then on.
    pub replied_at: MonotonicTime,
    pub start: MonotonicTime,
    pub end: MonotonicTime,
    pub delivery: Delivery,
}

impl Wait {
    /// Its length.
    pub fn seconds(&self) -> f64 {
        self.end.seconds_since(self.start)
    }
}

/// What TCP shows about a request without a reply. A host acknowledges it even while the server is blocked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Delivery {
    /// The request may not have reached the host.
    #[default]
    Unknown,
    /// The host of the node has acknowledged it.
    ToHost,
    /// A proxy in front of the exporter may have acknowledged it.
    ToHostOrProxy,
}
