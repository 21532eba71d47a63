//! A group of nodes that failed or were cut off together. Each check decides which of its findings such a group explains.

use std::collections::BTreeSet;

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::finding::Finding;

/// Nodes that went down at the same time, or that are on one side of a partition.
pub struct AwayNodes<'a> {
    pub(in crate::checks) view: &'a ClusterView,
    pub(in crate::checks) ids: BTreeSet<NodeId>,
    /// Whether each member is away, by the index of the member.
    pub(in crate::checks) is_away: Vec<bool>,
}

impl<'a> AwayNodes<'a> {
    pub(in crate::checks) fn new(view: &'a ClusterView, ids: BTreeSet<NodeId>) -> Self {
        Self { view, is_away: view.members.iter().map(|node| ids.contains(&node.id)).collect(), ids }
    }

    /// The nodes that are away, in the order of their labels.
    pub(in crate::checks) fn list(&self) -> impl Iterator<Item = &'a Member> + Clone {
        self.view.members.iter().zip(&self.is_away).filter_map(|(node, is_away)| is_away.then_some(node))
    }

    pub(in crate::checks) fn contains(&self, node: &Member) -> bool {
        self.ids.contains(&node.id)
    }

    /// Whether a finding is about one of these nodes.
    pub(in crate::checks) fn has_subject(&self, finding: &Finding) -> bool {
        finding.list_members(self.view).any(|node| self.contains(node))
    }

    /// Whether one of these nodes has this role in a finding.
    pub(in crate::checks) fn has_role(&self, finding: &Finding, role: &str) -> bool {
        finding.nodes_with_role(role).iter().any(|id| self.ids.contains(id))
    }

    /// Whether a finding is about a replica that is one of these nodes, or whose primary is one of them.
    pub(in crate::checks) fn breaks_link(&self, finding: &Finding) -> bool {
        finding.list_members(self.view).any(|replica| {
            let primary = replica.primary.is_some_and(|id| self.ids.contains(&id));
            primary || self.contains(replica)
        })
    }
}
