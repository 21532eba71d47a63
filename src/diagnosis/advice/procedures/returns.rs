//! The roles in the procedures that bring missing nodes back.

use std::collections::BTreeSet;

use itertools::Itertools;

use super::{Call, OUTSIDER, SWAPPED, pods, promotions};
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::finding::{Roles, role};
use rce_cluster::model::sorting::Ordered;
use rce_cluster::shard::Presence::{Connected, CutOff, Silent, Stopped};
use rce_cluster::shard::{find_possible_owner, find_root};

/// Assigns the roles for repairing a disk. The first argument has the nodes that the next step starts, reconnects or otherwise changes. The
/// second has the servers outside the cluster that need the repair.
pub(super) fn repair_disk(call: &Call<'_>) -> Roles {
    let view = call.view;
    let changed = call.nodes(0);
    let is_repaired = |node: &Member| call.progress.repaired.contains(&node.id);

    let mut failing = changed.clone();
    failing.retain(|node| !node.has_failed_to_save() && call.has_role(node, role::FAILED_SAVE));
    if !changed.is_empty() {
        // Every running node writes its nodes.conf when the topology changes, so all failing disks need the repair first.
        failing.extend(view.members.iter().filter(|node| node.has_failed_to_save()));
    }
    failing.retain(|node| !is_repaired(node));

    let is_unchecked = |node: &&Member| call.has_role(node, role::DOUBTFUL_DISK) && !is_repaired(node);
    let mut unchecked = Vec::new();
    // After the repair of a node, no poll shows any more that the disks of its shard are in doubt.
    if changed.iter().any(is_unchecked) || !failing.is_empty() {
        unchecked.extend(view.members.iter().filter(is_unchecked));
    }

    let saving = failing.iter().copied().filter(|node| must_save(call, node));
    let (primaries, replicas): (Vec<_>, Vec<_>) = saving.partition(|node| node.is_primary());

    let mut outsiders = call.servers(1).to_vec();
    outsiders.retain(|server| !call.progress.repaired_outsiders.contains(server));

    Roles::default()
        .with_servers(OUTSIDER, outsiders)
        .with_nodes(role::REPLICA, replicas)
        .with_nodes(role::PRIMARY, primaries)
        .with_nodes(role::FAILING, failing)
        .with_nodes(role::UNCHECKED, unchecked)
}

/// Whether a node whose last save has failed must save before the next step, because it would exit at its next write as a replica.
fn must_save(call: &Call<'_>, node: &Member) -> bool {
    // A node that has lost its keys must not save, because its old file may still have them.
    if !node.is_up() || call.has_role(node, role::LOST_KEYS) {
        return false;
    }
    if call.view.find_presence(node) == CutOff {
        return true;
    }

    node.keys() != Some(0) && !stays_in_place(call, find_root(call.view, node).unwrap_or(node))
}

/// Whether a primary with a failed save serves its slots, and the steps leave it so. It refuses writes, so its replicas get none.
fn stays_in_place(call: &Call<'_>, primary: &Member) -> bool {
    let is_swapped = call.caller.nodes(SWAPPED).contains(&primary.id);
    let is_serving = primary.owns_slots() && call.view.find_presence(primary) == Connected;
    is_serving && primary.has_failed_to_save() && !is_swapped && !call.has_role(primary, role::UNSAVED)
}

pub(super) fn start_primary(call: &Call<'_>) -> Roles {
    let replicas = call.nodes(0).into_iter().flat_map(|primary| call.view.followers(primary.id));
    call.name_nodes("STOPPED")
        .with_nodes(role::WAITING, replicas.filter(|it| call.has_role(it, role::STARTED_LATER)))
}

pub(super) fn bring_back(call: &Call<'_>) -> Roles {
    let mut stopped = call.nodes_that_are(&[Stopped]);
    let silent = call.nodes_that_are(&[Silent]);
    let mut cut_off = call.nodes_that_are(&[CutOff]);
    stopped.retain(|node| node.has_its_address());
    cut_off.retain(|node| !call.progress.returned.contains(&node.id));
    Roles::default()
        .with_nodes("STOPPED", stopped)
        .with_nodes(role::SILENT, silent)
        .with_nodes(role::CUTOFF, cut_off)
}

/// Assigns the roles for nodes that rejoin the cluster. If a node may have keys that no other node has, its primary holds back full syncs
/// until these keys are saved.
pub(super) fn rejoin(call: &Call<'_>) -> Roles {
    let (renewed, mut joining): (Vec<_>, Vec<_>) =
        call.nodes(0).into_iter().partition(|node| pods::can_replace(call, node));
    joining.retain(|node| node.has_its_address());

    let mut unsaved = joining.clone();
    unsaved.retain(|node| {
        call.has_role(node, role::UNSAVED)
            && !call.progress.saved.contains(&node.id)
            && needs_hold(call, node)
    });

    let (rescued, holding) = pair_with_primaries(call, unsaved);
    Roles::default()
        .with_nodes(role::RESCUED, rescued)
        .with_nodes(role::HOLDING, holding)
        .with_nodes(role::JOINING, joining)
        .with_nodes(role::RENEWED, renewed)
}

/// Whether holding back full syncs is worth two extra steps for a returning node, which is saved beforehand anyway.
///
/// A hold cannot protect a node that has missed a slot migration. For a stopped node, the copy of its files has all keys, and the hold only
/// yields a file that is easier to restore. So the hold is skipped if the node may delete keys on its return, if nothing shows that it
/// has keys of its own, or if it may return to a primary that does not run yet.
fn needs_hold(call: &Call<'_>, node: &Member) -> bool {
    if call.has_role(node, role::MISSED_SLOT_MOVE) || call.has_role(node, role::NOT_STARTED) {
        return false;
    }
    if !call.view.is_stopped(node) {
        return true;
    }
    if find_possible_owner(call.view, node).is_some_and(|primary| !primary.is_up()) {
        return false;
    }
    !call.has_role(node, role::MISSED_DELETION) && !call.has_role(node, role::SAVED_IN_DOUBT)
}

/// Assigns the roles for the rejoin of several nodes. The four arguments are the nodes without slots of their own, the silent
/// owners, the losers of split brains, and the checks whose steps come in between.
pub(super) fn rejoin_several(call: &Call<'_>) -> Roles {
    let view = call.view;
    let single = rejoin(call);
    let owners = call.nodes(1);
    let list = |roles: &Roles, role| roles.nodes(role).iter().filter_map(|id| view.member(*id)).collect_vec();
    let (losers, winners) = pair_with_primaries(call, call.nodes(2));
    let pairs = losers
        .into_iter()
        .zip(winners)
        .chain(list(&single, role::RESCUED).into_iter().zip(list(&single, role::HOLDING)));

    // The command finds the right pairs of node and primary itself. It only needs each node and each primary at least once.
    let mut named = BTreeSet::new();
    let mut rescued = Vec::new();
    let mut holding = Vec::new();
    for (node, primary) in pairs {
        if !named.contains(&node.id) || !named.contains(&primary.id) {
            named.extend([node.id, primary.id]);
            rescued.push(node);
            holding.push(primary);
        }
    }

    let roles = promotions::resume_primary(&Call { arguments: &call.arguments[1..2], ..*call });
    let silent_role = match (&owners[..], roles.nodes(role::CHOSEN)) {
        ([], _) => role::SILENT,
        (_, []) => "UNRESPONSIVE",
        _ => "REPLACEABLE",
    };
    let mut roles = match call.words(3) {
        checks if checks.is_empty() => roles.with_nodes("APART", []),
        checks => roles.with_words("APART", checks),
    };
    for role in [role::SILENT, "UNRESPONSIVE", "REPLACEABLE"] {
        roles = roles.with_nodes(role, []);
    }

    let can_return = |node: &&Member| !pods::can_replace(call, node);
    let silent = call.nodes_that_are(&[Silent]).into_iter().filter(can_return);
    let stopped = call.nodes_that_are(&[Stopped]).into_iter().filter(can_return);
    let running = call.nodes(0).into_iter().chain(call.nodes(2)).filter(|node| node.is_up());
    roles
        .with_nodes(role::RENEWED, list(&single, role::RENEWED))
        .with_nodes(silent_role, owners.into_iter().chain(silent))
        .with_nodes("STOPPED", stopped)
        .with_nodes(role::CUTOFF, running.ordered_by_key(|node| &node.label).dedup_by(|a, b| a.id == b.id))
        .with_nodes(role::RESCUED, rescued)
        .with_nodes(role::HOLDING, holding)
}

/// Assigns the roles for keeping the last copy of some keys. The arguments are the nodes that may have the keys, best first, and
/// the primary that lacks them.
pub(super) fn keep_last_copy(call: &Call<'_>) -> Roles {
    let emptied = call.nodes(1);
    let cut_off = emptied.iter().copied().filter(|node| call.view.find_presence(node) == CutOff);

    let mut unlinked = call.nodes_that_are(&[Connected]);
    let can_hold = emptied.iter().all(|node| node.is_up()) && !call.view.facts.refuses("CONFIG SET");
    if can_hold && emptied.iter().any(|node| node.has_replica_waiting_for_sync()) {
        unlinked.clear();
    }

    call.name_nodes(role::RESCUED)
        .with_nodes("UNLINKED", unlinked)
        .with_nodes(role::CUTOFF, cut_off)
        .with_nodes(role::EMPTIED, emptied)
}

/// Pairs each node with each primary that it may replicate, as two lists of equal length. Both are empty if the servers refuse
/// `CONFIG SET`, because no primary can hold back a sync then.
fn pair_with_primaries<'a>(call: &Call<'a>, nodes: Vec<&'a Member>) -> (Vec<&'a Member>, Vec<&'a Member>) {
    if call.view.facts.refuses("CONFIG SET") {
        return (Vec::new(), Vec::new());
    }

    let mut pairs = Vec::new();
    for node in nodes {
        pairs.extend(call.find_running_primaries(node).into_iter().map(|primary| (node, primary)));
    }
    pairs.into_iter().unzip()
}
