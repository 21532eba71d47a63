//! Findings that are one problem for a person. One of them carries the summary and the steps of all.

use std::collections::BTreeSet;

use super::placeholder::Placeholder;
use crate::model::cluster_nodes::NodeId;

/// Nodes that have the same problem.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NodeGroup {
    pub nodes: BTreeSet<NodeId>,
    /// Whether the group consists of all nodes of a zone or a host.
    pub is_place: bool,
    /// The zone or host of the nodes, or else their number: `zone b`, `10 of 30 nodes`.
    pub name: String,
    /// What has happened, in words that stay true: `Loss of zone b`.
    pub title: String,
    /// The roles in the steps for nodes that are away together. Without roles, the steps are those of the finding that carries the
    /// group.
    pub roles: Vec<(&'static str, Placeholder)>,
}
