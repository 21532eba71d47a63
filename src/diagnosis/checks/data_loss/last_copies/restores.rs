//! Whether the saved keys of a node are restored, left to a decision, or of no use, and the figures for that decision.

use super::losses::{
    count_keys, find_receiver, has_missed_loss_of_slots, may_have_missed_deletion, observe, prove_loss,
};
use super::newest::{self, Newest, compare_with_primary, find_persistence, has_older_file, is_outdated_file};
use crate::checks::framework::remembered::{absence, measure_own_writes};
use crate::checks::node_states::seconds_since_last_reply;
use crate::checks::prelude::*;
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::persistence::Persistence;
use rce_cluster::shard::{is_claimant, is_serving};

/// The role that decides on the restore of a saved node; `None` leaves that to the person.
pub(super) fn choose_role(context: &Context<'_>, node: &Member) -> Option<&'static str> {
    if has_missed_loss_of_slots(context, node) || prove_loss(context, node).is_some() {
        return Some(role::MISSED_LOSS);
    }
    let has_own_writes = matches!(absence(context, node.id), Seen { value, .. } if value.has_own_writes);
    let winner = node.owns_slots().then(|| newest::find_failed_winner(context, node)).flatten();
    let files = winner.map(|winner| find_persistence(context, winner));
    match compare_with_primary(context, node) {
        _ if files == Some(Persistence::Nothing) => Some(role::RESTORED_IF_LOST),
        order if has_own_writes || order == Some(Newest::Unknown) => None,
        Some(_) if node.is_up() => Some(role::RESTORED_IF_LOST),
        _ if may_have_missed_deletion(context, node) => None,
        Some(Newest::Primary) => Some(role::NOT_RESTORED),
        _ => has_only_known_writes(context, node).then_some(role::NOT_RESTORED),
    }
}

/// Whether the shard of a node has got all its writes, and the node takes no further ones.
fn has_only_known_writes(context: &Context<'_>, node: &Member) -> bool {
    // The replica of a primary that is cut off can be elected at any moment.
    let heir = context.view.followers(node.id).exactly_one().ok().filter(|_| node.is_up());
    let Some(receiver) = find_receiver(context, node).or(heir) else {
        return context.view.is_stopped(node) && is_outdated_file(context, node);
    };
    // A server that hides its commands can hide a flush.
    if receiver.snapshot_with_info().is_none_or(|it| it.command_counts.is_none()) {
        return false;
    }
    if node.is_up() {
        let has_all = measure_own_writes(context, node, receiver) == Some(0);
        return has_all && !(node.owns_slots() && is_serving(node));
    }
    node.primary == Some(receiver.id)
        && receiver.owns_slots()
        && seconds_since_last_reply(context, node.id).is_some()
        && (!observe(context, node, receiver).has_restarted || has_older_file(context, node, receiver))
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
        Some(0) => text += " and no writes of its own yet",
        Some(bytes) => text += &format!(" and up to {} of writes of its own", format_bytes(bytes)),
        None => {}
    }
    if let Seen { value, .. } = absence(context, node.id)
        && value.missed_deletes > 0
    {
        let deletes = format_count(value.missed_deletes, "delete command");
        text += &format!(", and has missed about {deletes} so far");
    }
    text
}
