//! Decides whether the messages of a node wait for a peer that is frozen or cut off.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use super::MIN_QUEUE_BYTES;
use rce_cluster::model::cluster_nodes::{NodeId, NodeRow};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::errors::ErrorCause;
use rce_cluster::model::replying_node::Node;

/// The nodes that are frozen or cut off, in this poll or in the previous one. The previous poll counts because a link may have been
/// closed just before its peer returned. The list is only computed if some node has a queue.
pub(super) struct AbsentPeers<'a> {
    view: &'a ClusterView,
    previous: Option<&'a ClusterView>,
    ids: OnceCell<BTreeSet<NodeId>>,
}

impl<'a> AbsentPeers<'a> {
    pub(super) fn new(view: &'a ClusterView, previous: Option<&'a ClusterView>) -> Self {
        Self { view, previous, ids: OnceCell::new() }
    }

    /// Whether the queue of `node` may be for a peer that is frozen or cut off, or that `node` flags PFAIL or FAIL. If the peer of the
    /// fullest send buffer is known, only that peer counts. Otherwise any peer to which `node` may have a link counts.
    pub(super) fn may_explain_queue(&self, node: Node<'_>) -> bool {
        let absent = self.ids.get_or_init(|| {
            let views = self.previous.into_iter().chain([self.view]);
            views.flat_map(list_absent_nodes).collect()
        });
        let is_flagged = |id: NodeId| node.member.row_of(id).is_some_and(NodeRow::is_flagged);
        if let Some(peer) = find_peer_of_queue(node) {
            return absent.contains(&peer) || is_flagged(peer);
        }

        let flagged = node.member.last_pongs().iter().map(|(id, _)| *id).filter(|id| is_flagged(*id));
        let mut peers = absent.iter().copied().chain(flagged).filter_map(|id| self.view.member(id));
        peers.any(|peer| peer.id != node.member.id && self.may_have_link(node.member, peer))
    }

    /// Whether `node` may have a link to `peer` on which messages wait. A host that refuses connections leaves no such link.
    fn may_have_link(&self, node: &Member, peer: &Member) -> bool {
        !self.view.is_stopped(peer) || !node.is_disconnected_from(peer.id)
    }
}

fn list_absent_nodes(view: &ClusterView) -> impl Iterator<Item = NodeId> {
    view.members.iter().filter(|member| is_absent(view, member)).map(|member| member.id)
}

/// Whether a member is frozen or cut off. A frozen node accepts connections and does not reply, which the exporter sees some seconds
/// before the peers miss the node.
fn is_absent(view: &ClusterView, member: &Member) -> bool {
    if member.is_failed || member.error_cause().is_some_and(ErrorCause::is_missing_reply) {
        return true;
    }
    if member.is_up() {
        return false;
    }

    let contact = view.find_peer_contact(member);
    contact.missing >= contact.reaching
}

/// Finds the peer to which the fullest send buffer of a node leads. Returns `None` if that buffer is nearly empty, as it is just
/// after the full link was closed.
fn find_peer_of_queue(node: Node<'_>) -> Option<NodeId> {
    let links = node.snapshot.bus_links.as_ref().ok()?;
    let limit = node.snapshot.bus_link_buffer_limit().filter(|limit| *limit > 0);
    let least_bytes = limit.map_or(MIN_QUEUE_BYTES, |limit| MIN_QUEUE_BYTES.min(limit / 2));
    if links.buffer_used_max < least_bytes {
        return None;
    }

    links.slowest_peer
}
