//! Remembers the slots that a node has claimed without the agreement of its peers. Their node tables do not show such a claim, so it is
//! lost from view when the node stops replying. The node still makes it when it returns. Reported by `node_failed`.

use serde::{Deserialize, Serialize};

use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::slots::SlotSet;
use rce_cluster::shard::is_claimant;

/// The slots that a primary lists as its own, with its configuration epoch.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Claim {
    slots: SlotSet,
    epoch: u64,
}

impl Claim {
    /// Whether a primary loses slots to this claim as soon as it hears of it.
    pub fn wins_against(&self, owner: &Member) -> bool {
        self.epoch > owner.config_epoch && !self.slots.is_disjoint(&owner.slots)
    }
}

/// Updates the `known` claim of a node with this poll. A node that does not reply keeps its claim.
pub(super) fn update_claim(known: &mut Option<Claim>, view: &ClusterView, member: &Member) {
    let Some(row) = member.own_row() else { return };

    let is_disputed = member.is_failed || is_claimant(view, member);
    if is_disputed && member.owns_slots() {
        *known = Some(Claim { slots: row.slots.clone(), epoch: member.config_epoch });
    } else {
        *known = None;
    }
}
