//! Finds the checks that guard a copy. A finding *guards* a copy if it reports that a node may have the last copy of some keys. Steps of other
//! findings that can delete a guarded copy are withheld.

use std::collections::BTreeSet;

use super::Problems;
use crate::checks::{Check, CheckResult};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{Finding, role};

/// The copies that the findings of one check guard.
#[derive(Clone, Debug, Default)]
pub(super) struct Guard {
    /// The shards with such a copy.
    shards: BTreeSet<String>,
    /// Whether such a copy belongs to no single shard.
    covers_all_shards: bool,
    /// The nodes that may have such a copy.
    nodes: BTreeSet<NodeId>,
}

impl Guard {
    pub(super) fn new(findings: &[Finding], view: &ClusterView) -> Self {
        let mut guard = Self::default();
        for finding in findings.iter().filter(|finding| finding.guards_last_copy) {
            // The nodes of a finding can be in other shards than its subject: on servers without shard ids, each side of a split brain
            // counts as a separate shard.
            let own_shard = finding.subject.shard_in(view);
            let shards = Vec::from_iter(finding.list_members(view).map(|node| &*node.shard).chain(own_shard));

            let of_shards = view.members.iter().filter(|node| shards.contains(&&*node.shard));
            let keepers = finding.nodes_with_role(role::KEEPER).iter().copied();
            let nodes = of_shards.map(|node| node.id).chain(keepers);

            guard.nodes.extend(nodes.filter(|id| !finding.nodes_with_role(role::WITHOUT_COPY).contains(id)));
            guard.shards.extend(shards.into_iter().map(str::to_owned));
            guard.covers_all_shards |= own_shard.is_none();
        }
        guard
    }

    /// Whether a finding about this very shard guards a copy.
    pub(super) fn names_shard(&self, shard: &str) -> bool {
        self.shards.contains(shard)
    }
}

impl Problems {
    /// Finds the check that reports that a node of this shard may have the last copy of some keys.
    pub fn find_guard_of_shard(&self, shard: &str) -> Option<&CheckResult> {
        let mut checks = self.firing.iter();
        let guarding =
            checks.find(|check| check.guard.covers_all_shards || check.guard.names_shard(shard))?;
        Some(&self.results[guarding.index])
    }

    /// Finds a check other than `own` that reports that one of these nodes may have the last copy of some keys.
    pub(crate) fn find_guard_of_nodes(&self, nodes: &[NodeId], own: &Check) -> Option<&CheckResult> {
        let guarding =
            self.firing.iter().filter(|check| nodes.iter().any(|id| check.guard.nodes.contains(id)));
        guarding.map(|check| &self.results[check.index]).find(|result| !result.check.is(own))
    }

    /// Whether any node may have the last copy of some keys.
    pub(crate) fn has_guarded_nodes(&self) -> bool {
        self.firing.iter().any(|check| !check.guard.nodes.is_empty())
    }
}
