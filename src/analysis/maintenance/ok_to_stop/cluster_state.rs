//! Reasons against stopping any node, because the cluster has a problem already.

use super::{Reason, StopAnswer};
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::finding::{EvidenceValue, Finding, Subject};
use rce_cluster::model::plural::{choose_form, format_count_with};
use rce_cluster::shard::Votes;
use rce_diagnosis::checks::Context;

/// Evaluates the present state. `votes` are those of the primaries that work.
pub(super) fn evaluate(context: &Context<'_>, votes: &Votes) -> StopAnswer {
    if let Some(reason) = context.view.find_lack_of_files().or_else(|| context.find_no_majority()) {
        return StopAnswer::cannot_tell(reason);
    }
    if !has_common_slot_map(context) {
        return StopAnswer::cannot_tell(
            "the voting primaries report different slot owners: ask again in a moment",
        );
    }

    let mut reasons = Vec::new();
    reasons.extend(uncovered_slots(context));
    reasons.extend(slot_conflict(context));

    let reachable = votes.count();
    let all = context.view.voting_primaries().count();
    if !votes.has_quorum() {
        let summary = format!(
            "Quorum lost: {reachable} of {} {}, so no replica can take over.",
            format_count_with(all, "voting primary", "voting primaries"),
            choose_form(reachable, "works", "work")
        );
        let content = Finding::new(Subject::cluster(), summary)
            .with_evidence("voting_primaries", EvidenceValue::Count(all as u64))
            .with_evidence("voting_primaries_working", EvidenceValue::Count(reachable as u64));
        reasons.push(Reason { code: "quorum_lost", content });
    }

    StopAnswer { reasons, ..StopAnswer::default() }
}

/// Whether a majority of the voting primaries reports the slot map of the reference table. For a moment after every failover, no majority
/// does.
fn has_common_slot_map(context: &Context<'_>) -> bool {
    let view = context.view;
    let Some(reference) = &view.reference_table else { return false };
    let agrees = |voter: &&Member| {
        voter.cluster_nodes().is_some_and(|reply| reply.table.slot_map_hash == reference.slot_map_hash)
    };
    Votes::from_nodes(view, view.voting_members().filter(agrees)).has_quorum()
}

fn uncovered_slots(context: &Context<'_>) -> Option<Reason> {
    let coverage = &context.view.coverage;
    let count = coverage.count_uncovered();
    let by_reason = coverage.uncovered_by_reason().into_iter().filter(|(_, slots)| !slots.is_empty());
    let evidence = by_reason.map(|(why, slots)| (why, slots.clone()));
    let uncovered = format_count_with(count, "slot has", "slots have");
    let summary = format!("{uncovered} no working owner now. If a failover is under way, wait for its end.");
    let content = Finding::new(Subject::cluster(), summary).with_map("uncovered", evidence);
    (count > 0).then_some(Reason { code: "slots_uncovered", content })
}

fn slot_conflict(context: &Context<'_>) -> Option<Reason> {
    let slots = &context.view.coverage.conflicting;
    let summary = format!(
        "Split brain: {} two primaries now.",
        format_count_with(slots.len(), "slot has", "slots have")
    );
    let content = Finding::new(Subject::cluster(), summary).with_evidence("slots", slots.clone());
    (!slots.is_empty()).then_some(Reason { code: "split_brain", content })
}
