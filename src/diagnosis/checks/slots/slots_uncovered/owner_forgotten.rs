//! Slots whose owner runs, although most nodes do not know it any more: somebody ran CLUSTER FORGET with its id. These
//! nodes have no owner for the slots, and with full coverage refuse the commands on all others, too. The owner itself
//! notices nothing.
//!
//! CLUSTER MEET brings it back with its slots and keys, as long as nobody else has got the slots.

use super::start_finding;
use crate::checks::prelude::*;

/// Whether the owner is missing from any node table. Unassigned slots alone do not show that, because slots that an owner has just got
/// look the same for a moment.
pub(super) fn is_forgotten(context: &Context<'_>, owner: &Member) -> bool {
    context.view.node_tables.iter().any(|reported| reported.table.row(owner.id).is_none())
}

pub(super) fn build_finding(context: &Context<'_>, owner: &Member, slots: &SlotSet) -> Finding {
    let members = context.view.members.iter().filter(|member| member.cluster_nodes().is_some());
    let without = members.filter(|peer| peer.row_of(owner.id).is_none()).collect_vec();
    let label = &owner.label;
    let why = format!(
        "{label} owns {}, but {} forgotten it",
        choose_form(slots.len(), "this slot", "them"),
        format_count_with(without.len(), "node has", "nodes have")
    );

    let guide = without.iter().copied().find(|peer| peer.is_primary()).or(without.first().copied());
    start_finding(context, "owner_forgotten", slots, Some(owner), &why)
        .with_evidence("owner", label)
        .with_list("forgotten_by", &without)
        .with_nodes(role::OWNER, [owner])
        .with_nodes("PEER", guide)
        .in_situation("owner_was_forgotten")
}
