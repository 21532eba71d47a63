//! Which nodes may have keys that no other node has: writes that their successor never got, or keys that this successor has lost
//! since. The steps save such a node, also if the exporter has not seen enough to tell.

pub(super) mod newest;
mod replicas;
mod restores;

use crate::checks::failover::group_candidates;
use crate::checks::framework::cache::LastCopy;
use crate::checks::framework::remembered::{
    failed_save, last_key_loss, last_keys, last_persistence, replicated_writes,
};
use crate::checks::node_states::{seconds_since_last_reply, was_seen_until_failure};
use crate::checks::prelude::*;
use crate::model::finding::Placeholder;
use crate::model::persistence::Persistence;
use crate::shard::{
    KeyShortage, Presence, find_key_shortage, find_winner, is_claimant, is_most_lost, is_spare_copy,
};
use replicas::{
    find_serving_node, has_missed_loss_of_slots, has_seen_evidence, has_started_since, judge_failed_replica,
    judge_running_replica, may_have_lost_slots,
};

/// Seconds by which one event must precede another, for their order to be certain.
const CERTAIN_SECONDS: f64 = 60.0;

/// What a node that is down saved to disk when it failed; `None` if that was not seen.
pub(in crate::checks) fn persistence_at_failure(
    context: &Context<'_>,
    member: &Member,
) -> Option<Persistence> {
    match last_persistence(context, member.id) {
        Seen { value, age } if was_seen_until_failure(context, member, age) => Some(value),
        Seen { .. } | NeverSeen => None,
    }
}

/// Whether a node that is down had no keys when it failed.
pub(in crate::checks) fn was_empty_at_failure(context: &Context<'_>, member: &Member) -> bool {
    matches!(last_keys(context, member.id), Seen { value: 0, age } if was_seen_until_failure(context, member, age))
}

/// Whether a node that is down will come back without keys: it had none, or it is a primary that has stopped and saved
/// nothing. A replica can still have the file of its last full sync.
fn has_no_keys_left(context: &Context<'_>, member: &Member) -> bool {
    was_empty_at_failure(context, member)
        || (member.is_primary()
            && context.view.find_presence(member) == Presence::Stopped
            && persistence_at_failure(context, member) == Some(Persistence::Nothing))
}

/// Gives the nodes of a finding, and their replicas, the roles that the procedures read: [`role::UNSAVED`] and those next to it.
pub(in crate::checks) fn with_unsaved_nodes(context: &Context<'_>, finding: Finding) -> Finding {
    let view = context.view;
    let mut nodes = finding.list_members(view).collect_vec();
    for (_, placeholder) in &finding.placeholders {
        if let Placeholder::Nodes(ids) = placeholder {
            nodes.extend(ids.iter().filter_map(|id| view.member(*id)));
        }
    }
    // All are in one list, which is sorted by label.
    let position = |node: &&Member| std::ptr::from_ref(*node);
    nodes.sort_by_key(position);
    nodes.dedup_by_key(|node| node.id);
    let replicas = nodes.iter().flat_map(|node| view.followers(node.id)).filter(|node| node.is_up());
    nodes.extend(replicas.collect_vec());
    nodes.sort_by_key(position);
    nodes.dedup_by_key(|node| node.id);
    let mut holders: BTreeMap<&'static str, Vec<&Member>> = BTreeMap::new();
    let mut stakes = Vec::new();
    let (cache, emptied) = (&context.cache, finding.nodes_with_role(role::LOST_KEYS));
    for &node in &nodes {
        let mut roles = cache.copy_roles.get_or_init(node.id, || list_roles(context, node));
        roles.extend(emptied.contains(&node.id).then_some(role::LOST_KEYS));
        let follows_emptied = view.primary_of(node).is_some_and(|primary| emptied.contains(&primary.id));
        roles.extend(follows_emptied.then_some(role::MISSED_LOSS));
        if roles.contains(&role::UNSAVED) || finding.nodes_with_role(role::UNSAVED).contains(&node.id) {
            roles.extend(cache.unsaved_roles.get_or_init(node.id, || list_unsaved_roles(context, node)));
            stakes.push(cache.stakes.get_or_init(node.id, || restores::describe_stakes(context, node)));
        }
        for role in roles.into_iter().sorted().dedup() {
            holders.entry(role).or_default().push(node);
        }
    }
    let finding = if stakes.is_empty() { finding } else { finding.with_words(role::STAKES, stakes) };
    let filled =
        holders.into_iter().chain(newest::list_roles(context, &nodes)).filter(|(_, nodes)| !nodes.is_empty());
    filled.fold(finding, |finding, (role, nodes)| finding.with_nodes(role, nodes))
}

/// The roles that a node has in every finding that names it.
fn list_roles(context: &Context<'_>, node: &Member) -> Vec<&'static str> {
    let view = context.view;
    let mut roles = Vec::new();
    if !node.is_up() && has_failed_to_save(context, node) {
        roles.push(role::FAILED_SAVE);
    } else if !node.is_up() && may_have_full_disk(context, node) {
        roles.push(role::DOUBTFUL_DISK);
    }
    let is_loser = is_claimant(view, node) && find_winner(view, node).is_some();
    roles.extend((is_loser || may_have_last_copy(context, node)).then_some(role::UNSAVED));
    roles.extend(has_lost_keys(context, node).then_some(role::LOST_KEYS));
    roles.extend(restores::may_lose_slots_in_a_tie(view, node).then_some(role::RESTORED_IF_LOST));
    roles
}

/// The further roles of a node whose keys the steps save.
fn list_unsaved_roles(context: &Context<'_>, node: &Member) -> Vec<&'static str> {
    let has_missed_deletion = find_serving_node(context, node).is_some_and(Member::has_run_flush)
        || has_missed_loss_of_slots(context, node)
        || may_have_lost_slots(context, node);
    let mut roles = vec![role::UNSAVED];
    roles.extend((judge_last_copy(context, node) == LastCopy::Unknown).then_some(role::SAVED_IN_DOUBT));
    roles.extend(restores::has_missed_loss(context, node).then_some(role::MISSED_LOSS));
    roles.extend(newest::outlives_primary(context, node).then_some(role::RESTORED_IF_LOST));
    roles.extend(has_missed_deletion.then_some(role::MISSED_DELETION));
    roles
}

/// The replicas of a primary that cannot save. Such a replica crashes at the next write that it receives.
pub(in crate::checks) fn find_replicas_that_cannot_save<'a>(
    context: &Context<'a>,
    primary: &Member,
) -> Vec<&'a Member> {
    context.view.followers(primary.id).filter(|replica| replica.has_failed_to_save()).collect()
}

fn has_failed_to_save(context: &Context<'_>, node: &Member) -> bool {
    match node.is_up() {
        true => node.has_failed_to_save(),
        false => failed_save(context, node.id) != NeverSeen,
    }
}

/// The nodes of a shard have the same keys, so their disks fill up together. The disk of a missing node is in doubt if another node
/// of its shard cannot save. So it is if the exporter has seen none of them, and the primary has ended.
fn may_have_full_disk(context: &Context<'_>, node: &Member) -> bool {
    let view = context.view;
    let owner = view.primary_of(node).or_else(|| view.find_successor(node)).unwrap_or(node);
    let shard = Vec::from_iter(view.followers(owner.id).chain([owner]));
    let is_unseen = |node: &&Member| !node.is_up() && last_keys(context, node.id) == NeverSeen;
    let has_ended_unseen = shard.len() > 1
        && owner.owns_slots()
        && owner.has_its_address()
        && view.find_presence(owner) == Presence::Stopped
        && shard.iter().all(is_unseen);
    !view.is_pasted
        && node.has_its_address()
        && (has_ended_unseen || shard.iter().any(|other| has_failed_to_save(context, other)))
}

fn has_lost_keys(context: &Context<'_>, node: &Member) -> bool {
    context.history.data_losses.contains_key(&node.id) || last_key_loss(context, node.id) != NeverSeen
}

/// Whether a node may have keys that it loses when it has to copy another node. Where the history does not show that, the replies
/// decide for a replica that replies.
pub(in crate::checks) fn may_have_last_copy(context: &Context<'_>, node: &Member) -> bool {
    match judge_last_copy(context, node) {
        LastCopy::No => false,
        LastCopy::Unknown => !context
            .view
            .primary_of(node)
            .is_some_and(|primary| primary.has_keys_of(node) && !primary.has_run_flush()),
        LastCopy::Probable => true,
    }
}

/// Whether a node must not simply rejoin: there is evidence that it has such keys, or it is a former primary that may have some.
pub(in crate::checks) fn needs_protection(context: &Context<'_>, node: &Member) -> bool {
    match judge_last_copy(context, node) {
        LastCopy::No => false,
        LastCopy::Unknown => node.is_primary(),
        LastCopy::Probable => true,
    }
}

/// The primary that must take the keys back from a replica. Fewer keys are no loss if clients have deleted them, and a restart is
/// none if the primary has loaded keys from an AOF.
pub(in crate::checks) fn find_primary_with_loss<'a>(
    context: &Context<'a>,
    replica: &Member,
) -> Option<&'a Member> {
    find_emptied_primary(context, replica).filter(|primary| match judge_last_copy(context, replica) {
        LastCopy::No => false,
        LastCopy::Unknown => !primary.has_aof() || primary.keys() == Some(0),
        LastCopy::Probable => true,
    })
}

fn judge_last_copy(context: &Context<'_>, node: &Member) -> LastCopy {
    context.cache.last_copies.get_or_init(node.id, || judge_node(context, node))
}

fn judge_node(context: &Context<'_>, node: &Member) -> LastCopy {
    let view = context.view;
    if view.is_pasted {
        return LastCopy::No;
    }
    if node.is_up() && !(node.is_loading() && node.is_failed) {
        return judge_running_node(context, node);
    }
    if has_no_keys_left(context, node) || view.count_connected_peers(node.id) > 0 {
        return LastCopy::No;
    }
    if has_seen_evidence(context, node) || has_missed_loss_of_slots(context, node) {
        return LastCopy::Probable;
    }
    match view.primary_of(node).and_then(|_| find_serving_node(context, node)) {
        None => judge_failed_primary(context, node),
        Some(primary) if primary.is_up() => judge_failed_replica(context, node, primary),
        Some(primary) => (persistence_at_failure(context, primary) != Some(Persistence::EveryWrite)).into(),
    }
}

fn judge_running_node(context: &Context<'_>, node: &Member) -> LastCopy {
    let view = context.view;
    let has_last_copy = match view.primary_of(node) {
        _ if node.keys() == Some(0) || is_spare_copy(view, node) => false,
        Some(primary) if primary.is_up() && has_seen_evidence(context, node) => true,
        // Only the exporter does not reach the primary.
        Some(primary) if !primary.is_up() && view.is_reported_healthy(primary) => !node.is_link_up(),
        // A primary that continues has all its keys, and so has one that loads its AOF.
        Some(primary) if view.find_presence(primary) == Presence::Silent => has_seen_evidence(context, node),
        Some(primary) if !primary.is_up() && primary.has_its_address() => {
            persistence_at_failure(context, primary) != Some(Persistence::EveryWrite)
                || has_seen_evidence(context, node)
        }
        Some(primary) => return judge_running_replica(context, node, primary),
        // Its replica can be elected at any moment.
        None => {
            node.flagged_by > 0
                && view.followers(node.id).next().is_some()
                && view.find_presence(node) == Presence::CutOff
        }
    };
    has_last_copy.into()
}

fn judge_failed_primary(context: &Context<'_>, primary: &Member) -> LastCopy {
    match replicated_writes(context, primary.id) {
        Seen { value: false, .. } => LastCopy::Probable,
        Seen { value: true, age } if was_seen_until_failure(context, primary, age) => LastCopy::No,
        _ if primary.owns_slots() && group_candidates(context, primary).with_keys.is_empty() => {
            LastCopy::Probable
        }
        // No replica has taken over, so its slots were given away.
        _ if primary.config_epoch > 0
            && !primary.owns_slots()
            && context.view.find_successor(primary).is_none() =>
        {
            LastCopy::Probable
        }
        _ => LastCopy::Unknown,
    }
}

/// The primary of a replica, if it has lost most of the keys that the replica has. If the replica is down and was never seen,
/// a start of the primary without keys is enough, because the keys that it has now may all be new.
pub(in crate::checks) fn find_emptied_primary<'a>(
    context: &Context<'a>,
    replica: &Member,
) -> Option<&'a Member> {
    let primary = context.view.primary_of(replica).filter(|primary| primary.owns_slots())?;
    let own_keys = primary.keys()?;
    let loaded = primary.snapshot_with_info().and_then(NodeSnapshot::count_loaded_keys).unwrap_or(0);
    let is_emptied = match replica.keys() {
        // Clients have deleted the keys that it has loaded.
        Some(keys)
            if !is_most_lost(keys, loaded) && !primary.has_run_flush() && !primary.has_foreign_keys() =>
        {
            false
        }
        Some(_) => find_key_shortage(primary, replica) == Some(KeyShortage::Emptied),
        None if last_keys(context, replica.id) != NeverSeen || !may_have_last_copy(context, replica) => false,
        None if context.history.data_losses.contains_key(&primary.id) => false,
        None if own_keys == 0 => {
            primary.has_run_flush() || has_started_since(context, primary, replica, CERTAIN_SECONDS)
        }
        None => {
            loaded == 0
                && seconds_since_last_reply(context, replica.id).is_some()
                && has_started_since(context, primary, replica, 1.0)
        }
    };
    is_emptied.then_some(primary)
}
