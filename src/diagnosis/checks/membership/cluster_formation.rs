//! Whether a cluster is being created, or has dissolved.

use crate::checks::framework::remembered::{last_owners, last_unformed};
use crate::checks::prelude::*;

/// Whether the nodes know each other, and none owns slots or has keys, nor did in the time that this exporter has observed:
/// the cluster is being created.
pub(in crate::checks) fn has_never_had_slots(context: &Context<'_>) -> bool {
    let members = &context.view.members;
    !members.is_empty()
        && context.view.coverage.unassigned == SlotSet::all()
        && last_owners(context) == NeverSeen
        && members.iter().all(|member| member.keys().map_or(context.view.is_pasted, |keys| keys == 0))
}

/// Whether slots are unassigned because empty nodes are getting their first slots and meeting each other.
pub(in crate::checks) fn is_being_created(context: &Context<'_>) -> bool {
    const CREATION_SECONDS: f64 = 30.0;
    let view = context.view;
    let is_new = matches!(last_unformed(context), Seen { age, .. } if age < CREATION_SECONDS);
    let mut rows = view.node_tables.iter().flat_map(|reported| &reported.table.rows);
    !view.coverage.unassigned.is_empty()
        && view.members.iter().all(|member| member.keys() == Some(0))
        && (is_new || rows.any(|row| row.handshake))
}

/// Whether the cluster has dissolved: its nodes reply, but none knows another or owns slots any more.
pub(in crate::checks) fn has_dissolved(context: &Context<'_>) -> bool {
    context.view.has_only_single_nodes() && last_owners(context) != NeverSeen
}
