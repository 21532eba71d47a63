//! What the PINGs between two polls have shown.

use std::time::Duration;

use crate::model::time::MonotonicTime;

/// The shortest wait for a reply that counts as a stall, in seconds. A lower `node_response_seconds` replaces it.
pub const SHORTEST_STALL: f64 = 0.25;

#[derive(Clone, Debug, Default)]
pub struct Pings {
    /// The number of PINGs since the first connection.
    pub sent: u64,
    /// Number of PINGs and queries since the previous poll that were delayed by a lost packet. They are recognised because the node
    /// served another connection while they waited.
    pub lost: u64,
    /// The waits for late replies that have ended since the previous poll, oldest first. Those for the reply of a poll are included.
    pub waits: Vec<Wait>,
    /// How long each regular PING since the previous poll has waited. A PING that was due during a stall counts with the rest of that
    /// stall, although it was not sent.
    pub times: Vec<Duration>,
}

impl Pings {
    /// Whether the query sent at `queried_at` was delayed by the network and not by the node: the node served another connection while
    /// the query waited, and did not stall afterwards.
    pub fn was_overtaken(&self, queried_at: MonotonicTime) -> bool {
        self.find_wait(queried_at).is_some_and(|wait| !wait.scope.has_common_end())
            && self.waits.iter().any(|wait| wait.end >= queried_at && wait.scope == Scope::OneConnection)
    }

    /// The wait that has held up a query which was sent at this time.
    pub fn find_wait(&self, queried_at: MonotonicTime) -> Option<&Wait> {
        self.waits.last().filter(|wait| wait.end >= queried_at)
    }
}

/// A period in which the exporter waited for a node's reply, and was not paused itself.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Wait {
    /// Time of the last reply before the wait. It is the earliest time at which a stall can have begun. It is 0 if only the
    /// times of the polls have shown the wait.
    pub replied_at: MonotonicTime,
    pub start: MonotonicTime,
    pub end: MonotonicTime,
    pub scope: Scope,
}

impl Wait {
    pub fn seconds(&self) -> f64 {
        self.end.seconds_since(self.start)
    }

    pub fn is_measured_by_pings(&self) -> bool {
        self.replied_at != MonotonicTime::default()
    }
}

/// Whether a wait has affected one connection or the whole node. To find that out, the exporter sends further PINGs on other
/// connections: a stall holds up all connections until the same instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// The further PINGs were not sent, or have failed.
    Unknown,
    /// A further PING was served meanwhile, so the network has lost or delayed a packet.
    OneConnection,
    /// The further PINGs were late, too, but their replies came at different times.
    EachConnection,
    /// The replies to all PINGs came together, but a proxy or a link may have held them back.
    NodeOrPath,
    /// The replies to all PINGs came together, and other nodes have replied meanwhile.
    Node,
}

impl Scope {
    /// Whether the wait has ended for all connections at once.
    pub fn has_common_end(self) -> bool {
        matches!(self, Self::Node | Self::NodeOrPath)
    }
}
