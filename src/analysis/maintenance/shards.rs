//! The shards of a cluster with the roles of their nodes. A plan changes the roles, step by step.

use std::collections::BTreeSet;

use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::slots::SlotSet;

/// The roles of the nodes of one shard, as indices into the members of the view.
#[derive(Clone, Debug)]
pub(super) struct ShardRoles {
    /// Owner of the slots.
    pub(super) primary: usize,
    pub(super) replicas: Vec<usize>,
    /// The slots; none if the primary was just added, or has lost them in a failover.
    pub(super) slots: SlotSet,
}

impl ShardRoles {
    /// Promotes a replica; the primary becomes its replica.
    pub(super) fn promote(&mut self, replica: usize) {
        if let Some(place) = self.replicas.iter_mut().find(|known| **known == replica) {
            std::mem::swap(place, &mut self.primary);
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Shards {
    shards: Vec<ShardRoles>,
    /// The shard of each member, by its index; `None` if its role or primary is unknown.
    by_member: Vec<Option<usize>>,
}

impl Shards {
    pub(super) fn from_view(view: &ClusterView) -> Self {
        let mut by_member = vec![None; view.members.len()];
        let mut shards = Vec::new();
        for (index, member) in view.members.iter().enumerate().filter(|(_, member)| member.is_primary()) {
            by_member[index] = Some(shards.len());
            shards.push(ShardRoles { primary: index, replicas: Vec::new(), slots: member.slots.clone() });
        }

        // A replica of a replica cannot be promoted: it belongs to no shard.
        let shards_of_primaries = by_member.clone();
        for (index, member) in view.members.iter().enumerate().filter(|(_, member)| !member.is_primary()) {
            let primary = member.primary.and_then(|id| view.index_of(id));
            if let Some(shard) = primary.and_then(|primary| shards_of_primaries[primary]) {
                by_member[index] = Some(shard);
                shards[shard].replicas.push(index);
            }
        }

        Self { shards, by_member }
    }

    pub(super) fn of_member(&self, member: usize) -> Option<&ShardRoles> {
        self.shards.get(self.by_member[member]?)
    }

    pub(super) fn of_members(&self, members: &[usize]) -> Vec<ShardRoles> {
        let indices: BTreeSet<usize> = members.iter().filter_map(|member| self.by_member[*member]).collect();
        indices.into_iter().map(|index| self.shards[index].clone()).collect()
    }

    pub(super) fn promote(&mut self, replica: usize) {
        if let Some(shard) = self.by_member[replica] {
            self.shards[shard].promote(replica);
        }
    }
}
