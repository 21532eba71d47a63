//! Whether a node still works.

use super::copies::find_winner;
use super::presence::Presence;
use crate::model::cluster_nodes::NodeRow;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::errors::QueryError;

/// What is known about whether a node still runs. It decides whether the node can be replaced safely.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Liveness {
    Replying,
    /// The node replies, but has lost the majority, and refuses clients.
    CutOff,
    /// A script blocks the node.
    Busy,
    /// The node runs, but cannot be examined: it loads its data, or refuses the connection or the login.
    Unreadable,
    /// The node does not reply to the exporter, but at least one peer still reports it as healthy.
    SeenByPeers,
    /// The node replies to nobody, and may still run.
    Silent,
    /// No process with its id is at its address.
    Stopped,
}

pub fn find_liveness(view: &ClusterView, member: &Member) -> Liveness {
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

/// Whether neither the exporter nor a peer reaches a primary or any of its replicas. Pasted text cannot show that, because it may be
/// from a node that is cut off, or may lack rows.
pub fn is_dead_shard(view: &ClusterView, primary: &Member) -> bool {
    if view.is_pasted || primary.is_up() {
        return false;
    }

    let is_dead = |node: &Member| matches!(find_liveness(view, node), Liveness::Stopped | Liveness::Silent);
    is_dead(primary) && view.followers(primary.id).all(is_dead) && find_winner(view, primary).is_none()
}

/// Whether a node is cut off from the majority and refuses clients. Being flagged FAIL is no proof, because the flag stays for a while
/// after a primary has returned. So the node must itself flag a peer that replies to the exporter.
fn has_lost_majority(view: &ClusterView, member: &Member) -> bool {
    let mut running = view.members.iter().filter(|peer| peer.is_up());
    view.find_presence(member) == Presence::CutOff
        && !is_serving(member)
        && running.any(|peer| member.row_of(peer.id).is_some_and(NodeRow::is_flagged))
}

/// Whether at least one peer still reports the node as healthy. A peer whose bus link to the node is closed is ignored only if the node
/// `is_stopped`. For a silent host the state of the link shows nothing, because it can still look connected.
fn is_seen_by_peers(view: &ClusterView, member: &Member, is_stopped: bool) -> bool {
    let mut rows = view.matching_peer_rows(member.id, |row| !row.is_flagged() && row.address.is_some());
    !member.is_failed
        && !view.find_signs(member).is_lost
        && member.replaced_by.is_none()
        && rows.any(|(peer, _)| !(peer.is_failed || is_stopped && peer.is_disconnected_from(member.id)))
}

/// Whether a node reports `cluster_state:ok`.
pub fn is_serving(member: &Member) -> bool {
    member.cluster_info().is_some_and(|info| info.state_ok)
}
