//! The roles in the procedures that change slots, or that must precede such a change.

use super::Call;
use crate::operations::arguments::parse_slots;
use crate::operations::routes::describe_unmovable_slot;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::finding::{Finding, role};
use rce_cluster::shard::{Presence, is_absent};

/// Assigns the roles for waiting for the absent nodes in the argument. A slot owner that is down is only waited for, because its own
/// finding decides whether it is started or replaced.
pub(super) fn wait_for_absent_nodes(call: &Call<'_>) -> Finding {
    let (waiting, others): (Vec<_>, Vec<_>) =
        call.nodes(0).into_iter().partition(|node| node.is_loading() || (node.owns_slots() && !node.is_up()));
    let (cut_off, joining): (Vec<_>, Vec<_>) =
        others.into_iter().partition(|node| node.is_up() && node.is_primary());

    call.name_nodes(role::ABSENT)
        .with_nodes(role::CUTOFF, cut_off)
        .with_nodes(role::JOINING, joining)
        .with_nodes(role::WAITING, waiting)
}

pub(super) fn wait_before_rebalance(call: &Call<'_>) -> Finding {
    let absent = call.view.members.iter().filter(|node| is_absent(call.view, node));
    Finding::default().with_nodes(role::ABSENT, absent)
}

/// Assigns the roles for closing open slots. The arguments are the owner of the slots, and the primary that gets them.
pub(super) fn close_slots(call: &Call<'_>) -> Finding {
    call.name_nodes(role::OWNER).with_nodes(role::TARGET, call.nodes(1))
}

/// Assigns the roles for moving orphaned keys. The arguments are the node that has orphaned keys, and the slots in which they can
/// be.
pub(super) fn move_orphans(call: &Call<'_>) -> Finding {
    let view = call.view;
    let slots = call.words(1).first().and_then(|word| parse_slots(word).ok()).unwrap_or_default();
    let is_blocked = |node: &&Member| {
        node.is_loading()
            || view.find_presence(node) != Presence::Connected
            || describe_unmovable_slot(view, node.id, &slots).is_some()
    };
    call.name_nodes("HOLDER").with_nodes("BLOCKED", call.nodes(0).into_iter().filter(is_blocked))
}
