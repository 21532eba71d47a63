//! A primary with slots has too few connected replicas: fewer than `expect.replicas_per_primary` or, without that setting,
//! none although the cluster has replicas. A cluster without any replica is clear, since that is by design. An entry without
//! an address can be years old: such entries alone show that replicas are wanted only if most primaries have one. A shard whose
//! replicas have failed goes on missing one after they were forgotten.
//!
//! Counted are the nodes that follow the primary by id: if they reply, those with their link up; otherwise those that no
//! peer flags, if the primary reports enough replicas online. `connected_slaves` alone would count a replica twice that syncs on two
//! channels, and replicas that no node table contains.
//!
//! If the primary has failed or does not reply, the lost links are only a consequence: `slots_uncovered`,
//! `node_failed` and `node_unreachable` report the primary.

use crate::checks::framework::remembered::find_unstable_link;
use crate::checks::node_states::list_protected_nodes;
use crate::checks::prelude::*;
use rce_cluster::model::address::Target;
use rce_cluster::model::errors::ErrorCause;
use rce_cluster::shard::{is_missed_by_primary, list_complete_replicas};

/// The situation in which a server that could become the missing replica is in no cluster.
const SERVER_IN_NO_CLUSTER: &str = "server_in_no_cluster";

/// The situation in which no known server could become the missing replica.
const NO_REPLICA: &str = "no_replica";

pub static CHECK: Check = check! {
    code: "replicas_missing",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "Replicas missing: if the primary fails, its slots may go down and data may be lost.",
    question: Question::SurvivesNextFailure,
    evaluate: evaluate,
    explains: &["failover_not_ready"],
    required_replies: RequiredReplies::Majority,
    inputs.in_paste: Some((Reads::AllRows, Clearing::Always)),
    causes.is_explained_by: Some(is_explained_by),
    causes.symptom: Symptom::Replication,
    limits: &["expect"],
    metrics: &["node_connected_replicas"],
};

/// Whether the `away` nodes include the missing replica. That can be a replaced primary, which counts as a shard of its own on
/// servers without shard ids.
fn is_explained_by(finding: &Finding, away: &AwayNodes<'_>) -> bool {
    let Some(primary) = finding.list_members(away.view).next() else { return false };
    let is_predecessor = |node: &Member| {
        node.is_primary()
            && (!node.slots.is_disjoint(&primary.slots)
                || (!node.owns_slots()
                    && primary.was_promoted()
                    && away.view.find_successor(node).is_none_or(|owner| owner.shard != node.shard)
                    && !away.view.owners().any(|owner| owner.shard == node.shard)))
    };
    finding.situation != SERVER_IN_NO_CLUSTER
        && (away.list().any(|node| node.shard == primary.shard) || away.list().any(is_predecessor))
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let wanted = context.expect.replicas_per_primary.unwrap_or_else(|| has_replicas(context.view).into());
    let owners = context.view.owners().filter(|member| context.view.is_running(member) && !member.is_failed);
    if wanted == 0 && context.expect.replicas_per_primary.is_none() {
        return CheckState::from_findings(owners.filter_map(|owner| find_forgotten_replicas(context, owner)));
    }

    CheckState::from_findings(owners.filter_map(|owner| evaluate_primary(context, owner, wanted as usize)))
}

/// The finding for a primary whose replicas have failed, in a cluster whose node tables no longer show that it has replicas.
fn find_forgotten_replicas(context: &Context<'_>, primary: &Member) -> Option<Finding> {
    if !context.history.with_failed_replicas.contains(&primary.id) {
        return None;
    }

    let mut finding = evaluate_primary(context, primary, 1)?.with_evidence("had_replicas", true);
    if finding.situation != NO_REPLICA {
        return Some(finding);
    }

    if context.view.followers(primary.id).next().is_none() {
        finding.add_details("The other nodes of its shard have failed, and were removed from the cluster.");
    }
    Some(finding.in_situation("replicas_were_forgotten"))
}

/// Whether the cluster is meant to have replicas.
fn has_replicas(view: &ClusterView) -> bool {
    let mut replicas = view.members.iter().filter(|member| !member.is_primary() && member.primary.is_some());
    let with_entry = view.owners().filter(|owner| !view.followers(owner.id).all(Member::is_primary));
    replicas.any(|replica| replica.announced_address.is_some())
        || with_entry.count() * 2 > view.owners().count()
}

fn evaluate_primary(context: &Context<'_>, primary: &Member, wanted: usize) -> Option<Finding> {
    let followers = context.view.followers(primary.id).filter(|member| !member.is_primary());
    let (connected, lost): (Vec<&Member>, Vec<&Member>) =
        followers.partition(|member| is_connected(context, member));
    if connected.len() >= wanted {
        return None;
    }

    let headline = format!(
        "{} connected to primary {primary}, expected {}{wanted}.",
        format_count(connected.len(), "replica"),
        if context.expect.replicas_per_primary.is_none() { "at least " } else { "" }
    );
    let states: Vec<String> =
        lost.iter().map(|member| format!("{member} {}", describe_state(context, member))).collect();
    let mut details = if states.is_empty() { String::new() } else { format!("{}.", states.join(", ")) };

    let alone = context.view.non_members.iter().filter(|node| node.is_alone);
    let alone = alone.map(|node| &node.target).collect_vec();
    if !alone.is_empty() {
        details.push_str(&format!(" In no cluster: {}.", alone.iter().join(", ")));
    }

    let lost_states = lost.iter().map(|member| (member, describe_state(context, member)));
    let finding = Finding::new(Subject::node(primary), headline)
        .with_details(details)
        .with_magnitude((wanted - connected.len()) as f64)
        .with_evidence("connected", Count(connected.len() as u64))
        .with_evidence("wanted", Count(wanted as u64))
        .with_list("replicas", &connected)
        .with_map("missing", lost_states)
        .with_optional_evidence("in_no_cluster", (!alone.is_empty()).then(|| EvidenceValue::list(&alone)))
        .with_evidence("slots", primary.slots.clone());
    let finding = add_steps(context, finding, primary, &lost, alone.first().copied(), wanted);

    // The end of a split brain makes the loser a replica of the winner. A new replica of the loser would copy the wrong keys.
    if primary.slots.is_subset(&context.view.coverage.conflicting) {
        return Some(finding.with_repair_by("split_brain", Some(primary)));
    }
    Some(finding)
}

/// Selects the steps that give a primary a replica in the quickest way. In order of preference: add a server that is in no cluster,
/// repair or start a lost replica, or move a spare replica from another shard.
fn add_steps(
    context: &Context<'_>,
    finding: Finding,
    primary: &Member,
    lost: &[&Member],
    server: Option<&Target>,
    wanted: usize,
) -> Finding {
    if let Some(server @ Target::Tcp(_)) = server {
        return finding.with_servers("SERVER", vec![server.clone()]).in_situation(SERVER_IN_NO_CLUSTER);
    }
    if let Some(replica) = lost.iter().find(|member| member.is_up() || member.is_loading()) {
        return finding.with_nodes(role::REPLICA, [*replica]).in_situation("replica_has_no_link");
    }

    let is_unflagged = |node: &&&Member| node.flagged_by == 0 && node.announced_address.is_some();
    if context.view.facts.has_gossip
        && let Some(replica) = lost.iter().find(is_unflagged)
    {
        // Until peers flag a replica that has stopped, the steps for its missing reply come first.
        let caused_by = (!has_refused_login(replica)).then_some("node_unreachable");
        return Finding { caused_by, ..finding }
            .with_nodes(role::REPLICA, [*replica])
            .in_situation("replica_is_not_online");
    }

    // A failed primary that this one replaced counts as a stopped replica, although it follows nobody until it returns. So does a
    // failed primary for which this one may hold back full syncs.
    let protected = list_protected_nodes(context, primary);
    let replaced = context.view.members.iter().filter(|member| {
        let is_missing = member.is_failed && !context.history.topology.removed.contains(&member.id);
        let is_replaced = context.view.find_successor(member).is_some_and(|it| it.id == primary.id);
        let is_protected = member.is_primary() && protected.iter().any(|it| it.id == member.id);
        is_missing && (is_replaced || is_protected)
    });
    let stopped =
        lost.iter().copied().chain(replaced).filter(|it| it.announced_address.is_some()).collect_vec();
    if let Some(first) = stopped.first().copied() {
        // If all these nodes have failed, the steps are left to `node_failed`, so that nobody follows two procedures for one node.
        let are_all_failed = stopped.iter().all(|node| node.is_failed);
        let finding =
            if are_all_failed { finding.with_repair_by("node_failed", Some(first)) } else { finding };
        return finding.with_nodes(role::REPLICA, stopped).in_situation("replica_does_not_run");
    }

    match find_spare_replica(context, wanted) {
        Some(replica) => finding.with_nodes(role::REPLICA, [replica]).in_situation("spare_replica"),
        None => finding.in_situation(NO_REPLICA),
    }
}

/// A connected replica of a primary that has more than it needs.
fn find_spare_replica<'a>(context: &Context<'a>, wanted: usize) -> Option<&'a Member> {
    let view = context.view;
    let spare = context.cache.spare_replica.get_or_init(|| {
        view.primaries().find_map(|primary| Some(list_complete_replicas(view, primary).nth(wanted)?.id))
    });
    view.member((*spare)?)
}

fn is_connected(context: &Context<'_>, member: &Member) -> bool {
    let is_alive = member.is_up() || (context.view.facts.has_gossip && member.flagged_by == 0);
    match member.link() {
        Some(link) => link.up && find_unstable_link(context, member.id).is_none(),
        None => {
            member.announced_address.is_some()
                && !member.is_failed
                && is_alive
                && !member.is_loading()
                && !is_missed_by_primary(context.view, member)
        }
    }
}

fn has_refused_login(member: &Member) -> bool {
    member.error_cause().is_some_and(ErrorCause::is_login_failure)
}

fn describe_state(context: &Context<'_>, member: &Member) -> &'static str {
    match member.link() {
        _ if member.is_loading() => "is loading its keys",
        Some(_) if find_unstable_link(context, member.id).is_some() => "has an unstable link to it",
        Some(_) => "has no link to it",
        None if member.is_failed => "is failed",
        None if member.announced_address.is_none() => "has no address",
        None if has_refused_login(member) => "is not online there, and refuses the login of the exporter",
        None if member.flagged_by == 0 => "does not answer",
        None => "does not answer and is suspected",
    }
}
