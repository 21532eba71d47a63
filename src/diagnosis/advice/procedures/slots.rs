//! The roles in the procedures that change slots, or that must precede such a change.

use super::Call;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::finding::{Roles, role};
use rce_cluster::shard::{Presence, find_possible_owner, find_root, is_absent, list_replicas};
use rce_operations::arguments::parse_slots;
use rce_operations::routes::describe_unmovable_slot;

/// Assigns the roles for waiting for the absent nodes in the argument. A slot owner that is down is only waited for, because its own
/// finding decides whether it is started or replaced.
///
/// A primary that may have owned the unassigned slots is not started while one of its replicas may still run. It can come back empty,
/// and the replica would copy it.
pub(super) fn wait_for_absent_nodes(call: &Call<'_>) -> Roles {
    let view = call.view;
    let absent = call.nodes(0);

    let mut waiting = Vec::new();
    let mut cut_off = Vec::new();
    let mut resumed = Vec::new();
    let mut postponed = Vec::new();
    let mut joining = Vec::new();
    for &node in &absent {
        let is_possible_owner = node.is_primary() && find_possible_owner(view, node).is_some();
        let replicas = Vec::from_iter(list_replicas(view, node));
        let awaits_replica = replicas.iter().any(|it| !view.is_stopped(it) && is_listed(it, &absent));

        if node.is_loading() || (node.owns_slots() && !node.is_up()) {
            waiting.push(node);
        } else if node.is_up() && node.is_primary() {
            cut_off.push(node);
        } else if is_possible_owner && !view.is_stopped(node) && !replicas.is_empty() {
            resumed.push(node);
        } else if is_possible_owner && awaits_replica {
            postponed.push(node);
        } else {
            joining.push(node);
        }
    }

    let is_awaited = |node: &&Member| find_root(view, node).is_some_and(|root| is_listed(root, &postponed));
    let (keepers, joining): (Vec<_>, Vec<_>) = joining.into_iter().partition(is_awaited);

    Roles::default()
        .with_nodes(role::ABSENT, absent.iter().copied().filter(|node| !is_listed(node, &postponed)))
        .with_nodes(role::CUTOFF, cut_off)
        .with_nodes(role::SILENT, resumed)
        .with_nodes(role::KEEPER, keepers)
        .with_nodes(role::POSTPONED, postponed)
        .with_nodes(role::JOINING, joining)
        .with_nodes(role::WAITING, waiting)
}

fn is_listed(node: &Member, nodes: &[&Member]) -> bool {
    nodes.iter().any(|other| other.id == node.id)
}

pub(super) fn wait_before_rebalance(call: &Call<'_>) -> Roles {
    let absent = call.view.members.iter().filter(|node| is_absent(call.view, node));
    Roles::default().with_nodes(role::ABSENT, absent)
}

/// Assigns the roles for closing open slots. The arguments are the owner of the slots, and the primary that gets them.
pub(super) fn close_slots(call: &Call<'_>) -> Roles {
    call.name_nodes(role::OWNER).with_nodes(role::TARGET, call.nodes(1))
}

/// Assigns the roles for moving orphaned keys. The arguments are the node that has orphaned keys, and the slots in which they can
/// be.
pub(super) fn move_orphans(call: &Call<'_>) -> Roles {
    let view = call.view;
    let slots = call.words(1).first().and_then(|word| parse_slots(word).ok()).unwrap_or_default();
    let is_blocked = |node: &&Member| {
        node.is_loading()
            || view.find_presence(node) != Presence::Connected
            || describe_unmovable_slot(view, node.id, &slots).is_some()
    };
    call.name_nodes("HOLDER").with_nodes("BLOCKED", call.nodes(0).into_iter().filter(is_blocked))
}
