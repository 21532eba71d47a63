//! What a node may have missed while it was away. These signs are reasons to save the node, and never reasons to restore its keys.

use crate::checks::framework::cache::LastCopy;
use crate::checks::framework::remembered::{absence, has_kept_keys, last_keys, measure_own_writes};
use crate::checks::prelude::*;
use rce_cluster::shard::{find_root, find_winner};
use rce_trackers::data_loss::MIGRATING_COMMANDS;

/// Whether earlier polls have shown that a node has writes which its successor never got, or that this successor has lost something.
pub(super) fn has_seen_evidence(context: &Context<'_>, node: &Member) -> bool {
    let Seen { value, .. } = absence(context, node.id) else { return false };
    // Lost slots count only while the successor runs, because a successor that is down has not deleted their keys.
    let is_running = context.view.member(value.successor).is_some_and(Member::is_up);
    value.has_own_writes || value.has_missed_loss || (is_running && has_missed_loss_of_slots(context, node))
}

/// Returns the node that now serves the shard of a node that is away. Earlier polls are preferred to the node tables, because those go
/// on listing the former primary of a failed replica.
pub(super) fn find_serving_node<'a>(context: &Context<'a>, node: &Member) -> Option<&'a Member> {
    match absence(context, node.id) {
        Seen { value, .. } => context.view.member(value.successor),
        NeverSeen => context.view.primary_of(node),
    }
}

/// Decides whether a replica may have the last copy of some keys, while its primary replies. Call it only if [`has_seen_evidence`] is
/// false.
pub(super) fn judge_replica(context: &Context<'_>, replica: &Member, primary: &Member) -> LastCopy {
    if primary.is_followed_by(replica) {
        return LastCopy::No;
    }

    let is_ahead = !primary.has_history_of(replica)
        && measure_own_writes(context, replica, primary).is_some_and(|bytes| bytes > 0);
    if is_ahead || has_missed_reported_loss(context, replica) {
        return LastCopy::Probable;
    }

    match absence(context, replica.id) {
        Seen { value, .. } if value.is_observed => LastCopy::No,
        Seen { .. } | NeverSeen => LastCopy::Unknown,
    }
}

/// Whether the shard of a node has lost slots without a migration while the node was away. The shard's primary deletes the keys of such
/// slots, so the absent node may have their last copy.
pub(super) fn has_missed_loss_of_slots(context: &Context<'_>, node: &Member) -> bool {
    if let Seen { value, .. } = absence(context, node.id)
        && (value.has_missed_loss_of_slots
            || has_kept_keys(context, node.id)
            || (!value.is_observed && lists_lost_slots(context, node)))
    {
        return true;
    }

    if node.is_up() {
        return false;
    }

    let Some(primary) = node.primary else { return false };
    context.history.moved_losses.iter().any(|loss| loss.old_owner == primary)
}

/// Whether a node may delete keys when it returns, even if its full sync is held back. That is so if its shard may have been flushed or
/// may have lost slots meanwhile.
pub(super) fn may_have_missed_deletion(context: &Context<'_>, node: &Member) -> bool {
    // If the exporter never saw the node, a CLUSTER BUMPEPOCH on another primary is the sign: it is needed to take slots by force.
    let mut others = context.view.owners().filter(|owner| Some(owner.id) != node.primary);
    find_serving_node(context, node).is_some_and(Member::has_run_flush)
        || has_missed_loss_of_slots(context, node)
        || (last_keys(context, node.id) == NeverSeen
            && others.any(|owner| owner.count_calls(&["cluster|bumpepoch"]) > 0))
}

/// Whether slots may have left the shard of a former primary since it went down. If the exporter has not watched the whole absence, any
/// migration command in the statistics of the successor counts, because its time is unknown.
pub(super) fn may_have_missed_slot_move(context: &Context<'_>, node: &Member) -> bool {
    if node.is_up() || !node.is_primary() || node.owns_slots() {
        return false;
    }
    if has_missed_loss_of_slots(context, node) {
        return true;
    }

    match absence(context, node.id) {
        Seen { value, .. } if value.is_observed => value.has_missed_migration,
        Seen { .. } | NeverSeen => {
            find_receiver(context, node).is_some_and(|it| it.count_calls(&MIGRATING_COMMANDS) > 0)
        }
    }
}

/// Whether the node table of a cut-off replica lists slots for its primary that this primary has since lost without any migration.
pub(super) fn lists_lost_slots(context: &Context<'_>, replica: &Member) -> bool {
    let Some(primary) = context.view.primary_of(replica) else { return false };
    // After a failover, the replica's primary follows the node that now has its slots, or is still down.
    let root = find_root(context.view, replica).unwrap_or(primary);
    let owner = context.view.find_successor(root).unwrap_or(root);
    (owner.is_up() || owner.owns_slots())
        && owner.count_calls(&MIGRATING_COMMANDS) == 0
        && replica.row_of(primary.id).is_some_and(|row| !row.slots.difference(&owner.slots).is_empty())
}

/// The node that serves the slots of which this node has keys.
pub(super) fn find_receiver<'a>(context: &Context<'a>, node: &Member) -> Option<&'a Member> {
    let winner = if node.owns_slots() { find_winner(context.view, node) } else { None };
    winner.or_else(|| find_serving_node(context, node)).or_else(|| context.view.find_successor(node))
}

/// Whether `data_lost` reports a loss in the shard of a node, and the node may still have the keys.
pub(super) fn has_missed_reported_loss(context: &Context<'_>, node: &Member) -> bool {
    let Some(receiver) = find_receiver(context, node) else { return false };
    if !context.history.data_losses.contains_key(&receiver.id) || receiver.has_keys_of(node) {
        return false;
    }

    let has_left_afterwards = match absence(context, node.id) {
        Seen { value, .. } => value.is_observed && !value.has_missed_loss,
        NeverSeen => false,
    };
    node.is_up() || !has_left_afterwards
}
