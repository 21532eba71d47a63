//! The roles in the procedures that give slots another primary.

use std::collections::BTreeSet;

use super::Call;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::finding::{Roles, role};
use rce_cluster::model::hosts::find_host;
use rce_cluster::shard::Presence::{Connected, CutOff};
use rce_cluster::shard::{
    Liveness, Votes, failover_candidates, find_liveness, find_root, find_winner, rank_replicas,
};
use rce_operations::topology::assign::{list_replicas_with_keys, list_stray_replicas};
use rce_operations::topology::promote::Request;

/// The request of a promotion with `--primary-is-gone`, as in the steps for a dead host.
const GONE: Request = Request { is_gone: true, ..Request::PLAIN };
const WITHOUT_ELECTION: Request = Request { skips_election: true, ..Request::PLAIN };

/// Assigns the roles for promoting `replicas`: `CHOSEN` for the replicas, `REPLACED` for their primaries, and `OPTIONS` for the flags of
/// `repair promote`. `stated` has the flags that the step always sets.
fn name_promotions(call: &Call<'_>, replicas: &[&Member], stated: Request) -> Roles {
    let view = call.view;
    let mut primaries = Vec::new();
    let mut options = Vec::new();
    let named = BTreeSet::from_iter(call.nodes(0).into_iter().map(|node| node.id));
    for replica in replicas {
        let owner = find_root(view, replica).filter(|root| root.owns_slots());
        let primary = call.nodes(1).first().copied().or(owner).or_else(|| view.primary_of(replica));

        let mut request =
            Request { min_keys: replica.count_shard_keys().filter(|keys| *keys == 0), ..stated };
        if stated.is_gone {
            // A primary that is given up may still run now, but it does not vote afterwards.
            let votes = Votes::for_replica(view, replica).without(|id| named.contains(&id));
            request.skips_election = !votes.has_quorum() || call.has_role(replica, role::UNELECTABLE);
        } else if let Some(primary) = primary
            && primary.owns_slots()
        {
            let is_handover = primary.is_up() && !stated.skips_election;
            if !is_handover {
                request.is_blocked = primary.is_up() || primary.is_busy();
            }
        }

        request.skips_election |= primary.is_some_and(|primary| may_election_hang(view, replica, primary));

        options.push(request.to_flags().join(" "));
        primaries.extend(primary);
    }

    if primaries.len() < replicas.len() {
        primaries.clear();
    }
    Roles::default()
        .with_nodes(role::CHOSEN, replicas.iter().copied())
        .with_nodes("REPLACED", primaries)
        .with_words("OPTIONS", options)
}

/// Whether the election of a replica may never start, although its primary is down and enough primaries can vote. After a clock was set
/// back, the time of an earlier election can be in the future, and Redis starts no new election until then.
fn may_election_hang(view: &ClusterView, replica: &Member, primary: &Member) -> bool {
    !view.is_pasted
        && view.members.iter().any(Member::has_clock_set_back)
        && primary.owns_slots()
        && matches!(find_liveness(view, primary), Liveness::Stopped | Liveness::Silent)
        && can_elect(view, replica)
}

fn can_elect(view: &ClusterView, replica: &Member) -> bool {
    Votes::for_replica(view, replica).has_quorum()
}

/// Assigns the roles for promoting replicas. The second argument is the primary to replace, if the replica follows another node.
pub(super) fn promote(call: &Call<'_>) -> Roles {
    let replicas = call.nodes(0);
    name_promotions(call, &replicas, Request::PLAIN)
        .with_nodes("BLOCKED", replicas.iter().copied().filter(|replica| !can_elect(call.view, replica)))
        .with_nodes(role::CUTOFF, call.nodes_that_are(&[CutOff]))
}

/// Assigns the roles for promoting `replicas` in place of their stopped primaries, without an election if too few primaries can vote.
pub(super) fn name_replacements(call: &Call<'_>, replicas: &[&Member]) -> Roles {
    let has_votes = replicas.iter().all(|replica| can_elect(call.view, replica));
    name_promotions(call, replicas, if has_votes { Request::PLAIN } else { WITHOUT_ELECTION })
}

pub(super) fn take_over(call: &Call<'_>) -> Roles {
    name_promotions(call, &call.nodes(0), WITHOUT_ELECTION)
        .with_nodes(role::CUTOFF, call.nodes_that_are(&[CutOff]))
}

pub(super) fn hand_over(call: &Call<'_>) -> Roles {
    let blocked = call.nodes(0).into_iter().filter(|replica| !can_elect(call.view, replica));
    call.name_nodes(role::REPLICA).with_nodes("BLOCKED", blocked)
}

/// Finds the replica that is best suited to take over from `primary`, among its failover candidates.
fn find_best_replica<'a>(primary: &Member, view: &'a ClusterView) -> Option<&'a Member> {
    rank_replicas(view, failover_candidates(view, primary)).first().copied()
}

pub(super) fn resume_primary(call: &Call<'_>) -> Roles {
    let view = call.view;
    let mut replicas = Vec::new();
    let mut waiting = Vec::new();
    let mut lone = Vec::new();
    for primary in call.nodes(0) {
        // A primary that refuses the exporter's login still runs, so its replica is not offered as a replacement.
        if let Some(replica) = find_best_replica(primary, view)
            && primary.owns_slots()
            && find_liveness(view, primary) != Liveness::Unreadable
            && replica.count_shard_keys().is_some_and(|keys| keys > 0)
            && view.find_presence(replica) == Connected
        {
            replicas.push(replica);
        } else if view.followers(primary.id).all(|replica| replica.count_shard_keys() == Some(0)) {
            lone.push(primary);
        } else {
            waiting.push(primary);
        }
    }

    // If the replicas lack a quorum, the silent nodes may be the majority and still serve clients, so no primary is replaced.
    let has_votes = replicas.iter().all(|replica| can_elect(view, replica));
    let replaced = Vec::from_iter(replicas.iter().filter_map(|replica| view.primary_of(replica)));
    let (replaceable, unreached) = if has_votes { (replaced, Vec::new()) } else { (Vec::new(), replaced) };

    name_promotions(call, &replicas, GONE)
        .with_nodes("REPLACEABLE", replaceable)
        .with_nodes("UNREACHED", unreached)
        .with_nodes(role::SILENT, waiting)
        .with_nodes("LONE", lone)
}

/// Assigns the roles for taking keys back from a replica. The arguments are the replica that may have the keys, and the server
/// outside the cluster that it would copy.
pub(super) fn take_keys_back(call: &Call<'_>) -> Roles {
    let view = call.view;
    let (ready, away): (Vec<_>, Vec<_>) =
        call.nodes(0).into_iter().partition(|it| view.find_presence(it) == Connected && !it.is_primary());

    // A replica that is away or lacks a quorum cannot be promoted yet. Until then, holding back full syncs protects its keys.
    let needs_hold = !away.is_empty() || ready.iter().any(|replica| !can_elect(view, replica));
    let holding = if needs_hold { call.servers(1).to_vec() } else { Vec::new() };

    Roles::default()
        .with_nodes(role::CHOSEN, ready)
        .with_nodes("REPLACED", away.iter().filter_map(|replica| view.primary_of(replica)))
        .with_nodes("AWAY", away)
        .with_servers(role::EMPTIED, holding)
}

/// Assigns the roles for giving up a shard. A primary that an earlier step has started keeps its slots if that has worked, so its
/// replicas are left alone.
pub(super) fn give_up_shard(call: &Call<'_>) -> Roles {
    let view = call.view;
    let live =
        view.members.iter().filter(|it| it.is_up() && it.is_primary() && view.find_presence(it) == Connected);
    let heir = live.min_by_key(|node| (node.slots.is_empty(), node.slots.len()));

    let mut abandoned = Vec::new();
    let mut chosen = Vec::new();
    let mut lost = Vec::new();
    let mut uncertain = Vec::new();
    // Only primaries that still own slots are given up. Some node tables may not show a promotion yet.
    for gone in call.nodes(0).into_iter().filter(|gone| gone.owns_slots()) {
        // The loser of a split brain has no slots to give up: the other nodes list the winner as their owner.
        if find_winner(view, gone).is_some_and(|winner| gone.slots.difference(&winner.slots).is_empty()) {
            abandoned.push(gone);
            continue;
        }

        let best = find_best_replica(gone, view)
            .or_else(|| rank_replicas(view, list_replicas_with_keys(view, gone)).first().copied());
        let chosen_before = chosen.len();

        if !call.progress.returned.contains(&gone.id) {
            if gone.owns_label && gone.has_its_address() {
                abandoned.push(gone);
            }
            if best.is_none_or(|best| best.count_shard_keys() == Some(0)) {
                let missing = view.followers(gone.id).filter(|it| !it.is_up() && it.has_its_address());
                let (dead, awaited): (Vec<_>, Vec<_>) =
                    missing.partition(|replica| is_in_dead_place(call, replica));
                abandoned.extend(dead);
                chosen
                    .extend(awaited.into_iter().filter(|replica| !call.has_role(replica, role::NOT_STARTED)));
            }
            chosen.extend(best);
        }

        if best.is_none() && heir.is_some() {
            let awaits_replica = chosen.len() > chosen_before;
            if awaits_replica {
                uncertain.push(gone);
            } else {
                lost.push(gone);
            }
        }
    }

    let keeping = list_cut_off_keepers(call, &[&lost[..], &uncertain].concat());
    let list_slots = |owners: &[&Member]| owners.iter().map(|gone| gone.slots.to_argument()).collect();
    name_promotions(call, &chosen, GONE)
        .with_nodes(role::ABANDONED, abandoned)
        .with_nodes("AWAY", chosen)
        .with_nodes("HEIR", heir)
        .with_nodes(role::KEEPER, keeping)
        .with_words("SLOTS", list_slots(&lost))
        .with_nodes(role::GONE, lost)
        .with_words("OWNED", list_slots(&uncertain))
        .with_nodes("UNCERTAIN", uncertain)
}

/// Lists the cut-off nodes that may have the keys of `owners`, so that `repair assign` would refuse to reassign their slots. These nodes
/// have missed a failover: they still claim the slots, or follow a former primary.
fn list_cut_off_keepers<'a>(call: &Call<'a>, owners: &[&Member]) -> Vec<&'a Member> {
    if owners.is_empty() {
        return Vec::new();
    }

    let view = call.view;
    let given_up = call.nodes(0);
    let rivals = view.owners().filter(|it| owners.iter().any(|owner| !owner.slots.is_disjoint(&it.slots)));

    let mut keepers = list_stray_replicas(view);
    keepers.extend(rivals);
    keepers.retain(|node| view.find_presence(node) == CutOff && given_up.iter().all(|it| it.id != node.id));
    keepers
}

/// Whether a replica is silent on the host or in the zone that the person has declared dead.
fn is_in_dead_place(call: &Call<'_>, replica: &Member) -> bool {
    let view = call.view;
    let host = find_host(call.view, replica);
    let is_there = |node: &Member| host.is_some() && find_host(view, node) == host;
    let is_dead_host = call.nodes(0).into_iter().any(is_there)
        && !view.members.iter().any(|node| node.is_up() && is_there(node));
    let is_in_group =
        call.finding.group.as_ref().is_some_and(|group| group.is_place && group.nodes.contains(&replica.id));
    !view.is_stopped(replica) && (is_dead_host || is_in_group)
}
