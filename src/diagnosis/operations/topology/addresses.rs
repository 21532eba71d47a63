//! Finds the node that had an address.

use crate::operations::nodes::parse_target;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};

/// The only member that does not reply and had the address `name`. Another server may have that address now.
pub fn find_former_holder(view: &ClusterView, name: &str) -> Option<NodeId> {
    let target = parse_target(name)?;
    let is_called = |replica: &Member| replica.called_address().map(Target::Tcp).as_ref() == Some(&target);
    let mut holders = view.members.iter().filter(|member| match &member.target {
        _ if member.is_up() => false,
        Some(own) => *own == target,
        None => view.followers(member.id).any(is_called),
    });
    let first = holders.next()?;
    if holders.next().is_some() {
        return None;
    }
    Some(first.id)
}
