//! Finds nodes that have another IP address in their own row than in the node tables of their peers.

use super::endpoints::ENDPOINT_TYPE;
use super::{ClusterView, Member};
use crate::model::address::{Address, is_loopback};
use crate::model::cluster_nodes::NodeRow;

/// The two addresses of a node that its own row and the node table of a peer have.
#[derive(Clone, Copy, Debug)]
pub struct AddressDifference<'a> {
    /// The address in the node's own row.
    pub own: &'a Address,
    /// A peer that is connected to the node.
    pub peer: &'a Member,
    /// The node's address in the node table of `peer`.
    pub at_peer: &'a Address,
    /// The node's bus port in the node table of `peer`.
    pub bus_port: u16,
}

impl AddressDifference<'_> {
    /// Whether only the peer has a loopback address for the node. A proxy in the pod explains that: all connections come from the proxy.
    pub fn is_caused_by_proxy(&self) -> bool {
        is_loopback(&self.at_peer.host) && !is_loopback(&self.own.host)
    }
}

/// Finds a connected peer that has another address for the node than the node itself. Returns `None` if any connected peer has the
/// node's own address, or if the node gives clients no IP addresses.
pub fn find_address_difference<'a>(
    view: &'a ClusterView,
    member: &'a Member,
) -> Option<AddressDifference<'a>> {
    let own = member.own_row()?.address.as_ref().filter(|own| !own.host.is_empty())?;
    let has_own_host = |row: &NodeRow| row.address.as_ref().is_some_and(|at| at.host == own.host);

    let is_connected =
        |(peer, row): &(&Member, &NodeRow)| !row.is_flagged() && !peer.is_disconnected_from(member.id);
    let (peer, row) = view.matching_peer_rows(member.id, |row| !has_own_host(row)).find(is_connected)?;
    let gives_ip_to_clients =
        member.setting(ENDPOINT_TYPE).is_none_or(|kind| kind == "ip") && !view.facts.is_managed();
    let has_agreeing_peer = view.matching_peer_rows(member.id, has_own_host).any(|it| is_connected(&it));
    if !gives_ip_to_clients || has_agreeing_peer {
        return None;
    }

    let at_peer = row.address.as_ref()?;
    Some(AddressDifference { own, peer, at_peer, bus_port: row.bus_port })
}
