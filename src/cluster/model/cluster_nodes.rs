//! Types of the reply to `CLUSTER NODES`: node ids, roles, flags and rows.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::address::Address;
use super::slots::SlotSet;
use super::time::{MonotonicTime, WallTime};

/// Id of a node: 40 hexadecimal digits, first column of `CLUSTER NODES`.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct NodeId([u8; 20]);

/// Orders ids by their bytes. For speed, the 20 bytes are compared as two integers, which avoids a function call.
impl Ord for NodeId {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        let to_numbers = |Self([start @ .., a, b, c, d]): Self| {
            (u128::from_be_bytes(start), u32::from_be_bytes([a, b, c, d]))
        };
        to_numbers(*self).cmp(&to_numbers(*other))
    }
}

impl PartialOrd for NodeId {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl NodeId {
    /// Parses 40 lower- or upper-case hexadecimal digits.
    pub fn parse(text: &[u8]) -> Option<Self> {
        // Converts a digit without a branch. A node table has up to a thousand random ids, so the processor could not predict a
        // branch between digits and letters.
        let digit = |c: u8| (c & 15) + 9 * (c >> 6);
        let text: &[u8; 40] = text.try_into().ok()?;
        let is_valid = text.iter().fold(true, |is_valid, c| is_valid & c.is_ascii_hexdigit());
        is_valid.then(|| {
            Self(std::array::from_fn(|index| digit(text[2 * index]) << 4 | digit(text[2 * index + 1])))
        })
    }

    /// The id as 40 lower-case hexadecimal digits.
    pub fn digits(&self) -> [u8; 40] {
        const DIGITS: &[u8; 16] = b"0123456789abcdef";
        std::array::from_fn(|index| DIGITS[usize::from(self.0[index / 2] >> (4 * (1 - index % 2)) & 15)])
    }

    /// The id as 20 bytes, for hashing.
    pub fn bytes(&self) -> &[u8; 20] {
        &self.0
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(std::str::from_utf8(&self.digits()).unwrap_or_default())
    }
}

impl fmt::Debug for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Role of a node in its shard: flags `master` and `slave` of `CLUSTER NODES`, `role` of INFO.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Serves slots, or can be given some.
    Primary,
    /// Replicates a primary.
    Replica,
}

impl Role {
    /// `primary` or `replica`, as in labels.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Primary => "primary",
            Self::Replica => "replica",
        }
    }
}

/// Whether the node that reports a table flags another node as failing. Flags `fail?` and `fail` of `CLUSTER NODES`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FailureFlag {
    /// Neither flag.
    NotFlagged,
    /// `fail?` (PFAIL): the reporting node got no reply from the flagged node within the node timeout.
    Pfail,
    /// `fail` (FAIL): a majority of the voting primaries agreed.
    Fail,
}

/// The topology columns of one row of `CLUSTER NODES`. Ping times, pong times and link states are left out, because they change every
/// second and differ between the nodes of a healthy cluster.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct NodeRow {
    /// Column 1.
    pub id: NodeId,
    /// Announced address, column 2; `None` with the flag `noaddr`. The host is empty if the node is alone and does not
    /// know its own address yet.
    pub address: Option<Address>,
    /// Cluster bus port, after the `@` in column 2.
    pub bus_port: u16,
    /// Announced host name (7.0 and later), after the comma in column 2.
    pub hostname: Option<Arc<str>>,
    /// The role of the node; `None` during the handshake, or if the role is unknown.
    pub role: Option<Role>,
    /// Flags `fail?` and `fail`.
    pub failure_flag: FailureFlag,
    /// Flag `handshake`: not a member yet, and its id is random.
    pub handshake: bool,
    /// Flag `nofailover`: the replica does not start a failover.
    pub nofailover: bool,
    /// The primary that this replica replicates, column 4.
    pub primary: Option<NodeId>,
    /// Configuration epoch, column 7.
    pub config_epoch: u64,
    /// Owned slots, from column 9 on, without the entries in brackets.
    pub slots: SlotSet,
}

impl NodeRow {
    /// Whether the node is a primary that owns slots: only those vote on failovers.
    pub fn is_voting_primary(&self) -> bool {
        self.role == Some(Role::Primary) && !self.slots.is_empty()
    }

    /// Whether the node is flagged PFAIL or FAIL.
    pub fn is_flagged(&self) -> bool {
        matches!(self.failure_flag, FailureFlag::Pfail | FailureFlag::Fail)
    }
}

/// The topology that a node reports with `CLUSTER NODES`. Nodes that report the same topology share one table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeTable {
    /// Rows, ascending by id.
    pub rows: Vec<NodeRow>,
    /// Hash of all rows. Equal tables have equal fingerprints on every machine.
    pub fingerprint: u64,
    /// Hash of the slots and their owners alone.
    pub slot_map_hash: u64,
}

impl NodeTable {
    /// The row of a node.
    pub fn row(&self, id: NodeId) -> Option<&NodeRow> {
        self.rows.binary_search_by_key(&id, |row| row.id).ok().map(|index| &self.rows[index])
    }
}

/// Direction in which an open slot moves, seen from the node that reports it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SlotDirection {
    /// `[slot->-id]`: from this node to `id`.
    Migrating,
    /// `[slot-<-id]`: from `id` to this node.
    Importing,
}

/// A slot that was opened with `CLUSTER SETSLOT`. A node shows its own open slots only, on its `myself` line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OpenSlot {
    /// The slot.
    pub slot: u16,
    /// Direction of the move.
    pub direction: SlotDirection,
    /// The node at the other end.
    pub peer: NodeId,
}

/// A bus link whose ping and pong times suggest that it does not work, even if the peer has no flag. The times are by the server's clock.
#[derive(Clone, Copy, Debug)]
pub struct DoubtfulLink {
    pub(crate) peer: NodeId,
    /// When a ping was sent whose pong is overdue.
    pub(crate) unanswered_ping: Option<WallTime>,
    pub(crate) last_pong: WallTime,
    /// Whether the last pong is in the future, because the clock was set back since.
    pub(crate) is_pong_in_future: bool,
}

impl DoubtfulLink {
    /// Seconds by which a ping must be in the past, or a pong in the future, for the link to be doubtful.
    pub(crate) const TOLERANCE: f64 = 5.0;
}

/// Parsed reply of one node to `CLUSTER NODES`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterNodes {
    /// When the command was sent. In a large cluster a reply is used for many polls, as long as the node's other
    /// replies show no change.
    pub queried_at: MonotonicTime,
    /// Id of the node itself: the row flagged `myself`.
    pub myself: NodeId,
    /// The reported topology.
    pub table: Arc<NodeTable>,
    /// Slots opened with SETSLOT, ascending.
    pub open_slots: Vec<OpenSlot>,
    /// Peers whose bus link is `disconnected`, ascending. A link can stay `connected` long after a network partition
    /// began.
    pub disconnected_peers: Vec<NodeId>,
    /// Last pong (column 6, by the server's clock) of each peer that is flagged `fail?` or `fail` or whose bus link is
    /// down, ascending by id.
    pub last_pongs: Vec<(NodeId, WallTime)>,
    /// Whether any peer has a pong time. `None` if there is no connected peer. Servers without a cluster bus write 0 for all.
    pub receives_pongs: Option<bool>,
}

impl ClusterNodes {
    /// The row of the node itself.
    pub fn own_row(&self) -> Option<&NodeRow> {
        self.table.row(self.myself)
    }

    /// Slots whose keys the node can hold: those that it owns or imports.
    pub fn owned_or_importing_slots(&self) -> SlotSet {
        let importing = self.open_slots.iter().filter(|open| open.direction == SlotDirection::Importing);
        let importing: SlotSet = importing.map(|open| (open.slot, open.slot)).collect();
        self.own_row().map_or_else(SlotSet::new, |row| row.slots.clone()).union(&importing)
    }
}
