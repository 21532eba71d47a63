//! Which nodes may have keys that no other node has: writes that their successor never got, or keys that this successor has lost
//! since. The steps save such a node, also if the exporter has not seen enough to tell.

mod copy_ages;
pub(super) mod disks;
pub(super) mod hidden_winners;
mod losses;
pub(super) mod recovery;
mod restores;
pub(super) mod rivals;
mod stakes;

use crate::checks::failover::group_candidates;
use crate::checks::framework::cache::LastCopy;
use crate::checks::framework::remembered::{
    find_last_claim, last_key_loss, last_keys, last_persistence, replicated_writes,
};
use crate::checks::node_states::{
    list_protected_nodes, seconds_since_any_pong, seconds_since_last_reply, was_seen_until_failure,
    with_failed_starts,
};
use crate::checks::prelude::*;
use disks::{is_blocked_by_its_disk, list_blocked_replicas, with_failing_disks};
use hidden_winners::{has_hidden_winner, list_losers, would_displace_at_start};
use losses::{
    find_serving_node, has_missed_loss_of_slots, has_seen_evidence, judge_replica, lists_lost_slots,
    may_have_missed_deletion, may_have_missed_slot_move,
};
use rce_cluster::model::persistence::Persistence;
use rce_cluster::shard::{
    KeyShortage, Presence, find_heir, find_key_shortage, find_possible_owner, find_winner,
    has_started_without_file, is_absent, is_spare_copy, list_replicas, would_take_unassigned_slots,
};
use recovery::{is_started_first, is_started_later};

/// The role of primaries that lose their slots when one of their replicas returns, because it has taken over while it was cut off.
pub(crate) const DISPLACED: &str = "DISPLACED";

/// The role of these replicas.
pub(crate) const DISPLACING: &str = "DISPLACING";

/// Returns which files a node that is down was writing when it failed: an AOF, snapshots or none. `None` if the exporter did not see
/// that.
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

/// Marks the nodes of a finding, and their replicas, whose keys the steps must save first. They get [`role::UNSAVED`], and related
/// roles that select the steps for saving and restoring.
pub(in crate::checks) fn with_unsaved_nodes(context: &Context<'_>, finding: Finding) -> Finding {
    let view = context.view;
    let mut nodes = finding.list_members(view).collect_vec();
    nodes.extend(finding.roles.all_nodes().filter_map(|id| view.member(*id)));

    nodes.extend(nodes.iter().flat_map(|node| list_losers(context, node)).collect_vec());
    nodes.extend(list_blocked_replicas(context));

    // The members are in one list that is sorted by label, so their addresses in memory have the same order.
    let position = |node: &&Member| std::ptr::from_ref(*node);
    nodes.order_by_key(position);
    nodes.dedup_by_key(|node| node.id);

    let direct = nodes.iter().flat_map(|node| view.followers(node.id));
    let replicas = direct.flat_map(|replica| view.followers(replica.id).chain([replica]));
    let may_return =
        |node: &Member| is_started_as_replica(context, node) || find_last_claim(context, node.id).is_some();
    nodes.extend(replicas.filter(|node| node.is_up() || may_return(node)).collect_vec());
    nodes.order_by_key(position);
    nodes.dedup_by_key(|node| node.id);

    let mut holders: BTreeMap<&'static str, Vec<&Member>> = BTreeMap::new();
    let mut stakes = Vec::new();
    let cache = &context.cache;
    let emptied = finding.nodes_with_role(role::LOST_KEYS);
    for &node in &nodes {
        let mut roles = cache.copy_roles.get_or_init(node.id, || list_roles(context, node));
        if emptied.contains(&node.id) {
            roles.push(role::LOST_KEYS);
        }
        if roles.contains(&role::UNSAVED) || finding.nodes_with_role(role::RESCUED).contains(&node.id) {
            let (more, figures) = cache.saves.get_or_init(node.id, || judge_save(context, node));
            roles.extend(more);
            stakes.push(figures);
        }
        for role in roles.into_iter().ordered().dedup() {
            holders.entry(role).or_default().push(node);
        }
    }

    let finding = with_failed_starts(context, finding, &nodes);
    let finding = with_failing_disks(context, finding, &nodes);
    let finding = if stakes.is_empty() { finding } else { finding.with_words(role::STAKES, stakes) };
    holders.into_iter().fold(finding, |finding, (role, nodes)| finding.with_nodes(role, nodes))
}

/// Lists the roles of a node that do not depend on the finding, such as whether its keys must be saved.
fn list_roles(context: &Context<'_>, node: &Member) -> Vec<&'static str> {
    let mut roles = Vec::new();
    if must_be_saved(context, node) {
        roles.push(role::UNSAVED);
    }
    if has_hidden_winner(context, node) {
        roles.push(DISPLACED);
    }
    if !list_losers(context, node).is_empty() {
        roles.push(DISPLACING);
    }
    if is_started_later(context, node) {
        roles.push(role::STARTED_LATER);
    }
    if would_displace_at_start(context, node) || would_empty_replica_at_start(context.view, node) {
        roles.push(role::NOT_STARTED);
    }
    if node.has_hold() && list_protected_nodes(context, node).is_empty() {
        roles.push(role::IDLE);
    }
    if has_lost_keys(context, node) {
        roles.push(role::LOST_KEYS);
    }
    roles
}

/// Whether a node is saved before any step that can delete its keys. No other code decides that.
fn must_be_saved(context: &Context<'_>, node: &Member) -> bool {
    let view = context.view;
    // No split brain is reported while the winner is down or its slots are unassigned, so the losing primary is recognised here.
    let is_loser = node.is_up()
        && node.owns_slots()
        && (find_winner(view, node).is_some() || would_take_unassigned_slots(view, node));
    let loses_slots = is_loser
        || has_hidden_winner(context, node)
        || (node.owns_slots() && find_heir(view, node).is_some());
    let starts_from_files = (is_started_as_replica(context, node) || is_started_first(context, node))
        && node.has_its_address()
        && !has_no_keys_left(context, node);

    // The peers list this node as a replica, but it has taken writes as a primary.
    let was_hidden_primary = !node.is_primary() && find_last_claim(context, node.id).is_some();

    loses_slots
        || starts_from_files
        || was_hidden_primary
        || has_stray_copy(view, node)
        || may_copy_claiming_replica(view, node)
        || is_blocked_by_its_disk(view, node)
        || may_have_last_copy(context, node)
}

/// Whether a stopped replica gets a full sync when the steps have started it: from its restarted primary, or from a hidden winner.
fn is_started_as_replica(context: &Context<'_>, node: &Member) -> bool {
    let view = context.view;
    is_started_later(context, node)
        || (view.is_stopped(node) && view.primary_of(node).is_some_and(|it| has_hidden_winner(context, it)))
}

/// Whether a stopped primary may have owned the unassigned slots, and one of its replicas may have their keys in memory. The primary can
/// come back empty, and the replica would copy it.
fn would_empty_replica_at_start(view: &ClusterView, node: &Member) -> bool {
    let may_have_keys = |replica: &Member| !view.is_stopped(replica) && replica.keys() != Some(0);
    view.is_stopped(node)
        && node.is_primary()
        && find_possible_owner(view, node).is_some()
        && list_replicas(view, node).any(may_have_keys)
}

/// Whether a running replica follows no owner of slots, and has keys that no owner is known to have. The node that it follows is no safe
/// place for these keys, because that node may get the same steps.
pub(in crate::checks) fn has_stray_copy(view: &ClusterView, replica: &Member) -> bool {
    let has_keys = replica.keys().is_some_and(|keys| keys > 0);
    let follows_owner = view.primary_of(replica).is_some_and(Member::owns_slots);
    has_keys
        && !replica.is_primary()
        && !follows_owner
        && !view.owners().any(|owner| owner.has_history_of(replica))
}

/// Finds a replica that claims unassigned slots in its own node table, as after `CLUSTER ADDSLOTS` on that replica.
pub(in crate::checks) fn find_claiming_replica(view: &ClusterView) -> Option<&Member> {
    let unassigned = &view.coverage.unassigned;
    if unassigned.is_empty() {
        return None;
    }

    let is_claim = |row: &NodeRow| row.role == Some(Role::Replica) && !row.slots.is_disjoint(unassigned);
    view.members.iter().find(|node| node.own_row().is_some_and(is_claim))
}

/// Whether an absent node may follow a replica that claims its former slots when it returns. A hold of a primary does not delay that full
/// sync.
pub(in crate::checks) fn may_copy_claiming_replica(view: &ClusterView, node: &Member) -> bool {
    let has_owner = node.owns_slots() || view.primary_of(node).is_some_and(Member::owns_slots);
    !has_owner && is_absent(view, node) && find_claiming_replica(view).is_some()
}

/// Returns the roles of a node whose keys the steps save, and a text with the figures by which a person decides whether to restore
/// them.
fn judge_save(context: &Context<'_>, node: &Member) -> (Vec<&'static str>, String) {
    let mut roles = vec![role::UNSAVED];
    if restores::is_restore_useless(context, node) {
        roles.push(role::NOT_RESTORED);
    }
    if judge_last_copy(context, node) == LastCopy::Unknown {
        roles.push(role::SAVED_IN_DOUBT);
    }
    if may_have_missed_slot_move(context, node) || may_copy_claiming_replica(context.view, node) {
        roles.extend([role::MISSED_SLOT_MOVE, role::MISSED_DELETION]);
    } else if may_have_missed_deletion(context, node) {
        roles.push(role::MISSED_DELETION);
    }
    (roles, stakes::describe_stakes(context, node))
}

fn has_lost_keys(context: &Context<'_>, node: &Member) -> bool {
    context.history.data_losses.contains_key(&node.id) || last_key_loss(context, node.id) != NeverSeen
}

/// Whether a node may have keys that no other node has, and would lose them in a full sync. If earlier polls leave that open, the
/// answer is yes, unless the node's primary has its keys and has run no flush.
pub(in crate::checks) fn may_have_last_copy(context: &Context<'_>, node: &Member) -> bool {
    let copy = judge_last_copy(context, node);
    let is_old = context.view.primary_of(node).is_some_and(|it| it.has_keys_of(node) && !it.has_run_flush());
    copy == LastCopy::Probable || (copy == LastCopy::Unknown && !is_old)
}

/// Whether a node must not simply rejoin. That is so if evidence shows that the node has keys which no other node has, or if it is a former
/// primary that may have such keys.
pub(in crate::checks) fn needs_protection(context: &Context<'_>, node: &Member) -> bool {
    let copy = judge_last_copy(context, node);
    copy == LastCopy::Probable || (copy == LastCopy::Unknown && node.is_primary())
}

/// Returns the primary of a replica if that primary may have lost keys which the replica still has. For a replica that is down, returns
/// `None` if `data_lost` already reports the loss.
pub(in crate::checks) fn find_primary_with_loss<'a>(
    context: &Context<'a>,
    replica: &Member,
) -> Option<&'a Member> {
    let primary = context.view.primary_of(replica).filter(|primary| primary.owns_slots())?;
    let lacks_keys = if replica.keys().is_some() {
        find_key_shortage(primary, replica) == Some(KeyShortage::Emptied)
    } else {
        last_keys(context, replica.id) == NeverSeen
            && !context.history.data_losses.contains_key(&primary.id)
            && was_emptied_since_failure(context, primary, replica)
    };

    (lacks_keys && may_have_last_copy(context, replica)).then_some(primary)
}

/// Whether a primary is empty after a flush, or has started without a file since a replica that is down last replied.
fn was_emptied_since_failure(context: &Context<'_>, primary: &Member, replica: &Member) -> bool {
    /// Seconds by which an uptime can be wrong, because servers count it in whole seconds.
    const ROUNDING: f64 = 1.0;

    if primary.keys() == Some(0) && primary.has_run_flush() {
        return true;
    }

    let Some(snapshot) = primary.snapshot_with_info() else { return false };
    let has_started_later = match (snapshot.uptime_seconds(), seconds_since_last_reply(context, replica.id)) {
        (Some(uptime), Some(silent)) => uptime as f64 <= silent.ceil() + ROUNDING,
        _ => snapshot.unsigned("sync_full") == Some(0),
    };
    has_started_later && has_started_without_file(primary)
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
        Some(primary) if primary.is_up() => judge_replica(context, node, primary),
        // Another server has the address of the primary, so the primary's files may be gone.
        Some(primary) if !primary.has_its_address() => LastCopy::Probable,
        Some(primary) => (persistence_at_failure(context, primary) != Some(Persistence::EveryWrite)).into(),
    }
}

fn judge_running_node(context: &Context<'_>, node: &Member) -> LastCopy {
    let view = context.view;
    if node.keys() == Some(0) || is_spare_copy(view, node) {
        return LastCopy::No;
    }

    let Some(primary) = view.primary_of(node) else {
        // A primary that is cut off may get writes that no other node has, because its replica can be elected at any moment.
        let may_be_replaced = node.flagged_by > 0
            && view.followers(node.id).next().is_some()
            && view.find_presence(node) == Presence::CutOff;
        return may_be_replaced.into();
    };

    if primary.is_up() && has_seen_evidence(context, node) {
        return LastCopy::Probable;
    }
    // The primary is healthy for its peers, and only the exporter does not reach it. So a replica with a working link is no last copy.
    if !primary.is_up() && view.is_reported_healthy(primary) && !view.find_signs(primary).is_lost {
        return LastCopy::from(!node.is_link_up());
    }
    if !primary.is_up()
        && (is_demoted_without_sync(context, node, primary) || lists_lost_slots(context, node))
    {
        return LastCopy::Unknown;
    }
    // A silent primary keeps its keys in memory, so its replica is a last copy only if earlier polls have shown that.
    if view.find_presence(primary) == Presence::Silent {
        return has_seen_evidence(context, node).into();
    }
    if primary.is_up() {
        return judge_replica(context, node, primary);
    }
    if !primary.has_its_address() {
        return LastCopy::Probable;
    }

    // A stopped primary gets all its keys back if it loads an AOF.
    let has_aof = persistence_at_failure(context, primary) == Some(Persistence::EveryWrite);
    LastCopy::from(!has_aof || has_seen_evidence(context, node))
}

/// Whether a replica has run since before its primary failed, and has never had its link. It was then a primary, and may have own writes.
fn is_demoted_without_sync(context: &Context<'_>, replica: &Member, primary: &Member) -> bool {
    let uptime = replica.snapshot_with_info().and_then(NodeSnapshot::uptime_seconds);
    let silence = seconds_since_any_pong(context, primary.id);
    replica.link().is_some_and(|link| link.has_never_been_up)
        && uptime.zip(silence).is_some_and(|(uptime, silence)| uptime as f64 > silence)
}

fn has_orphaned_keys(context: &Context<'_>, node: &Member) -> bool {
    context.history.orphaned_keys.get(&node.id).is_some_and(|orphans| orphans.keys > 0)
}

fn judge_failed_primary(context: &Context<'_>, primary: &Member) -> LastCopy {
    match replicated_writes(context, primary.id) {
        Seen { value: false, .. } => LastCopy::Probable,
        Seen { value: true, age } if was_seen_until_failure(context, primary, age) => {
            // Orphaned keys are not safe on the primary, because newer servers delete them when they start.
            if has_orphaned_keys(context, primary) { LastCopy::Unknown } else { LastCopy::No }
        }
        _ if primary.owns_slots() && group_candidates(context, primary).with_keys.is_empty() => {
            LastCopy::Probable
        }
        _ if losses::has_missed_reported_loss(context, primary) => LastCopy::Probable,
        _ => LastCopy::Unknown,
    }
}
