//! A majority of the other voting primaries that reply flags a node as FAIL, and the node is still in the node tables.
//!
//! Entries without an address (`noaddr`) are left to `ghost_nodes`: some servers keep the flag `fail` on them, others do
//! not. So are nodes that were taken out of the cluster and are still in its node tables: primaries that owned no slots
//! when they last replied, and replicas for which others have joined since. A failed node that replies to this exporter is
//! reported: it is cut off from its peers.

use super::bus_links::describe_bus_difference;
use super::flagged_by::find_flagging_peers;
use crate::checks::data_loss::{find_primary_with_loss, list_losers, needs_protection};
use crate::checks::framework::remembered::last_keys;
use crate::checks::impact::{are_clients_served, is_serving_clients};
use crate::checks::node_states::{describe_last_work, is_blocked_by_its_work};
use crate::checks::prelude::*;
use rce_cluster::model::node_snapshot::ClusterInfo;

/// The situation in which the failed node owns no slots, because it is a replica or was replaced.
const REPLACED_OR_REPLICA: &str = "replaced_or_replica";

/// The situation in which a failed node is listed again after it was forgotten.
const FORGOTTEN_NODE_IS_LISTED_AGAIN: &str = "forgotten_node_is_listed_again";

/// The role of a stopped node that must not start with its files, because it would take slots from a primary.
const DISCARDED: &str = "DISCARDED";

pub(crate) static CHECK: Check = check! {
    code: "node_failed",
    severity: Severity::P2,
    hold: minutes(1),
    summary: "Failed node: a majority flags it as FAIL, and its shard has lost redundancy.",
    question: Question::NodesConnected,
    evaluate: evaluate,
    causes.is_about_own_node: true,
    explains: &["node_unreachable", "replicas_missing", "ghost_nodes"],
    required_replies: RequiredReplies::Majority,
    sources: &[Source::Gossip],
    inputs.in_paste: Some((Reads::Rows, Clearing::Always)),
    causes.is_explained_by: Some(is_explained_by),
    causes.has_own_cause: |finding, cause| cause.steps.ends_split_brain && finding.situation == REPLACED_OR_REPLICA,
    causes.reports_failed_nodes: true,
    alerting.follows_shard_alias: true,
    metrics: &["node_suspected_by", "node_up"],
};

fn is_explained_by(finding: &Finding, away: &AwayNodes<'_>) -> bool {
    let is_plain = !finding.guards_last_copy && finding.situation != FORGOTTEN_NODE_IS_LISTED_AGAIN;
    is_plain && finding.nodes_with_role(role::WORKING).is_empty() && away.has_subject(finding)
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let failed =
        context.view.members.iter().filter(|node| node.is_failed && node.announced_address.is_some());
    let failed = failed.filter(|node| node.is_up() || !context.history.topology.removed.contains(&node.id));
    CheckState::from_findings(failed.map(|member| build_finding(context, member)))
}

fn build_finding(context: &Context<'_>, member: &Member) -> Finding {
    let flagged_by = find_flagging_peers(context, member.id, FailureFlag::Fail);
    let role = member.role.map_or("node", |role| role.as_str());
    let state = if context.view.is_pasted {
        ""
    } else if member.is_loading() {
        " while it is loading its keys"
    } else if member.is_up() {
        ", but it replies to this exporter"
    } else {
        ", and it does not reply"
    };
    let flagging = format_count_with(flagged_by.count, "peer flags", "peers flag");
    let flags = format!("{flagging} it as FAIL{state}");

    let forgotten = list_forgotten_nodes(context);
    let is_forgotten = forgotten.iter().any(|node| node.id == member.id);
    let work = describe_last_work(context, member);
    let (headline, details) = match describe_takeover(context, member) {
        _ if is_forgotten => (
            format!("Failed {role} {member} was forgotten on only some nodes."),
            format!("It is back in the node tables: {flags}."),
        ),
        Some((takeover, service)) => (
            format!("Failed {role} {member}: {takeover}."),
            format!(
                "{service}{work} The shard has one copy less. {flagging} the old primary as FAIL{state}."
            ),
        ),
        None => (format!("Failed {role} {member}: {flags}."), work),
    };

    // If the node owned slots that no other node has taken over, `slots_uncovered` explains this finding.
    let situation = match (member.is_up(), member.slots.is_empty()) {
        (_, true) if member.is_loading() && !needs_protection(context, member) => "node_is_loading",
        (true, _) if !member.is_loading() => "cut_off_from_its_peers",
        (false, true) if is_forgotten => FORGOTTEN_NODE_IS_LISTED_AGAIN,
        (_, true) => REPLACED_OR_REPLICA,
        (_, false) => "owns_slots",
    };

    let mut finding = Finding::new(Subject::node(member), headline)
        .with_details(details)
        .with_details(describe_bus_difference(context, member))
        .with_magnitude(member.slots.share())
        .in_situation(situation)
        .with_nodes(role::WORKING, is_blocked_by_its_work(context, member).then_some(member))
        .with_nodes(role::ABANDONED, was_replaced_by_hand(context.view, member).then_some(member))
        .with_nodes(role::JOINING, [member])
        .with_nodes(role::WINNER, [])
        .with_nodes(DISCARDED, [])
        .with_nodes("FORGOTTEN", forgotten);

    let losers = list_losers(context, member);
    if situation == REPLACED_OR_REPLICA && !losers.is_empty() {
        finding = with_losers(context.view, finding, member, &losers);
    } else if let Some(primary) = find_primary_with_loss(context, member) {
        finding.add_details(match (primary.keys(), member.keys()) {
            (Some(0), _) => {
                format!("Its primary {primary} has no keys, and may have lost them in a restart.")
            }
            (_, Some(_)) => format!(
                "Its primary {primary} has less than half as many keys, and may have lost them in a restart."
            ),
            (_, None) => format!("Its primary {primary} was restarted since, and may have lost keys."),
        });
        finding = finding
            .in_situation("primary_may_have_lost_its_keys")
            .with_nodes(role::PRIMARY, [primary])
            .with_nodes(role::LOST_KEYS, [primary])
            .guarding_last_copy();
    }

    finding
        .with_evidence("role", role)
        .with_evidence("slots", member.slots.clone())
        .with_evidence("failed_for", flagged_by.labels())
        .with_optional_evidence("and_more", flagged_by.unnamed_count())
        .with_optional_evidence("answers", (!context.view.is_pasted).then(|| member.is_up()))
        .with_optional_evidence("error", member.query_error().map(ToString::to_string))
}

/// Selects the steps for a failed node that would take the slots of other primaries. If it has stopped, it is replaced, because it may
/// come back empty. If it may still run, these primaries are saved before it returns.
fn with_losers(view: &ClusterView, finding: Finding, winner: &Member, losers: &[&Member]) -> Finding {
    let names = losers.iter().join(", ");
    let role_of_winner = if view.is_stopped(winner) { DISCARDED } else { role::WINNER };
    let finding = finding
        .with_details(format!("In its last reply, it claimed the slots of {names} with a higher epoch."))
        .with_nodes(role::JOINING, [])
        .with_nodes(role_of_winner, [winner])
        .with_nodes(role::LOSER, losers.iter().copied());

    // While no loser replies, the steps for that outage come first.
    if losers.iter().any(|loser| loser.is_up()) { finding.guarding_last_copy() } else { finding }
}

/// Whether an operator has probably replaced a failed primary by force. The signs are a CLUSTER BUMPEPOCH if it has no successor, or a
/// forced CLUSTER FAILOVER of its successor while the primary may still run.
fn was_replaced_by_hand(view: &ClusterView, node: &Member) -> bool {
    if view.is_pasted || node.is_up() || !node.is_primary() || node.owns_slots() || node.config_epoch == 0 {
        return false;
    }
    match view.find_successor(node) {
        None => view.owners().any(|owner| owner.count_calls(&["cluster|bumpepoch"]) > 0),
        Some(successor) => {
            let handovers = successor.cluster_info().map_or(0, ClusterInfo::count_handover_requests);
            !view.is_stopped(node) && successor.count_calls(&["cluster|failover"]) > handovers
        }
    }
}

/// The failed nodes without slots that are listed again after `CLUSTER FORGET`, although their servers do not reply.
fn list_forgotten_nodes<'a>(context: &Context<'a>) -> Vec<&'a Member> {
    let returned =
        context.history.returned_at.iter().filter_map(|(id, at)| Some((context.view.member(*id)?, *at)));
    let mut nodes = Vec::new();
    for (node, at) in returned {
        let since_return = context.view.polled_at.seconds_since(at);
        let has_replied = matches!(last_keys(context, node.id), Seen { age, .. } if age <= since_return);
        if !node.is_up() && !has_replied && node.slots.is_empty() {
            nodes.push(node);
        }
    }
    nodes.order_by_key(|node| &node.label);
    nodes
}

/// Which node serves the slots of a failed primary now, and what that means for clients.
/// `None` if it still owns slots, or nothing shows a failover.
fn describe_takeover(context: &Context<'_>, failed: &Member) -> Option<(String, &'static str)> {
    let successor = context.view.find_successor(failed)?;
    let served = if context.history.data_losses.contains_key(&successor.id) {
        "The new primary lacks most of its keys."
    } else if are_clients_served(context) {
        "Clients are served."
    } else if is_serving_clients(context, successor) {
        "The new primary serves its slots."
    } else {
        ""
    };

    let takeover = if successor.shard == failed.shard {
        format!("its replica {successor} has taken over")
    } else {
        format!("a replica has taken over, probably {successor}")
    };

    Some((takeover, served))
}
