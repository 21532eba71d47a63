//! What the calls of one `rejoin --each` know of each other.

use std::path::PathBuf;
use std::sync::OnceLock;

use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_operations::arguments::Repair;
use rce_operations::rejoin::absent::list_awaited_nodes;
use rce_operations::rejoin::links::Protection;

/// The node of one call.
pub(crate) struct NamedNode {
    pub(crate) name: String,
    /// The id of the node; `None` if no member has this name.
    pub(crate) id: Option<NodeId>,
    pub(crate) file: Option<PathBuf>,
    /// What protected the keys of the node before the first call could end a hold.
    pub(crate) protection: Protection,
    /// Set when any call has saved the node.
    pub(crate) saved: OnceLock<()>,
}

/// The nodes of all calls. A call saves each node that waits at its hold, also the node of another call.
pub(crate) struct RejoinGroup {
    /// The whole command with `--each`. It is printed as the way to repeat the run, because a single call could end a hold that another
    /// node still needs.
    pub(crate) command: Repair,
    pub(crate) nodes: Vec<NamedNode>,
}

impl RejoinGroup {
    pub(crate) fn find_node(&self, id: NodeId) -> Option<&NamedNode> {
        self.nodes.iter().find(|node| node.id == Some(id))
    }

    pub(crate) fn record_save(&self, id: NodeId) {
        if let Some(node) = self.find_node(id) {
            node.saved.get_or_init(|| ());
        }
    }

    pub(crate) fn is_saved(&self, id: NodeId) -> bool {
        self.find_node(id).is_some_and(|node| node.saved.get().is_some())
    }

    /// The names of the absent nodes that are not saved, and may need the hold of a server.
    pub(crate) fn list_awaited(&self, view: &ClusterView, holder: &Target) -> Vec<String> {
        let mut names = Vec::new();
        let mut ids = Vec::new();
        for node in &self.nodes {
            match node.id {
                Some(id) => ids.push(id),
                None => names.push(node.name.clone()),
            }
        }

        for node in list_awaited_nodes(view, &ids, holder) {
            if !self.is_saved(node.id) {
                names.push(node.to_string());
            }
        }
        names
    }
}
