//! The roles in the procedures that save keys and restore them.

use std::cmp::Ordering;

use super::Call;
use crate::advice::placeholders::{MAX_NAMED_NODES, find_values, to_code};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::finding::{Finding, Roles, role, situation};
use rce_cluster::model::slots::SlotSet;
use rce_cluster::shard::Presence::Silent;
use rce_cluster::shard::{compare_copies, count_extra_keys, rank_replicas};

/// Assigns the roles for a save to disk. The argument has nodes, or servers that are in no cluster.
pub(super) fn save_to_disk(call: &Call<'_>) -> Roles {
    match call.servers(0) {
        [] => call.name_nodes("SAVING"),
        servers => Roles::default().with_servers("SAVING", servers.to_vec()),
    }
}

pub(super) fn save_copy(call: &Call<'_>) -> Roles {
    let mut running = Vec::new();
    let mut away = Vec::new();
    let mut emptied = Vec::new();
    for node in call.nodes(0).into_iter().filter(|node| !call.progress.saved.contains(&node.id)) {
        if !call.view.is_running(node) {
            away.push(node);
            continue;
        }
        if node.keys() == Some(0) || call.has_role(node, role::LOST_KEYS) {
            emptied.push(node);
        }
        if node.keys() != Some(0) {
            running.push(node);
        }
    }

    // A node that has lost keys must not write its RDB file, which may still have them.
    let (hiding, running): (Vec<_>, Vec<_>) = running.into_iter().partition(|node| {
        let may_hide = call.has_role(node, role::HIDING) || may_withhold_keys(node, call.view);
        may_hide && !call.has_role(node, role::LOST_KEYS)
    });
    let mut unheld = away.clone();
    unheld.retain(|node| call.has_role(node, role::MISSED_DELETION) && !call.view.is_stopped(node));

    Roles::default()
        .with_nodes("UNHELD", unheld)
        .with_nodes(role::RUNNING, running)
        .with_nodes(role::HIDING, hiding)
        .with_nodes("AWAY", away)
        .with_nodes(role::EMPTIED, emptied)
}

/// Whether a running node may have keys that clients cannot read, so that `repair save` would refuse a file. No node serves keys in
/// slots without an owner, and a replica serves only those in the slots of its primary.
fn may_withhold_keys(node: &Member, view: &ClusterView) -> bool {
    if let Some(reply) = node.cluster_nodes() {
        let lacks_owners = SlotSet::union_of(reply.table.rows.iter().map(|row| &row.slots)) != SlotSet::all();
        if lacks_owners || node.is_primary() {
            return lacks_owners;
        }
    }

    let primary = node.own_row().and_then(|row| row.primary);
    node.has_foreign_keys()
        || primary.is_some_and(|id| node.row_of(id).is_none_or(|row| row.slots.is_empty()))
        || view.primary_of(node).is_some_and(|primary| count_extra_keys(primary, node) > 0)
}

pub(super) fn save_on_host(call: &Call<'_>) -> Roles {
    // `save_copy` already has a step on the host for the nodes that are known to have missed a deletion.
    let mut silent = call.nodes_that_are(&[Silent]);
    silent.retain(|node| !call.has_role(node, role::MISSED_DELETION));
    call.name_nodes("AWAY").with_nodes(role::SILENT, silent)
}

/// Assigns the roles for restoring keys. The first argument has the primaries that would get the keys. The second argument has the nodes
/// that were saved by another list of steps.
///
/// A call without a second argument means that the primaries lack their data, so a backup can be a source, too.
pub(super) fn restore(call: &Call<'_>) -> Roles {
    let view = call.view;
    let progress = call.progress;
    let target = call.nodes(0).into_iter().find(|node| progress.is_running(node, view));

    let mut filed = list_offered(call, &progress.files);
    filed.extend(call.nodes(1).into_iter().filter(|node| !call.has_role(node, role::NOT_RESTORED)));

    // If a node has both a file from `repair save` and a copy of its own files, only the first is offered, because it is newer. A node that
    // has lost keys is the exception.
    let mut copied = list_offered(call, &progress.copied);
    copied.retain(|node| !serves_its_files(call, node));
    copied.retain(|node| call.has_role(node, role::LOST_KEYS) || filed.iter().all(|it| it.id != node.id));

    // The steps of a group cover several shards, so a saved copy may belong to another shard, and a backup is offered anyway.
    let is_group = call.finding.situation == situation::AWAY_TOGETHER;
    let offers_backup = call.arguments.len() == 1 && (is_group || filed.is_empty());
    if offers_backup && !is_group {
        copied.clear();
    }

    let offered = remove_older_copies(view, &filed);
    Roles::default()
        .with_nodes(role::TARGET, target)
        .with_nodes("RECEIVER", if offers_backup { target } else { None })
        .with_nodes("ENTRY", if copied.is_empty() { None } else { target })
        .with_words("REMARK", offered.iter().map(|node| write_remark(node, &offered)).collect())
        .with_nodes("FILED", offered)
        .with_nodes(role::UNDECIDED, filed.into_iter().chain(copied))
}

/// The saved nodes whose restore is offered: all except those with the role `NOT_RESTORED`.
fn list_offered<'a>(call: &Call<'a>, saved: &[NodeId]) -> Vec<&'a Member> {
    let nodes = saved.iter().filter_map(|id| call.view.member(*id));
    nodes.filter(|node| !call.has_role(node, role::NOT_RESTORED)).collect()
}

/// Whether an earlier step has started a node with its own files, and the node stays a primary.
fn serves_its_files(call: &Call<'_>, node: &Member) -> bool {
    let progress = call.progress;
    call.view.is_stopped(node)
        && progress.returned.contains(&node.id)
        && !progress.given_up.contains(&node.id)
        && progress.find_next_primaries(node, call.view).iter().any(|primary| primary.id == node.id)
}

/// Leaves out each replica whose offset shows that a better replica of the same primary has all its writes.
fn remove_older_copies<'a>(view: &ClusterView, nodes: &[&'a Member]) -> Vec<&'a Member> {
    let ranked = rank_replicas(view, nodes.iter().copied());
    let mut kept = Vec::new();
    for node in nodes {
        let better = ranked.iter().take_while(|other| other.id != node.id);
        let mut others = better.filter(|other| has_same_primary(other, node));
        if !others.any(|other| compare_copies(other, node).is_some_and(Ordering::is_ge)) {
            kept.push(*node);
        }
    }
    kept
}

/// Writes the shell comment for restoring the keys of `node`: a caution if another `offered` copy is from the same shard, and else nothing.
/// A restore overwrites no key, so restoring an older copy first would keep the older values.
fn write_remark(node: &Member, offered: &[&Member]) -> String {
    if !offered.iter().any(|other| has_same_primary(other, node)) {
        return String::new();
    }
    format!("Caution: only if {node} had the newest copy of its shard; rejoin reports an older copy")
}

fn has_same_primary(one: &Member, other: &Member) -> bool {
    one.id != other.id && one.primary.is_some() && one.primary == other.primary
}

/// Writes the sentences with the figures that help a person decide whether to restore the keys of `nodes`. Returns `None` if no figures are
/// known.
pub(in crate::advice) fn describe_stakes(
    nodes: &[&Member],
    finding: &Finding,
    view: &ClusterView,
) -> Option<String> {
    let mut parts = Vec::new();
    for (id, figures) in
        finding.nodes_with_role(role::UNSAVED).iter().zip(find_values(role::STAKES, &finding.roles, view))
    {
        let node = nodes.iter().take(MAX_NAMED_NODES).find(|node| node.id == *id && !figures.is_empty());
        parts.extend(node.map(|node| format!("{} {figures}", to_code(&node.label))));
    }
    if parts.is_empty() { None } else { Some(parts.join(". ") + ".") }
}
