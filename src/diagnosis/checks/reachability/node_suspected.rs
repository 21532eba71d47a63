//! The cluster bus of a node does not work, although the node replies to this exporter. Peers flag it as PFAIL or FAIL (`fail?`
//! or `fail`): a network partition, or a bus port that is blocked while the client port is open. Or peers have no link to it and
//! do not flag it, because it still connects to them.
//!
//! Peers still flag a restarted node for some seconds, and a failed primary without a successor for twice the node timeout.
//! The hold covers both.

use super::bus_links::{describe_bus_difference, find_lost_bus_links, find_unannounced_bus_port};
use super::flagged_by::{MAX_NAMED, find_flagging_peers};
use crate::checks::prelude::*;
use rce_cluster::model::finding::NodeGroup;

/// The situation in which peers do not reach the cluster bus port of a node.
const BLOCKED_BUS_PORT: &str = "blocked_bus_port";

/// The findings are joined into one problem if at least this many nodes are each flagged by several peers. One faulty node cannot cause
/// that.
const MIN_SUSPECTS: usize = 3;

pub static CHECK: Check = check! {
    code: "node_suspected",
    severity: Severity::P2,
    hold: minutes(2),
    summary: "Node cut off from peers: it replies to the exporter, but the cluster may fail it over.",
    question: Question::NodesConnected,
    evaluate: evaluate,
    sources: &[Source::Gossip],
    inputs.in_paste: Some((Reads::Rows, Clearing::Always)),
    inputs.needs_two_polls: true,
    causes.join_findings: Some(join_suspects),
    causes.is_explained_by: Some(is_explained_by),
    metrics: &["node_suspected_by"],
};

/// Whether the `away` nodes explain the finding. They also explain it if no other peers flag the node of the finding, because nodes that
/// are cut off flag all others.
fn is_explained_by(finding: &Finding, away: &AwayNodes<'_>) -> bool {
    let is_flagged_by_them = |node: &Member| {
        let tables = away.view.list_rows(node.id).filter(|(_, row)| row.is_some_and(NodeRow::is_flagged));
        tables.flat_map(|(table, _)| &table.reported_by).all(|peer| away.is_away[*peer])
            && away.list().any(Member::is_up)
    };
    finding.situation == BLOCKED_BUS_PORT
        && (away.has_subject(finding) || finding.list_members(away.view).any(is_flagged_by_them))
}

/// Joins the findings about several flagged nodes into one problem. While a partition forms, nodes on both sides flag some of the
/// others, and the sides do not show yet.
fn join_suspects(context: &Context<'_>, findings: &mut [Finding]) {
    let view = context.view;
    let mut suspects =
        findings.iter_mut().filter(|it| it.group.is_none() && it.situation == BLOCKED_BUS_PORT).collect_vec();
    let nodes = suspects.iter().flat_map(|it| it.list_members(view)).collect_vec();
    let is_spread = nodes.iter().filter(|node| node.flagged_by > 1).count() >= MIN_SUSPECTS;
    if !is_spread || view.partitions.len() > 1 || !view.coverage.conflicting.is_empty() {
        return;
    }

    *suspects[0] = suspects[0].clone().with_nodes("FIRST", [nodes[0]]);
    let name = format!("{} of {} nodes", nodes.len(), view.members.len());
    let headline = format!("Some peers do not reach {name}, which reply to this exporter.");
    let details = "A partition may be forming.";
    let title = format!("Broken cluster bus links ({name})");
    let nodes = nodes.iter().map(|node| node.id).collect();
    Finding::join(
        suspects,
        NodeGroup { nodes, name, title, ..NodeGroup::default() },
        &headline,
        details,
        view,
    );
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let lost_links = find_lost_bus_links(context);
    let mut findings = Vec::new();
    for member in context.view.members.iter().filter(|member| member.is_up() && !member.is_loading()) {
        let without_link = lost_links.get(&member.id).map_or(&[][..], Vec::as_slice);
        let is_cut_off = context.view.is_flagged(member) || !without_link.is_empty();
        let listens_on = find_unannounced_bus_port(context, member, is_cut_off);
        if is_cut_off || listens_on.is_some() {
            findings.push(build_finding(context, member, without_link, listens_on));
        }
    }

    let mut tables = context.view.members.iter().filter_map(Member::cluster_nodes);
    let lacks_link = |id: &NodeId| context.view.member(*id).is_some_and(Member::is_up);
    let is_unconfirmed =
        context.is_first_poll() && tables.any(|reply| reply.disconnected_peers.iter().any(lacks_link));
    context.clear_only_with_majority(findings).or_unknown(
        is_unconfirmed.then_some("the first poll does not show whether a lost bus link comes back"),
    )
}

/// Builds the finding about one node. `without_link` are the peers without a link to the node. `listens_on` is its real bus port, if
/// it announces another one.
fn build_finding(
    context: &Context<'_>,
    member: &Member,
    without_link: &[&Member],
    listens_on: Option<u16>,
) -> Finding {
    let view = context.view;
    let flagged_by = find_flagging_peers(context, member.id, FailureFlag::Pfail);
    let mut labels = Vec::new();
    let mut flags = Vec::new();
    for (viewer, row) in &flagged_by.named {
        labels.push(viewer.to_string());
        flags.push((viewer, if row.failure_flag == FailureFlag::Fail { "fail" } else { "fail?" }));
    }
    labels.extend(flagged_by.unnamed_count().map(|more| format!("and {more} more")));

    let peers = view.node_tables.iter().map(|entry| entry.reported_by.len()).sum::<usize>().saturating_sub(1);
    let bus_port = member.own_row().map(|row| row.bus_port);
    let port = bus_port.map_or_else(|| "(unknown)".to_owned(), |port| port.to_string());
    let all_peers = format_count(peers, "peer");
    let mut details = match (listens_on, flagged_by.count) {
        (Some(port), _) => format!("Its server listens on port {port}, but announces another one."),
        (None, 0) => String::new(),
        (None, _) => format!("It is flagged by {}.", labels.join(", ")),
    };

    let headline = match (listens_on, flagged_by.count) {
        (Some(_), _) => format!("No peer can connect to the cluster bus of {member}."),
        (None, 0) => format!(
            "{} of {all_peers} {} no link to {member}, but it replies to this exporter.",
            without_link.len(),
            choose_form(without_link.len(), "has", "have"),
        ),
        (None, count) => format!(
            "{count} of {all_peers} {} {member} as PFAIL or FAIL, but it replies to this exporter.",
            choose_form(count, "flags", "flag"),
        ),
    };

    // The hint to open the bus port is left out during a split brain, because the losing primary would delete its keys before they are
    // saved.
    if listens_on.is_none() && view.coverage.conflicting.is_empty() {
        let count = if flagged_by.count == 0 { without_link.len() } else { flagged_by.count };
        details += &format!(" Is its bus port {port} open to {}?", choose_form(count, "that peer", "them"));
    }

    let default = member.announced_address.as_ref().map(|address| u32::from(address.port) + 10_000);
    let is_default = bus_port.map(|port| default.is_none_or(|default| default == u32::from(port)));
    let finding = Finding::new(Subject::node(member), headline)
        .with_details(details)
        .with_details(describe_bus_difference(context, member))
        .with_magnitude(flagged_by.count.max(without_link.len()) as f64)
        .with_map("suspected_by", flags)
        .with_optional_evidence("and_more", flagged_by.unnamed_count())
        .with_list("without_link", without_link.iter().take(MAX_NAMED))
        .with_optional_evidence(
            "peers_without_link",
            (without_link.len() > MAX_NAMED).then_some(Count(without_link.len() as u64)),
        )
        .with_evidence("answering_peers", Count(peers as u64))
        .with_optional_evidence("bus_port", bus_port.map(|port| Count(port.into())))
        .with_optional_evidence("bus_port_is_port_plus_10000", is_default)
        .with_evidence("failed_by_quorum", member.is_failed);

    match listens_on {
        Some(port) => finding.in_situation(situation::WRONG_BUS_PORT).with_word("LISTENING_PORT", port),
        None => finding.in_situation(BLOCKED_BUS_PORT).with_nodes("FIRST", []),
    }
}
