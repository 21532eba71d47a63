//! Paused writes on servers that do not report them: all versions of Redis, and Valkey before 8.1.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::Member;
use crate::model::node_snapshot::NodeSnapshot;
use crate::model::node_snapshot::command_counts::CallField;
use crate::parse::blocked_clients::ListFailure;

/// What is known about pauses in one poll, by owner of slots. Those of handovers, shutdowns and atomic migrations are left out.
#[derive(Clone, Debug, Default)]
pub struct WritePauses {
    /// The owners whose clients are to be listed now.
    pub to_list: BTreeSet<NodeId>,
    /// Those of them that are likely to be paused. If their list shows nothing, it is worth waiting for the next blocked client.
    pub(crate) to_watch: BTreeSet<NodeId>,
    /// The owners that are paused, with the number of clients that were held up.
    pub(crate) paused: BTreeMap<NodeId, u64>,
    /// The owners that were paused just after the previous poll, and are no longer.
    pub(crate) ended: BTreeSet<NodeId>,
    /// The owners on which writes have stopped and more clients wait than usual, without a list that shows why.
    pub(crate) suspected: BTreeMap<NodeId, Suspicion>,
}

impl WritePauses {
    /// Whether a client has paused the writes of an owner, by its INFO or by its blocked clients.
    pub(crate) fn is_paused_by_client(&self, owner: &Member) -> bool {
        owner.pause_reason() == Some("client_pause") || self.paused.contains_key(&owner.id)
    }
}

/// Clients that may be held up by a pause.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Suspicion {
    /// Number of clients that are blocked without a timeout.
    pub(crate) clients: u64,
    /// Why they cannot be listed; `None` if the next poll has the list.
    pub(crate) failure: Option<ListFailure>,
}

impl NodeSnapshot {
    /// Calls of CLIENT PAUSE; `None` if the server does not count subcommands, as before Redis 7.0.
    pub(crate) fn count_pause_calls(&self) -> Option<u64> {
        let all = self.command_counts.as_ref()?;
        match all.find("client|pause") {
            Some(counts) => counts.get(CallField::Calls),
            None => all.find("cluster|info").map(|_| 0),
        }
    }

    /// A counter that grows with each write, and falls when a save ends. The replication offset would not do: it grows during a
    /// pause, and stands still without replicas.
    pub(crate) fn count_changes(&self) -> Option<u64> {
        self.unsigned("rdb_changes_since_last_save")
    }
}
