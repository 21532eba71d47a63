//! Finishes a takeover that has not raised the epoch of the replica.
//!
//! `CLUSTER FAILOVER TAKEOVER` and `CLUSTER BUMPEPOCH` do not raise the epoch of a node that already has the highest epoch. If the old
//! primary has the same epoch, the other nodes keep it as the owner of the slots. A replica does not report its own epoch, so the tie is
//! visible only after the takeover.

use crate::topology::plan::{NodeCommand, Stop, find_replying};
use crate::topology::requirements::list_connected;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::shard::{Liveness, find_liveness, is_claimant};

const BUMP: &str = "CLUSTER BUMPEPOCH";

/// The number of replicas that get `CLUSTER BUMPEPOCH`. One is not enough, because the command has no effect on a replica that already has
/// the highest epoch.
const BUMPED_REPLICAS: usize = 2;

/// Finds the failed primary that has the same epoch as `node`, and that other nodes still list as the owner of slots of `node`.
pub(super) fn find_tied_primary<'a>(view: &'a ClusterView, node: &Member) -> Option<&'a Member> {
    let tables = list_connected(view).filter_map(Member::cluster_nodes);
    let tied = tables.flat_map(|reply| &reply.table.rows).find(|row| {
        row.id != node.id && row.config_epoch == node.config_epoch && !row.slots.is_disjoint(&node.slots)
    })?;

    // Two primaries that reach each other resolve the tie themselves.
    view.member(tied.id).filter(|primary| find_liveness(view, primary) != Liveness::Replying)
}

/// Writes the commands that give a primary a higher epoch. The last `CLUSTER BUMPEPOCH` goes to the primary itself. It takes effect only
/// when gossip has spread the epochs that the other nodes have raised.
pub(super) fn write_bumps(view: &ClusterView, node: &Member) -> Result<Vec<NodeCommand>, Stop> {
    let (_, target) = find_replying(view, node.id)?;
    let knows_higher_epoch = node.cluster_info().is_some_and(|info| info.current_epoch > node.config_epoch);

    let mut commands = Vec::new();
    if !knows_higher_epoch {
        let others = choose_bumped_nodes(view, node).into_iter().filter_map(Member::replies_at);
        commands.extend(others.map(|other| NodeCommand::new(other, BUMP)));
    }
    commands.push(NodeCommand::new(target, BUMP));
    Ok(commands)
}

/// Chooses the nodes that get `CLUSTER BUMPEPOCH` to raise the current epoch of the cluster. Replicas are preferred, because their epochs
/// do not affect who owns a slot.
fn choose_bumped_nodes<'a>(view: &'a ClusterView, node: &Member) -> Vec<&'a Member> {
    let replicas = list_connected(view).filter(|other| !other.is_primary() && !other.is_loading());
    let replicas = Vec::from_iter(replicas.take(BUMPED_REPLICAS));
    if !replicas.is_empty() {
        return replicas;
    }

    let primary = list_connected(view)
        .find(|other| other.config_epoch < node.config_epoch && !is_claimant(view, other));
    Vec::from_iter(primary)
}
