//! Decides how `repair close-slots` ends a migration: by finishing it, or by removing its marks. A *mark* is the migrating or importing
//! state of a slot on one node.

use std::time::Duration;

use super::absent::describe_absent_nodes;
use super::assign::Census;
use super::plan::{Decision, NodeCommand, Plan, Stop, find_replying, list_nodes};
use super::requirements::require_agreement;
use crate::decision::Harm;
use crate::room::{add_rounding, describe_overflow, has_evicted, keeps_evicting, measure_spare_room};
use rce_cluster::model::cluster_nodes::{NodeId, OpenSlot, SlotDirection};
use rce_cluster::model::cluster_view::{ClusterView, Member, find_hidden_owners};
use rce_cluster::model::plural::format_count;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::shard::{MemoryUse, Presence, has_orphans_from_file, is_serving};

/// The timeout of `MIGRATE`. The owner is blocked while it waits for the target, and must not be flagged as failed in that time.
pub fn compute_migrate_timeout(view: &ClusterView) -> Duration {
    Duration::from_secs_f64((view.node_timeout() * 2.0 / 3.0).clamp(0.1, 60.0))
}

/// What would happen to the target if it got keys that take `bytes` on their owner. Returns `None` if the target has room for them, or if
/// its memory is not known. That is only a caution for a cache that may evict any key, and has evicted some before.
pub fn find_overflow(view: &ClusterView, target: &Member, bytes: u64) -> Option<Harm> {
    if bytes == 0 {
        return None;
    }

    let memory = MemoryUse::from_member(view, target)?;
    let needed = add_rounding(bytes);
    if needed <= measure_spare_room(memory)? {
        return None;
    }

    let info = target.info()?;
    let text = describe_overflow(target, memory, needed, info);
    Some(if has_evicted(info) && keeps_evicting(memory) { Harm::Caution(text) } else { Harm::Risk(text) })
}

/// Whether `node` has open slots, or is the peer in an open slot of `owner`. [`decide_keep`] needs the key counts of these nodes.
pub fn is_involved(view: &ClusterView, owner: NodeId, node: &Member) -> bool {
    let mut named = view.member(owner).into_iter().flat_map(list_marks);
    list_marks(node).next().is_some() || named.any(|mark| mark.peer == node.id)
}

fn list_marks(member: &Member) -> impl Iterator<Item = &OpenSlot> {
    member.cluster_nodes().into_iter().flat_map(|reply| &reply.open_slots)
}

fn find_primary(view: &ClusterView, id: NodeId) -> Result<&Member, Stop> {
    let (node, _) = find_replying(view, id)?;
    if !node.is_primary() {
        return Err(Stop::Refuse(format!(
            "{node} is a replica, and only a primary can close slots. Name its primary instead."
        )));
    }
    Ok(node)
}

/// Returns the current primary in the shard of `peer`, the node that an open slot names. After a failover, the open slot still names the
/// former primary.
fn find_receiver(view: &ClusterView, peer: NodeId) -> Option<&Member> {
    let peer = view.member(peer)?;
    if let Some(primary) = view.primary_of(peer) {
        return Some(primary);
    }
    if peer.is_up() {
        return Some(peer);
    }
    Some(view.find_successor(peer).unwrap_or(peer))
}

fn write_setslot(node: &Member, slot: u16, change: &str) -> Option<NodeCommand> {
    Some(NodeCommand::new(node.replies_at()?, &format!("CLUSTER SETSLOT {slot} {change}")))
}

/// Whether a node refuses commands only because it does not know the current owners of the slots that it imports.
fn lacks_only_hidden_owners(view: &ClusterView, node: &Member) -> bool {
    let hidden = SlotSet::from_slots(find_hidden_owners(view, node).into_iter().map(|(slot, _)| slot));
    !hidden.is_empty()
        && node.find_slots_without_live_owner().difference(&hidden).is_empty()
        && view.find_presence(node) == Presence::Connected
}

/// Decides how to finish the migration from `owner` to `target`. The `terms` of the plan are the slots whose keys must still move.
///
/// The commands set these slots to importing and migrating, so that clients find all keys, and close the slots that the target owns
/// already. If a node has missed the failover of a source, the first commands set the new owner on that node.
pub fn decide_move(view: &ClusterView, owner: NodeId, target: NodeId) -> Decision<SlotSet> {
    if owner == target {
        return Err(Stop::Refuse("The owner and the target are the same node.".to_owned()));
    }

    let target = find_primary(view, target)?;
    let owner = match view.member(owner) {
        // A primary that has given away its last slot follows the target.
        Some(owner) if owner.primary == Some(target.id) && list_marks(target).next().is_none() => {
            return Err(Stop::Done(format!("No slot is open on {target}, and {owner} is its replica.")));
        }
        _ => find_primary(view, owner)?,
    };

    let is_for_target = |peer| find_receiver(view, peer).is_some_and(|it| it.shard == target.shard);
    let leaving =
        list_marks(owner).filter(|it| it.direction == SlotDirection::Migrating && is_for_target(it.peer));
    let arriving = list_marks(target).filter(|it| it.direction == SlotDirection::Importing);
    let open = SlotSet::from_slots(leaving.chain(arriving).map(|mark| mark.slot));
    let arrived = open.intersection(&target.slots);
    let moving = open.intersection(&owner.slots).difference(&arrived);

    if moving.is_empty() && arrived.is_empty() {
        if list_marks(owner).any(|mark| mark.peer == target.id)
            || list_marks(target).any(|mark| mark.peer == owner.id)
        {
            return Err(Stop::Refuse(format!(
                "{owner} does not own the slots that are open. Name their owner first."
            )));
        }
        require_agreement(view, target, &target.slots)?;
        return Err(Stop::Done(format!("No slot is open between {owner} and {target}.")));
    }

    let mut commands = clear_third_nodes(view, [owner.id, target.id], &moving)?;
    if let Some(node) =
        [owner, target].into_iter().find(|node| !is_serving(node) && !lacks_only_hidden_owners(view, node))
    {
        return Err(Stop::Wait(format!("{node} reports that the cluster is down, so no key can move.")));
    }

    // Tells both nodes the current owner of the slots that they import. Naming the target instead would make the owner delete its keys.
    for node in [target, owner] {
        for (slot, hidden) in find_hidden_owners(view, node) {
            commands.extend(write_setslot(node, slot, &format!("NODE {}", hidden.id)));
        }
    }
    for slot in arrived.iter() {
        commands.extend(
            [target, owner]
                .into_iter()
                .flat_map(|it| write_setslot(it, slot, &format!("NODE {}", target.id))),
        );
    }
    for slot in moving.iter() {
        commands.extend(write_setslot(target, slot, &format!("IMPORTING {}", owner.id)));
        commands.extend(write_setslot(owner, slot, &format!("MIGRATING {}", target.id)));
    }

    let open = moving.union(&arrived);
    let summary =
        format!("{target} gets {} ({}) from {owner}.", format_count(open.len(), "slot"), open.abbreviate());
    let mut plan = Plan::new(summary, commands, moving);
    if has_orphans_from_file(target) && list_marks(owner).next().is_none() {
        plan.cautions
            .push(format!("If {target} has loaded an old file, keys that clients have deleted come back."));
    }
    plan.cautions.extend(describe_absent_nodes(view, &[owner, target]));
    if !plan.terms.is_empty() {
        plan.cautions.extend(describe_missed_keys(view, owner));
    }
    Ok(plan)
}

/// Describes what the readers of replicas see during a migration. A replica that does not know the marks replies with nil for a key that
/// has moved, where its primary redirects the client.
fn describe_missed_keys(view: &ClusterView, owner: &Member) -> Option<String> {
    let replicas = Vec::from_iter(view.followers(owner.id).filter(|replica| replica.is_up()));
    if replicas.is_empty() || Feature::ReplicatedSlotMarks.is_in(owner.info()?) == Some(true) {
        return None;
    }

    Some(format!("While a slot is open, clients that read from {} can miss its keys.", list_nodes(replicas)))
}

/// Writes the commands that close `slots` on primaries other than the two `named` nodes. A replaced source can return with open slots and
/// without keys. Refuses if such a primary may have keys.
fn clear_third_nodes(
    view: &ClusterView,
    named: [NodeId; 2],
    slots: &SlotSet,
) -> Result<Vec<NodeCommand>, Stop> {
    let mut commands = Vec::new();
    for third in view.primaries().filter(|it| !named.contains(&it.id)) {
        for mark in list_marks(third).filter(|mark| slots.contains(mark.slot)) {
            if third.keys() != Some(0) || third.is_loading() {
                return Err(Stop::Refuse(format!(
                    "Slot {} is open on {third}, too, which may have keys of it.",
                    mark.slot
                )));
            }
            commands.extend(write_setslot(third, mark.slot, "STABLE"));
        }
    }
    Ok(commands)
}

/// If the open slots of `owner` go to some other primary, returns a message that names it. This is for a call that has found nothing to do,
/// and so has probably named the wrong target.
pub fn find_other_target(view: &ClusterView, owner: NodeId) -> Option<String> {
    let owner = view.member(owner)?;
    let leaving = list_marks(owner).find(|mark| mark.direction == SlotDirection::Migrating);
    let importing = || {
        view.primaries()
            .find(|node| node.id != owner.id && list_marks(node).any(|it| owner.slots.contains(it.slot)))
    };
    let other = leaving.and_then(|mark| find_receiver(view, mark.peer)).or_else(importing)?;
    Some(format!(
        "The open slots of {owner} go to {other}. Run `repair close-slots {owner} {other}` instead."
    ))
}

/// Decides how to remove the marks of an owner that keeps its slots, and the marks that other nodes have for its slots.
pub fn decide_keep(view: &ClusterView, owner: NodeId, census: &Census) -> Decision {
    let owner = find_primary(view, owner)?;

    let mut commands = Vec::new();
    let mut cautions = Vec::new();
    let mut open = SlotSet::new();
    let mut replicas = Vec::new();
    let mut risks = Vec::new();
    for node in &view.members {
        for mark in list_marks(node).filter(|mark| node.id == owner.id || owner.slots.contains(mark.slot)) {
            if !node.is_primary() {
                replicas.push(node);
                break;
            }

            open.insert(mark.slot);
            commands.extend(write_setslot(node, mark.slot, "STABLE"));
            let peer = view.member(mark.peer).filter(|peer| peer.is_primary() && !peer.is_up());
            if mark.direction == SlotDirection::Migrating
                && let Some(peer) = peer
            {
                let text = format!("Keys that have moved to {peer} do not come back.");
                // While the peer owns slots, it can return or be replaced, and then the migration can be finished.
                if peer.owns_slots() {
                    risks = vec![text];
                } else {
                    cautions = vec![text];
                }
            }
        }
    }

    for node in view.primaries() {
        let foreign = open.difference(&node.slots);
        let is_importing = list_marks(node).any(|mark| foreign.contains(mark.slot));
        let is_named = list_marks(owner).any(|mark| mark.peer == node.id && foreign.contains(mark.slot));
        if !is_importing && !is_named {
            continue;
        }
        let Some(places) = census.get(&node.id) else { continue };

        if !is_named && has_orphans_from_file(node) {
            cautions.push(format!(
                "{node} keeps the keys of its file in these slots, where no client finds them."
            ));
        } else if !places.slots.is_disjoint(&foreign) || (places.hidden > 0 && !is_importing) {
            let from = view.owners().find(|it| !it.slots.is_disjoint(&foreign)).unwrap_or(owner);
            return Err(Stop::Refuse(format!(
                "{node} has keys of the open slots, which clients would not find. Run `repair close-slots {from} {node}`."
            )));
        }
    }

    let mut concerned = vec![owner];
    concerned.extend(list_marks(owner).filter_map(|mark| view.member(mark.peer)));
    concerned.extend(view.primaries().filter(|node| list_marks(node).any(|mark| open.contains(mark.slot))));
    cautions.extend(describe_absent_nodes(view, &concerned));

    match (&commands[..], &replicas[..]) {
        ([], []) => Err(Stop::Done(format!("No slot of {owner} is open."))),
        // This waits instead of refusing, because since Valkey 8 a replica closes the slot shortly after its primary.
        ([], _) => Err(Stop::Wait(format!(
            "Only replicas still mark the slots: {}. Redis removes a mark only on a primary, so promote them first.",
            list_nodes(replicas)
        ))),
        _ => {
            let summary = format!(
                "The marks of {} ({}) are removed. No key moves.",
                format_count(open.len(), "slot"),
                open.abbreviate()
            );
            Ok(Plan { cautions, risks, ..Plan::new(summary, commands, ()) })
        }
    }
}
