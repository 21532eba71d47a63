//! Slots that no node owns, according to most node tables. A node that still has their keys owned them, and can get them back.

use super::start_finding;
use crate::checks::data_loss::{
    find_claiming_replica, has_stray_copy, may_copy_claiming_replica, slots_to_give_back,
};
use crate::checks::failover::{Candidates, group_candidates};
use crate::checks::framework::remembered::last_owned_slots;
use crate::checks::node_states::{with_absent_nodes_of_its_shards, without_former_owners};
use crate::checks::prelude::*;
use rce_cluster::model::cluster_view::find_owner_that_lacks;
use rce_cluster::shard::{
    Presence, failover_candidates, find_root, list_absent_nodes, may_hide_keys, rank_replicas,
    would_take_unassigned_slots,
};

pub(super) fn build_finding(context: &Context<'_>, slots: &SlotSet) -> Finding {
    let finding = with_absent_nodes_of_its_shards(context, choose_new_owner(context, slots));
    let finding = without_former_owners(context, finding);
    if finding.nodes_with_role(role::ABSENT).is_empty() {
        return finding;
    }

    // The shard of an absent node may have the keys, so no other primary is offered the slots until that node is back or replaced.
    finding.with_nodes(role::PRIMARY, [])
}

fn choose_new_owner(context: &Context<'_>, slots: &SlotSet) -> Finding {
    let holders = list_key_holders(context, slots);
    let has_holders = holders.is_some();
    let former = find_former_owners(context, slots);
    let replica = find_replica_of_nobody(context, former.is_empty());

    let why = match replica.zip(replica.and_then(Member::keys)) {
        Some((replica, keys)) if !has_holders => {
            format!("assigned to no node, and {replica} has {} without a primary", format_count(keys, "key"))
        }
        _ => "assigned to no node".to_owned(),
    };
    let finding = start_finding(context, "unassigned", slots, None, &why)
        .with_optional_evidence("keys_held_by", holders);
    let finding = add_claimants(context, slots, finding);

    let view = context.view;
    if let Some(claimant) = find_claiming_replica(view) {
        let may_have_keys =
            |node: &&Member| has_stray_copy(view, node) || may_copy_claiming_replica(view, node);
        return finding
            .with_nodes(role::REPLICA, [claimant])
            .with_nodes(role::KEEPER, view.members.iter().filter(may_have_keys))
            .guarding_last_copy()
            .in_situation("replica_claims_the_slots");
    }

    let primaries = context.replying_primaries();
    let former_owners: Vec<(&Member, SlotSet)> =
        primaries.filter_map(|node| Some((node.member, slots_to_give_back(context, node)?))).collect();
    if !former_owners.is_empty() {
        let arguments = former_owners.iter().map(|(_, slots)| slots.to_argument()).collect();
        return finding
            .with_nodes(role::OWNER, former_owners.iter().map(|(owner, _)| *owner))
            .with_words("SLOTS", arguments)
            .in_situation("former_owner_has_the_keys");
    }

    let finding = finding.with_word("SLOTS", slots.to_argument());
    if has_holders {
        return finding.in_situation("several_nodes_have_keys");
    }

    let finding = finding
        .with_nodes(role::OWNER, former.iter().map(|(owner, _)| *owner))
        .with_words("OWNED", former.iter().map(|(_, slots)| slots.to_argument()).collect());
    if let Some(replica) = replica {
        // A node that is cut off may have missed a failover. Only its return shows whether the shard lacks a primary.
        let cut_off = list_absent_nodes(context.view, &[replica]).into_iter().filter(|node| node.is_up());
        return finding
            .with_nodes(role::CUTOFF, cut_off)
            .with_nodes(role::REPLICA, [replica])
            .guarding_last_copy()
            .in_situation("replica_of_a_replica_has_the_keys");
    }

    // Another primary gets the slots only if no former owner is known.
    let needs_owner = former.is_empty();
    let smallest = if needs_owner { find_smallest_primary(context.view) } else { None };
    if context.replying_primaries().any(|node| may_hide_keys(node.member)) {
        let searched = context.replying_primaries().filter(|node| needs_owner && may_hide_keys(node.member));
        return finding
            .with_nodes("SEARCHED", searched.map(|node| node.member))
            .with_nodes(role::PRIMARY, smallest)
            .in_situation("servers_hide_their_keys");
    }

    let neighbour = if needs_owner { find_owner_that_lacks(context.view, slots) } else { None };
    let primary = if neighbour.is_none() { smallest } else { None };
    finding
        .with_nodes(role::PRIMARY, primary)
        .with_nodes("NEIGHBOUR", neighbour)
        .in_situation("no_node_has_keys")
}

/// The connected primary with the fewest slots. A primary without slots is the last choice.
fn find_smallest_primary(view: &ClusterView) -> Option<&Member> {
    let primaries = view.primaries().filter(|member| view.find_presence(member) == Presence::Connected);
    primaries.min_by_key(|member| (member.slots.is_empty(), member.slots.len()))
}

/// The primaries that owned unassigned slots before, each with these slots: as an earlier poll showed, or as some node table
/// still shows. A primary that was replaced does not count.
fn find_former_owners<'a>(context: &Context<'a>, slots: &SlotSet) -> Vec<(&'a Member, SlotSet)> {
    let view = context.view;
    let mut remaining = slots.clone();
    let mut owners = Vec::new();
    for node in context.replying_primaries().filter(|node| !would_take_unassigned_slots(view, node.member)) {
        let mut former = SlotSet::union_of(view.peer_rows(node.member.id).map(|(_, row)| &row.slots));
        if let Seen { value, .. } = last_owned_slots(context, node.member.id) {
            former = former.union(value);
        }
        if let Some(former) = former.intersection(&remaining).non_empty() {
            remaining = remaining.difference(&former);
            owners.push((node.member, former));
        }
    }
    owners
}

/// Adds the evidence about owners and their replicas. Here the owners are the nodes that still claim some of the slots, and
/// usually there are none.
fn add_claimants(context: &Context<'_>, slots: &SlotSet, finding: Finding) -> Finding {
    let owners = context.view.owners().filter(|owner| !owner.slots.is_disjoint(slots)).collect_vec();
    let mut replicas = Candidates::default();
    for own in owners.iter().map(|owner| group_candidates(context, owner)) {
        replicas.with_keys.extend(own.with_keys);
        replicas.with_old_keys.extend(own.with_old_keys);
        replicas.without_votes.extend(own.without_votes);
        replicas.indirect.extend(own.indirect);
    }

    let candidates = owners.iter().flat_map(|owner| failover_candidates(context.view, owner));
    replicas
        .add_evidence(finding)
        .with_list("replicas_that_could_take_over", candidates.filter(|replica| !replica.is_failed))
        .with_list("owners_that_reply", owners.iter().filter(|owner| owner.is_up()))
}

/// Finds the best live replica that has keys, but no primary that owns slots. It follows another replica: after a failover, two nodes
/// can follow each other. If `is_owner_unknown`, the replica of a stopped primary without slots counts, too, because that primary may
/// have owned the unassigned slots.
fn find_replica_of_nobody<'a>(context: &Context<'a>, is_owner_unknown: bool) -> Option<&'a Member> {
    let view = context.view;
    let live = view.members.iter().filter(|member| !member.is_primary() && member.is_up());
    let replicas = live.filter(|member| {
        view.primary_of(member).is_some_and(|primary| {
            let is_stopped = view.find_presence(primary) == Presence::Stopped;
            !primary.is_primary() || (is_owner_unknown && is_stopped && primary.slots.is_empty())
        })
    });
    // A chain that ends at a working owner has the keys of that owner.
    let is_served =
        |member: &Member| find_root(view, member).is_some_and(|root| root.is_up() && root.owns_slots());
    let with_keys = replicas
        .filter(|member| !is_served(member))
        .filter(|member| member.count_shard_keys().is_some_and(|keys| keys > 0));
    rank_replicas(view, with_keys).first().copied()
}

/// The primaries that have keys in these slots, each with their number; `None` if no keys were counted.
pub(super) fn list_key_holders(context: &Context<'_>, slots: &SlotSet) -> Option<EvidenceValue> {
    let holders = context.replying_primaries().filter_map(|node| count_keys(node, slots)).collect_vec();
    (!holders.is_empty()).then(|| holders.into())
}

/// The number of keys in these slots on a primary, with its label; `None` if it has none.
fn count_keys(node: Node<'_>, slots: &SlotSet) -> Option<(String, EvidenceValue)> {
    let keys = node.snapshot.count_keys_in(slots)?;
    (keys > 0).then(|| (node.to_string(), Count(keys)))
}
