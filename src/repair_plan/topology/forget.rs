//! Decides which nodes remove which entries from their node tables.

use super::liveness::require_gone;
use super::plan::{Decision, NodeCommand, Plan, Stop, find_replying, list_nodes};
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::plural::format_count;

/// Decides how to remove nodes from the tables of the nodes `on`, or else from the tables of all nodes that reply.
pub fn decide(view: &ClusterView, ids: &[NodeId], on: &[NodeId]) -> Decision {
    let forgotten = Vec::from_iter(ids.iter().filter_map(|id| view.member(*id)));
    let mut cautions = Vec::new();
    let viewers: Vec<&Member> = if on.is_empty() {
        forgotten.iter().try_for_each(|node| require_unused(view, node))?;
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
        if forgotten.iter().any(|node| node.owns_slots()) {
            cautions.push("The slots of a forgotten primary have no owner on these nodes.".to_owned());
        }
        cautions.push("Since Redis 7.2, each node that these nodes reach forgets the same nodes.".to_owned());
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
    let viewers = format_count(viewers.len(), "node");
    if commands.is_empty() {
        return Err(Stop::Done(format!("The entry is gone from the tables of {viewers}.")));
    }
    let summary = format!("The tables of {viewers} lose the entry of {}.", list_nodes(forgotten));
    Ok(Plan { summary, commands, cautions, terms: () })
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
    match view.followers(node.id).find(|replica| replica.is_up()) {
        // Just after a failover, the other replicas have not switched yet.
        Some(replica) => {
            Err(Stop::Wait(format!("{replica} is still a replica of {node}. Give it another primary first.")))
        }
        None => Ok(()),
    }
}
