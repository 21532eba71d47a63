//! Chooses the nodes whose keys the steps of a finding must save first, and gives them their roles.
//!
//! A node can have keys that no other node has: writes that its successor never got, or keys that this successor has lost since. The steps
//! save such a node, also if the exporter has not seen enough to tell. `evaluation` decides whether a node is such a last copy.

pub(super) mod at_failure;
mod copy_ages;
pub(super) mod disks;
pub(super) mod evaluation;
pub(super) mod hidden_winners;
mod losses;
pub(super) mod recovery;
mod restores;
pub(super) mod rivals;
mod stakes;

use crate::checks::framework::cache::LastCopy;
use crate::checks::framework::remembered::{find_last_claim, last_key_loss};
use crate::checks::node_states::{list_protected_nodes, with_failed_starts};
use crate::checks::prelude::*;
use at_failure::has_no_keys_left;
use disks::{is_blocked_by_its_disk, list_blocked_replicas, with_failing_disks};
use evaluation::{judge_last_copy, may_have_last_copy};
use hidden_winners::{has_hidden_winner, list_losers, would_displace_at_start};
use losses::{may_have_missed_deletion, may_have_missed_slot_move};
use rce_cluster::shard::{
    find_heir, find_possible_owner, find_winner, is_absent, list_replicas, would_take_unassigned_slots,
};
use recovery::{is_started_first, is_started_later};

/// The role of primaries that lose their slots when one of their replicas returns, because it has taken over while it was cut off.
pub(crate) const DISPLACED: &str = "DISPLACED";

/// The role of these replicas.
pub(crate) const DISPLACING: &str = "DISPLACING";

/// Marks the nodes of a finding, and their replicas, whose keys the steps must save first. They get [`role::UNSAVED`], and related
/// roles that select the steps for saving and restoring.
pub(in crate::checks) fn with_unsaved_nodes(context: &Context<'_>, finding: Finding) -> Finding {
    let affected = list_affected_nodes(context, &finding);
    let nodes = add_replicas(context, affected);

    let mut nodes_by_role: BTreeMap<&'static str, Vec<&Member>> = BTreeMap::new();
    let mut stakes = Vec::new();
    for &node in &nodes {
        let mut roles = context.cache.copy_roles.get_or_init(node.id, || list_roles(context, node));
        if finding.nodes_with_role(role::LOST_KEYS).contains(&node.id) {
            roles.push(role::LOST_KEYS);
        }

        let is_rescued = finding.nodes_with_role(role::RESCUED).contains(&node.id);
        if is_rescued || roles.contains(&role::UNSAVED) {
            let (save_roles, figures) =
                context.cache.saves.get_or_init(node.id, || judge_save(context, node));
            roles.extend(save_roles);
            stakes.push(figures);
        }

        for role in roles.into_iter().ordered().dedup() {
            nodes_by_role.entry(role).or_default().push(node);
        }
    }

    let mut finding = with_failed_starts(context, finding, &nodes);
    finding = with_failing_disks(context, finding, &nodes);
    if !stakes.is_empty() {
        finding = finding.with_words(role::STAKES, stakes);
    }
    for (role, nodes) in nodes_by_role {
        finding = finding.with_nodes(role, nodes);
    }
    finding
}

/// Lists the nodes that the steps of a finding can affect: those that it names, the primaries that lose their slots to these nodes, and
/// the replicas that a failing disk blocks.
fn list_affected_nodes<'a>(context: &Context<'a>, finding: &Finding) -> Vec<&'a Member> {
    let view = context.view;
    let mut nodes = finding.list_members(view).collect_vec();
    nodes.extend(finding.roles.all_nodes().filter_map(|id| view.member(*id)));

    let losers = nodes.iter().flat_map(|node| list_losers(context, node)).collect_vec();
    nodes.extend(losers);
    nodes.extend(list_blocked_replicas(context));

    nodes.order_by_key(|node| (&node.label, node.id));
    nodes.dedup_by_key(|node| node.id);
    nodes
}

/// Adds the replicas of these nodes, and the replicas of those replicas, if they run or may return. The result is sorted by label.
fn add_replicas<'a>(context: &Context<'a>, mut nodes: Vec<&'a Member>) -> Vec<&'a Member> {
    let view = context.view;
    let direct = nodes.iter().flat_map(|node| view.followers(node.id));
    let replicas = direct.flat_map(|replica| view.followers(replica.id).chain([replica]));

    let may_return =
        |node: &Member| is_started_as_replica(context, node) || find_last_claim(context, node.id).is_some();
    let replicas = replicas.filter(|node| node.is_up() || may_return(node)).collect_vec();
    nodes.extend(replicas);

    nodes.order_by_key(|node| (&node.label, node.id));
    nodes.dedup_by_key(|node| node.id);
    nodes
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
