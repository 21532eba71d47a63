//! What operations require of a node before they replace it or change it, and of the other nodes afterwards.

use super::plan::{Stop, list_nodes};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::slots::SlotSet;
use rce_cluster::shard::{Liveness, Presence, find_liveness};

/// Succeeds if a node can be replaced: it is stopped, or it serves nobody and the person has stated with `flag` that it is gone.
pub(super) fn require_gone(
    view: &ClusterView,
    member: &Member,
    is_gone: bool,
    flag: &str,
) -> Result<(), Stop> {
    let stop = match find_liveness(view, member) {
        Liveness::Stopped => return Ok(()),
        Liveness::Silent | Liveness::CutOff if is_gone => return Ok(()),
        Liveness::Silent => Stop::Refuse(format!(
            "{member} does not reply, but it may still run and have newer keys. If its host is dead, add {flag}."
        )),
        Liveness::CutOff => Stop::Refuse(format!(
            "{member} runs, but is cut off from the other nodes. Repair its network, or save it and add {flag}."
        )),
        Liveness::SeenByPeers => {
            Stop::Wait(format!("{member} does not reply here, but other nodes still report it as healthy."))
        }
        Liveness::Busy => Stop::Refuse(format!("{member} runs, and a script blocks it.")),
        Liveness::Unreadable => match member.query_error() {
            Some(error) if !member.is_loading() => {
                Stop::Refuse(format!("{member} runs, but cannot be queried ({error})."))
            }
            _ => Stop::Refuse(format!("{member} runs, and is loading its data. Wait for it.")),
        },
        Liveness::Replying => Stop::Refuse(format!("{member} runs and replies, so it is not replaced.")),
    };
    Err(stop)
}

/// Succeeds if the other nodes would learn of a change on this node.
pub(super) fn require_connected(view: &ClusterView, member: &Member) -> Result<(), Stop> {
    if view.find_presence(member) == Presence::Connected {
        return Ok(());
    }
    Err(Stop::Wait(format!(
        "{member} is cut off from the other nodes. Repair its network first. If it has a new address, run `repair meet`."
    )))
}

/// The nodes that reply and reach their peers. A change is proven when all of them show it.
pub(super) fn list_connected(view: &ClusterView) -> impl Iterator<Item = &Member> {
    let replying = view.members.iter().filter(|member| member.cluster_nodes().is_some());
    replying.filter(|member| view.find_presence(member) == Presence::Connected)
}

/// Succeeds if all connected nodes list these slots under their new owner.
pub(super) fn require_agreement(view: &ClusterView, owner: &Member, slots: &SlotSet) -> Result<(), Stop> {
    let agrees =
        |peer: &Member| peer.row_of(owner.id).is_some_and(|row| slots.difference(&row.slots).is_empty());
    let others = Vec::from_iter(list_connected(view).filter(|peer| !agrees(peer)));
    if others.is_empty() {
        return Ok(());
    }
    Err(Stop::Wait(format!(
        "{owner} has the slots, but these nodes have not accepted that: {}.",
        list_nodes(others)
    )))
}
