//! Decides whether a replica can be reset so that it gets a new full sync. That repairs a replica that uses `SYNC`, or lacks most keys.

use super::plan::{Decision, NodeCommand, Plan, Stop, find_replying};
use super::requirements::require_connected;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::node_snapshot::ConnectedReplica;
use rce_cluster::model::plural::format_count;
use rce_cluster::shard::{find_missing_keys, is_loss, is_serving, list_complete_replicas};

/// Decides how to resync a replica. The `terms` of the plan name its primary. The commands that attach it again are not part of
/// the plan, because they need the announced address of the primary.
pub fn decide(view: &ClusterView, id: NodeId) -> Decision<NodeId> {
    let (node, target) = find_replying(view, id)?;
    let Some(primary) = node.primary else {
        return Err(Stop::Refuse(format!("{node} is no replica.")));
    };
    let (primary, _) = find_replying(view, primary)?;
    if !node.is_link_up() {
        return Err(Stop::Refuse(format!(
            "The link of {node} is down, so it may have keys that {primary} lacks."
        )));
    }
    if is_acknowledging(view, node) && find_missing_keys(view, node).is_none() {
        return Err(Stop::Done(format!("{node} is in sync with {primary}, and acknowledges its writes.")));
    }

    require_source(view, node, primary)?;

    let own = node.keys().unwrap_or(0);
    let left = primary.keys().unwrap_or(0);
    let summary = format!("{node} is reset, and copies {primary} again.");
    let mut plan = Plan::new(summary, vec![NodeCommand::new(target, "CLUSTER RESET")], primary.id);
    let others = list_complete_replicas(view, primary).filter(|other| other.id != node.id).count();
    plan.cautions.push(format!(
        "{node} deletes its {}. Until its full sync has ended, they are lost if {primary} and its {} fail.",
        format_keys(own),
        format_count(others, "other replica")
    ));
    // The reset empties only the memory. A primary claims each slot in which it loads keys, and this node may have the higher epoch.
    plan.cautions.push(format!(
        "If {node} stops before it is a replica again, move its RDB and AOF files away before you start it. With its old keys, it can \
         take slots from {primary}."
    ));
    if is_loss(own, left) {
        plan.risks.push(format!("{node} has {}, and {primary} has only {left}.", format_keys(own)));
    }
    Ok(plan)
}

/// Succeeds if a primary can give its replica a full sync now.
pub(crate) fn require_source(view: &ClusterView, node: &Member, primary: &Member) -> Result<(), Stop> {
    require_connected(view, primary)?;
    if !primary.owns_slots() || !is_serving(primary) {
        return Err(Stop::Refuse(format!("{primary} serves no slots now, so its replica keeps its keys.")));
    }
    if primary.has_hold() {
        return Err(Stop::Refuse(format!("{primary} holds back full syncs, so {node} would stay empty.")));
    }
    Ok(())
}

/// The result of a resync, when the link of the replica is up again.
pub fn find_outcome(view: &ClusterView, id: NodeId) -> Option<Result<String, String>> {
    let node = view.member(id).filter(|node| node.is_link_up())?;
    if view.has_never_acknowledged(node) {
        return Some(Err(format!(
            "{node} uses SYNC again. Allow PSYNC and REPLCONF for its user on the primary first."
        )));
    }
    let primary = view.primary_of(node)?;
    is_acknowledging(view, node)
        .then(|| Ok(format!("{node} is in sync with {primary}, and acknowledges its writes.")))
}

/// Whether a replica acknowledges writes to its primary each second. A replica that uses `SYNC` acknowledges only when a client
/// runs `WAIT`.
///
/// Behind a NAT, any line in the INFO of the primary can be that of the replica, so all lines must show an acknowledgement.
fn is_acknowledging(view: &ClusterView, node: &Member) -> bool {
    let Some(lines) = view.primary_of(node).and_then(Member::replication).map(|it| &it.replicas) else {
        return false;
    };
    let acknowledges = |line: &ConnectedReplica| line.acked_offset > 0 && line.ack_age_seconds <= 1;
    view.connection_at_primary(node).map_or(!lines.is_empty() && lines.iter().all(acknowledges), acknowledges)
}
