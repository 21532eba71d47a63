//! Finds the nodes of a large cluster whose tables must be read again, because they contradict each other about slots.
//!
//! While slots move, an old table of the source and a new table of the target both claim them, which looks like a split brain. With a new
//! table of the source and an old one of the target, the slots seem to have no owner.

use std::sync::Arc;

use rce_cluster::model::cluster_nodes::Role;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::sorting::Order;

/// Returns the positions of the nodes whose tables contradict each other, with the claimants of the same slots next to each other.
/// Conflicts about the `confirmed` slots need no further reading.
pub(super) fn find_claimants(snapshots: &[Arc<NodeSnapshot>], confirmed: &SlotSet) -> Vec<usize> {
    let claims = Vec::from_iter(
        snapshots.iter().enumerate().filter_map(|(index, node)| Some((index, node.own_row()?))),
    );

    let mut claimed = SlotSet::new();
    let mut conflicting = SlotSet::new();
    // A seed can be a second address of a node, so duplicates are removed. Otherwise the node would conflict with itself.
    let mut primaries =
        Vec::from_iter(claims.iter().map(|(_, row)| *row).filter(|row| row.role == Some(Role::Primary)));
    primaries.order_by_key(|row| row.id);
    primaries.dedup_by_key(|row| row.id);
    for row in primaries {
        conflicting.insert_all(&row.slots.intersection(&claimed));
        claimed.insert_all(&row.slots);
    }
    let conflicting = conflicting.difference(confirmed);

    let newest = snapshots.iter().flat_map(|node| &node.cluster_nodes).max_by_key(|reply| reply.queried_at);
    let mut nodes = Vec::new();
    for (index, own) in claims {
        let given =
            newest.and_then(|reply| reply.table.row(own.id)).map(|row| row.slots.difference(&claimed));
        let disputed = own.slots.intersection(&conflicting).union(&given.unwrap_or_default());
        nodes.extend(disputed.iter().next().map(|slot| (slot, index)));
    }

    nodes.sort_unstable();
    nodes.into_iter().map(|(_, index)| index).collect()
}
