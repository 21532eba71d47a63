//! Unassigned slots whose former owner is known, because it still has their keys.

use crate::checks::framework::remembered::last_owned_slots;
use crate::checks::prelude::*;
use rce_cluster::shard::would_take_unassigned_slots;

/// The unassigned slots that can be given back to a node, because it has keys of them. `None` if there is no such slot.
///
/// Slots that another node has keys of, owned in an earlier poll, or owns according to some node table, are left out: if two nodes
/// claim a slot, one of them deletes its keys. Most slots have no keys, or are not counted yet. So the node gets each whole range in
/// which no other node has keys, and the slots that it is known to have owned. The claims and keys of a primary that was
/// replaced do not count.
pub(in crate::checks) fn slots_to_give_back(context: &Context<'_>, node: Node<'_>) -> Option<SlotSet> {
    let unassigned = &context.view.coverage.unassigned;
    let held = SlotSet::with_keys(&node.snapshot.slot_key_counts).difference(&node.member.slots);
    let replaced = context.view.primaries().filter(|it| would_take_unassigned_slots(context.view, it));
    let replaced = BTreeSet::from_iter(replaced.map(|it| it.id));
    if replaced.contains(&node.member.id) {
        return None;
    }

    let rows = context.view.node_tables.iter().flat_map(|entry| &entry.table.rows);
    let rows = rows.filter(|row| !replaced.contains(&row.id));
    let (own_rows, other_rows): (Vec<_>, Vec<_>) = rows.partition(|row| row.id == node.member.id);
    let mut own = held.union(&SlotSet::union_of(own_rows.iter().map(|row| &row.slots)));
    let mut open = unassigned.difference(&SlotSet::union_of(other_rows.iter().map(|row| &row.slots)));

    let mut held_by_others = SlotSet::new();
    for primary in context.replying_primaries().filter(|it| !replaced.contains(&it.member.id)) {
        let is_other = primary.index != node.index;
        match last_owned_slots(context, primary.member.id) {
            Seen { value, .. } if is_other => open = open.difference(&value.difference(&held)),
            Seen { value, .. } => own = own.union(value),
            NeverSeen => {}
        }
        if is_other {
            held_by_others = held_by_others.union(&SlotSet::with_keys(&primary.snapshot.slot_key_counts));
        }
    }

    for range in open.ranges().into_iter().map(|range| SlotSet::from_iter([range])) {
        if !range.is_disjoint(&held) && range.is_disjoint(&held_by_others) {
            own = own.union(&range);
        }
    }

    let free = open.difference(&held_by_others);
    (!held.is_disjoint(&free)).then(|| own.intersection(&free))
}
