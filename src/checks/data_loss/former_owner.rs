//! Unassigned slots whose former owner is known, because it still has their keys.

use crate::checks::prelude::*;

/// The unassigned slots that can be given back to a node, because it has keys of them. `None` if there is no such slot.
///
/// Slots that another node has keys of, or owns according to some node table, are left out: if two nodes claim a slot,
/// one of them deletes its keys. Slots without keys are included if a node table still assigns them to the node.
pub(in crate::checks) fn slots_to_give_back(context: &Context<'_>, node: Node<'_>) -> Option<SlotSet> {
    let unassigned = &context.view.coverage.unassigned;
    let held = SlotSet::with_keys(&node.snapshot.slot_key_counts).difference(&node.member.slots);
    let rows = context.view.node_tables.iter().flat_map(|entry| &entry.table.rows);
    let (own_rows, other_rows): (Vec<_>, Vec<_>) = rows.partition(|row| row.id == node.member.id);
    let mut free = unassigned.difference(&SlotSet::union_of(other_rows.iter().map(|row| &row.slots)));
    for other in context.replying_primaries().filter(|other| other.index != node.index) {
        free = free.difference(&SlotSet::with_keys(&other.snapshot.slot_key_counts));
    }
    let assigned = SlotSet::union_of(own_rows.iter().map(|row| &row.slots));
    (!held.is_disjoint(&free)).then(|| held.union(&assigned).intersection(&free))
}
