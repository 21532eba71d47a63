//! Node tables contain entries of nodes that no longer exist: entries without an address (`noaddr`), failed primaries
//! without slots, nodes that only some have forgotten, handshakes that never complete, and old ids at an address where
//! another node replies now. They cost gossip traffic, confuse tools and clients, and a failed node may come back with old
//! data.
//!
//! Only CLUSTER FORGET on every node within one minute removes them; handshakes time out. A node that replies is no ghost,
//! and neither is a failed replica, unless another one has joined in its place: its primary waits for it (`node_failed`).
//!
//! Forgetting a node that owns slots removes the slots from the cluster, and forgetting a primary prevents the promotion of
//! its replicas: no command is offered in these cases. Neither is one while the node may come back: Kubernetes gives up a
//! lost host after 5 minutes, detaches its volume 6 minutes later, and the new pod has to load its data.

use std::net::IpAddr;

use crate::checks::node_states::seconds_since_last_reply;
use crate::checks::prelude::*;
use rce_cluster::model::cluster_nodes::NodeRow;

pub(in crate::checks) static CHECK: Check = check! {
    code: "ghost_nodes",
    severity: Severity::P3,
    hold: hours(1),
    summary: "Ghost nodes: removed nodes are still in the node tables and may return with old data.",
    question: Question::NodesConnected,
    evaluate: evaluate,
    sources: &[Source::Gossip],
    inputs.in_paste: Some((Reads::Rows, Clearing::Always)),
    limits: &["failover_recent_seconds"],
    metrics: &["node_known_nodes"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let members = context.view.members.iter();
    let ghosts = members
        .filter_map(|member| Some(build_ghost_finding(context, member, ghost_reason(context, member)?)));
    let handshakes =
        context.view.members.iter().filter_map(|member| find_open_handshakes(context.view, member));
    CheckState::from_findings(ghosts.chain(handshakes))
}

/// Why a member is a ghost; `None` if it is not.
fn ghost_reason(context: &Context<'_>, member: &Member) -> Option<&'static str> {
    let has_replied = member.snapshot.as_ref().is_some_and(|snapshot| snapshot.id() == Some(member.id));
    if has_replied || member.is_loading() {
        return None;
    }
    if member.announced_address.is_none() {
        return Some("no address (noaddr)");
    }

    let mut others = context.view.members.iter().filter(|other| other.id != member.id);
    if !has_masked_address(context.view, member)
        && others.any(|other| other.label == member.label && other.is_up())
    {
        return Some("another node answers at its address");
    }

    if is_forgotten_by_most(context, member) {
        return Some("most nodes have forgotten it");
    }
    if !member.is_primary() && context.history.topology.removed.contains(&member.id) {
        return Some("failed, and another replica has joined in its place");
    }
    (member.is_failed && member.is_primary() && member.slots.is_empty()).then_some("failed and without slots")
}

/// Whether the address of a member in a pasted node table may be anonymised. People often replace all addresses by the same text, so
/// two equal addresses then do not show a ghost.
fn has_masked_address(view: &ClusterView, member: &Member) -> bool {
    let is_ip =
        member.announced_address.as_ref().is_some_and(|address| address.host.parse::<IpAddr>().is_ok());
    view.is_pasted && (!is_ip || view.count_connected_peers(member.id) > 0)
}

fn build_ghost_finding(context: &Context<'_>, member: &Member, why: &'static str) -> Finding {
    let id = member.id;
    let tables = context.view.list_rows(id).filter(|(_, row)| row.is_some());
    let peers =
        tables.flat_map(|(table, _)| &table.reported_by).ordered().map(|index| &context.view.members[*index]);
    let viewers = peers.filter(|peer| peer.is_up() && peer.id != id).collect_vec();

    // If a live node has the same address as the ghost, the label belongs to that node, and the ghost is named by its id.
    let name = if member.owns_label { member.label.to_string() } else { id.to_string() };
    let headline = format!("Ghost node {name} is still in {}.", format_count(viewers.len(), "node table"));
    let keep = reason_to_keep(context, member);
    let (situation, keep) = keep.map_or(("can_be_removed", None), |(situation, why)| (situation, Some(why)));
    let advice = keep.as_ref().map(|keep| format!(" Do not run CLUSTER FORGET: {keep}.")).unwrap_or_default();

    let role = member.role.map(Role::as_str);
    let subject = Subject { shard: Some(member.shard.clone()), ..Subject::nodes([name]) };
    let finding = Finding::new(subject, headline)
        .with_details(format!("Reason: {why}.{advice}"))
        .in_situation(situation)
        .with_evidence("id", id.to_string())
        .with_evidence("address", &member.label)
        .with_evidence("why", why)
        .with_optional_evidence("role", role)
        .with_evidence("may_be_forgotten", keep.is_none())
        .with_optional_evidence("keep_it", keep.as_deref())
        .with_list("known_to", &viewers);
    finding.with_nodes("GHOST", [member])
}

/// Why CLUSTER FORGET must not be run for a ghost now: the situation, and the reason as part of a sentence.
fn reason_to_keep(context: &Context<'_>, member: &Member) -> Option<(&'static str, String)> {
    let view = context.view;
    let rows = view.node_tables.iter().filter_map(|entry| entry.table.row(member.id));
    let slots = rows.fold(member.slots.clone(), |slots, row| slots.union(&row.slots));
    if !slots.is_empty() {
        let why = match slots.difference(&view.coverage.covered).len() {
            0 => format!(
                "some nodes still assign {} to it (see slot_maps_disagree)",
                format_count(slots.len(), "slot")
            ),
            count => format!("its {} would have no owner (see slots_uncovered)", format_count(count, "slot")),
        };
        return Some(("owns_slots", why));
    }

    let followers: Vec<&str> = view.followers(member.id).map(|follower| &*follower.label).collect();
    if let [first, others @ ..] = &followers[..] {
        let (who, verb, them) = match others.len() {
            0 => ((*first).to_owned(), "follows", "it"),
            more => (format!("{first} and {more} more"), "follow", "them"),
        };
        return Some(("has_replicas", format!("{who} {verb} it. First let {them} follow another primary")));
    }

    let expected = context.limits.failover_recent_seconds;
    let why = match seconds_since_last_reply(context, member.id) {
        Some(ago) if ago > expected => return None,
        Some(ago) => format!(
            "it last replied at {} and may come back. Wait for {}",
            view.format_time(view.polled_at.minus(seconds(ago as u64))),
            format_seconds(expected)
        ),
        None if view.is_pasted => "the text does not show when it last replied".to_owned(),
        None => "no node knows when it last replied. Check whether its process still runs".to_owned(),
    };
    Some(("may_return", why))
}

/// Whether a member replies at the address of a row. `CLUSTER MEET` with such an address opens a handshake that ends in a moment.
fn has_live_address(view: &ClusterView, row: &NodeRow) -> bool {
    row.address.is_some()
        && view.members.iter().any(|node| node.is_up() && node.announced_address == row.address)
}

fn find_open_handshakes(view: &ClusterView, member: &Member) -> Option<Finding> {
    let rows = member.cluster_nodes()?.table.rows.iter();
    let rows = rows.filter(|row| row.handshake && !has_live_address(view, row));
    let addresses = rows.map(|row| row.address.as_ref().map_or(row.id.to_string(), ToString::to_string));
    let addresses = addresses.ordered().collect_vec();
    if addresses.is_empty() {
        return None;
    }

    let headline = format!("{member} has {}.", format_count(addresses.len(), "open handshake"));
    let details = format!("It waits for {}.", addresses.join(", "));
    let finding = Finding::new(Subject::node(member), headline)
        .with_details(details)
        .in_situation("open_handshakes")
        .with_evidence("why", "handshake")
        .with_list("addresses", addresses);
    Some(finding)
}

/// Whether a node was removed from the cluster, and only a minority still lists it: CLUSTER FORGET did not reach all
/// nodes. It does not reply, owns no slots, and everybody who lists it flags it. It never becomes FAIL, because that
/// takes a majority.
pub(in crate::checks) fn is_forgotten_by_most(context: &Context<'_>, member: &Member) -> bool {
    let is_in_reference =
        context.view.reference_table.as_ref().is_none_or(|table| table.row(member.id).is_some());
    !is_in_reference
        && !member.is_up()
        && member.slots.is_empty()
        && context.view.peer_rows(member.id).all(|(_, row)| row.is_flagged())
}
