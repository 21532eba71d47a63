//! Live nodes that their peers look for at an old address.

use super::wrong_address::find_wrong_address;
use crate::checks::prelude::*;
use rce_cluster::model::address::Address;

/// A live node with a new address that some peers do not know.
pub(in crate::checks) struct OutdatedAddress<'a> {
    pub(in crate::checks) member: &'a Member,
    /// The address at which peers look for it.
    pub(in crate::checks) outdated: &'a Address,
    /// The peers that have the old address and are not connected to it.
    pub(in crate::checks) peers: Vec<&'a Member>,
}

/// Finds all live nodes with a new address that some peers do not know.
///
/// A peer that is connected to the node counts as up to date, whatever address it shows, because a node with several networks has
/// several addresses. An address does not count as outdated if another server has the same id there. The node itself may still report
/// the old address, because it learns its own address from others.
pub(in crate::checks) fn find_outdated_addresses<'a>(context: &Context<'a>) -> Vec<OutdatedAddress<'a>> {
    context.view.members.iter().filter_map(|member| find_outdated_address(context, member)).collect()
}

fn find_outdated_address<'a>(context: &Context<'a>, member: &'a Member) -> Option<OutdatedAddress<'a>> {
    if !member.is_up() || member.duplicate.is_some() || find_wrong_address(context, member).is_some() {
        return None;
    }

    let current = member.current_address()?;
    let mut peers = Vec::new();
    let mut outdated = None;

    // A row with port 0 is not outdated, because the node itself announces that port.
    let differs = |row: &NodeRow| row.address.as_ref().is_some_and(|at| at != current && at.port != 0);
    for (peer, row) in context.view.matching_peer_rows(member.id, differs) {
        if row.is_flagged() || peer.is_disconnected_from(member.id) {
            peers.push(peer);
            outdated = outdated.or(row.address.as_ref());
        }
    }
    Some(OutdatedAddress { member, outdated: outdated?, peers })
}
