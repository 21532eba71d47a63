//! Whether a node still works. Every operation that takes something away from a node decides by this.

use super::plan::{Stop, list_nodes};
use crate::model::cluster_nodes::NodeRow;
use crate::model::cluster_view::{ClusterView, Member, Presence};
use crate::model::errors::QueryError;
use crate::model::slots::SlotSet;

/// What is known about a node that an operation would replace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Liveness {
    /// It replies.
    Replying,
    /// It replies, but has lost the majority, and refuses clients.
    CutOff,
    /// A script blocks it.
    Busy,
    /// It runs, but cannot be examined: it loads its data, or refuses the connection or the login.
    Unreadable,
    /// It does not reply here, but other nodes have not lost it.
    SeenByPeers,
    /// It replies to nobody, and may still run.
    Silent,
    /// No process with its id is at its address.
    Stopped,
}

pub(super) fn find_liveness(view: &ClusterView, member: &Member) -> Liveness {
    match member.query_error() {
        _ if member.is_loading() => Liveness::Unreadable,
        None if member.is_up() && has_lost_majority(view, member) => Liveness::CutOff,
        None if member.is_up() => Liveness::Replying,
        Some(QueryError::Busy(_)) => Liveness::Busy,
        None | Some(QueryError::Connect(_) | QueryError::Timeout { .. } | QueryError::Resolve { .. }) => {
            let is_stopped = view.find_presence(member) == Presence::Stopped;
            match (is_seen_by_peers(view, member, is_stopped), is_stopped) {
                (true, _) => Liveness::SeenByPeers,
                (false, true) => Liveness::Stopped,
                (false, false) => Liveness::Silent,
            }
        }
        Some(_) => Liveness::Unreadable,
    }
}

/// The flag FAIL is no proof: it stays for a while after a primary has returned. So the node must itself miss a peer that runs.
fn has_lost_majority(view: &ClusterView, member: &Member) -> bool {
    let mut running = view.members.iter().filter(|peer| peer.is_up());
    view.find_presence(member) == Presence::CutOff
        && !is_serving(member)
        && running.any(|peer| member.row_of(peer.id).is_some_and(NodeRow::is_flagged))
}

/// A bus link to a silent host looks connected, so a closed link counts only if the host refuses connections.
fn is_seen_by_peers(view: &ClusterView, member: &Member, is_stopped: bool) -> bool {
    let mut rows = view.matching_peer_rows(member.id, |row| !row.is_flagged() && row.address.is_some());
    !member.is_failed
        && member.replaced_by.is_none()
        && rows.any(|(peer, _)| !(peer.is_failed || is_stopped && peer.is_disconnected_from(member.id)))
}

/// Whether a node reports `cluster_state:ok`.
pub(super) fn is_serving(member: &Member) -> bool {
    member.cluster_info().is_some_and(|info| info.state_ok)
}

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
        Liveness::Unreadable => match member.query_error().filter(|_| !member.is_loading()) {
            Some(error) => Stop::Refuse(format!("{member} runs, but cannot be queried ({error}).")),
            None => Stop::Refuse(format!("{member} runs, and is loading its data. Wait for it.")),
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
    Err(Stop::Wait(format!("{member} is cut off from the other nodes. Repair its network first.")))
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
