//! Detects whether a shard has lost its dataset since its keys were saved.

use std::fmt;

use super::Origin;
use super::counters::Counters;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::info::Info;
use rce_cluster::model::persistence::Persistence;
use rce_cluster::shard::{count_keys_at_start, has_imported_keys, has_started_without_file};

/// An event after a save in which a node of the saved shard has dropped its whole dataset.
///
/// A lower number of keys does not count as a loss, because keys expire, move to other shards, and are deleted by clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// The node has counted a flush since the save.
    Flush,
    /// The node has restarted, and no file had its dataset.
    EmptyStart,
}

/// Writes the words that follow the name of the node.
impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Flush => "was flushed",
            Self::EmptyStart => "has started without keys",
        })
    }
}

impl Origin {
    /// Finds out whether a primary was flushed or has restarted empty since the save. This needs its counters from the time of the save, so
    /// the result is `None` if the file lacks them.
    pub fn find_loss(&self, owner: &Member) -> Option<Loss> {
        let now = Counters::from_member(owner)?;

        // With several databases, FLUSHDB may have emptied one that had none of the saved keys.
        let has_databases = owner.setting("cluster-databases").is_some_and(|number| number != "1");
        let flushes = if has_databases { owner.count_calls(&["flushall"]) } else { now.flushes };
        if let Some(before) = self.find_counters(&now) {
            return (flushes > before.flushes).then_some(Loss::Flush);
        }

        if !self.has_counters_of(owner) || may_have_received_keys(owner) {
            return None;
        }

        // The node has restarted since the save, so any flush that it has counted happened after the save.
        if flushes > 0 {
            return Some(Loss::Flush);
        }
        self.has_started_without_dataset(owner).then_some(Loss::EmptyStart)
    }

    /// Whether a primary has certainly not lost its dataset since the save. After a restart this cannot be proven, because the count of
    /// flushes is reset.
    pub fn is_kept_by(&self, owner: &Member) -> bool {
        let Some(now) = Counters::from_member(owner) else { return false };
        let Some(before) = self.find_counters(&now) else { return false };
        if now.flushes != before.flushes || now.commands < before.commands {
            return false;
        }

        // A primary takes a new replication id when its first replica connects. So a different id alone does not prove a
        // different dataset.
        let Some(info) = owner.info() else { return false };
        self.is_in_history_of(info) || info.unsigned("total_net_repl_input_bytes") == Some(0)
    }

    /// Whether the file has the counters of any process of this node.
    fn has_counters_of(&self, node: &Member) -> bool {
        let id = node.id.to_string();
        let has_saved_address = node.replies_at().is_some_and(|target| target.to_string() == self.server);
        let is_saved_node = has_saved_address && self.nodes.contains(&id);

        self.counters.iter().any(|before| before.node == id || (before.node.is_empty() && is_saved_node))
    }

    /// Whether a restarted node started empty because it lost its dataset. It does not count if the node loaded an empty file that is newer
    /// than the save, as after a queue was drained.
    fn has_started_without_dataset(&self, node: &Member) -> bool {
        if count_keys_at_start(node) != Some(0) {
            return false;
        }

        // A server that has loaded an RDB file continues the replication history of that file, so its offset shows whether the file is
        // older.
        if !has_started_without_file(node) {
            return node.measure_missing(&self.replid, self.offset).is_some_and(|bytes| bytes > 0);
        }

        // An empty RDB file without a replication history looks the same as a missing file, so servers that use only RDB files do not
        // count.
        let persistence = node.snapshot_with_info().and_then(Persistence::from_snapshot);
        node.has_aof() || persistence == Some(Persistence::Nothing)
    }

    /// Whether the server with this `info` has replaced the saved keys in a full sync, so that the file may be their only copy. A new
    /// replication id alone does not prove that, because a restart changes the id, too. Always `false` if the saved node was a linked
    /// replica, because its keys were never the only copy.
    pub fn is_replaced_on(&self, view: &ClusterView, info: &Info) -> bool {
        // A full sync clears a replica's previous replication id, so the nodes that share its current id are checked, too.
        let peers = view.members.iter().filter_map(Member::info);
        let mut peers = peers.filter(|peer| peer.text("master_replid") == info.text("master_replid"));
        if self.was_linked || self.is_in_history_of(info) || peers.any(|peer| self.is_in_history_of(peer)) {
            return false;
        }

        if info.text("role") != Some("master") {
            return info.text("master_link_down_since_seconds") != Some("-1");
        }

        // The server is a primary, but may have been promoted after a full sync. A changed number of loaded keys shows that sync.
        let mut counters = view.members.iter().filter_map(Counters::from_member);
        let Some(now) = counters.find(|now| info.text("run_id") == Some(&now.run_id)) else { return false };
        self.find_counters(&now).is_some_and(|before| before.loaded_keys != now.loaded_keys)
    }

    fn find_counters(&self, now: &Counters) -> Option<&Counters> {
        self.counters.iter().find(|before| before.run_id == now.run_id)
    }
}

/// Whether a process may have got its dataset from another node, by replication or by a migration.
fn may_have_received_keys(node: &Member) -> bool {
    let replicated_bytes = node.info().and_then(|info| info.unsigned("total_net_repl_input_bytes"));
    let has_reset_counters = node.count_calls(&["config|resetstat"]) > 0;

    replicated_bytes.is_some_and(|bytes| bytes > 0) || has_imported_keys(node) || has_reset_counters
}
