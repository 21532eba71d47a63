//! Finds the node that had an address, and the command that corrects the own address of a node.

use super::plan::NodeCommand;
use crate::nodes::parse_target;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{
    AddressDifference, ClusterView, Member, find_address_difference, has_containers,
};

/// The only member that does not reply and had the address `name`. Another server may have that address now.
pub fn find_former_holder(view: &ClusterView, name: &str) -> Option<NodeId> {
    let target = parse_target(name)?;
    let calls_target = |replica: &Member| replica.called_address().map(Target::Tcp).as_ref() == Some(&target);
    let had_address = |member: &Member| match &member.target {
        Some(own) => *own == target,
        None => view.followers(member.id).any(calls_target),
    };

    let mut holders = view.members.iter().filter(|member| !member.is_up() && had_address(member));
    let first = holders.next()?;
    if holders.next().is_some() {
        return None;
    }
    Some(first.id)
}

/// Finds the `CLUSTER MEET` that corrects the own address of a node in a container. A node on a host gets none, because its own address
/// may be that of a second network.
pub(super) fn find_correcting_meeting(view: &ClusterView, node: &Member) -> Option<NodeCommand> {
    let difference = find_address_difference(view, node)?;
    if difference.is_caused_by_proxy() || !has_containers(view) {
        return None;
    }

    let AddressDifference { peer, at_peer, bus_port, .. } = difference;
    let meet = NodeCommand::new(peer.replies_at()?, "CLUSTER MEET");
    Some(meet.with(&at_peer.host).with(at_peer.port).with(bus_port))
}
