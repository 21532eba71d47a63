//! Two nodes claim the same slot as primaries, in two polls in a row: a restarted old primary claims its slots for some
//! milliseconds, and that must not page. A single poll (the first one, or that of the command `check`) cannot be compared
//! with an earlier one: its claims are reported, and the evidence shows that they were seen once.
//!
//! No single node table can show this, since it has one owner per slot. The claims are taken from the `myself` lines of
//! different nodes. They count even if only a minority replies; the check is clear only if a majority replied.
//!
//! Two servers with the same node id count, too: see `duplicate_ids`.

use crate::checks::framework::remembered::measure_own_writes;
use crate::checks::impact::{Claimants, measure_impact};
use crate::checks::membership::find_duplicates;
use crate::checks::prelude::*;
use rce_cluster::model::impact::Effect;
use rce_cluster::shard::{KeyShortage, Votes, find_key_shortage, find_winner};

pub static CHECK: Check = check! {
    code: "split_brain",
    severity: Severity::P1,
    hold: seconds(10),
    summary: "Split brain: two primaries claim the same slots, and the writes to one will be lost.",
    question: Question::OnePrimaryPerSlot,
    evaluate: evaluate,
    explains: &[
        "partitioned",
        "slot_maps_disagree",
        "node_suspected",
        "node_failed",
        "membership_disagrees",
    ],
    required_replies: RequiredReplies::Nothing,
    steps.ends_split_brain: true,
    inputs.in_paste: Some((Reads::Rows, Clearing::WithAllTables)),
    inputs.cluster_state: ClusterStateUse::ExplainsFail,
    causes.is_explained_by: Some(is_explained_by),
    causes.reports_failed_nodes: true,
    limits: &["split_brain_polls"],
    metrics: &["slots_contested"],
    uncounted_harm: UncountedHarm::AtRisk,
};

fn is_explained_by(finding: &Finding, away: &AwayNodes<'_>) -> bool {
    away.has_role(finding, role::LOSER) || away.has_role(finding, role::WINNER)
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let members = &context.view.members;
    if !members.iter().any(|member| member.claimed_slots().is_some()) {
        return Unknown("no primary reported its slots".to_owned());
    }

    let confirmed = context.history.slot_conflicts.lasting_for(context.limits.split_brain_polls as usize);
    let findings = confirmed.filter_map(|((one, other), slots, polls)| {
        let pair = (context.view.member(one)?, context.view.member(other)?);
        Some(build_finding(context, pair, &slots, polls))
    });
    let has_conflict = !context.history.slot_conflicts.pairs.is_empty();
    context.clear_only_with_majority(findings.chain(find_duplicates(context, true))).or_unknown(
        has_conflict.then_some("two primaries claim the same slots, and further polls must confirm it"),
    )
}

fn build_finding(context: &Context<'_>, pair: (&Member, &Member), slots: &SlotSet, polls: usize) -> Finding {
    let Claimants { winner, loser } = Claimants::from_pair(pair);
    let lost = measure_own_writes(context, loser, winner);
    let loser_keys = loser.keys();
    let loss = if winner.keys() == Some(0) && loser_keys.is_some_and(|keys| keys > 0) {
        "all of its keys, because the other primary has none".to_owned()
    } else if let Some(lost) = lost {
        format!("{} of writes", format_bytes(lost))
    } else {
        "its writes since the split".to_owned()
    };

    // A node that came back without its data has nothing to save, but its files may contain the only copy.
    let is_empty = loser_keys == Some(0);
    let takes_writes = is_writable(loser);
    let first_action =
        if is_empty { "copy its files to a safe place. It has no keys in memory" } else { "save its keys" };
    let noun = if slots.len() == 1 { "slot has" } else { "slots have" };
    let headline = format!("Split brain: {} {noun} two primaries, {winner} and {loser}.", slots.len());
    // This finding reports the refused commands in place of `commands_refused`.
    let refusal =
        if takes_writes == Some(false) { format!(" {loser} refuses commands.") } else { String::new() };
    let details = format!(
        "When the network heals, {loser} loses {loss}. Before that, {first_action}.{refusal} The two primaries claim {} \
         {}, with epochs {} and {}.",
        choose_form(slots.len(), "slot", "slots"),
        slots.abbreviate(),
        winner.config_epoch,
        loser.config_epoch
    );

    // The subject names the loser's shard, because without shard ids the promoted replica counts as a shard of its own.
    let subject =
        Subject { shard: Some(loser.shard.clone()), ..Subject::slots(slots.clone(), [winner, loser]) };
    let finding = Finding::new(subject, headline)
        .with_details(details)
        .with_magnitude(slots.share())
        .with_impact(measure_impact(context, Effect::TwoPrimaries, slots))
        .with_evidence("slots", slots.clone())
        .with_evidence("seen_in_polls_at_least", Count(polls as u64))
        .with_evidence("winner", &winner.label)
        .with_evidence("loser", &loser.label)
        .with_optional_evidence("bytes_lost", lost.map(Bytes))
        .with_optional_evidence("loser_keys", loser_keys.map(Count))
        .with_optional_evidence("loser_takes_writes", takes_writes)
        .with_map("claimants", [winner, loser].map(|node| (node, describe_claimant(context, node))));

    let is_demoted = is_demoted(context, loser);
    // The loser may have been restarted without its keys, so its files are copied, too.
    let is_emptied = find_key_shortage(loser, winner) == Some(KeyShortage::Emptied);
    // With equal epochs, the ids decide which claimant takes a higher epoch, so both are endangered.
    let endangered: &[&Member] =
        if winner.config_epoch == loser.config_epoch { &[loser, winner] } else { &[loser] };
    // Among three claimants, the winner of this pair can lose, too.
    let last_winner = find_winner(context.view, winner).unwrap_or(winner);
    let has_unassigned_slots = !context.view.coverage.unassigned.is_empty();

    finding
        .in_situation(if is_empty { "losing_side_has_no_keys" } else { "losing_side_has_keys" })
        .with_nodes(role::LOSER, [loser])
        .with_nodes(role::HOLDING, is_demoted.then_some(last_winner))
        .with_nodes(role::ENDANGERED, endangered.iter().copied())
        .with_nodes(role::DEMOTED, is_demoted.then_some(loser))
        .with_nodes("UNREADABLE", (is_demoted && has_unassigned_slots).then_some(loser))
        .with_nodes("KEEPING", (!is_demoted).then_some(loser))
        .with_nodes(role::LOST_KEYS, (is_demoted && is_emptied).then_some(loser))
        .with_nodes(role::WINNER, [winner])
        .guarding_last_copy()
}

/// Whether a loser becomes a replica, which it does only if it loses all its slots.
fn is_demoted(context: &Context<'_>, loser: &Member) -> bool {
    loser.slots.difference(&context.view.coverage.conflicting).is_empty()
}

/// Whether clients can write to a claimant; `None` if it does not reply.
fn is_writable(member: &Member) -> Option<bool> {
    Some(member.cluster_info()?.state_ok)
}

fn describe_claimant(context: &Context<'_>, member: &Member) -> EvidenceValue {
    let snapshot = member.snapshot.as_deref();
    let saved = snapshot.and_then(NodeSnapshot::last_saved_at);
    let facts = [
        ("epoch", Some(Count(member.config_epoch))),
        ("on_quorum_side", Some(is_on_quorum_side(context, member).into())),
        ("writable", is_writable(member).map(EvidenceValue::Flag)),
        ("offset", member.replication().and_then(|replication| replication.offset).map(Count)),
        ("last_save", saved.map(|saved| EvidenceValue::Time(saved.as_seconds()))),
        ("uptime", snapshot.and_then(NodeSnapshot::uptime_seconds).map(|uptime| Seconds(uptime as f64))),
    ];
    EvidenceValue::map(facts.into_iter().filter_map(|(name, value)| Some((name, value?))))
}

/// Whether the group of nodes that the member reaches has a majority of the votes.
fn is_on_quorum_side(context: &Context<'_>, member: &Member) -> bool {
    let view = context.view;
    let Some(index) = view.index_of(member.id) else { return false };
    let has_quorum = context.cache.sides_with_quorum.get_or_init(|| {
        view.partitions
            .iter()
            .map(|side| Votes::from_nodes(view, view.members_at(side)).has_quorum())
            .collect()
    });
    view.partitions
        .iter()
        .zip(has_quorum)
        .any(|(side, has_quorum)| *has_quorum && side.binary_search(&index).is_ok())
}
