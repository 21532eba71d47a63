//! Whether the saved keys of a node are restored without a decision, and the figures for that decision.
//!
//! A restore brings back the keys that clients have deleted. Only in a shard that has lost most of its keys does it certainly gain
//! more than that.

use super::has_lost_keys;
use super::replicas::{find_serving_node, has_missed_loss_of_slots};
use crate::checks::framework::remembered::{absence, last_keys, measure_own_writes};
use crate::checks::prelude::*;
use crate::model::formats::format_keys;
use crate::shard::{DELETING_COMMANDS, find_winner, is_claimant, is_most_lost};

/// The node that serves the slots of which this node has keys.
fn find_receiver<'a>(context: &Context<'a>, node: &Member) -> Option<&'a Member> {
    let view = context.view;
    let winner = (!node.slots.is_disjoint(&view.coverage.conflicting)).then(|| find_winner(view, node));
    winner.flatten().or_else(|| find_serving_node(context, node)).or_else(|| view.find_successor(node))
}

/// Whether the shard of a node has lost its data, or some of its slots without their keys, since the node got its last write.
pub(super) fn has_missed_loss(context: &Context<'_>, node: &Member) -> bool {
    has_missed_loss_of_slots(context, node) || has_missed_loss_of_keys(context, node)
}

/// Whether the node that serves the slots of this one lacks most of their keys, although no client has deleted them one by one.
pub(super) fn has_missed_loss_of_keys(context: &Context<'_>, node: &Member) -> bool {
    let Some(receiver) = find_receiver(context, node) else {
        // Its slots were given away. Or it was emptied, so that all its keys are newer than those of the replica that replaces it.
        return node.is_primary() && !node.is_up() && (!node.owns_slots() || has_lost_keys(context, node));
    };
    let shares_history = measure_own_writes(context, node, receiver).is_some();
    let is_other_shard = node.owns_slots() && node.slots != receiver.slots && !shares_history;
    let is_seen = match absence(context, node.id) {
        _ if is_other_shard => return true,
        Seen { value, .. } if value.is_observed && !value.has_missed_loss => return false,
        Seen { value, .. } => value.has_missed_loss,
        NeverSeen => false,
    };
    if context.history.data_losses.contains_key(&receiver.id) || (is_seen && receiver.has_run_flush()) {
        return true;
    }
    let had = count_keys(context, node).unwrap_or(1);
    let Some(has) = count_keys(context, receiver) else { return false };
    let deletes = if receiver.has_run_flush() { 0 } else { receiver.count_calls(&DELETING_COMMANDS) };
    // What it has loaded shows a loss after clients have written new keys, and rules one out after they have deleted many.
    let loaded = receiver.snapshot_with_info().and_then(NodeSnapshot::count_loaded_keys);
    match loaded.filter(|_| !receiver.has_aof() && !receiver.has_run_flush()) {
        Some(loaded) if is_seen || !is_most_lost(had, loaded) => is_most_lost(had, loaded),
        _ if shares_history && has > 0 && !is_seen && !receiver.has_run_flush() => false,
        _ => is_most_lost(had, has.saturating_add(deletes)),
    }
}

/// Whether another shard claims slots of a node with the same epoch. Either of the two can then lose the keys of these slots.
pub(super) fn may_lose_slots_in_a_tie(view: &ClusterView, node: &Member) -> bool {
    let mut others =
        view.owners().filter(|it| it.config_epoch == node.config_epoch && it.slots != node.slots);
    is_claimant(view, node) && others.any(|other| !other.slots.is_disjoint(&node.slots))
}

/// What a restore of the keys of a node gains and brings back, as the rest of a sentence after its name; empty if that is unknown.
pub(super) fn describe_stakes(context: &Context<'_>, node: &Member) -> String {
    let Some(keys) = count_keys(context, node) else { return String::new() };
    let mut text = format!("had {}", format_keys(keys));
    match find_receiver(context, node).and_then(|receiver| measure_own_writes(context, node, receiver)) {
        Some(0) => text += " and no writes of its own",
        Some(bytes) => text += &format!(" and up to {} of writes of its own", format_bytes(bytes)),
        None => {}
    }
    if let Seen { value, .. } = absence(context, node.id)
        && value.missed_deletes > 0
    {
        text += &format!(
            ", and has missed about {} so far",
            format_count(value.missed_deletes, "delete command")
        );
    }
    text
}

/// The keys of a node at its last reply.
fn count_keys(context: &Context<'_>, node: &Member) -> Option<u64> {
    match last_keys(context, node.id) {
        Seen { value, .. } => node.keys().or(Some(value)),
        NeverSeen => node.keys(),
    }
}
