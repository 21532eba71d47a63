//! Slots that a node shows as open although nothing moves them any more. Clients do not notice it, but `redis-cli` refuses
//! every resharding. They are left on a node that has given them away (`left_on_former_owner`) or received them
//! (`left_on_owner`), or on a replica that its primary does not inform (`left_on_replica`).

use super::{describe_owner, find_confirmed, find_owner};
use crate::checks::prelude::*;
use rce_cluster::model::cluster_nodes::{OpenSlot, SlotDirection};

pub(super) fn build_findings(context: &Context<'_>) -> Vec<Finding> {
    let mut by_peer: BTreeMap<(NodeId, SlotDirection, NodeId), SlotSet> = BTreeMap::new();
    for (node, open) in find_confirmed(context, find_in_view) {
        by_peer.entry((node, open.direction, open.peer)).or_default().insert(open.slot);
    }
    let mut findings = Vec::new();
    for ((node, direction, peer), slots) in by_peer {
        let Some(member) = context.view.member(node) else { continue };
        findings.push(build_finding(context, member, direction, peer, &slots));
    }
    findings
}

/// Finds the left-over slots in one view, each with the node that shows it as open.
fn find_in_view(view: &ClusterView) -> BTreeSet<(NodeId, OpenSlot)> {
    let mut found = BTreeSet::new();
    for member in &view.members {
        let open = member.cluster_nodes().into_iter().flat_map(|reply| &reply.open_slots);
        found.extend(open.filter(|open| view.is_left_over(member, open)).map(|open| (member.id, *open)));
    }
    found
}

fn build_finding(
    context: &Context<'_>,
    member: &Member,
    direction: SlotDirection,
    peer: NodeId,
    slots: &SlotSet,
) -> Finding {
    let label = &member.label;
    let (reason, source, target) = match direction {
        SlotDirection::Migrating => ("left_on_former_owner", member.id, peer),
        SlotDirection::Importing => ("left_on_owner", peer, member.id),
    };

    // Only Valkey 8.0 and later report `server_mode`. Their replicas execute the SETSLOT of their primary, so the slot is closed there.
    let follows_primary = member.info().is_some_and(|info| info.text("server_mode").is_some());
    let primary = if member.is_primary() { None } else { context.view.primary_of(member) };
    let (reason, promoted, closed_on) = match primary {
        None => (reason, None, member),
        Some(primary) if follows_primary => ("left_on_replica", None, primary),
        Some(_) => ("left_on_replica", Some(member), member),
    };

    let node = if primary.is_some() { "replica" } else { "node" };
    let count = format_count_with(slots.len(), "slot is", "slots are");
    let headline = format!("{count} open on {node} {label} only.");
    let noun = choose_form(slots.len(), "slot", "slots");
    let details = format!(
        "Nothing moves {noun} {}. While a slot is open, redis-cli refuses to move any slot.",
        slots.abbreviate()
    );

    Finding::new(Subject { slots: Some(slots.clone()), ..Subject::node(member) }, headline)
        .with_details(details)
        .with_magnitude(slots.share())
        .with_evidence("slots", slots.clone())
        .with_evidence("source", &context.label(source))
        .with_evidence("target", &context.label(target))
        .with_list("mechanism", ["setslot"])
        .with_map("reasons", [(reason, slots.clone())])
        .with_optional_evidence("owner", find_owner(context.view, slots).map(describe_owner))
        .with_optional_evidence("keys_at_source", context.view.count_keys_at(source, slots).map(Count))
        .with_optional_evidence("keys_at_target", context.view.count_keys_at(target, slots).map(Count))
        .with_nodes(role::REPLICA, promoted)
        .with_nodes(role::PRIMARY, [closed_on])
        .in_situation("nothing_moves_the_slots")
}
