//! Decides whether a stopped primary is started, or a replica is promoted.
//!
//! A replica takes over if it runs and had its link until the failure, or if only the replica writes files. Otherwise a primary with
//! an AOF starts. Without an AOF, a replica that may still run comes first, unless the primary was seen to save after that replica
//! had lost its link. Where the polls do not show which copy is newer, the module `rivals` leaves the choice to a person.

use super::at_failure::{has_no_keys_left, persistence_at_failure, was_empty_at_failure};
use super::copy_ages::{has_only_its_files, is_file_newer, measure_least_age};
use super::hidden_winners::would_displace_at_start;
use crate::checks::failover::{group_candidates, has_missed_writes};
use crate::checks::framework::remembered::{last_keys, replicated_writes};
use crate::checks::node_states::seconds_since_last_reply;
use crate::checks::prelude::*;
use rce_cluster::model::persistence::Persistence;
use rce_cluster::shard::{
    Presence, Votes, describe_outdated_epoch, find_winner, has_missed_promotion, is_cache, list_replicas,
    rank_replicas, replicas_of,
};

/// How the slots of a stopped primary are served again.
pub(in crate::checks) enum Recovery<'a> {
    Start,
    Promote(&'a Member),
    /// Replicas that may have keys, but are down or loading, must be brought back before the primary starts.
    BringBack {
        /// The replicas to bring back. The replica that has replied last comes first.
        replicas: Vec<&'a Member>,
        /// The replica to promote; `None` if that depends on whether it still runs, which only its reply shows.
        chosen: Option<&'a Member>,
    },
}

/// Decides how the slots of a stopped primary are served again.
pub(in crate::checks) fn choose_recovery<'a>(context: &Context<'a>, primary: &Member) -> Recovery<'a> {
    let view = context.view;
    let candidates = group_candidates(context, primary);
    let groups =
        [candidates.with_keys, candidates.without_votes, candidates.indirect, candidates.with_old_keys];
    for mut group in groups {
        group.retain(|replica| {
            replica.count_shard_keys() != Some(0) && !has_missed_promotion(replica, primary)
        });
        if group.iter().any(|replica| may_replace(context, replica, primary))
            && let Some(best) = group.iter().min_by_key(|it| describe_outdated_epoch(view, it).is_some())
        {
            return Recovery::Promote(best);
        }
    }

    let mut replicas = replicas_of(view, primary).collect_vec();
    replicas
        .retain(|replica| may_return_with_keys(context, replica) && may_replace(context, replica, primary));
    if was_empty_at_failure(context, primary) {
        return Recovery::Start;
    }

    if replicas.is_empty() {
        let outdated = list_outdated_replicas(context, primary);
        match outdated.first() {
            None => return Recovery::Start,
            Some(newest) if newest.is_up() => return Recovery::Promote(newest),
            Some(_) => replicas.extend(outdated.into_iter().take_while(|replica| !replica.is_up())),
        }
    }

    replicas.order_by_key(|it| seconds_since_last_reply(context, it.id).map_or(u64::MAX, |age| age as u64));
    let chosen = replicas.iter().copied().find(|replica| has_the_only_files(context, replica, primary));
    Recovery::BringBack { replicas, chosen }
}

/// The replicas of a stopped primary that lack its last writes, but whose memory may be newer than its files. The newest comes first.
pub(in crate::checks) fn list_outdated_replicas<'a>(
    context: &Context<'a>,
    primary: &Member,
) -> Vec<&'a Member> {
    let view = context.view;
    if find_persistence(context, primary) == Some(Persistence::EveryWrite) {
        return Vec::new();
    }

    let mut replicas = list_replicas(view, primary).collect_vec();
    replicas.retain(|replica| !has_only_its_files(view, replica) && !may_replace(context, replica, primary));
    replicas.retain(|replica| !is_file_newer(context, primary, replica));
    let (mut running, mut silent): (Vec<_>, Vec<_>) = replicas.into_iter().partition(|it| it.is_up());

    running.retain(|replica| can_serve_old_keys(context, replica, primary));
    let running = rank_replicas(view, running);

    // A silent replica is worth the wait only if it can be newer than the best one that replies.
    let measure_age = |replica: &Member| measure_least_age(context, replica).unwrap_or(0.0);
    let best_age = running.first().map_or(f64::INFINITY, |best| measure_age(best));
    silent.retain(|replica| may_come_back(context, replica) && measure_age(replica) < best_age);
    silent.order_by(|one, other| measure_age(one).total_cmp(&measure_age(other)));

    silent.into_iter().chain(running).collect()
}

/// Whether an outdated replica that replies should be promoted: it has keys, and has missed no promotion. For a cache whose primary
/// writes no files the answer is no, because an empty cache is better than one with outdated values.
fn can_serve_old_keys(context: &Context<'_>, replica: &Member, primary: &Member) -> bool {
    let has_keys = replica.count_shard_keys().is_some_and(|keys| keys > 0);
    if !has_keys || has_missed_promotion(replica, primary) {
        return false;
    }

    let starts_empty = find_persistence(context, primary) == Some(Persistence::Nothing);
    !(starts_empty && replica.snapshot_with_info().is_some_and(is_cache))
}

/// Whether a replica that does not reply may still run, with keys in its memory.
fn may_come_back(context: &Context<'_>, replica: &Member) -> bool {
    context.view.find_presence(replica) == Presence::Silent
        && !context.history.topology.removed.contains(&replica.id)
        && may_return_with_keys(context, replica)
}

/// Returns the primary that won a split brain against `loser`, if it is not running now. Returns `None` if it is stopped and the steps
/// replace it by a replica instead of starting it.
pub(in crate::checks) fn find_failed_winner<'a>(context: &Context<'a>, loser: &Member) -> Option<&'a Member> {
    let winner = find_winner(context.view, loser)?;
    if context.view.is_running(winner) {
        return None;
    }
    (!context.view.is_stopped(winner) || is_started_first(context, winner)).then_some(winner)
}

/// Whether a node is a stopped primary that the steps start with its own files.
pub(super) fn is_started_first(context: &Context<'_>, node: &Member) -> bool {
    node.owns_slots()
        && context.view.is_stopped(node)
        && matches!(choose_recovery(context, node), Recovery::Start)
}

/// Whether a node is a stopped replica that the steps start after its primary.
pub(in crate::checks) fn is_started_later(context: &Context<'_>, node: &Member) -> bool {
    context.view.is_stopped(node)
        && node.has_its_address()
        && !would_displace_at_start(context, node)
        && context.view.primary_of(node).is_some_and(|primary| is_started_first(context, primary))
}

fn may_return_with_keys(context: &Context<'_>, replica: &Member) -> bool {
    if replica.has_foreign_keys() || would_displace_at_start(context, replica) {
        return false;
    }
    replica.is_loading() || (replica.keys().is_none() && !has_no_keys_left(context, replica))
}

fn may_replace(context: &Context<'_>, replica: &Member, primary: &Member) -> bool {
    if has_the_only_files(context, replica, primary) {
        return true;
    }
    if has_missed_writes(context, replica, primary) || was_seen_without_link(context, replica, primary) {
        return false;
    }
    if find_persistence(context, primary) != Some(Persistence::EveryWrite) {
        return true;
    }

    // The primary's AOF has all writes. The election of a replica is faster than a start, but only as safe if the replica has all
    // writes, too.
    !has_lagged(context, primary) && replica.is_up() && Votes::for_replica(context.view, replica).has_quorum()
}

/// Whether a replica had lost its link before its primary failed. The signs are that the replicas lagged in the primary's last poll,
/// and that the link went down more than two poll intervals before or after that poll. A later time counts, too, because a link that
/// gets no packets is reported as up until `repl-timeout`.
fn was_seen_without_link(context: &Context<'_>, replica: &Member, primary: &Member) -> bool {
    let Seen { age: since_reply, .. } = last_keys(context, primary.id) else { return false };
    let Some(down) = replica.link().and_then(|link| link.down_seconds) else { return false };

    has_lagged(context, primary) && (down as f64 - since_reply).abs() > 2.0 * context.interval.as_secs_f64()
}

/// Whether a primary had writes that none of its replicas had received, when it was last seen.
fn has_lagged(context: &Context<'_>, primary: &Member) -> bool {
    matches!(replicated_writes(context, primary.id), Seen { value: false, .. })
}

/// Whether the primary cannot be started, or writes no files while the replica does.
fn has_the_only_files(context: &Context<'_>, replica: &Member, primary: &Member) -> bool {
    if context.view.is_pasted || !primary.has_its_address() {
        return true;
    }

    find_persistence(context, primary) == Some(Persistence::Nothing)
        && find_persistence(context, replica).is_some_and(|files| files != Persistence::Nothing)
}

/// Returns which files a node writes. If the exporter never saw that, it assumes the most durable setup among the replying nodes of the
/// same role, or among all replying nodes if none has that role.
pub(super) fn find_persistence(context: &Context<'_>, node: &Member) -> Option<Persistence> {
    if let Some(snapshot) = node.snapshot_with_info()
        && let Some(own) = Persistence::from_snapshot(snapshot)
    {
        return Some(own);
    }
    if let Some(own) = persistence_at_failure(context, node) {
        return Some(own);
    }

    let peers = context.replying_nodes().max_set_by_key(|peer| peer.member.owns_slots() == node.owns_slots());
    let kinds = peers.iter().filter_map(|peer| Persistence::from_snapshot(peer.snapshot));
    kinds.max_by_key(|kind| (*kind == Persistence::EveryWrite, *kind == Persistence::Snapshots))
}
