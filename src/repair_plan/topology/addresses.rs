//! The addresses at which nodes call each other, and the nodes that had an address.

use crate::model::address::{Address, Target};
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::{ClusterView, Member};
use crate::repair_plan::nodes::parse_target;

/// The address that a replica calls for its keys. It stays when the node tables lose or change the address of its primary.
pub(super) fn find_called_address(replica: &Member) -> Option<Address> {
    let info = replica.info()?;
    Some(Address::new(info.text("master_host")?, info.text("master_port")?.parse().ok()?))
}

/// The only member that does not reply and had the address `name`. Another server may have that address now.
pub(crate) fn find_former_holder(view: &ClusterView, name: &str) -> Option<NodeId> {
    let target = parse_target(name)?;
    let is_called =
        |replica: &Member| find_called_address(replica).map(Target::Tcp).as_ref() == Some(&target);
    let mut holders = view.members.iter().filter(|member| match &member.target {
        _ if member.is_up() => false,
        Some(own) => *own == target,
        None => view.followers(member.id).any(is_called),
    });
    holders.next().filter(|_| holders.next().is_none()).map(|member| member.id)
}
