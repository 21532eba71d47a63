//! Groups of findings that are shown as one problem. One finding of a group has the summary and the steps for all of them.

use std::collections::BTreeSet;

use super::roles::Roles;
use crate::model::cluster_nodes::NodeId;

/// Nodes that have the same problem.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NodeGroup {
    pub nodes: BTreeSet<NodeId>,
    /// Whether the group consists of all nodes of a zone or a host.
    pub is_place: bool,
    /// The zone or host of the nodes, or else their number: `zone b`, `10 of 30 nodes`.
    pub name: String,
    /// The title of the problem, in words that stay true while it lasts: `Loss of zone b`.
    pub title: String,
    /// The values for the placeholders in the steps for nodes that are down together. If this is empty, the group shows the steps of
    /// the finding that represents it.
    pub roles: Roles,
}
