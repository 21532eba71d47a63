//! Decides which primary gets slots that have no working owner.

use std::collections::BTreeMap;

use super::requirements::{require_agreement, require_connected, require_gone};
use itertools::Itertools;

use super::absent::describe_absent_nodes;
use super::meet::Server;
use super::plan::{Decision, NodeCommand, Plan, Stop, find_member, find_replying, list_nodes};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member, find_owner_that_lacks};
use rce_cluster::model::plural::format_count;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::shard::{Liveness, find_liveness, find_root, list_replicas, would_take_unassigned_slots};

/// The arguments of `repair assign`.
#[derive(Clone, Debug, Default)]
pub struct Request {
    pub slots: SlotSet,
    /// `--to`
    pub to: Option<NodeId>,
    /// `--from`
    pub from: Option<NodeId>,
    /// `--owner-is-gone`
    pub is_gone: bool,
}

/// Where the keys of a primary are, in all its databases.
#[derive(Clone, Debug, Default)]
pub struct KeyPlaces {
    /// The slots in which the primary has visible keys. Slots that most node tables assign to this primary may be left out.
    pub slots: SlotSet,
    /// Number of keys that the primary shows in no slot. Redis 8.4 and later hide the keys of slots that a node does not own.
    pub hidden: u64,
}

/// The [`KeyPlaces`] of the primaries that reply.
pub type Census = BTreeMap<NodeId, KeyPlaces>;

/// Decides how to assign slots. The `terms` of the plan name the new owner.
pub fn decide(view: &ClusterView, request: &Request, census: &Census) -> Decision<NodeId> {
    let slots = find_wanted_slots(view, request)?;
    let heir = choose_heir(view, request, &slots, census)?;
    let (heir, target) = find_replying(view, heir)?;
    if !heir.is_primary() {
        return Err(Stop::Refuse(format!(
            "{heir} is a replica, and only a primary can own slots. Promote it, or name a primary with --to."
        )));
    }
    require_connected(view, heir)?;

    let missing = slots.difference(&heir.slots);
    let mut rivals = view.node_tables.iter().flat_map(|reported| &reported.table.rows);
    let is_contested = rivals.any(|row| row.id != heir.id && !row.slots.is_disjoint(&slots));
    if missing.is_empty() {
        match require_agreement(view, heir, &slots) {
            Ok(()) => return Err(Stop::Done(format!("{heir} owns the slots {}.", slots.abbreviate()))),
            Err(stop) if !is_contested => return Err(stop),
            Err(_) => {}
        }
    }

    let mut cautions = Vec::new();
    if let Some(owner) = request.from.and_then(|id| view.member(id)) {
        require_abandoned(view, owner, request.is_gone)?;
        cautions.push(format!(
            "The keys that only {owner} and its replicas have in these {} are lost: they delete them when they rejoin.",
            format_count(slots.len(), "slot")
        ));
    } else if let silent @ [_, ..] = &list_silent_primaries(view)[..] {
        cautions.push(format!(
            "Keys in these slots are lost if they are on {}, which cannot be queried.",
            list_nodes(silent)
        ));
    }
    for other in view.primaries().filter(|it| it.id != heir.id && Some(it.id) != request.from) {
        if would_take_unassigned_slots(view, other) {
            cautions.push(format!("{other} was replaced, and deletes its old keys when it rejoins. Bring it back only afterwards."));
        } else if census.get(&other.id).is_some_and(|places| !places.slots.is_disjoint(&slots)) {
            cautions.push(format!(
                "{other} has keys in these slots, too. Clients find them only after `repair move-orphans {other}`."
            ));
        }
    }

    let mut concerned = vec![heir];
    concerned.extend(request.from.and_then(|id| view.member(id)));
    if !view.primaries().any(|it| would_take_unassigned_slots(view, it)) {
        cautions.extend(describe_absent_nodes(view, &concerned));
    }

    let rows = heir.cluster_nodes().into_iter().flat_map(|reply| &reply.table.rows);
    let listed = SlotSet::union_of(rows.map(|row| &row.slots)).intersection(&missing);
    let mut commands = Vec::new();
    let has_ranges = heir.has_feature(Feature::SlotRanges) != Some(false);
    commands.extend(write_slot_command(target, "DELSLOTS", &listed, has_ranges));
    commands.extend(write_slot_command(target, "ADDSLOTS", &missing, has_ranges));
    // The other nodes accept a claim on the slots of another node only with a higher epoch.
    if is_contested {
        commands.push(NodeCommand::new(target, "CLUSTER BUMPEPOCH"));
    }

    let summary = format!("{heir} gets {} ({}).", format_count(slots.len(), "slot"), slots.abbreviate());
    Ok(Plan { cautions, ..Plan::new(summary, commands, heir.id) })
}

/// The primaries that do not reply, and that may have the current keys of unassigned slots.
fn list_silent_primaries(view: &ClusterView) -> Vec<&Member> {
    view.primaries().filter(|it| !it.is_up() && !would_take_unassigned_slots(view, it)).collect()
}

/// Decides how to give slots to a node that knows no other node, as after the loss of all `nodes.conf`.
pub fn decide_alone(node: &Server, slots: &SlotSet, has_ranges: bool) -> Decision {
    let missing = slots.difference(&SlotSet::union_of(node.rows.iter().map(|row| &row.slots)));
    if missing.is_empty() {
        return Err(Stop::Done(format!("{node} owns the slots {}.", slots.abbreviate())));
    }
    let summary = format!(
        "{node}, which is alone, gets {} ({}).",
        format_count(slots.len(), "slot"),
        slots.abbreviate()
    );
    let command = write_slot_command(&node.target, "ADDSLOTS", &missing, has_ranges);
    Ok(Plan::new(summary, Vec::from_iter(command), ()))
}

/// Returns the requested slots that still need an owner, without those that a working primary has taken over. Stops if none are left, or if
/// the slots have an owner that the call must not replace.
fn find_wanted_slots(view: &ClusterView, request: &Request) -> Result<SlotSet, Stop> {
    let mut wanted = request.slots.clone();
    let mut serving = Vec::new();
    let from = request.from.map(|id| find_member(view, id)).transpose()?;

    for owner in view.owners().filter(|it| Some(it.id) != request.to && !it.slots.is_disjoint(&request.slots))
    {
        // The other nodes know that this owner was replaced. They list no owner for the slots that it still claims.
        if would_take_unassigned_slots(view, owner)
            && request.slots.difference(&view.coverage.unassigned).is_empty()
        {
            continue;
        }

        let taken = owner.slots.intersection(&request.slots);
        let is_working = find_liveness(view, owner) == Liveness::Replying;
        // If the node of `--to` has become a replica of this owner in a failover, the slots are already in the right shard.
        let is_wanted =
            request.to.is_none_or(|id| view.member(id).is_some_and(|it| it.primary == Some(owner.id)));
        if is_working && (from.is_some() || is_wanted) {
            wanted = wanted.difference(&taken);
            serving.push(owner);
        } else if is_working {
            return Err(Stop::Refuse(format!("{owner} owns the slots {}, and works.", taken.abbreviate())));
        } else if Some(owner.id) != request.from && !has_lost_to_heir(view, request, owner, &taken) {
            return Err(Stop::Refuse(format!(
                "{owner} owns the slots {}. Bring it back, promote its replica, or name it with --from.",
                taken.abbreviate()
            )));
        }
    }

    if wanted.is_empty() {
        for owner in &serving {
            require_agreement(view, owner, &owner.slots.intersection(&request.slots))?;
        }
        return Err(Stop::Done(format!(
            "The slots {} are served by {}.",
            request.slots.abbreviate(),
            list_nodes(serving)
        )));
    }
    Ok(wanted)
}

/// Whether `claimant` has lost these slots to the node of `--to`: that node has all of them already, and has a higher epoch.
fn has_lost_to_heir(view: &ClusterView, request: &Request, claimant: &Member, slots: &SlotSet) -> bool {
    let Some(heir) = request.to.and_then(|id| view.member(id)) else { return false };
    heir.config_epoch > claimant.config_epoch && slots.difference(&heir.slots).is_empty()
}

/// Chooses the new owner of the slots: the node of `--to`, or else the only primary with keys in the slots, or else the owner of the
/// adjacent slots whose share is too small. No other node may have keys in the slots, because clients would not find them.
fn choose_heir(
    view: &ClusterView,
    request: &Request,
    slots: &SlotSet,
    census: &Census,
) -> Result<NodeId, Stop> {
    let named = request.to.and_then(|id| view.member(id));
    // A replica that is promoted in a shard without slots claims only the slots of its keys, so it may own a part of `slots` already.
    let has_begun = named.is_some_and(|heir| heir.was_promoted() && !heir.slots.is_disjoint(slots));
    let slots = &named.map_or_else(|| slots.clone(), |heir| slots.difference(&heir.slots));
    if let Some(heir) = named
        && slots.is_empty()
    {
        return Ok(heir.id);
    }

    let mut showing = Vec::new();
    let mut hiding = Vec::new();
    for member in view.members.iter().filter(|member| Some(member.id) != request.from) {
        match census.get(&member.id) {
            Some(_) if would_take_unassigned_slots(view, member) => {}
            Some(places) if !places.slots.is_disjoint(slots) => showing.push(member),
            Some(places) if places.hidden > 0 && request.from.is_none() => hiding.push(member),
            _ => {}
        }
    }

    // The slots of hidden keys are not known. So the hidden keys of other nodes are an obstacle only if the node of `--to` has no
    // keys itself.
    let has_keys = |id| showing.iter().chain(&hiding).any(|member| member.id == id);
    if !has_begun && !request.to.is_some_and(has_keys) {
        require_no_stray_replica(view)?;
        showing.append(&mut hiding);
    }

    // A slot in which several nodes have keys can go to only one of them. So a node is no obstacle if the node of `--to` has keys in all of
    // the same slots.
    let shared = request.to.and_then(|id| census.get(&id)).map(|places| &places.slots);
    let has_only_shared = |member: &Member| {
        let own = census[&member.id].slots.intersection(slots);
        !own.is_empty() && shared.is_some_and(|shared| own.difference(shared).is_empty())
    };
    showing.retain(|member| Some(member.id) != request.to && !has_only_shared(member));

    let refusal = match (request.to, &showing[..]) {
        (Some(id), []) => return Ok(id),
        (None, [only]) => return Ok(only.id),
        (None, []) => match find_owner_that_lacks(view, slots) {
            Some(owner) => return Ok(owner.id),
            None => {
                "No primary that replies has keys in these slots. Name their new owner with --to.".to_owned()
            }
        },
        (_, holders) => format!(
            "Keys of these slots may be on {}. Give each node the slots of its keys, with --to.",
            list_nodes(holders)
        ),
    };
    Err(Stop::Refuse(refusal))
}

/// The replicas that have keys in a shard with neither slots nor a primary that replies. While such a replica exists, no other
/// node gets slots.
pub fn list_stray_replicas(view: &ClusterView) -> Vec<&Member> {
    let is_stray = |replica: &&Member| {
        !replica.is_primary()
            && replica.keys().is_some_and(|keys| keys > 0)
            && !find_root(view, replica).is_some_and(|root| root.is_up() || root.owns_slots())
    };
    view.members.iter().filter(is_stray).collect()
}

fn require_no_stray_replica(view: &ClusterView) -> Result<(), Stop> {
    let Some(replica) = list_stray_replicas(view).first().copied() else { return Ok(()) };
    Err(Stop::Refuse(format!(
        "The replica {replica} may have the keys of these slots. Run `repair promote {replica} --without-election` first."
    )))
}

/// The direct and indirect replicas that may have the keys of an owner. While such a replica exists, the slots of the owner go to
/// no other shard.
pub fn list_replicas_with_keys<'a>(view: &'a ClusterView, owner: &Member) -> Vec<&'a Member> {
    let may_have_keys =
        |replica: &&Member| replica.keys().is_some_and(|keys| keys > 0) || replica.is_loading();
    list_replicas(view, owner).filter(may_have_keys).collect()
}

fn require_abandoned(view: &ClusterView, owner: &Member, is_gone: bool) -> Result<(), Stop> {
    if !owner.owns_slots() {
        return Ok(());
    }
    if let Some(replica) = list_replicas_with_keys(view, owner).first() {
        return Err(Stop::Refuse(format!(
            "The replica {replica} has keys of {owner}. Run `repair promote {replica} --replaces {owner}` instead."
        )));
    }
    require_gone(view, owner, is_gone, "--owner-is-gone")
}

/// Writes `CLUSTER ADDSLOTS` or `CLUSTER DELSLOTS`, with ranges if the server takes them. `None` without slots.
fn write_slot_command(target: &Target, name: &str, slots: &SlotSet, has_ranges: bool) -> Option<NodeCommand> {
    if slots.is_empty() {
        return None;
    }

    let line = if has_ranges {
        format!("CLUSTER {name}RANGE {}", slots.to_range_arguments())
    } else {
        format!("CLUSTER {name} {}", slots.iter().join(" "))
    };
    Some(NodeCommand::new(target, &line))
}
