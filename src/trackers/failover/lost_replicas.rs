//! Remembers the shards that have lost their last replica through a failure. Reported by `replicas_missing`.
//!
//! After `CLUSTER FORGET`, no node table shows that such a shard is meant to have a replica. A replica that still worked when it was
//! removed is not remembered, because somebody has decided to do without it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::event_log::{NodeChange, TopologyChange};

/// Remembers for each primary that has had a replica whether its replicas have failed.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct LostReplicaTracker {
    /// For each primary, whether all other nodes of its shard had failed when they were last listed.
    have_failed: PerNode<bool>,
}

impl LostReplicaTracker {
    /// Adds a view with its topology changes. Returns the primaries whose other nodes have failed.
    pub(crate) fn update(&mut self, view: &ClusterView, changes: &[NodeChange]) -> BTreeSet<NodeId> {
        if !view.node_tables.is_empty() {
            self.have_failed.keep_members(view, Member::owns_slots);
        }

        // After a failover, the old primary counts as a failed replica while it is down. No node table lists it as a replica until it
        // returns.
        for event in changes {
            if let TopologyChange::Failover { before_id, .. } = &event.change {
                self.have_failed.insert(event.id, view.member(*before_id).is_none_or(|old| !old.is_up()));
            }
        }

        for owner in view.owners() {
            self.update_owner(view, owner);
        }
        self.have_failed.iter().filter(|(_, have_failed)| **have_failed).map(|(id, _)| *id).collect()
    }

    fn update_owner(&mut self, view: &ClusterView, owner: &Member) {
        let replicas = || view.followers(owner.id).filter(|member| !member.is_primary());
        let has_address = replicas().any(|replica| replica.announced_address.is_some());
        if has_address {
            self.have_failed.insert(owner.id, replicas().all(has_failed));
            return;
        }

        // A replica without an address (`noaddr`) can be a leftover from years ago. So it counts as failed only if the exporter has seen
        // this primary with a replica before.
        if replicas().next().is_some()
            && let Some(have_failed) = self.have_failed.get_mut(&owner.id)
        {
            *have_failed = true;
        }
    }
}

fn has_failed(replica: &Member) -> bool {
    !replica.is_up() && (replica.is_failed || replica.flagged_by > 0 || replica.announced_address.is_none())
}
