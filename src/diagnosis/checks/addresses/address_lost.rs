//! Clients are redirected to an address where the primary of their slots does not reply. No node counts as failed then, and
//! `cluster_state` can be `ok` on all of them:
//!
//! - Peers list a live primary without an address (`noaddr`) and redirect clients to port 0 (`MOVED 42 :0`). It happens when
//!   nodes restart and exchange addresses.
//! - A primary announces an address where clients cannot connect: a port mapping, `cluster-announce-ip` or Valkey's
//!   `cluster-announce-client-*` is wrong.
//! - A primary announces port 0: before 7.2, a server with only a TLS port does so unless `tls-cluster` is on.
//! - A primary calls itself by a wrong address, although its peers have the right one: see the module `own_address`.
//! - `cluster-preferred-endpoint-type` selects an endpoint that leads nowhere.
//! - All nodes were restarted at the same time and have new addresses. No node finds another, and the cluster stays down until
//!   somebody introduces them again.

use super::outdated_addresses::find_outdated_addresses;
use super::own_address::find_wrong_own_address;
use super::wrong_address::{WrongAddress, find_wrong_address, has_connected_replica};
use crate::checks::prelude::*;
use rce_cluster::model::cluster_view::{DeadEnd, ENDPOINT_TYPE, find_port_zero};
use rce_cluster::model::impact::Impact;

pub(in crate::checks) static CHECK: Check = check! {
    code: "address_lost",
    severity: Severity::P1,
    hold: minutes(1),
    summary: "Address lost: nodes redirect clients to a wrong address for a live primary, so commands fail.",
    question: Question::ApplicationsServed,
    evaluate: evaluate,
    explains: &[
        "replica_link_down",
        "replicas_missing",
        "failover_not_ready",
        "node_failed",
        "node_unreachable",
        "node_suspected",
        "partitioned",
        "ghost_nodes",
        "commands_refused",
    ],
    sources: &[Source::Gossip],
    inputs.without_settings: Some(SettingsUse::new(
        "It finds lost addresses and wrong ports. It does not find a wrong \
         `cluster-preferred-endpoint-type`.",
    )),
    inputs.in_paste: Some((Reads::Rows, Clearing::Never)),
    metrics: &["node_bus_links_down"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let owners = context.view.owners();
    let lost = owners.filter_map(|owner| {
        [evaluate_port_zero, evaluate_owner, find_wrong_own_address]
            .iter()
            .find_map(|find| find(context, owner))
    });
    let dead_ends = context.view.find_dead_ends().into_iter().map(describe_dead_end);
    CheckState::from_findings(lost.chain(find_moved_nodes(context)).chain(dead_ends))
}

fn evaluate_port_zero(context: &Context<'_>, owner: &Member) -> Option<Finding> {
    if owner.is_failed {
        return None;
    }

    let (peers, rows): (Vec<_>, Vec<_>) = find_port_zero(context.view, owner).into_iter().unzip();
    let announced = rows.first()?.address.as_ref()?;

    let headline = format!(
        "Address lost: {} the clients of {} to {announced}.",
        format_count_with(peers.len(), "peer redirects", "peers redirect"),
        format_count(owner.slots.len(), "slot")
    );
    let details = format!(
        "{} primary announces port 0, as it does with only a TLS port and tls-cluster no.",
        choose_form(owner.slots.len(), "Its", "Their")
    );

    let finding = start_finding(owner, &peers, headline).with_details(details);
    Some(WrongAddress::from_port_zero(announced, owner).describe(finding))
}

/// Starts the finding for a primary with slots whose address is lost. `peers` are the nodes that redirect its clients to a wrong
/// address.
fn start_finding(owner: &Member, peers: &[&Member], headline: String) -> Finding {
    Finding::new(Subject::node(owner), headline)
        .with_magnitude(owner.slots.share())
        // The node is passed by its id, because two nodes can announce the same address.
        .with_nodes(role::NODE, [owner])
        .with_impact(Impact::on_new_clients(&owner.slots))
        .with_evidence("id", owner.id.to_string())
        .with_evidence("slots", owner.slots.clone())
        .with_list("peers", peers)
}

fn evaluate_owner(context: &Context<'_>, owner: &Member) -> Option<Finding> {
    let peers = context.view.matching_peer_rows(owner.id, |row| owner.is_up() && row.address.is_none());
    let peers: Vec<&Member> = peers.map(|(peer, _)| peer).collect();
    let wrong = find_wrong_address(context, owner);
    if peers.is_empty()
        && wrong
            .as_ref()
            .is_none_or(|wrong| wrong.error.is_none() && has_connected_replica(context, owner) != Some(false))
    {
        return None;
    }

    let label = &owner.label;
    let slots = format_count(owner.slots.len(), "slot");
    let headline = match &wrong {
        Some(wrong) => format!("Address lost: the primary of {slots} announces {}.", wrong.announced),
        None => format!(
            "Address lost: {} of {} {} no address of {label}.",
            peers.len(),
            format_count(context.view.peer_rows(owner.id).count(), "peer"),
            choose_form(peers.len(), "has", "have")
        ),
    };

    let details = match &wrong {
        Some(WrongAddress { replies_at: Some(target), .. }) => {
            format!("Clients do not reach it at this address. It replies at {target}.")
        }
        Some(_) => {
            "Connections to this address are refused. The server runs, and its peers are connected to it."
                .to_owned()
        }
        None => format!(
            "{} clients of its {slots} to port 0.",
            choose_form(peers.len(), "That peer redirects", "They redirect")
        ),
    };

    let finding = start_finding(owner, &peers, headline).with_details(details);
    if let Some(wrong) = wrong {
        return Some(wrong.describe(finding));
    }
    // The owner can have another address in its own row, such as a loopback address that it has learnt from a peer on its own
    // machine.
    let announced = owner.own_row().and_then(|row| row.address.as_ref());
    let announced = announced.filter(|announced| Some(*announced) != owner.announced_address.as_ref());
    // Gossip does not bring a lost address back, so the steps must give the address to every peer.
    let finding = finding.in_situation("peers_without_the_address").with_nodes("PEER", peers);
    Some(finding.with_optional_evidence("announces", announced.map(ToString::to_string)))
}

/// Builds one finding for all nodes that have a new address which their peers do not know. Returns `None` unless one of them is a
/// voting primary.
fn find_moved_nodes(context: &Context<'_>) -> Option<Finding> {
    let moved = find_outdated_addresses(context);
    let first = moved.iter().find(|node| context.view.is_voting_primary(node.member.id))?;
    // It is enough that one node meets all others, because gossip then introduces them to each other.
    let guide = first.peers.first()?;

    let names = moved.iter().filter_map(|node| node.member.replies_at()).collect_vec();
    let nodes = format_count_with(moved.len(), "live node at an old address", "live nodes at old addresses");
    let headline = format!("Address lost: peers look for {nodes}.");
    let details = format!("The cluster cannot recover without help: {}.", names.iter().join(", "));

    let addresses =
        moved.iter().map(|node| format!("{} at {}", node.outdated, format_count(node.peers.len(), "peer")));
    let others = moved.iter().filter(|node| node.peers.iter().any(|peer| peer.id == guide.id));
    let finding = Finding::new(Subject::cluster(), headline)
        .with_details(details)
        .with_magnitude(1.0)
        .in_situation("nodes_at_new_addresses")
        .with_nodes("GUIDE", [*guide])
        .with_nodes("MOVED", others.map(|node| node.member))
        .with_map("old_addresses", names.iter().zip(addresses));
    Some(finding)
}

fn describe_dead_end(DeadEnd { directing, owners, description }: DeadEnd<'_>) -> Finding {
    let slots = SlotSet::union_of(owners.iter().map(|owner| &owner.slots));
    let headline =
        format!("Redirects lead nowhere for the clients of {}.", format_count(slots.len(), "slot"));
    let details = format!(
        "{} an unusable {ENDPOINT_TYPE}. Clients are sent to {description}.",
        format_count_with(directing.len(), "node has", "nodes have")
    );

    Finding::new(Subject::cluster(), headline)
        .with_details(details)
        .with_magnitude(slots.share())
        .in_situation("wrong_endpoint_type")
        .with_impact(Impact::on_new_clients(&slots))
        .with_evidence("slots", slots)
        .with_list("owners", &owners)
        .with_list("peers", &directing)
        .with_nodes("DIRECTING", directing)
}
