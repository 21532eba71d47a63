//! Decides whether a stopped primary is started, or a replica is promoted. The newest copy must serve, because a restore adds
//! missing keys, but repeats no change and no deletion. Without proof that a replica has that copy, the primary is started.

use super::losses::prove_loss;
use super::{has_no_keys_left, persistence_at_failure, was_empty_at_failure};
use crate::checks::failover::{group_candidates, has_missed_writes};
use crate::checks::framework::remembered::{key_copies, last_keys, replicated_writes};
use crate::checks::node_states::was_seen_until_failure;
use crate::checks::prelude::*;
use rce_cluster::model::persistence::Persistence;
use rce_cluster::shard::{Votes, describe_outdated_epoch, find_root, find_winner, replicas_of};
use rce_trackers::node_states::{KeyCopies, KeyCopy};

/// Seconds by which the times of two copies can be wrong, because servers report whole seconds.
const ROUNDING: f64 = 2.0;

/// How the slots of a stopped primary are served again.
pub(in crate::checks) enum Recovery<'a> {
    Start,
    Promote(&'a Member),
    /// These replicas do not show their keys, and must return before the primary does. The newest comes first.
    BringBack(Vec<&'a Member>),
}

/// Which of the two nodes has the newest copy.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Newest {
    Primary,
    Replica,
    Unknown,
}

/// Decides for a stopped primary.
pub(in crate::checks) fn choose_recovery<'a>(context: &Context<'a>, primary: &Member) -> Recovery<'a> {
    let (view, replicas) = (context.view, group_candidates(context, primary));
    let is_newest = |replica: &&Member| compare(context, primary, replica) == Newest::Replica;
    for mut group in [replicas.with_keys, replicas.without_votes, replicas.indirect, replicas.with_old_keys] {
        group.retain(|replica| replica.count_shard_keys() != Some(0));
        let best = group.iter().min_by_key(|it| describe_outdated_epoch(view, it).is_some());
        if let Some(best) = best.filter(|_| group.iter().any(is_newest)) {
            return Recovery::Promote(best);
        }
    }
    let mut silent = replicas_of(view, primary).filter(is_newest).collect_vec();
    silent.retain(|it| it.is_loading() || (it.keys().is_none() && !has_no_keys_left(context, it)));
    silent.retain(|replica| !replica.has_foreign_keys() && !was_empty_at_failure(context, primary));
    silent.sort_by_key(|replica| std::cmp::Reverse(find_copy(context, replica).map(|copy| copy.at)));
    if silent.is_empty() { Recovery::Start } else { Recovery::BringBack(silent) }
}

/// Which files a stopped primary has. If it was never seen, it is set up like the live primaries, or else like the replicas.
pub(in crate::checks) fn find_persistence(context: &Context<'_>, primary: &Member) -> Persistence {
    let own = persistence_at_failure(context, primary).or_else(|| {
        let peers = context.replying_nodes().max_set_by_key(|node| node.member.owns_slots());
        let kinds = peers.iter().filter_map(|node| Persistence::from_snapshot(node.snapshot));
        kinds.max_by_key(|kind| (*kind == Persistence::EveryWrite, *kind == Persistence::Snapshots))
    });
    let has_saved = find_copies(context, primary).file.is_some_and(|file| file.keys > 0);
    own.filter(|own| *own != Persistence::Nothing || !has_saved).unwrap_or(Persistence::Snapshots)
}

/// Compares a replica with the owner of its slots; `None` if that runs.
pub(super) fn compare_with_primary(context: &Context<'_>, node: &Member) -> Option<Newest> {
    let primary =
        find_root(context.view, node).filter(|it| it.owns_slots() && !context.view.is_running(it))?;
    Some(compare(context, primary, node))
}

/// Whether a stopped primary has at most an RDB file, and a replica with later writes takes over.
pub(super) fn is_outdated_file(context: &Context<'_>, primary: &Member) -> bool {
    match (choose_recovery(context, primary), find_persistence(context, primary)) {
        (Recovery::Start, _) | (_, Persistence::EveryWrite) => false,
        (Recovery::Promote(_), _) => !has_lagged(context, primary),
        (Recovery::BringBack(_), files) => files == Persistence::Snapshots,
    }
}

/// Whether a stopped node has saved before the RDB file from which a primary has started. Its rejoin notices a later save.
pub(super) fn has_older_file(context: &Context<'_>, node: &Member, primary: &Member) -> bool {
    let files = find_copies(context, primary).file.zip(find_copies(context, node).file);
    context.view.is_stopped(node) && !primary.has_aof() && files.is_some_and(|(new, old)| is_later(new, old))
}

/// The winner of a split brain that has failed since, unless a replica must replace it.
pub(in crate::checks) fn find_failed_winner<'a>(context: &Context<'a>, loser: &Member) -> Option<&'a Member> {
    let winner = find_winner(context.view, loser).filter(|it| !context.view.is_running(it));
    winner
        .filter(|it| !context.view.is_stopped(it) || matches!(choose_recovery(context, it), Recovery::Start))
}

/// Whether a stopped replica must wait until a poll has shown what its primary has loaded.
pub(in crate::checks) fn is_started_later(context: &Context<'_>, replica: &Member) -> bool {
    let seen = context.view.primary_of(replica).and_then(|primary| persistence_at_failure(context, primary));
    context.view.is_stopped(replica)
        && !has_no_keys_left(context, replica)
        && seen != Some(Persistence::EveryWrite)
        && compare_with_primary(context, replica).is_some_and(|newest| newest != Newest::Replica)
}

/// The roles of the replicas of those nodes that are stopped primaries.
pub(super) fn list_roles<'a>(
    context: &Context<'a>,
    nodes: &[&'a Member],
) -> [(&'static str, Vec<&'a Member>); 2] {
    let (view, mut rivals, mut later) = (context.view, Vec::new(), Vec::new());
    for replica in nodes.iter().filter(|node| view.is_stopped(node)).flat_map(|node| view.followers(node.id))
    {
        if replica.keys() != Some(0) && !replica.has_foreign_keys() && !has_no_keys_left(context, replica) {
            rivals
                .extend((compare_with_primary(context, replica) == Some(Newest::Unknown)).then_some(replica));
            later.extend(is_started_later(context, replica).then_some(replica));
        }
    }
    [(role::MAYBE_NEWER, rivals), (role::STARTED_LATER, later)]
}

fn compare(context: &Context<'_>, primary: &Member, replica: &Member) -> Newest {
    let view = context.view;
    let has_files = !view.is_pasted && view.is_stopped(primary) && primary.has_its_address();
    if !has_files || prove_loss(context, replica).is_some() {
        return Newest::Replica;
    }
    let (own, other) = (find_copies(context, primary), find_copies(context, replica));
    // A primary that has run for longer may have taken writes, and saved them at its shutdown.
    let has_outlived =
        own.memory.is_some_and(|own| other.memory.map_or(!replica.is_up(), |it| is_later(own, it)));
    let is_in_sync = !has_outlived && !has_missed_writes(context, replica, primary);
    match find_persistence(context, primary) {
        Persistence::Snapshots if !is_in_sync => {}
        Persistence::Snapshots | Persistence::Nothing => return Newest::Replica,
        // Only an election is faster than the start, and as safe.
        Persistence::EveryWrite => {
            let is_electable = replica.is_up() && Votes::for_replica(view, replica).has_quorum();
            let has_all = is_in_sync && !has_lagged(context, primary);
            return if has_all && is_electable { Newest::Replica } else { Newest::Primary };
        }
    }
    let (Some(file), Some(copy)) = (own.file, find_copy(context, replica)) else { return Newest::Unknown };
    // A replica that has run for longer may have saved its memory at its shutdown.
    let best = other.memory.filter(|_| has_replied_later(context, replica, primary)).unwrap_or(copy);
    if file.keys > 0 && is_later(file, best) {
        return Newest::Primary;
    }
    let is_newer = file.keys == 0 || (is_later(copy, file) && !copy.is_estimate);
    if is_newer && copy.keys > 0 && !has_outlived { Newest::Replica } else { Newest::Unknown }
}

/// Whether no replica had the last writes of a primary that a poll has shown.
fn has_lagged(context: &Context<'_>, primary: &Member) -> bool {
    matches!(replicated_writes(context, primary.id), Seen { value: false, .. })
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
