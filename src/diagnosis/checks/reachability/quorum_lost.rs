//! Fewer voting primaries than a majority are alive and reach each other. A failover needs the votes of a majority, so none
//! can happen, and the next failed primary has no successor.
//!
//! Which nodes reach each other is taken from their node tables. A voter that does not reply to this exporter counts if a
//! voter of the group sees it alive: then only the exporter's network is at fault. A lost quorum is reported even if only a
//! minority replies, since a minority is all that is left. The check is clear only if a majority replied. It is unknown while
//! the voters only have an old address of each other: `address_lost` reports that, with the way back.

use super::bus_links::find_unannounced_bus_port;
use crate::checks::addresses::find_outdated_addresses;
use crate::checks::data_loss::{Recovery, choose_recovery, with_rivals};
use crate::checks::impact::{describe_dead_shards, describe_refusing_primaries};
use crate::checks::prelude::*;
use rce_cluster::shard::{Presence, Votes, find_root};

/// The role of the voting primaries that are down while the quorum is lost.
const DOWN: &str = "DOWN";

pub static CHECK: Check = check! {
    code: "quorum_lost",
    severity: Severity::P1,
    hold: seconds(15),
    summary: "Quorum lost: too few voting primaries reach each other, so no failover can happen.",
    question: Question::SurvivesNextFailure,
    evaluate: evaluate,
    explains: &["failover_stalled", "view_incomplete", "partitioned", "commands_refused", "node_unreachable"],
    required_replies: RequiredReplies::Nothing,
    sources: &[Source::Gossip],
    causes.is_cluster_wide: true,
    steps.restores_votes: true,
    inputs.in_paste: Some((Reads::AllSlots, Clearing::Always)),
    inputs.cluster_state: ClusterStateUse::ExplainsFailAndClearedByOk,
    causes.is_explained_by: Some(is_explained_by),
    metrics: &["voting_primaries_reachable", "quorum_size"],
};

/// Whether the `away` nodes explain the lost quorum. If so, the steps of this finding become the steps of their group. In a split
/// brain, a finding with primaries that are down or have a wrong bus port stays separate, because its steps do not protect the keys of
/// the losing primaries.
fn is_explained_by(finding: &Finding, away: &AwayNodes<'_>) -> bool {
    let is_split = !away.view.coverage.conflicting.is_empty();
    let needs_own_steps = [DOWN, role::WRONG].iter().any(|role| !finding.nodes_with_role(role).is_empty());
    !(is_split && needs_own_steps) && (away.has_role(finding, DOWN) || away.has_role(finding, role::CUTOFF))
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let view = context.view;
    let voters = view.voting_primaries().count();
    if view.partitions.is_empty() {
        return Unknown("no node reported which peers it reaches".to_owned());
    }
    if voters == 0 {
        return Unknown("no primary owns slots, so there are no voters".to_owned());
    }

    let reachable = Votes::from_best_side(view);
    let mut moved = find_outdated_addresses(context);
    moved.retain(|node| view.is_voting_primary(node.member.id));
    let missing = moved.iter().filter(|node| !reachable.contains(node.member.id)).count();
    if (1..=missing).contains(&reachable.count_missing()) {
        let primaries = format_count_with(
            moved.len(),
            "live voting primary has a new address",
            "live voting primaries have new addresses",
        );
        return Unknown(format!("{primaries}: see address_lost"));
    }

    let lost = (!reachable.has_quorum()).then(|| build_finding(context, &reachable, voters));
    context.clear_only_with_majority(lost)
}

fn describe_state(view: &ClusterView, voter: &Member) -> String {
    let words = if view.is_pasted {
        ""
    } else if voter.is_up() {
        "answers, "
    } else {
        "does not answer, "
    };
    format!("{words}suspected by {}", format_count(voter.flagged_by, "peer"))
}

fn build_finding(context: &Context<'_>, reachable: &Votes, voters: usize) -> Finding {
    let quorum = reachable.count_needed();
    let all = context.view.voting_members().ordered_by_key(|voter| &voter.label);
    let (present, missing): (Vec<_>, Vec<_>) = all.partition(|voter| reachable.contains(voter.id));

    let primaries = format_count_with(voters, "voting primary", "voting primaries");
    let verb = choose_form(reachable.count(), "is", "are");
    let votes = format!("{} of {primaries} {verb} reachable, so no failover can happen", reachable.count());
    let finding = match describe_dead_shards(context.view, context.view.owners()) {
        Some(dead) => Finding::new(Subject::cluster(), format!("{}, and the quorum is lost.", dead.loss))
            .with_details(format!("{}. Only {votes}.", dead.nodes)),
        None => Finding::new(Subject::cluster(), format!("Quorum lost: only {votes}.")),
    };
    let refusal = describe_refusing_primaries(context).map(|sentence| sentence + ".");
    let details =
        format!("A failover needs {}. Missing: {}.", format_count(quorum, "vote"), missing.iter().join(", "));

    // The missing primaries that reply are cut off: they run, but the others cannot reach them.
    let (cut_off, down): (Vec<&Member>, Vec<&Member>) = missing.iter().partition(|member| member.is_up());
    let mut wrong = Vec::new();
    let mut ports = Vec::new();
    for member in &context.view.members {
        if let Some(port) = find_unannounced_bus_port(context, member, true) {
            wrong.push(member);
            ports.push(port.to_string());
        }
    }

    // With as many votes on both sides, the side that counts as reachable may be the one that is cut off.
    let isolated = context.view.voting_members().filter(|voter| {
        cut_off.iter().any(|it| it.id == voter.id) || context.view.find_presence(voter) == Presence::CutOff
    });
    let finding = finding
        .with_details(refusal.unwrap_or_default())
        .with_details(details)
        .with_evidence("voters", Count(voters as u64))
        .with_evidence("quorum", Count(quorum as u64))
        .with_list("present", present)
        .with_map("missing", missing.iter().map(|voter| (voter, describe_state(context.view, voter))))
        .with_list("missing_that_reply", &cut_off)
        .with_nodes(role::CUTOFF, isolated.ordered_by_key(|voter| &voter.label))
        .with_nodes(role::WRONG, wrong)
        .with_words("LISTENING_PORT", ports);
    add_recovery(context, finding, &down)
}

/// Adds the roles for the steps that bring back the primaries that are `down`. A silent primary may still run, so it is resumed. A
/// stopped one is started, or replaced by a replica.
fn add_recovery(context: &Context<'_>, finding: Finding, down: &[&Member]) -> Finding {
    let (stopped, silent): (Vec<&Member>, Vec<&Member>) =
        down.iter().partition(|primary| context.view.find_presence(primary) == Presence::Stopped);

    let mut to_start = Vec::new();
    let mut to_promote = Vec::new();
    let mut to_bring_back = Vec::new();
    let mut postponed = Vec::new();
    for primary in stopped {
        match choose_recovery(context, primary) {
            Recovery::Promote(replica) => to_promote.push(replica),
            // Another server has the address of the primary, so its files are probably gone.
            _ if !primary.has_its_address() => {}
            Recovery::BringBack { replicas, chosen } => {
                to_bring_back.extend(replicas.first().copied());
                if chosen.is_none() {
                    postponed.push(primary);
                }
            }
            Recovery::Start => to_start.push(primary),
        }
    }

    let replaced = to_promote.iter().filter_map(|replica| find_root(context.view, replica));
    with_rivals(context, finding, down)
        .with_nodes(role::POSTPONED, postponed)
        .with_nodes(DOWN, down.iter().copied())
        .with_nodes("UNRESPONSIVE", silent)
        .with_nodes("MISSING", to_start)
        .with_nodes("REPLACED", replaced.filter(|primary| primary.has_its_address()))
        .with_nodes(role::REPLICA, to_promote)
        .with_nodes(role::SILENT, to_bring_back)
}
