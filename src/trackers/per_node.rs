//! The state that a tracker keeps for each node. `PerProcess` begins again when a node restarts, and `PerNode` outlasts a restart. In
//! both, a node that misses a poll keeps its state, and a node that leaves the cluster loses it.

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};

use serde::{Deserialize, Serialize};

use crate::counters::Process;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::replying_node::Node;

/// What a tracker remembers about one process of one node. The table in `node_trackers.rs` lists the types that implement it.
pub trait NodeTracker: Default {
    /// What checks read about the node.
    type Result;

    /// Adds a reply of the node. Returns `None` if there is nothing to report.
    fn update(&mut self, view: &ClusterView, node: Node<'_>) -> Option<Self::Result>;
}

/// A state for the present process of each node. The only way to reach a state is [`Self::update`], so no tracker can see one of a departed
/// node or of an earlier process.
#[derive(Clone, Debug, Default)]
pub(crate) struct PerProcess<T>(PerNode<(Process, T)>);

impl<T: Default> PerProcess<T> {
    /// Calls `update` for each node that has replied, and returns the results of those that have one.
    pub(crate) fn update<R>(
        &mut self,
        view: &ClusterView,
        mut update: impl FnMut(&mut T, Node<'_>) -> Option<R>,
    ) -> BTreeMap<NodeId, R> {
        self.0.forget_departed(view);

        let mut results = BTreeMap::new();
        for node in view.replying_nodes() {
            let (process, state) = self.0.entry(node.member.id).or_default();
            let is_same_process = process.follow(node.snapshot);
            if !is_same_process {
                *state = T::default();
            }

            if let Some(result) = update(state, node) {
                results.insert(node.member.id, result);
            }
        }
        results
    }
}

/// A state for each node, stored in state files as a map by node id.
///
/// A tracker that looks at each node alone calls [`Self::update`]. One that compares nodes, or moves a state in a failover, uses the map
/// directly and calls [`Self::forget_departed`] when it no longer needs the nodes that have left.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct PerNode<T>(BTreeMap<NodeId, T>);

impl<T> PerNode<T> {
    /// Drops the nodes that have left, and calls `update` for each member, whether it has replied or not.
    pub(crate) fn update(&mut self, view: &ClusterView, mut update: impl FnMut(&mut T, &Member))
    where
        T: Default,
    {
        self.forget_departed(view);
        for member in &view.members {
            update(self.0.entry(member.id).or_default(), member);
        }
    }

    /// Drops the nodes that are no members of `view`.
    pub(crate) fn forget_departed(&mut self, view: &ClusterView) {
        self.0.retain(|id, _| view.member(*id).is_some());
    }

    /// Drops all nodes except the members for which `is_kept` holds.
    pub(crate) fn keep_members(&mut self, view: &ClusterView, is_kept: impl Fn(&Member) -> bool) {
        self.0.retain(|id, _| view.member(*id).is_some_and(&is_kept));
    }
}

impl<T> Default for PerNode<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T> Deref for PerNode<T> {
    type Target = BTreeMap<NodeId, T>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<T> DerefMut for PerNode<T> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}
