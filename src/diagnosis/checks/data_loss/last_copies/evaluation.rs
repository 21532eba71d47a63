//! Decides whether a node is a last copy: whether it has keys that no other node has. The result is no, probable or unknown.

use super::at_failure::{has_no_keys_left, persistence_at_failure};
use super::losses::{
    find_serving_node, has_missed_loss_of_slots, has_missed_reported_loss, has_seen_evidence, judge_replica,
    lists_lost_slots,
};
use crate::checks::failover::group_candidates;
use crate::checks::framework::cache::LastCopy;
use crate::checks::framework::remembered::{last_keys, replicated_writes};
use crate::checks::node_states::{seconds_since_any_pong, seconds_since_last_reply, was_seen_until_failure};
use crate::checks::prelude::*;
use rce_cluster::model::persistence::Persistence;
use rce_cluster::shard::{KeyShortage, Presence, find_key_shortage, has_started_without_file, is_spare_copy};

/// Whether a node may have keys that no other node has, and would lose them in a full sync. If earlier polls leave that open, the
/// answer is yes, unless the node's primary has its keys and has run no flush.
pub(in crate::checks) fn may_have_last_copy(context: &Context<'_>, node: &Member) -> bool {
    let copy = judge_last_copy(context, node);
    let is_old = context.view.primary_of(node).is_some_and(|it| it.has_keys_of(node) && !it.has_run_flush());
    copy == LastCopy::Probable || (copy == LastCopy::Unknown && !is_old)
}

/// Whether a node must not simply rejoin. That is so if evidence shows that the node has keys which no other node has, or if it is a former
/// primary that may have such keys.
pub(in crate::checks) fn needs_protection(context: &Context<'_>, node: &Member) -> bool {
    let copy = judge_last_copy(context, node);
    copy == LastCopy::Probable || (copy == LastCopy::Unknown && node.is_primary())
}

/// Returns the primary of a replica if that primary may have lost keys which the replica still has. For a replica that is down, returns
/// `None` if `data_lost` already reports the loss.
pub(in crate::checks) fn find_primary_with_loss<'a>(
    context: &Context<'a>,
    replica: &Member,
) -> Option<&'a Member> {
    let primary = context.view.primary_of(replica).filter(|primary| primary.owns_slots())?;
    let lacks_keys = if replica.keys().is_some() {
        find_key_shortage(primary, replica) == Some(KeyShortage::Emptied)
    } else {
        last_keys(context, replica.id) == NeverSeen
            && !context.history.data_losses.contains_key(&primary.id)
            && was_emptied_since_failure(context, primary, replica)
    };

    (lacks_keys && may_have_last_copy(context, replica)).then_some(primary)
}

/// Whether a primary is empty after a flush, or has started without a file since a replica that is down last replied.
fn was_emptied_since_failure(context: &Context<'_>, primary: &Member, replica: &Member) -> bool {
    /// Seconds by which an uptime can be wrong, because servers count it in whole seconds.
    const ROUNDING: f64 = 1.0;

    if primary.keys() == Some(0) && primary.has_run_flush() {
        return true;
    }

    let Some(snapshot) = primary.snapshot_with_info() else { return false };
    let has_started_later = match (snapshot.uptime_seconds(), seconds_since_last_reply(context, replica.id)) {
        (Some(uptime), Some(silent)) => uptime as f64 <= silent.ceil() + ROUNDING,
        _ => snapshot.unsigned("sync_full") == Some(0),
    };
    has_started_later && has_started_without_file(primary)
}

/// Judges a node once in each poll, because many findings ask about the same node.
pub(super) fn judge_last_copy(context: &Context<'_>, node: &Member) -> LastCopy {
    context.cache.last_copies.get_or_init(node.id, || judge_node(context, node))
}

fn judge_node(context: &Context<'_>, node: &Member) -> LastCopy {
    let view = context.view;
    if view.is_pasted {
        return LastCopy::No;
    }
    if node.is_up() && !(node.is_loading() && node.is_failed) {
        return judge_running_node(context, node);
    }
    if has_no_keys_left(context, node) || view.count_connected_peers(node.id) > 0 {
        return LastCopy::No;
    }
    if has_seen_evidence(context, node) || has_missed_loss_of_slots(context, node) {
        return LastCopy::Probable;
    }

    match view.primary_of(node).and_then(|_| find_serving_node(context, node)) {
        None => judge_failed_primary(context, node),
        Some(primary) if primary.is_up() => judge_replica(context, node, primary),
        // Another server has the address of the primary, so the primary's files may be gone.
        Some(primary) if !primary.has_its_address() => LastCopy::Probable,
        Some(primary) => (persistence_at_failure(context, primary) != Some(Persistence::EveryWrite)).into(),
    }
}

fn judge_running_node(context: &Context<'_>, node: &Member) -> LastCopy {
    let view = context.view;
    if node.keys() == Some(0) || is_spare_copy(view, node) {
        return LastCopy::No;
    }

    let Some(primary) = view.primary_of(node) else {
        // A primary that is cut off may get writes that no other node has, because its replica can be elected at any moment.
        let may_be_replaced = node.flagged_by > 0
            && view.followers(node.id).next().is_some()
            && view.find_presence(node) == Presence::CutOff;
        return may_be_replaced.into();
    };

    if primary.is_up() && has_seen_evidence(context, node) {
        return LastCopy::Probable;
    }
    // The primary is healthy for its peers, and only the exporter does not reach it. So a replica with a working link is no last copy.
    if !primary.is_up() && view.is_reported_healthy(primary) && !view.find_signs(primary).is_lost {
        return LastCopy::from(!node.is_link_up());
    }
    if !primary.is_up()
        && (is_demoted_without_sync(context, node, primary) || lists_lost_slots(context, node))
    {
        return LastCopy::Unknown;
    }
    // A silent primary keeps its keys in memory, so its replica is a last copy only if earlier polls have shown that.
    if view.find_presence(primary) == Presence::Silent {
        return has_seen_evidence(context, node).into();
    }
    if primary.is_up() {
        return judge_replica(context, node, primary);
    }
    if !primary.has_its_address() {
        return LastCopy::Probable;
    }

    // A stopped primary gets all its keys back if it loads an AOF.
    let has_aof = persistence_at_failure(context, primary) == Some(Persistence::EveryWrite);
    LastCopy::from(!has_aof || has_seen_evidence(context, node))
}

/// Whether a replica has run since before its primary failed, and has never had its link. It was then a primary, and may have own writes.
fn is_demoted_without_sync(context: &Context<'_>, replica: &Member, primary: &Member) -> bool {
    let uptime = replica.snapshot_with_info().and_then(NodeSnapshot::uptime_seconds);
    let silence = seconds_since_any_pong(context, primary.id);
    replica.link().is_some_and(|link| link.has_never_been_up)
        && uptime.zip(silence).is_some_and(|(uptime, silence)| uptime as f64 > silence)
}

fn has_orphaned_keys(context: &Context<'_>, node: &Member) -> bool {
    context.history.orphaned_keys.get(&node.id).is_some_and(|orphans| orphans.keys > 0)
}

fn judge_failed_primary(context: &Context<'_>, primary: &Member) -> LastCopy {
    match replicated_writes(context, primary.id) {
        Seen { value: false, .. } => LastCopy::Probable,
        Seen { value: true, age } if was_seen_until_failure(context, primary, age) => {
            // Orphaned keys are not safe on the primary, because newer servers delete them when they start.
            if has_orphaned_keys(context, primary) { LastCopy::Unknown } else { LastCopy::No }
        }
        _ if primary.owns_slots() && group_candidates(context, primary).with_keys.is_empty() => {
            LastCopy::Probable
        }
        _ if has_missed_reported_loss(context, primary) => LastCopy::Probable,
        _ => LastCopy::Unknown,
    }
}
