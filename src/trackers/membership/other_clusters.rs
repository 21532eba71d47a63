//! Remembers which nodes belonged to which configured cluster before two clusters merged. Reported by `clusters_merged`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::time::MonotonicTime;

/// Seconds to wait for a poll of another cluster that the state file names. After that, the cluster counts as no longer configured.
const MAX_AWAITED_SECONDS: f64 = 86_400.0;

/// Node ids of other clusters, by cluster.
type IdsByCluster = BTreeMap<Arc<str>, Arc<BTreeSet<NodeId>>>;

/// The other clusters as they were when they last shared no node with this one.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SeparateClusters {
    /// The node ids of each other cluster. They are not stored, because the file of each cluster would list the nodes of all others.
    #[serde(skip)]
    pub ids: Arc<IdsByCluster>,
    /// The nodes of this cluster when it last shared no node with another cluster. After a restart of the exporter, they show which
    /// nodes are foreign.
    own_ids: Arc<BTreeSet<NodeId>>,
    /// For each other cluster, the last poll in which it shared no node with this one.
    pub seen_at: Arc<BTreeMap<Arc<str>, MonotonicTime>>,
}

impl SeparateClusters {
    /// Stores the nodes of each other cluster that shares none with this one.
    pub fn update(&mut self, view: &ClusterView, others: &[(Arc<str>, Arc<BTreeSet<NodeId>>)]) {
        let mut known =
            others.iter().filter(|(_, ids)| !ids.is_empty() && !view.members.is_empty()).peekable();
        let mut are_all_separate = known.peek().is_some();
        for (name, ids) in known {
            if view.ids().all(|id| !ids.contains(&id)) {
                Arc::make_mut(&mut self.seen_at).insert(Arc::clone(name), view.polled_at);
                if self.ids.get(name) != Some(ids) {
                    Arc::make_mut(&mut self.ids).insert(Arc::clone(name), Arc::clone(ids));
                }
                continue;
            }

            are_all_separate = false;
            if self.seen_at.contains_key(name) && !self.ids.contains_key(name) {
                Arc::make_mut(&mut self.ids).insert(Arc::clone(name), Arc::new(&**ids - &*self.own_ids));
            }
        }

        // `own_ids` is updated only once all other clusters were polled. After a restart of the exporter, this cluster may be polled before
        // the one it has merged with, and would take the foreign nodes for its own.
        let are_all_known = self.seen_at.iter().all(|(name, at)| {
            self.ids.contains_key(name) || view.polled_at.seconds_since(*at) > MAX_AWAITED_SECONDS
        });
        if are_all_separate && are_all_known && !self.own_ids.iter().copied().eq(view.ids()) {
            self.own_ids = Arc::new(view.ids().collect());
        }
    }
}
