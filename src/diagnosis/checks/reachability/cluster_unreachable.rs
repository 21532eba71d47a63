//! No node replied in the last poll: connections failed or timed out, or all nodes are loading their datasets. The exporter
//! keeps what it knew about the cluster, and every result about it is unknown.
//!
//! Nodes that reply but form no cluster are reported by `cluster_not_formed`. A node that replies to some commands and
//! refuses others (ACL, renamed command, no cluster mode, output buffer) is reachable: `view_incomplete` reports it and does not page. So
//! are nodes that reject the exporter's login or whose certificate it does not trust, and seeds where something else replies.
//! None of this counts if most nodes do not reply at all: then the cluster is down for its clients, too.

use super::query_errors::{has_wrong_seeds, is_locked_out, list_query_errors};
use crate::checks::Note;
use crate::checks::prelude::*;
use rce_cluster::model::address::Target;
use rce_cluster::model::errors::{ErrorCause, QueryError};
use rce_cluster::model::finding::situation::NO_SEED_REPLIES;
use rce_cluster::model::formats::join_first;

/// How many addresses a finding names, and its steps test.
const MAX_SERVERS: usize = 3;

pub static CHECK: Check = check! {
    code: "cluster_unreachable",
    severity: Severity::P1,
    hold: minutes(1),
    summary: "Cluster unreachable: no node replies to the exporter, and clients may be cut off, too.",
    question: Question::ApplicationsServed,
    evaluate: evaluate,
    explains: &["view_incomplete", "node_unreachable", "quorum_lost", "slots_uncovered", "seeds_disagree"],
    required_replies: RequiredReplies::Nothing,
    causes.is_cluster_wide: true,
    alerting.needs_all_exporters: true,
    metrics: &["up", "node_ask_error"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    if context.view.has_only_single_nodes() {
        return Clear;
    }

    if context.view.snapshots().any(shows_cluster) || is_locked_out(context) || has_wrong_seeds(context) {
        return Clear;
    }

    let partial_replies = count_partial_replies(context);
    let silent = count_silent_nodes(context.view);
    let are_most_silent = silent * 2 > context.view.members.len();
    if partial_replies > 0 && !are_most_silent {
        return Clear;
    }
    if !are_most_silent && let Some(reason) = context.view.find_lack_of_files() {
        return Unknown(reason);
    }

    let errors = list_query_errors(context).collect_vec();
    let replaced = context.view.members.iter().filter(|member| member.replaced_by.is_some());
    let known = errors.len() + replaced.clone().count();
    let renamed = replaced.filter(|member| is_replaced_by_single_node(context.view, member)).collect_vec();
    let finding = Finding::default()
        .with_list("error_kinds", errors.iter().map(|(_, error, _)| error.kind()).ordered().dedup())
        .with_map("errors", errors.iter().map(|(node, error, _)| (node, error.to_string())))
        .with_map("new_ids", renamed.iter().filter_map(|node| Some((node, node.replaced_by?.to_string()))));

    if !renamed.is_empty() && renamed.len() * 2 >= known {
        let nodes = format_count(known, "known node");
        let (headline, details) = match renamed.len() {
            1 => (
                format!("Cluster gone: at the address of 1 of {nodes}, a node with a new id replies."),
                "It knows no other node. It has lost its nodes.conf.",
            ),
            count => (
                format!("Cluster gone: at the addresses of {count} of {nodes}, nodes with new ids reply."),
                "They do not know each other. They have lost their nodes.conf.",
            ),
        };
        return add_former_slots(finding.with_headline(headline).with_details(details), &renamed).into();
    }

    // The cause that most nodes have.
    let by_situation = group_by(&errors, |(_, error, _)| find_situation(error));
    let most_common = errors.iter().max_by_key(|(_, error, _)| by_situation[find_situation(error)].len());
    let error = most_common.map(|(_, error, _)| *error);
    let situation = match error.map_or(situation::NO_CONNECTION, find_situation) {
        situation::NO_CONNECTION if context.view.members.is_empty() => NO_SEED_REPLIES,
        situation => situation,
    };

    let reason = match error {
        Some(error) if situation != situation::NO_CONNECTION => {
            format!("Error: {}.", error.to_string().trim_end_matches('.'))
        }
        _ => String::new(),
    };
    let cause =
        if situation == NO_SEED_REPLIES { " Host or port is wrong, or the servers are down." } else { "" };
    let seeds = list_given_seeds(context.view);
    let silence = match (&seeds[..], known) {
        _ if partial_replies > 0 => format!("{silent} of {known} known nodes do not reply"),
        ([seed], _) => format!("no node replies at {seed}"),
        ([_, _, ..], _) => format!("none of {} seeds replies", seeds.len()),
        ([], 1) => "the only known node does not reply".to_owned(),
        ([], _) => format!("none of {known} known nodes replies"),
    };
    let addresses = if seeds.len() > 1 {
        format!("They are {}.", join_first(&seeds, MAX_SERVERS))
    } else {
        String::new()
    };

    let members = context.view.members.iter().filter_map(|member| member.target.as_ref());
    let finding = finding
        .with_headline(format!("Cluster unreachable: {silence}."))
        .with_details(addresses)
        .with_details(reason)
        .with_details(cause)
        .in_situation(situation)
        .with_optional_evidence("advice", most_common.and_then(|(.., cause)| cause.advice()))
        .with_servers("SERVER", members.chain(seeds).take(MAX_SERVERS).cloned().collect());
    finding.into()
}

/// Lists the seeds as the user configured them, if seeds have failed. A capture has no configuration, so their addresses are used then.
fn list_given_seeds(view: &ClusterView) -> Vec<&Target> {
    if view.failed_seeds.is_empty() || view.operator.seeds.is_empty() {
        return view.failed_seeds.iter().map(|seed| &seed.target).collect();
    }
    view.operator.seeds.iter().collect()
}

/// Whether the new node that replies at the address of a member knows no other node. If it knows others, it belongs to another cluster
/// that has got the address.
fn is_replaced_by_single_node(view: &ClusterView, member: &Member) -> bool {
    view.non_members.iter().any(|node| Some(node.id) == member.replaced_by && node.node_count == 1)
}

/// The situation of a cluster whose nodes cannot be queried because of this error.
fn find_situation(error: &QueryError) -> &'static str {
    match error {
        QueryError::Loading(_) => "loading",
        QueryError::Tls(_) => "certificate_rejected",
        QueryError::Rejected(_) => "connections_rejected",
        QueryError::Resolve { .. }
        | QueryError::Unsupported(_)
        | QueryError::Protocol(_)
        | QueryError::TooLarge { .. }
        | QueryError::TooManyNodes { .. } => "wrong_seeds",
        _ => situation::NO_CONNECTION,
    }
}

/// Adds the servers and slots for the steps that give the former primaries their slots back. `members` are the nodes with new ids.
fn add_former_slots(finding: Finding, members: &[&Member]) -> Finding {
    let mut targets = Vec::new();
    let mut slots = Vec::new();
    for member in members.iter().filter(|member| !member.slots.is_empty()) {
        let Some(target) = &member.target else { continue };
        targets.push(target.clone());
        slots.push(member.slots.to_argument());
    }

    finding
        .in_situation("lost_node_tables")
        .with_words("SLOTS", slots)
        .with_servers("GUIDE", targets.iter().take(1).cloned().collect())
        .with_servers("OTHER", targets.iter().skip(1).cloned().collect())
        .with_servers(role::PRIMARY, targets)
}

/// Whether the other checks can judge the cluster by the node table of a node, or the node reports that the cluster works.
fn shows_cluster(snapshot: &NodeSnapshot) -> bool {
    snapshot.cluster_nodes.is_ok() || snapshot.cluster_info.as_ref().is_ok_and(|info| info.state_ok)
}

/// Counts the nodes and seeds that reply, but not to all required commands. They prove nothing about the other nodes.
fn count_partial_replies(context: &Context<'_>) -> usize {
    let seeds = context.view.failed_seeds.iter();
    let refusing =
        seeds.filter(|seed| matches!(seed.error, QueryError::Denied(_) | QueryError::Unsupported(_)));
    let cut_off = list_query_errors(context).filter(|(.., cause)| *cause == ErrorCause::RepliesCutOff);
    context.view.snapshots().filter(|snapshot| has_partial_reply(snapshot)).count()
        + refusing.count()
        + cut_off.count()
}

fn has_partial_reply(snapshot: &NodeSnapshot) -> bool {
    let serves = snapshot.info.is_ok() && !snapshot.is_loading();
    serves || snapshot.cluster_info.is_ok() || matches!(snapshot.query_result, Err(QueryError::Denied(_)))
}

/// Counts the members that take no connection, or send nothing on it.
fn count_silent_nodes(view: &ClusterView) -> usize {
    let is_silent = |node: &&Member| match node.error_cause() {
        Some(ErrorCause::RepliesCutOff) | None => false,
        Some(cause) => node.has_connect_failure() || cause.is_missing_reply(),
    };
    view.members.iter().filter(is_silent).filter(|node| node.info().is_none()).count()
}

/// Returns a note with advice on the configuration, if seeds fail with errors that show what to change.
pub(in crate::checks) fn note_failing_seeds(context: &Context<'_>) -> Option<Note> {
    let seeds = context.view.failed_seeds.iter();
    let advice = seeds.filter_map(|seed| Some((&seed.target, seed.cause.advice()?))).collect_vec();
    let subject = Subject::nodes(advice.iter().map(|(seed, _)| seed));
    let content =
        Finding::new(subject, "no seed has led to the cluster yet").with_map("advice", advice.clone());
    (!advice.is_empty()).then_some(Note { code: "seeds_failing", content, shell_commands: Vec::new() })
}
