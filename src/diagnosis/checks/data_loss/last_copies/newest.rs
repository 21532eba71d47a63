//! Whether a stopped primary or its replica has the newest copy of the keys. The newest copy must serve, because a restore adds
//! missing keys, but repeats no change and no deletion.

use super::restores::has_missed_loss_of_keys;
use super::{has_no_keys_left, persistence_at_failure, was_empty_at_failure};
use crate::checks::failover::has_missed_writes;
use crate::checks::framework::remembered::{key_copies, last_keys};
use crate::checks::node_states::was_seen_until_failure;
use crate::checks::prelude::*;
use crate::model::persistence::Persistence;
use crate::shard::{find_root, replicas_of};
use crate::trackers::node_states::{KeyCopies, KeyCopy};

/// Seconds by which the times of two copies can be wrong, because servers report whole seconds.
const ROUNDING: f64 = 2.0;

/// Which of the two nodes has the newest copy.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Newest {
    Primary,
    ProbablyPrimary,
    ProbablyReplica,
    Replica,
}

/// Whether the RDB file of a stopped primary is to serve, and not the keys of this replica.
pub(in crate::checks) fn is_file_preferred(
    context: &Context<'_>,
    primary: &Member,
    replica: &Member,
) -> bool {
    matches!(compare(context, primary, replica), Newest::Primary | Newest::ProbablyPrimary)
}

/// Whether a replica runs while its primary is down, and may have keys with which the primary does not return.
pub(super) fn outlives_primary(context: &Context<'_>, node: &Member) -> bool {
    let primary = find_root(context.view, node).filter(|_| node.is_up());
    primary.is_some_and(|it| {
        !context.view.is_running(it) && it.owns_slots() && compare(context, it, node) != Newest::Primary
    })
}

/// The replicas of a failed primary that do not show their keys, and may have newer ones than its files. The newest comes first.
pub(in crate::checks) fn find_silent_copies<'a>(context: &Context<'a>, primary: &Member) -> Vec<&'a Member> {
    if persistence_at_failure(context, primary) == Some(Persistence::EveryWrite)
        || was_empty_at_failure(context, primary)
    {
        return Vec::new();
    }
    let mut silent = replicas_of(context.view, primary).collect_vec();
    silent.retain(|it| {
        it.is_loading() || ((!it.is_up() || it.keys().is_none()) && !has_no_keys_left(context, it))
    });
    silent.retain(|replica| !replica.has_foreign_keys() && !is_file_preferred(context, primary, replica));
    silent.sort_by_key(|replica| std::cmp::Reverse(find_copy(context, replica).map(|copy| copy.at)));
    silent
}

/// Whether a stopped replica must wait until a poll has shown what its primary has loaded.
pub(in crate::checks) fn is_started_later(context: &Context<'_>, replica: &Member) -> bool {
    context.view.is_stopped(replica)
        && !has_no_keys_left(context, replica)
        && context
            .view
            .primary_of(replica)
            .is_some_and(|primary| is_file_preferred(context, primary, replica))
}

/// The roles of the replicas of those nodes that are stopped primaries.
pub(super) fn list_roles<'a>(
    context: &Context<'a>,
    nodes: &[&'a Member],
) -> [(&'static str, Vec<&'a Member>); 3] {
    let [mut newer, mut older, mut later] = [const { Vec::new() }; 3];
    for primary in nodes.iter().filter(|node| context.view.is_stopped(node)) {
        for replica in context
            .view
            .followers(primary.id)
            .filter(|replica| replica.keys() != Some(0) && !replica.has_foreign_keys())
        {
            match compare(context, primary, replica) {
                Newest::ProbablyPrimary if !has_no_keys_left(context, replica) => newer.push(replica),
                Newest::ProbablyReplica => older.push(replica),
                _ => {}
            }
            later.extend(is_started_later(context, replica).then_some(replica));
        }
    }
    [(role::MAYBE_NEWER, newer), (role::MAYBE_OLDER, older), (role::STARTED_LATER, later)]
}

fn compare(context: &Context<'_>, primary: &Member, replica: &Member) -> Newest {
    let view = context.view;
    if !may_have_rdb_file(context, primary) || has_missed_loss_of_keys(context, replica) {
        return Newest::Replica;
    }
    let (own, other) = (find_copies(context, primary), find_copies(context, replica));
    if own.file.zip(other.memory).is_some_and(|(file, memory)| file.keys > 0 && is_later(file, memory)) {
        return Newest::Primary;
    }
    if replica.link().is_some() && replica.flagged_by == 0 && !has_missed_writes(context, replica, primary) {
        return Newest::Replica;
    }
    let is_from_file = view.is_stopped(replica) || replica.link().is_some_and(|link| link.has_never_been_up);
    let (Some(file), Some(copy)) = (own.file, find_copy(context, replica)) else {
        // To start both servers lets the file of the primary serve, so only evidence is a reason to do otherwise.
        return if is_from_file { Newest::ProbablyPrimary } else { Newest::ProbablyReplica };
    };
    // A node that has run for longer may have ended in another way, and saved then.
    if copy.keys > 0 && (file.keys == 0 || is_later(copy, file) || !is_from_file) {
        let has_outlived = own.memory.zip(other.memory).is_none_or(|(own, other)| is_later(own, other));
        // A silent replica may have to be started, and then has only its file.
        let worst = if replica.is_up() { Some(copy) } else { other.file };
        let is_certain = !has_outlived && worst.is_some_and(|it| !it.is_estimate && is_later(it, file));
        return if is_certain { Newest::Replica } else { Newest::ProbablyReplica };
    }
    let is_certain = is_later(file, copy) && !has_replied_later(context, replica, primary);
    if is_certain && file.keys > 0 { Newest::Primary } else { Newest::ProbablyPrimary }
}

/// Whether a primary is stopped, and may load keys from an RDB file. If it was never seen, it is set up like the other nodes.
pub(in crate::checks) fn may_have_rdb_file(context: &Context<'_>, primary: &Member) -> bool {
    if context.view.is_pasted
        || !context.view.is_stopped(primary)
        || !primary.has_its_address()
        || !primary.owns_slots()
    {
        return false;
    }
    match persistence_at_failure(context, primary) {
        Some(Persistence::EveryWrite) => false,
        Some(Persistence::Snapshots) => true,
        _ if find_copies(context, primary).file.is_some_and(|file| file.keys > 0) => true,
        Some(Persistence::Nothing) => false,
        None => {
            context.view.owners().filter_map(Member::snapshot_with_info).find_map(Persistence::from_snapshot)
                == Some(Persistence::Snapshots)
        }
    }
}

/// The copies of a node, unless it has run on for long without a poll.
fn find_copies(context: &Context<'_>, node: &Member) -> KeyCopies {
    match key_copies(context, node.id) {
        Seen { value, age } if node.is_up() || was_seen_until_failure(context, node, age) => value,
        Seen { .. } | NeverSeen => KeyCopies::default(),
    }
}

/// The best copy with which a replica can return.
fn find_copy(context: &Context<'_>, replica: &Member) -> Option<KeyCopy> {
    let copies = find_copies(context, replica);
    if context.view.is_stopped(replica) || replica.is_loading() { copies.file } else { copies.memory }
}

fn is_later(copy: KeyCopy, other: KeyCopy) -> bool {
    copy.at.seconds_since(other.at) > ROUNDING
}

fn has_replied_later(context: &Context<'_>, node: &Member, other: &Member) -> bool {
    match (last_keys(context, node.id), last_keys(context, other.id)) {
        (Seen { age, .. }, Seen { age: other_age, .. }) => age + ROUNDING < other_age,
        _ => true,
    }
}
