//! Paused writes on servers that do not report them: all versions of Redis, and Valkey before 8.1.

use std::collections::{BTreeMap, BTreeSet};

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::read_failure::ReadFailure;

/// What is known about pauses in one poll, by owner of slots. Those of handovers, shutdowns and atomic migrations are left out.
#[derive(Clone, Debug, Default)]
pub struct WritePauses {
    /// The owners whose clients are to be listed now.
    pub to_list: BTreeSet<NodeId>,
    /// The owners in `to_list` that are likely to be paused. If their list shows nothing, it is worth waiting for the next blocked
    /// client.
    pub to_watch: BTreeSet<NodeId>,
    /// The owners that are paused, with the number of clients that were held up.
    pub paused: BTreeMap<NodeId, u64>,
    /// The owners that were paused just after the previous poll, and whose pause has ended.
    pub ended: BTreeSet<NodeId>,
    /// The owners on which writes have stopped and more clients wait than usual, without a list that shows why.
    pub suspected: BTreeMap<NodeId, Suspicion>,
}

impl WritePauses {
    /// Whether a client has paused the writes of an owner, by its INFO or by its blocked clients.
    pub fn is_paused_by_client(&self, owner: &Member) -> bool {
        owner.pause_reason() == Some("client_pause") || self.paused.contains_key(&owner.id)
    }
}

/// Clients that may be held up by a pause.
#[derive(Clone, Copy, Debug)]
pub struct Suspicion {
    /// Number of clients that are blocked without a timeout.
    pub clients: u64,
    /// Why the clients cannot be listed; `None` if the next poll has the list.
    pub failure: Option<ReadFailure>,
}
