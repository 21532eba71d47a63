//! The address at which a node last replied while it called itself by that address. A server reads its own address from its
//! `nodes.conf`, so after a restart at a new address it keeps the old one. Reported by `address_lost`.

use serde::{Deserialize, Serialize};

use crate::counters::Process;
use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_view::Member;

/// An address at which a node has replied while it called itself by that address.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct OwnAddress {
    address: Address,
    /// The process that replied at the address.
    process: Process,
}

/// Adds a poll. Returns whether the node still calls itself by an address at which only an earlier process has replied.
pub(super) fn update_own_address(known: &mut Option<OwnAddress>, member: &Member) -> bool {
    let own = member.own_row().and_then(|row| row.address.as_ref());
    let Some((own, snapshot)) = own.zip(member.snapshot_with_info()) else { return false };
    let same = known.as_ref().filter(|known| known.address == *own);
    let is_of_earlier_process = same.map(|known| !known.process.has_sent(snapshot));
    if member.announced_address.as_ref() != Some(own) || member.replies_at() != member.target.as_ref() {
        return is_of_earlier_process == Some(true);
    }
    if is_of_earlier_process != Some(false) {
        *known = Some(OwnAddress { address: own.clone(), process: Process::from_snapshot(snapshot) });
    }
    false
}
