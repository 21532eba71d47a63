//! What a node reports about its replication.

use crate::model::address::Address;
use crate::model::cluster_nodes::Role;
use crate::model::time::WallTime;

/// Replication section of INFO.
#[derive(Clone, Debug, PartialEq)]
pub struct Replication {
    /// `role`
    pub role: Role,
    /// `master_replid`
    pub replid: String,
    /// `master_replid2`: the replication id before the last promotion.
    pub replid2: String,
    /// Replication offset in bytes: `slave_repl_offset` of a replica, `master_repl_offset` of a primary. A replica that
    /// has never synced reports -1 (here `None`), 0 or 1, depending on its version.
    pub offset: Option<u64>,
    /// `second_repl_offset`: up to where `replid2` is valid; `None` if -1.
    pub second_offset: Option<u64>,
    /// `server_time_usec`: the server's clock when it wrote this.
    pub server_time: Option<WallTime>,
    /// Link to the primary. Only replicas have one, and some services do not report its status.
    pub link: Option<PrimaryLink>,
    /// Connected replicas: the `slaveN` lines.
    pub replicas: Vec<ConnectedReplica>,
}

/// A replica's link to its primary.
#[derive(Clone, Debug, PartialEq)]
pub struct PrimaryLink {
    /// `master_link_status` is `up`.
    pub up: bool,
    /// `master_sync_in_progress` is 1: a full sync, or an attempt at one. Toggles while authentication at the primary
    /// fails.
    pub sync_in_progress: bool,
    /// `master_sync_read_bytes`: bytes received of a full sync; 0 without one.
    pub sync_read_bytes: u64,
    /// `master_last_io_seconds_ago`; `None` if -1.
    pub last_io_seconds: Option<u64>,
    /// `master_link_down_since_seconds`; `None` while the link is up, and if it has never been up.
    pub down_seconds: Option<u64>,
    /// `master_link_down_since_seconds` is -1: the link has not been up since the node was started or became a replica.
    pub has_never_been_up: bool,
}

/// A `slaveN` line of a primary. It has the peer's real address, not the announced one, so the node cannot always be
/// found by it in `CLUSTER NODES`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConnectedReplica {
    /// `ip`
    pub ip: String,
    /// `port`
    pub port: u16,
    /// `state`: `online`, `wait_bgsave`, `send_bulk`, …
    pub state: String,
    /// `offset`: last offset that the replica acknowledged, up to one second old.
    pub acked_offset: u64,
    /// `lag`: seconds since that acknowledgement.
    pub ack_age_seconds: u64,
}

impl ConnectedReplica {
    /// Whether the line is that of a replica which announces this address.
    pub fn has_address(&self, address: &Address) -> bool {
        *self.ip == *address.host && self.port == address.port
    }
}
