//! What the other configured clusters were before one merged with this cluster. Reported by `clusters_merged`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::ClusterView;
use crate::model::time::MonotonicTime;

/// Node ids of other clusters, by cluster.
pub(crate) type IdsByCluster = BTreeMap<Arc<str>, Arc<BTreeSet<NodeId>>>;

/// The other clusters as they were when they last shared no node with this one.
#[derive(Clone, Debug, Default)]
pub(crate) struct SeparateClusters {
    pub(crate) ids: Arc<IdsByCluster>,
    pub(crate) seen_at: Arc<BTreeMap<Arc<str>, MonotonicTime>>,
}

impl SeparateClusters {
    /// Stores the nodes of each other cluster that shares none with this one.
    pub(crate) fn update(&mut self, view: &ClusterView, others: &[(Arc<str>, Arc<BTreeSet<NodeId>>)]) {
        for (name, ids) in others {
            if ids.is_empty() || view.members.is_empty() || view.ids().any(|id| ids.contains(&id)) {
                continue;
            }
            Arc::make_mut(&mut self.seen_at).insert(Arc::clone(name), view.polled_at);
            if self.ids.get(name) != Some(ids) {
                Arc::make_mut(&mut self.ids).insert(Arc::clone(name), Arc::clone(ids));
            }
        }
    }
}
