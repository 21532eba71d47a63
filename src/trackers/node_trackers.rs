//! The table of the trackers that look at each node alone. A row gives a tracker its state for each node, its call in each poll, and its
//! field in [`NodeResults`].

use std::collections::BTreeMap;

use crate::per_node::{NodeTracker, PerProcess};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;

macro_rules! node_trackers {
    ($($name:ident: $tracker:ty,)*) => {
        #[derive(Clone, Debug, Default)]
        pub(crate) struct NodeTrackers {
            $($name: PerProcess<$tracker>,)*
        }

        /// What each tracker of the table has found in this poll, for the nodes on which it has found something.
        #[derive(Clone, Debug, Default)]
        pub struct NodeResults {
            $(pub $name: BTreeMap<NodeId, <$tracker as NodeTracker>::Result>,)*
        }

        impl NodeTrackers {
            pub(crate) fn update(&mut self, view: &ClusterView) -> NodeResults {
                NodeResults { $($name: self.$name.update(view, |tracker, node| tracker.update(view, node)),)* }
            }
        }
    };
}

node_trackers! {
    defragmentation: crate::memory::defragmentation::DefragmentationTracker,
    resident_growth: crate::memory::resident_growth::ResidentGrowthTracker,
}
