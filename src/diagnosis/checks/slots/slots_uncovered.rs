//! At least one slot has no live owner: it is unassigned, or its owner was flagged as FAIL by a majority, does not reply and
//! is flagged by a peer, accepts connections without replying for two polls, is loading, or is gone. This does not depend on
//! `cluster_state`, which is `ok` under `cluster-require-full-coverage no` and is the opinion of a single node anyway.
//!
//! An owner that no peer reaches needs no flag after a limited time: see the module `peer_contact` of the view.
//!
//! Each owner has its own finding, since its shard has its own cause and consequences.
//!
//! An owner that is gone does not come back without help, and Redis promotes no replica for it: see the module `owner_gone`.

mod cluster_dissolved;
mod full_coverage;
mod owner_forgotten;
mod owner_gone;
mod remedy;
mod unassigned;

use crate::checks::connections::{connections_refused, find_refusal};
use crate::checks::failover::group_candidates;
use crate::checks::impact::{
    are_other_slots_refused, confirmed_uncovered_slots, measure_impact, slots_failing_with,
};
use crate::checks::membership::{has_dissolved, has_never_had_slots, is_being_created};
use crate::checks::node_states::{
    Restarts, describe_last_work, describe_missing_flags, list_recent_restarts,
};
use crate::checks::prelude::*;
use rce_cluster::model::errors::ErrorCause;
use rce_cluster::model::event_log::restart::RestartSign;
use rce_cluster::model::formats::{capitalize, format_percent};
use rce_cluster::model::impact::Effect;
use rce_cluster::shard::{
    describe_outdated_epoch, failover_candidates, find_heir, find_winner, is_dead_shard,
};

pub static CHECK: Check = check! {
    code: "slots_uncovered",
    severity: Severity::P1,
    hold: seconds(30),
    summary: "Uncovered slots: no live node serves them, and commands on their keys fail.",
    question: Question::OnePrimaryPerSlot,
    evaluate: evaluate,
    explains: &[
        "failover_stalled",
        "commands_refused",
        "node_failed",
        "replicas_missing",
        "failover_not_ready",
        "replica_link_down",
        "replica_orphaned",
        "ghost_nodes",
    ],
    steps.shares_steps_of: Some("slots_flapping"),
    required_replies: RequiredReplies::Majority,
    // A dissolved cluster has no majority that could reply, but its slots certainly have no owner.
    inputs.reports_dissolved_cluster: true,
    inputs.in_paste: Some((Reads::AllSlots, Clearing::Always)),
    inputs.cluster_state: ClusterStateUse::ExplainsFailAndClearedByOk,
    causes.is_explained_by: Some(is_explained_by),
    causes.reports_failed_nodes: true,
    alerting.follows_shard_alias: true,
    metrics: &["slots_uncovered"],
    uncounted_harm: UncountedHarm::AtRisk,
};

/// Whether the `away` nodes explain the finding. A shard that needs a rare repair keeps its own steps.
fn is_explained_by(finding: &Finding, away: &AwayNodes<'_>) -> bool {
    let has_common_steps = match finding.situation {
        situation::REPLICA_HAS_OLD_KEYS | situation::SILENT_REPLICA_MAY_HAVE_THE_KEYS => {
            let mut replicas =
                finding.nodes_with_role(role::SILENT).iter().filter_map(|id| away.view.member(*id));
            replicas.all(|replica| away.view.is_stopped(replica))
        }
        situation::REPLICA_HAS_THE_KEYS
        | situation::OWNER_HAS_THE_KEYS
        | situation::ONLY_A_BACKUP_HAS_THE_KEYS
        | situation::OWNER_IS_CUT_OFF
        | situation::OWNER_DOES_NOT_REPLY => finding.nodes_with_role(role::WINNER).is_empty(),
        _ => false,
    };
    has_common_steps && away.has_role(finding, role::OWNER)
}

/// The clause for a finding if the nodes refuse all commands, and not only those on the uncovered slots.
const ALL_REFUSED: &str = "100 % of commands fail because of cluster-require-full-coverage";

/// The sentence for a finding if the other primaries still serve reads, because of `cluster-allow-reads-when-down`.
const WRITES_REFUSED: &str = "Other shards refuse writes because of cluster-require-full-coverage";

/// Is added to the magnitude of a finding, which is its share of the slots, if the shard has no live node. Such a shard then counts as
/// clearly worse than any shard with a live node.
const DEAD_SHARD_MAGNITUDE: f64 = 1.25;

/// Ends the summary for unassigned slots if the cluster has only one node.
pub const KNOWS_NO_OTHER: &str =
    "The node knows no other node: the cluster was never formed, or the node has forgotten its peers.";

fn evaluate(context: &Context<'_>) -> CheckState {
    if has_dissolved(context) {
        return cluster_dissolved::build_finding(context).into();
    }
    if has_never_had_slots(context) {
        return Unknown("no node has owned slots yet: see cluster_not_formed".to_owned());
    }
    if is_being_created(context) {
        return Unknown("the cluster is being created".to_owned());
    }

    let uncovered = confirmed_uncovered_slots(context).into_iter();
    let findings = uncovered.flat_map(|(reason, slots)| build_findings(context, reason, slots));
    CheckState::from_findings(findings).or_unknown(find_unconfirmed_silence(context))
}

/// Why the coverage is unknown in the first poll: an owner counts as unresponsive only after two polls without a reply.
fn find_unconfirmed_silence(context: &Context<'_>) -> Option<String> {
    if !context.is_first_poll() {
        return None;
    }

    let owner = context.view.owners().find(|owner| may_be_unresponsive(context.view, owner))?;
    Some(format!("{owner} has not replied to the first poll"))
}

fn may_be_unresponsive(view: &ClusterView, owner: &Member) -> bool {
    if owner.is_busy() || owner.error_cause().is_some_and(ErrorCause::is_missing_reply) {
        return true;
    }

    // Without gossip, no peer flags a dead owner, so every error except a failed login counts.
    !view.facts.has_gossip
        && owner.info().is_none()
        && owner.error_cause().is_some_and(|cause| !cause.is_login_failure())
}

/// One finding for each owner of these slots, and one for the slots without an owner.
fn build_findings(context: &Context<'_>, reason: &'static str, mut slots: SlotSet) -> Vec<Finding> {
    let mut findings = Vec::new();
    for owner in rank_owners(context.view) {
        let Some(owned) = owner.slots.intersection(&slots).non_empty() else { continue };
        let finding = match reason {
            // This owner is left to `connections_refused`: it still serves its clients, and only the exporter cannot connect again.
            "owner_unresponsive" | "owner_unreachable"
                if context.pages_for(&connections_refused::CHECK)
                    && find_refusal(context, owner).is_some() =>
            {
                slots = slots.difference(&owned);
                continue;
            }
            "owner_gone" if !context.view.is_pasted && !owner.is_up() => {
                owner_gone::build_finding(context, owner, &owned)
            }
            "unassigned" if owner.is_up() && owner_forgotten::is_forgotten(context, owner) => {
                owner_forgotten::build_finding(context, owner, &owned)
            }
            // The node table of a node that does not reply may still have slots that all others have removed.
            "unassigned" => continue,
            _ => build_finding(context, reason, &owned, owner),
        };
        findings.push(finding);
        slots = slots.difference(&owned);
    }

    if !slots.is_empty() {
        let mut finding = unassigned::build_finding(context, &slots);
        if context.view.members.len() == 1 {
            finding.add_details(KNOWS_NO_OTHER);
        }
        findings.push(finding);
    }
    findings
}

/// Lists the owners that are loading, then the others that reply, and then the rest. If two owners claim a slot, its finding is about
/// the first one. A node that loads serves without help, and one that replies only needs its network back. The start of its rival could
/// cause a split brain.
fn rank_owners(view: &ClusterView) -> Vec<&Member> {
    view.owners().ordered_by_key(|owner| (!owner.is_loading(), !owner.is_up())).collect()
}

/// A finding about uncovered slots, with the parts that all reasons have in common.
fn start_finding(
    context: &Context<'_>,
    reason: &'static str,
    slots: &SlotSet,
    owner: Option<&Member>,
    why: &str,
) -> Finding {
    let count = slots.len();
    let share = slots.share();
    let noun = if count == 1 { "slot" } else { "slots" };
    // If another node has taken the address of the owner, the subject also names the shard, because the label alone is ambiguous.
    let shard = owner.filter(|owner| !owner.owns_label).map(|owner| owner.shard.clone());
    let subject = Subject { shard, ..Subject::slots(slots.clone(), owner) };
    let failing = slots_failing_with(context, slots);

    let headline = match owner.filter(|owner| owner.owns_label && owner.announced_address.is_some()) {
        Some(owner) => format!("{count} {noun} uncovered ({:.1} %), in the shard of {owner}.", share * 100.0),
        None => format!("{count} {noun} uncovered ({:.1} %).", share * 100.0),
    };
    let mut details = format!("{} {}: {why}.", choose_form(count, "Slot", "Slots"), slots.abbreviate());
    if is_all_refused(context, slots) {
        details += &format!(" {ALL_REFUSED}.");
    } else if are_only_writes_refused(context, slots) {
        details += &format!(" {WRITES_REFUSED}.");
    }

    let finding = Finding::new(subject, headline).with_details(details).with_magnitude(share);
    full_coverage::add_roles(context, finding, owner, are_other_slots_refused(context, slots))
        .with_impact(measure_impact(context, Effect::CommandsFail, &failing))
        .with_evidence("reason", reason)
        .with_evidence("slots", slots.clone())
        .with_evidence("count", Count(count.into()))
        .with_evidence("share", Ratio(share))
}

fn build_finding(context: &Context<'_>, reason: &'static str, slots: &SlotSet, owner: &Member) -> Finding {
    let (state, circumstances) = describe_owner(context, reason, owner);
    let replicas = group_candidates(context, owner);
    let candidates = failover_candidates(context.view, owner).filter(|replica| !replica.is_failed);
    let is_loading = reason == "owner_loading";
    // An owner can reply to the exporter while the other nodes cannot reach it.
    let replying = if owner.is_up() && !is_loading { Some(&owner.label) } else { None };
    let mut finding = start_finding(context, reason, slots, Some(owner), state)
        .with_list("replicas_that_could_take_over", candidates)
        .with_list("owners_that_reply", replying)
        .with_optional_evidence("owners_with_a_script", owner.is_busy().then(|| EvidenceValue::list([owner])))
        .with_optional_evidence("keys_held_by", unassigned::list_key_holders(context, slots));

    let effect = if is_all_refused(context, slots) {
        ALL_REFUSED.to_owned()
    } else if are_only_writes_refused(context, slots) {
        format!("Commands on their keys fail. {WRITES_REFUSED}")
    } else if let Some(commands) = finding.impact.and_then(|impact| impact.commands_to_show()) {
        // The present share is that of the whole cluster, which also has the failures on other slots.
        format!("The failing slots had {} of the commands before the fault", format_percent(commands.ratio))
    } else {
        "Commands on their keys fail".to_owned()
    };
    // The headline begins with the owner, because the steps are about that node.
    let share = format_percent(slots.share());
    let is_dead = is_dead_shard(context.view, owner);
    let loss = if is_dead { "is down, and its shard has no live node" } else { state };
    if is_dead {
        finding.magnitude += DEAD_SHARD_MAGNITUDE;
    }
    finding = finding
        .with_headline(format!("{owner} {loss}: {share} of the slots are uncovered."))
        .with_details(circumstances)
        .with_details(format!("{}.", capitalize(&effect)));

    let is_missed = context.view.is_flagged(owner) || context.view.find_signs(owner).is_lost;
    if is_missed && !owner.is_up() && !owner.is_busy() {
        let has_replica = context.view.followers(owner.id).any(Member::is_up);
        finding.title = Some(if has_replica { "Shard without a primary" } else { "Dead shard" });
    }
    let finding = replicas.add_evidence(finding);

    let restarts = find_failed_starts(context, owner);
    // If an owner keeps restarting while it loads, the steps are about the restarts, because waiting does not help.
    if is_loading && let Some(restarts) = &restarts {
        return restarts.explain(context, finding);
    }

    let finding = finding.with_details(describe_last_work(context, owner));
    let finding = remedy::add_remedy(context, reason, owner, &replicas, finding);
    match restarts {
        Some(restarts) => restarts.mention(finding),
        None => finding,
    }
}

/// Finds the failed starts of an owner within the last half hour: its latest restarts in a row that each ended a process which was still
/// loading.
fn find_failed_starts<'a>(context: &Context<'a>, owner: &Member) -> Option<Restarts<'a>> {
    let mut restarts = list_recent_restarts(context, owner.id);
    let failed = restarts.iter().rev().take_while(|it| it.sign == Some(RestartSign::Loading)).count();
    Restarts::new(restarts.split_off(restarts.len() - failed))
}

/// Whether the owners of all covered slots refuse commands because these slots are uncovered.
fn is_all_refused(context: &Context<'_>, uncovered: &SlotSet) -> bool {
    let covered = &context.view.coverage.covered;
    !covered.is_empty() && covered.difference(&slots_failing_with(context, uncovered)).is_empty()
}

fn are_only_writes_refused(context: &Context<'_>, uncovered: &SlotSet) -> bool {
    are_other_slots_refused(context, uncovered) && slots_failing_with(context, uncovered) == *uncovered
}

/// Why an owner does not serve its slots: the words that follow its name, and a sentence with the circumstances.
fn describe_owner(context: &Context<'_>, reason: &str, owner: &Member) -> (&'static str, String) {
    if reason == "owner_loading" {
        return ("is still loading its dataset", String::new());
    }
    if owner.is_busy() {
        return ("runs a script", "It refuses all other commands (BUSY).".to_owned());
    }
    if reason == "owner_unresponsive" {
        return ("accepts connections and does not reply", "No peer flags it.".to_owned());
    }

    let state = if reason == "owner_gone" && !owner.is_up() {
        "has no address in the node tables"
    } else if context.view.is_pasted {
        "is flagged as FAIL"
    } else if owner.is_up() {
        "is cut off from its peers"
    } else if !context.view.facts.has_gossip {
        "has not replied to two polls"
    } else {
        "is down"
    };

    (state, describe_replicas(context, owner, state) + &describe_missing_flags(context.view, owner))
}

/// A sentence about why no replica serves the slots of an owner that is in this state.
fn describe_replicas(context: &Context<'_>, owner: &Member, state: &str) -> String {
    if let Some(heir) = find_heir(context.view, owner) {
        return format!("{heir}, its former replica, has taken over only its other slots.");
    }
    if let Some(winner) = find_winner(context.view, owner).filter(|it| owner.is_up() && !it.is_up()) {
        return format!("{winner}, which has replaced it, does not reply.");
    }

    let replicas = context.view.followers(owner.id).collect_vec();
    let outdated =
        replicas.iter().map(|replica| describe_outdated_epoch(context.view, replica)).collect_vec();
    if let (Some(replica), Some(Some(why))) = (replicas.first(), outdated.first())
        && outdated.iter().all(Option::is_some)
    {
        return format!("Its replica {replica} is not elected ({why}).");
    }

    let is_shard_down =
        !owner.is_up() && replicas.iter().all(|replica| !replica.is_up() && replica.flagged_by > 0);
    match replicas[..] {
        [] if context.view.is_pasted => "The text lists no replica of it.".to_owned(),
        [] => "It has no replica.".to_owned(),
        [replica] if is_shard_down => format!("Its replica {replica} {state}, too."),
        _ if is_shard_down => format!("Each of its {} replicas {state}, too.", replicas.len()),
        _ => "No replica has taken over.".to_owned(),
    }
}
