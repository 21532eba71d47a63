//! Decides whether the replies give a reason for a restore. A restore brings deleted keys back, so the page of a cluster offers one only for
//! a loss that was observed, or for a copy with writes of its own. Any other restore is a mere possibility.

use super::observed_losses::list_losses;
use super::samples::LOOKBACK;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::{Histories, PING_BYTES, find_winner, is_claimant, is_most_lost};
use rce_diagnosis::advice::{EffectKind, StepEffect};
use rce_diagnosis::checks::{find_check, reports_losses};
use rce_trackers::HistorySummary;
use rce_trackers::data_loss::KeptKeys;

/// Whether a step is a restore for which this poll shows no reason. The step is from a finding of `check` that opened at `since`.
pub fn is_restore_without_reason(
    step: &StepEffect,
    check: &str,
    since: MonotonicTime,
    view: &ClusterView,
    summary: &HistorySummary,
) -> bool {
    if step.kind != EffectKind::Restore || reports_losses(check) {
        return false;
    }

    let mut losses = list_losses(view, summary);
    losses.retain(|loss| loss.seen_at >= since.minus(LOOKBACK));
    // A restore without nodes is from a backup, which has the keys of any shard.
    if step.nodes.is_empty() {
        return losses.is_empty();
    }

    let ends_split_brain = find_check(check).is_some_and(|check| check.steps.ends_split_brain);
    let has_reason = |node: &Member| {
        if losses.iter().filter_map(|loss| view.member(loss.node)).any(|it| it.shard == node.shard) {
            return true;
        }
        // The writes of a losing primary are in no copy from before its split brain.
        if is_claimant(view, node) {
            return ends_split_brain && has_written_in_split_brain(node, view, summary);
        }
        has_own_writes(node, view, summary) || has_unserved_keys(node, view, summary)
    };
    !step.nodes.iter().filter_map(|id| view.member(*id)).any(has_reason)
}

/// Whether a primary has writes that its rival lacks. Both take writes, so only their offsets can rule that out.
fn has_written_in_split_brain(node: &Member, view: &ClusterView, summary: &HistorySummary) -> bool {
    let winner = find_winner(view, node).filter(|winner| winner.id != node.id);
    winner.and_then(|winner| summary.client_writes.measure_own_writes(node, winner)) != Some(0)
}

/// Whether the replication offsets show writes of a node that the primary of its shard has not received.
fn has_own_writes(node: &Member, view: &ClusterView, summary: &HistorySummary) -> bool {
    let Some(absence) = summary.absences.get(&node.id) else { return false };

    let successor = view.member(absence.successor);
    if let Some(bytes) = successor.and_then(|it| summary.client_writes.measure_own_writes(node, it)) {
        return bytes > 0;
    }

    let had_writes = absence.last_own_writes.is_some_and(|writes| writes.bytes > 0);
    had_writes
        || successor.and_then(|it| measure_lead_of_file(node, it)).is_some_and(|lead| lead > PING_BYTES)
}

/// By how many bytes of the replication stream the file from which a node has started is ahead of another node. The file's history is the
/// former one of the new process.
fn measure_lead_of_file(node: &Member, other: &Member) -> Option<u64> {
    let own = node.replication()?;
    other.measure_missing(&own.replid2, Histories::from_replication(own).find_end(&own.replid2)?)
}

/// Whether a node has keys that no primary serves: they are outside the slots of its shard, or its primary lacks most of them.
fn has_unserved_keys(node: &Member, view: &ClusterView, summary: &HistorySummary) -> bool {
    let has_lost_slots = summary.absences.get(&node.id).is_some_and(|it| it.has_missed_loss_of_slots);
    let has_orphans = summary.orphaned_keys.get(&node.id).is_some_and(|orphans| orphans.keys > 0);
    let has_kept_keys = matches!(summary.kept_keys.get(&node.id), Some(KeptKeys::Unserved { .. }));
    if has_lost_slots || has_orphans || has_kept_keys || node.has_foreign_keys() {
        return true;
    }

    let primary = view.primary_of(node).filter(|primary| !primary.is_loading());
    node.keys().zip(primary.and_then(Member::keys)).is_some_and(|(own, served)| is_most_lost(own, served))
}
