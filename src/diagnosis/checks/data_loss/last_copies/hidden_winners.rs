//! The nodes that do not reply, and that take the slots of a primary when they return. No node table of a peer shows their claim.

use crate::checks::framework::remembered::{find_last_claim, list_last_claims};
use crate::checks::prelude::*;

/// The primaries that lose slots when a node returns, because it has claimed them with a higher epoch while it was cut off.
pub(in crate::checks) fn list_losers<'a>(context: &Context<'a>, node: &Member) -> Vec<&'a Member> {
    let Some(claim) = find_last_claim(context, node.id) else { return Vec::new() };
    if !node.has_its_address() {
        return Vec::new();
    }

    context.view.owners().filter(|owner| claim.wins_against(owner)).collect()
}

/// Whether a primary loses slots when a node returns that does not reply now.
pub(super) fn has_hidden_winner(context: &Context<'_>, primary: &Member) -> bool {
    primary.owns_slots() && list_last_claims(context).any(|claim| claim.wins_against(primary))
}

/// Whether a stopped node would take slots at its start, and then serve its old keys, or none.
pub(super) fn would_displace_at_start(context: &Context<'_>, node: &Member) -> bool {
    let view = context.view;
    // A former primary can hold the slots again that were removed from its successor. The successor claims them if it has their keys.
    let outranks_owner = || {
        let mut owners = view.owners().filter(|owner| owner.shard == node.shard);
        node.is_primary() && !node.owns_slots() && owners.any(|owner| owner.config_epoch < node.config_epoch)
    };
    view.is_stopped(node) && (!list_losers(context, node).is_empty() || outranks_owner())
}
