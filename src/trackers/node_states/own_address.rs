//! Detects a node that still reports its old address as its own after a restart at a new address. That happens because a server reads its
//! own address from its `nodes.conf`. Reported by `address_lost`.

use serde::{Deserialize, Serialize};

use crate::counters::Process;
use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_view::Member;

/// An address that a node has reported as its own, and at which it has also replied.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct OwnAddress {
    address: Address,
    /// The process that replied at the address.
    process: Process,
}

/// Updates the `known` address with this poll. Returns whether the node reports an outdated address as its own: one at which it replied
/// before a restart, but not since.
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
