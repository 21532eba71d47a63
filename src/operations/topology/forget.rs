//! Decides which nodes remove which entries from their node tables.

use super::plan::{Decision, NodeCommand, Plan, Stop, find_replying, list_nodes};
use super::requirements::require_gone;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::plural::format_count;
use rce_cluster::shard::is_working;

/// The fewest nodes from which `redis-cli` creates a cluster.
const SMALLEST_CLUSTER: usize = 3;

/// Decides how to remove nodes from the tables of the nodes `on`, or else from the tables of all nodes that reply.
pub fn decide(view: &ClusterView, ids: &[NodeId], on: &[NodeId]) -> Decision {
    let forgotten = Vec::from_iter(ids.iter().filter_map(|id| view.member(*id)));
    let mut cautions = Vec::new();
    let viewers: Vec<&Member> = if on.is_empty() {
        for node in &forgotten {
            require_unused(view, node)?;
        }

        let others = view.members.iter().filter(|member| !ids.contains(&member.id));
        let (replying, silent): (Vec<_>, Vec<_>) = others.partition(|member| member.is_up());
        if !silent.is_empty() {
            cautions.push(format!(
                "These nodes do not reply, and can bring the entry back: {}.",
                list_nodes(silent)
            ));
        }
        replying
    } else {
        on.iter().map(|id| Ok(find_replying(view, *id)?.0)).collect::<Result<_, Stop>>()?
    };

    let mut commands = Vec::new();
    for node in &forgotten {
        for viewer in viewers.iter().filter(|viewer| viewer.row_of(node.id).is_some()) {
            if node.id == viewer.id || viewer.primary == Some(node.id) {
                return Err(Stop::Refuse(format!(
                    "{viewer} cannot forget {node}, which is itself or its primary."
                )));
            }
            commands
                .extend(viewer.replies_at().map(|at| NodeCommand::new(at, "CLUSTER FORGET").with(node.id)));
        }
    }

    let mut risks = Vec::new();
    for owner in forgotten.iter().filter(|node| node.owns_slots()) {
        let slots = format_count(owner.slots.len(), "slot");
        let text = format!("The {slots} of {owner} then have no owner on {}.", list_nodes(&viewers));
        if is_working(owner) && owner.has_its_address() && !is_separation(view, &forgotten, &viewers) {
            risks.push(format!("{text} It works, and no other primary has its keys."));
        } else {
            cautions.push(text);
        }
    }

    let viewers = format_count(viewers.len(), "node");
    if commands.is_empty() {
        return Err(Stop::Done(format!("The entry is gone from the tables of {viewers}.")));
    }
    let spread =
        if on.is_empty() { "" } else { " Since Redis 7.2, each node that they reach forgets it, too." };
    let summary = format!("The tables of {viewers} lose the entry of {}.{spread}", list_nodes(forgotten));
    Ok(Plan { cautions, risks, ..Plan::new(summary, commands, ()) })
}

/// Whether the call separates two merged clusters. Every node that reaches a forgotten node must be named in the call. And the forgotten
/// nodes must either be enough for a cluster, or be disconnected from the `viewers`.
fn is_separation(view: &ClusterView, forgotten: &[&Member], viewers: &[&Member]) -> bool {
    let is_named = |node: &Member| forgotten.iter().chain(viewers).any(|named| named.id == node.id);
    let reaches_forgotten = |node: &Member| {
        let mut rows = forgotten.iter().filter_map(|other| node.row_of(other.id));
        rows.any(|row| !row.is_flagged() && !node.is_disconnected_from(row.id))
    };
    view.members.iter().all(|node| is_named(node) || !reaches_forgotten(node))
        && (forgotten.len() >= SMALLEST_CLUSTER || !viewers.iter().any(|viewer| reaches_forgotten(viewer)))
}

/// The running replicas of a node. It cannot be forgotten until they have another primary.
pub fn list_remaining_replicas<'a>(view: &'a ClusterView, node: &Member) -> Vec<&'a Member> {
    view.followers(node.id).filter(|replica| replica.is_up()).collect()
}

/// Succeeds if a node is gone, and the cluster does not need its entry.
fn require_unused(view: &ClusterView, node: &Member) -> Result<(), Stop> {
    if node.is_up() {
        return Err(Stop::Refuse(format!("{node} runs and replies. Stop it first, or its entry returns.")));
    }
    if node.owns_slots() {
        return Err(Stop::Refuse(format!(
            "{node} owns {}. Promote its replica or assign its slots first.",
            format_count(node.slots.len(), "slot")
        )));
    }

    require_gone(view, node, true, "")?;
    match list_remaining_replicas(view, node).first() {
        // Just after a failover, the other replicas have not switched yet.
        Some(replica) => {
            Err(Stop::Wait(format!("{replica} is still a replica of {node}. Give it another primary first.")))
        }
        None => Ok(()),
    }
}
