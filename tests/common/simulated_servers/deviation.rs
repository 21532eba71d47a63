//! Lets single nodes of a simulated cluster deviate from the others.

use std::time::Duration;

use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::slots::SlotSet;

use super::Shape;
use crate::simulated_cluster::Cluster;

/// How the replies of one node deviate from those of a healthy one. Other nodes are given by their number in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deviation {
    /// The node is healthy.
    None,
    /// Flags that node PFAIL. CLUSTER INFO shows this for a primary, not for a replica.
    Suspects(usize),
    /// The node table lacks that node. CLUSTER INFO shows this.
    Forgets(usize),
    /// The node table has the previous epoch of that primary. CLUSTER INFO does not show this.
    Outdated(usize),
    /// A replica that claims its primary's slots. INFO shows this, CLUSTER INFO does not.
    Promoted,
    /// Reads requests and does not reply.
    Silent,
    /// All replies are delayed.
    Delayed(Duration),
    /// Flags that node PFAIL, and all replies are delayed.
    SuspectsSlowly(usize, Duration),
}

impl Deviation {
    /// Changes the node table of the node with this number.
    pub(super) fn apply(self, cluster: Cluster, shape: Shape, number: usize) -> Cluster {
        let viewer = shape.name(number);
        match self {
            Self::None | Self::Silent | Self::Delayed(_) => cluster,
            Self::Suspects(other) | Self::SuspectsSlowly(other, _) => {
                cluster.told(&viewer, &shape.name(other), |row| row.health = FailureFlag::Pfail)
            }
            Self::Forgets(other) => cluster.forget(&viewer, &shape.name(other)),
            Self::Outdated(other) => cluster.told(&viewer, &shape.name(other), |row| row.epoch -= 1),
            Self::Promoted => promote(cluster, shape, number),
        }
    }
}

/// Makes a replica the primary of its shard, in its own node table only.
fn promote(mut cluster: Cluster, shape: Shape, replica: usize) -> Cluster {
    assert!(replica >= shape.primaries, "only a replica can be promoted");
    let viewer = shape.name(replica);
    let old = cluster.seen(&viewer, &shape.name(replica % shape.primaries)).clone();
    let epoch = shape.primaries as u64 + 1;

    for member in shape.list_shard(replica) {
        cluster = cluster.told(&viewer, &shape.name(member), |row| {
            row.primary = Some(viewer.clone());
            row.slots = SlotSet::new();
            row.epoch = epoch;
        });
    }

    let promoted = cluster.told(&viewer, &viewer, |row| {
        row.primary = None;
        row.slots = old.slots;
    });
    promoted.cluster_info(&viewer, "cluster_my_epoch", &old.epoch.to_string())
}
