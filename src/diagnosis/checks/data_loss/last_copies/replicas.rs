//! Whether a replica that is away, or has no link, has keys that its primary has lost. A replica that was merely away has older
//! keys, and none of its own. If the exporter has not seen the absence begin, the replies of this poll must show the evidence.

use super::CERTAIN_SECONDS;
use crate::checks::framework::cache::LastCopy;
use crate::checks::framework::remembered::{absence, has_kept_keys, last_keys, measure_own_writes};
use crate::checks::node_states::seconds_since_last_reply;
use crate::checks::prelude::*;
use crate::shard::{DELETING_COMMANDS, find_root, is_most_lost};
use crate::trackers::data_loss::MIGRATING_COMMANDS;

/// Whether earlier polls have shown that a node has writes which its successor never got, or that this successor has lost something.
pub(super) fn has_seen_evidence(context: &Context<'_>, node: &Member) -> bool {
    let Seen { value, .. } = absence(context, node.id) else { return false };
    // A successor that is down has not deleted the keys of the slots that have left it.
    let is_running = context.view.member(value.successor).is_some_and(Member::is_up);
    value.has_own_writes || value.has_missed_loss || (is_running && has_missed_loss_of_slots(context, node))
}

fn is_absence_observed(context: &Context<'_>, node: &Member) -> bool {
    matches!(absence(context, node.id), Seen { value, .. } if value.is_observed)
}

/// The node that serves the shard of a node that is away. The node tables keep the former primary of a failed replica.
pub(super) fn find_serving_node<'a>(context: &Context<'a>, node: &Member) -> Option<&'a Member> {
    match absence(context, node.id) {
        Seen { value, .. } => context.view.member(value.successor),
        NeverSeen => context.view.primary_of(node),
    }
}

/// Judges a replica that does not reply, if [`has_seen_evidence`] is false. Its primary replies.
pub(super) fn judge_failed_replica(context: &Context<'_>, replica: &Member, primary: &Member) -> LastCopy {
    if is_absence_observed(context, replica) {
        return LastCopy::No;
    }
    let has_started_without_aof = !may_have_loaded_aof(context, primary)
        && seconds_since_last_reply(context, replica.id).is_some()
        && has_started_since(context, primary, replica, 1.0);
    let is_emptied = match last_keys(context, replica.id) {
        // The replica may have failed before it had copied a primary that was restarted shortly before.
        Seen { value, .. } => {
            primary.keys().is_some_and(|keys| is_most_lost(value, keys))
                && (!primary.has_aof() || primary.has_run_flush() || primary.keys() == Some(0))
        }
        // A primary that has started without its files writes a new AOF.
        NeverSeen => {
            primary.keys() == Some(0)
                && (primary.has_run_flush() || has_started_since(context, primary, replica, CERTAIN_SECONDS))
        }
    };
    match has_started_without_aof || is_emptied || context.history.data_losses.contains_key(&primary.id) {
        true => LastCopy::Probable,
        false => LastCopy::Unknown,
    }
}

/// Judges a replica that replies, if [`has_seen_evidence`] is false.
pub(super) fn judge_running_replica(context: &Context<'_>, replica: &Member, primary: &Member) -> LastCopy {
    if !primary.is_up() || primary.is_followed_by(replica) {
        return (!primary.has_keys_of(replica)).into();
    }
    let uptime = primary.snapshot_with_info().and_then(NodeSnapshot::uptime_seconds);
    let down = replica.link().and_then(|link| link.down_seconds);
    let has_restarted = uptime.zip(down).is_some_and(|(uptime, down)| uptime <= down);
    let is_ahead =
        !primary.has_history_of(replica) && measure_own_writes(context, replica, primary) > Some(0);
    if is_ahead && !(has_restarted && primary.has_aof()) {
        return LastCopy::Probable;
    }
    if is_absence_observed(context, replica) {
        return LastCopy::No;
    }
    let has_started_without_aof =
        !may_have_loaded_aof(context, primary) && (has_restarted || !primary.has_history_of(replica));
    let is_flushed = primary.has_run_flush() && replica.keys() > primary.keys();
    match has_started_without_aof || is_flushed || context.history.data_losses.contains_key(&primary.id) {
        true => LastCopy::Probable,
        false => LastCopy::Unknown,
    }
}

/// A primary that starts without its files writes a new AOF. It then has far fewer keys in a slot than each other primary, and
/// clients have not deleted them.
fn may_have_loaded_aof(context: &Context<'_>, primary: &Member) -> bool {
    let others = context.view.owners().filter(|other| other.id != primary.id);
    let usual = others.filter_map(|other| {
        other.keys()?.saturating_mul(primary.slots.len().into()).checked_div(other.slots.len().into())
    });
    let loaded = primary.keys().map(|keys| keys.saturating_add(primary.count_calls(&DELETING_COMMANDS)));
    primary.has_aof() && !usual.min().zip(loaded).is_some_and(|(usual, own)| is_most_lost(usual, own))
}

/// Whether another primary has probably taken slots by force from the successor of a node that is away. Their former owner has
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
        || (last_keys(context, node.id) == NeverSeen
            && list_bumped_owners(context).any(|owner| owner.id != primary))
}

/// Whether an owner that the exporter has never seen may have lost some of its slots by force. It deletes their keys when it returns.
pub(super) fn may_have_lost_slots(context: &Context<'_>, owner: &Member) -> bool {
    owner.owns_slots()
        && last_keys(context, owner.id) == NeverSeen
        && list_bumped_owners(context)
            .any(|other| other.config_epoch > owner.config_epoch && other.slots.len() > owner.slots.len() + 1)
}

/// The owners that have raised their epoch without an election, as is needed to take slots by force.
fn list_bumped_owners<'a>(context: &Context<'a>) -> impl Iterator<Item = &'a Member> {
    context.view.owners().filter(|owner| owner.count_calls(&["cluster|bumpepoch"]) > 0)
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

/// Whether a primary may have been started after its replica stopped replying, or at most so many seconds before.
pub(super) fn has_started_since(
    context: &Context<'_>,
    primary: &Member,
    replica: &Member,
    margin: f64,
) -> bool {
    let uptime = primary.snapshot_with_info().and_then(NodeSnapshot::uptime_seconds);
    let silent = seconds_since_last_reply(context, replica.id);
    uptime.zip(silent).is_none_or(|(uptime, silent)| uptime as f64 <= silent + margin)
}
