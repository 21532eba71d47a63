//! What the shard of a node has lost since the node got its last write. A node that was merely away has older keys, and none of
//! its own. If the exporter has not seen the absence begin, the replies of this poll must show the evidence.

use super::{has_lost_keys, persistence_at_failure};
use crate::checks::framework::cache::LastCopy;
use crate::checks::framework::remembered::{absence, has_kept_keys, last_keys, measure_own_writes};
use crate::checks::node_states::seconds_since_last_reply;
use crate::checks::prelude::*;
use rce_cluster::shard::{
    LossProof, SinceCopy, find_loss_proof, find_root, find_winner, has_no_key_moved, is_most_lost,
};
use rce_trackers::data_loss::MIGRATING_COMMANDS;

/// Whether earlier polls have shown that a node has writes which its successor never got, or that this successor has lost something.
pub(super) fn has_seen_evidence(context: &Context<'_>, node: &Member) -> bool {
    let Seen { value, .. } = absence(context, node.id) else { return false };
    // A successor that is down has not deleted the keys of the slots that have left it.
    let is_running = context.view.member(value.successor).is_some_and(Member::is_up);
    value.has_own_writes || value.has_missed_loss || (is_running && has_missed_loss_of_slots(context, node))
}

/// The node that serves the shard of a node that is away. The node tables keep the former primary of a failed replica.
pub(super) fn find_serving_node<'a>(context: &Context<'a>, node: &Member) -> Option<&'a Member> {
    match absence(context, node.id) {
        Seen { value, .. } => context.view.member(value.successor),
        NeverSeen => context.view.primary_of(node),
    }
}

/// Judges a replica whose primary replies, if [`has_seen_evidence`] is false.
pub(super) fn judge_replica(context: &Context<'_>, replica: &Member, primary: &Member) -> LastCopy {
    if primary.is_followed_by(replica) {
        return LastCopy::No;
    }
    let is_ahead =
        !primary.has_history_of(replica) && measure_own_writes(context, replica, primary) > Some(0);
    match absence(context, replica.id) {
        _ if is_ahead || prove_loss(context, replica).is_some() => LastCopy::Probable,
        Seen { value, .. } if value.is_observed => LastCopy::No,
        Seen { .. } | NeverSeen => LastCopy::Unknown,
    }
}

/// Whether another primary was seen to take slots by force from the successor of a node that is away. Their former owner has
/// deleted the keys then.
pub(super) fn has_missed_loss_of_slots(context: &Context<'_>, node: &Member) -> bool {
    if let Seen { value, .. } = absence(context, node.id)
        && (value.has_missed_loss_of_slots
            || has_kept_keys(context, node.id)
            || (!value.is_observed && lists_lost_slots(context, node)))
    {
        return true;
    }
    let Some(primary) = node.primary.filter(|_| !node.is_up()) else { return false };
    context.history.moved_losses.iter().any(|loss| loss.old_owner == primary)
}

/// Whether a node may delete keys at its return, despite a hold. That is a reason to save it, and none to restore it.
pub(super) fn may_have_missed_deletion(context: &Context<'_>, node: &Member) -> bool {
    // To take slots by force, a primary must raise its epoch.
    let mut others = context.view.owners().filter(|owner| Some(owner.id) != node.primary);
    find_serving_node(context, node).is_some_and(Member::has_run_flush)
        || has_missed_loss_of_slots(context, node)
        || (last_keys(context, node.id) == NeverSeen
            && others.any(|owner| owner.count_calls(&["cluster|bumpepoch"]) > 0))
}

/// Whether a replica that is cut off still lists slots for its primary that are gone, although that primary has migrated nothing.
fn lists_lost_slots(context: &Context<'_>, replica: &Member) -> bool {
    let Some(primary) = context.view.primary_of(replica).filter(|primary| primary.is_up()) else {
        return false;
    };
    // After a failover, that primary follows the node that has its slots.
    let owner = find_root(context.view, replica).unwrap_or(primary);
    owner.count_calls(&MIGRATING_COMMANDS) == 0
        && replica.row_of(primary.id).is_some_and(|row| !row.slots.difference(&owner.slots).is_empty())
}

/// The node that serves the slots of which this node has keys.
pub(super) fn find_receiver<'a>(context: &Context<'a>, node: &Member) -> Option<&'a Member> {
    let winner = node.owns_slots().then(|| find_winner(context.view, node)).flatten();
    winner.or_else(|| find_serving_node(context, node)).or_else(|| context.view.find_successor(node))
}

/// What proves that the shard of a node has lost keys since the node got its last write.
pub(super) fn prove_loss(context: &Context<'_>, node: &Member) -> Option<LossProof> {
    let (view, primary) = (context.view, context.view.primary_of(node).unwrap_or(node));
    // Its shard has no slots any more, and neither a failover nor a migration has taken the keys along.
    let is_left = !node.is_up() && !primary.owns_slots() && view.find_successor(primary).is_none();
    let silent = seconds_since_last_reply(context, node.id).filter(|_| is_left && node.config_epoch > 0);
    if last_keys(context, node.id) == NeverSeen && silent.is_some_and(|it| has_no_key_moved(view, it)) {
        return Some(LossProof::TakenSlots);
    }
    let Some(receiver) = find_receiver(context, node) else {
        return match node.owns_slots() {
            _ if node.is_up() || !node.is_primary() => None,
            // All its keys are newer than those of the replica that replaces it.
            true => has_lost_keys(context, node).then_some(LossProof::IncompleteStart),
            // Its slots were given away while it was down.
            false => persistence_at_failure(context, node).map(|_| LossProof::TakenSlots),
        };
    };
    let since = observe(context, node, receiver);
    // A second copy would bring back the keys that clients have deleted between the two.
    let is_restored = !is_most_lost(since.keys.unwrap_or(1).max(1), receiver.count_calls(&["restore"]));
    find_loss_proof(receiver, since).filter(|_| since.watched.is_some() || !is_restored)
}

/// What the replies and the history show about the receiver since the node got its last write.
pub(super) fn observe(context: &Context<'_>, node: &Member, receiver: &Member) -> SinceCopy {
    let silent = seconds_since_last_reply(context, node.id).filter(|_| !node.is_up());
    let mut since = SinceCopy::from_replies(receiver, node, silent);
    if node.is_up() && node.owns_slots() && node.slots != receiver.slots && since.missing_bytes.is_none() {
        return SinceCopy { watched: Some(LossProof::TakenSlots), ..since };
    }
    let is_lost = context.history.data_losses.contains_key(&receiver.id);
    since.watched = (is_lost && !receiver.has_keys_of(node)).then_some(LossProof::IncompleteStart);
    match absence(context, node.id) {
        Seen { value, .. } if value.has_missed_loss => since.is_flushed = Some(receiver.has_run_flush()),
        Seen { value, .. } if value.is_observed && (since.watched.is_none() || !node.is_up()) => {
            return SinceCopy { is_flushed: Some(false), ..SinceCopy::default() };
        }
        Seen { .. } | NeverSeen => {}
    }
    SinceCopy { keys: count_keys(context, node), ..since }
}

/// The keys of a node at its last reply.
pub(super) fn count_keys(context: &Context<'_>, node: &Member) -> Option<u64> {
    match last_keys(context, node.id) {
        Seen { value, .. } => node.keys().or(Some(value)),
        NeverSeen => node.keys(),
    }
}
