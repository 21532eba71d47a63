//! Reachable nodes know different sets of node ids. Causes: a CLUSTER FORGET that reached only some nodes; two groups of
//! nodes that have permanently forgotten each other, which no flag shows; or a replica that no node table contains and that
//! still replicates. Two servers with the same node id are reported, too: see `duplicate_ids`.
//!
//! Handshakes do not count, and neither does a node that knows no other node, owns nothing and that no other node knows: it
//! was reset or replaced. Gossip does not spread entries without an address, nor failed ones without slots, so nodes that
//! joined later never learn of them. These, and dead nodes that most have forgotten, are left to `ghost_nodes`.
//!
//! Connected replicas are compared with the node tables by address and, since a primary behind NAT does not see the announced
//! addresses, also by number: a replica counts as unknown only if more are connected than known.

use super::duplicate_ids::find_duplicates;
use super::ghost_nodes::is_forgotten_by_most;
use crate::checks::prelude::*;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_nodes::NodeTable;
use rce_cluster::model::formats::join_first;
use rce_cluster::model::node_snapshot::ConnectedReplica;

/// Seconds without an acknowledgement after which a replica counts as silent. A replica acknowledges once a second.
const SILENT_SECONDS: u64 = 2;

pub(in crate::checks) static CHECK: Check = check! {
    code: "membership_disagrees",
    severity: Severity::P2,
    hold: minutes(2),
    summary: "Membership differs: reachable nodes do not know the same set of nodes.",
    question: Question::NodesConnected,
    evaluate: evaluate,
    explains: &["nodes_unexpected"],
    inputs.in_paste: Some((Reads::AllRows, Clearing::WithAllTables)),
    metrics: &["node_known_nodes"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let ghosts = context.view.members.iter().filter(|member| is_ghost(context, member));
    let ghosts = ghosts.map(|ghost| ghost.id).collect();
    let mut sets: BTreeMap<BTreeSet<NodeId>, Vec<usize>> = BTreeMap::new();
    for entry in &context.view.node_tables {
        sets.entry(node_ids(&entry.table, &ghosts)).or_default().extend(&entry.reported_by);
    }

    let Some(reference) = context.view.reference_table.as_deref().map(|table| node_ids(table, &ghosts))
    else {
        return context.clear_only_with_majority(Vec::new());
    };
    for viewers in sets.values_mut() {
        viewers.sort_unstable();
    }
    sets.remove(&reference);

    let mut findings = Vec::new();
    for (known, viewers) in sets.iter().ordered_by_key(|(_, viewers)| *viewers) {
        findings.push(build_finding(context, &reference, known, viewers));
    }

    let announced =
        context.view.members.iter().filter_map(|member| member.announced_address.as_ref()).collect();
    let members = context.view.members.iter();
    findings.extend(members.filter_map(|member| find_unknown_replicas(context, member, &announced)));
    findings.extend(find_duplicates(context, false));
    context.clear_only_with_majority(findings)
}

/// The node ids in a node table, without handshakes and ghosts.
fn node_ids(table: &NodeTable, ghosts: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
    let named = table.rows.iter().filter(|row| !row.handshake).map(|row| row.id);
    named.filter(|id| !ghosts.contains(id)).collect()
}

fn is_ghost(context: &Context<'_>, member: &Member) -> bool {
    member.announced_address.is_none()
        || (member.is_failed && !context.view.is_voting_primary(member.id))
        || is_forgotten_by_most(context, member)
}

fn build_finding(
    context: &Context<'_>,
    reference: &BTreeSet<NodeId>,
    known: &BTreeSet<NodeId>,
    viewers: &[usize],
) -> Finding {
    let deviating = context.view.members_at(viewers);
    let (usual, others): (Vec<_>, Vec<_>) =
        context.view.members.iter().partition(|member| reference.contains(&member.id));
    let missing = usual.iter().copied().filter(|member| !known.contains(&member.id)).collect_vec();
    let extra = others.into_iter().filter(|member| known.contains(&member.id)).collect_vec();

    let mut differences = Vec::new();
    if !missing.is_empty() {
        let verb = choose_form(viewers.len(), "does", "do");
        differences.push(format!(
            "{} {verb} not know {}.",
            deviating.iter().join(", "),
            missing.iter().join(", ")
        ));
    }
    if !extra.is_empty() {
        differences.push(format!("Most nodes do not know {}.", extra.iter().join(", ")));
    }

    let headline = format!(
        "Membership differs: {} {} {}, most others know {}.",
        join_first(&deviating, 1),
        choose_form(viewers.len(), "knows", "know"),
        format_count(known.len(), "node"),
        reference.len(),
    );
    let details = differences.join(" ");

    // It is enough that one node meets a forgotten node, because gossip then introduces that node to the others.
    let (forgotten, learner) = if extra.iter().any(|member| member.is_up()) {
        (&extra, usual.iter().find(|member| member.is_up()))
    } else {
        (&missing, deviating.first())
    };
    let forgotten = forgotten.iter().copied().filter(|member| member.is_up()).collect_vec();
    let disputed = missing.iter().chain(&extra).copied();
    let is_lost_owner =
        |node: &&Member| context.view.is_voting_primary(node.id) && !context.view.is_running(node);

    Finding::new(Subject::nodes(&deviating), headline)
        .with_details(details)
        .in_situation(if forgotten.is_empty() { "forgotten_node_does_not_reply" } else { "forgotten_nodes" })
        .with_nodes(role::OWNER, disputed.clone().filter(is_lost_owner))
        .with_nodes("DISPUTED", disputed)
        .with_nodes("FORGOTTEN", forgotten)
        .with_nodes("LEARNER", learner.copied())
        .with_evidence("known", Count(known.len() as u64))
        .with_evidence("known_by_most", Count(reference.len() as u64))
        .with_list("missing_here", missing)
        .with_list("only_here", extra)
        .with_evidence("disjoint", known.is_disjoint(reference))
}

fn find_unknown_replicas(
    context: &Context<'_>,
    primary: &Member,
    announced: &BTreeSet<&Address>,
) -> Option<Finding> {
    if !context.view.facts.shows_replicas {
        return None;
    }

    let replication = primary.replication()?;
    // Port 0 is a tool that reads the replication stream. A replica that syncs on two channels has two lines.
    let lines = replication.replicas.iter().filter(|line| line.port != 0 && !is_dead(context, primary, line));
    let connected: BTreeMap<_, _> =
        lines.map(|line| (Address::new(&line.ip, line.port), &*line.state)).collect();
    let followers = context.view.followers(primary.id).count();
    if connected.len() <= followers {
        return None;
    }

    let mut unknown = connected.clone();
    unknown.retain(|address, _| !announced.contains(address));
    if unknown.is_empty() {
        return None;
    }

    let servers = unknown.keys().cloned().map(Target::Tcp).collect();
    let lags =
        unknown.keys().filter_map(|address| Some((find_large_lag(context, primary, address)?, address)));
    let (headline, details, situation) = match lags.max() {
        Some((lag, address)) => {
            let headline = format!("{address} reads the replication stream of {primary} too slowly.");
            let details = format!(
                "It is no node of the cluster: probably a migration tool. It lags {}, which the primary keeps in \
                 its memory.",
                format_bytes(lag)
            );
            (headline, details, "unknown_replica_lags")
        }
        None => {
            let headline = format!("{primary} has {}.", format_count(unknown.len(), "unknown replica"));
            let details = format!("Connected, and in no node table: {}.", unknown.keys().join(", "));
            (headline, details, "forgotten_nodes")
        }
    };

    let finding = Finding::new(Subject::node(primary), headline)
        .with_details(details)
        .in_situation(situation)
        .with_servers("FORGOTTEN", servers)
        .with_nodes("LEARNER", [primary])
        .with_map("unknown_replicas", unknown)
        .with_evidence("connected", Count(connected.len() as u64))
        .with_evidence("known", Count(followers as u64));
    Some(finding)
}

/// Whether a replica in a primary's INFO is only a dead connection: it has stopped acknowledging, and its lag is still below the limit.
/// A primary keeps the connection to a dead host until `repl-timeout`, even if that node was forgotten meanwhile.
fn is_dead(context: &Context<'_>, primary: &Member, line: &ConnectedReplica) -> bool {
    let is_silent = line.acked_offset > 0 && line.ack_age_seconds > SILENT_SECONDS;
    is_silent && find_large_lag(context, primary, &Address::new(&line.ip, line.port)).is_none()
}

/// Returns the bytes that a connected replica has not acknowledged, if they exceed `replication_lag_bytes`. One second of writes is
/// added to that limit, because a replica acknowledges only once a second.
fn find_large_lag(context: &Context<'_>, primary: &Member, address: &Address) -> Option<u64> {
    let replication = primary.replication()?;
    let line = replication.replicas.iter().find(|line| line.has_address(address) && line.acked_offset > 0)?;
    let lag =
        context.replying_node(primary.id)?.unsigned("master_repl_offset")?.saturating_sub(line.acked_offset);
    let written =
        (*context.history.replication.write_rates.get(context.view.index_of(primary.id)?)?).unwrap_or(0.0);
    (lag as f64 > context.limits.replication_lag_bytes as f64 + written).then_some(lag)
}
