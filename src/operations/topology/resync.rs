//! Decides whether a replica can be reset so that it gets a new full sync. That repairs a replica that uses `SYNC`, or lacks most keys.

use super::plan::{Decision, NodeCommand, Plan, Stop, find_replying, list_nodes};
use super::requirements::{list_connected, require_connected};
use rce_cluster::model::check_limits::risky_settings::MIN_REPLICAS;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::node_snapshot::ConnectedReplica;
use rce_cluster::model::plural::format_count;
use rce_cluster::shard::{find_missing_keys, is_loss, is_serving, list_complete_replicas};

/// The reset empties only the memory, so after a crash the node claims the slots of the keys in its files. `HARD` gives it the epoch 0,
/// with which that claim loses, and a new id.
pub const RESET: &str = "CLUSTER RESET HARD";

/// With `no`, a replica without a link refuses reads. An emptied one would otherwise reply with nil for keys that exist.
const STALE_DATA: &str = "replica-serve-stale-data";

/// Decides how to resync a replica. The `terms` of the plan name its primary. Its `CONFIG SET` commands hold only until the sync has
/// ended. The commands after the reset are not part of the plan, because they need the announced address of the primary.
pub fn decide(view: &ClusterView, id: NodeId) -> Decision<NodeId> {
    let (node, target) = find_replying(view, id)?;
    let Some(primary) = node.primary else {
        return Err(Stop::Refuse(format!("{node} is no replica.")));
    };
    let (primary, primary_target) = find_replying(view, primary)?;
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
    let summary = format!("{node} is reset, gets a new id, and copies {primary} again.");
    let lowered = lower_required_replicas(view, node, primary);
    let mut commands = Vec::new();
    if let Some(replicas) = lowered {
        commands.push(NodeCommand::new(primary_target, "CONFIG SET").with(MIN_REPLICAS).with(replicas));
    }
    if node.snapshot.as_deref().and_then(|snapshot| snapshot.setting(STALE_DATA)) != Some("no") {
        commands.push(NodeCommand::new(target, "CONFIG SET").with(STALE_DATA).with("no"));
    }
    commands.extend(write_epoch_bumps(view));
    commands.push(NodeCommand::new(target, RESET));
    let mut plan = Plan::new(summary, commands, primary.id);
    let others = list_complete_replicas(view, primary).filter(|other| other.id != node.id).count();
    let keepers = match others {
        0 => format!("{primary} fails"),
        _ => format!("{primary} and its {} fail", format_count(others, "other replica")),
    };
    plan.cautions.push(format!(
        "{node} deletes its {}. Until its full sync has ended, they are lost if {keepers}.",
        format_keys(own)
    ));
    plan.cautions.push(format!("Meanwhile, clients that read from {node} get errors."));
    if let Some(replicas) = lowered {
        plan.cautions.push(format!(
            "{primary} would refuse writes without {node}. So it has {MIN_REPLICAS} {replicas} until the sync has ended."
        ));
    }
    let silent = Vec::from_iter(view.members.iter().filter(|member| !member.is_up()));
    if !silent.is_empty() {
        plan.cautions.push(format!(
            "These nodes do not reply, and keep the old id: {}. When they are back, run `repair forget {id}`.",
            list_nodes(silent)
        ));
    }
    if is_loss(own, left) {
        plan.risks.push(format!("{node} has {}, and {primary} has only {left}.", format_keys(own)));
    }
    Ok(plan)
}

/// The `min-replicas-to-write` with which a primary accepts writes without this replica; `None` if its present value allows that.
fn lower_required_replicas(view: &ClusterView, node: &Member, primary: &Member) -> Option<u64> {
    let wanted = primary.snapshot.as_deref()?.required_replicas()?;
    let others = view.followers(primary.id).filter(|other| other.id != node.id && other.is_link_up());
    let left = others.filter(|other| is_acknowledging(view, other)).count() as u64;
    (left < wanted).then_some(left)
}

/// Gives a higher epoch to each primary with the epoch 0. If two primaries have the same epoch, one of them takes the highest, and that
/// could be the reset node.
pub fn write_epoch_bumps(view: &ClusterView) -> Vec<NodeCommand> {
    let primaries = list_connected(view).filter(|node| node.is_primary() && node.config_epoch == 0);
    primaries.filter_map(Member::replies_at).map(|at| NodeCommand::new(at, "CLUSTER BUMPEPOCH")).collect()
}

/// Removes the old id of a reset node from the other nodes that reply.
pub fn write_forgets(view: &ClusterView, old: NodeId) -> Vec<NodeCommand> {
    let others = view.members.iter().filter(|node| node.id != old && node.row_of(old).is_some());
    others.filter_map(Member::replies_at).map(|at| NodeCommand::new(at, "CLUSTER FORGET").with(old)).collect()
}

/// Succeeds if a primary can give its replica a full sync now.
pub fn require_source(view: &ClusterView, node: &Member, primary: &Member) -> Result<(), Stop> {
    require_connected(view, primary)?;
    if !primary.owns_slots() || !is_serving(primary) {
        return Err(Stop::Refuse(format!("{primary} serves no slots now, so its replica keeps its keys.")));
    }
    if primary.has_hold() {
        return Err(Stop::Refuse(format!("{primary} holds back full syncs, so {node} would stay empty.")));
    }
    Ok(())
}

/// The counters that grow during the full sync of a replica: the keys that its primary has saved, and the bytes that the replica has
/// received and loaded.
pub fn measure_progress(view: &ClusterView, id: NodeId) -> [u64; 3] {
    let node = view.member(id);
    let primary = node.and_then(|node| view.primary_of(node));
    let read = |server: Option<&Member>, field| server?.info()?.unsigned(field);
    let counters = [
        read(primary, "current_save_keys_processed"),
        read(node, "master_sync_read_bytes"),
        read(node, "loading_loaded_bytes"),
    ];
    counters.map(Option::unwrap_or_default)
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
