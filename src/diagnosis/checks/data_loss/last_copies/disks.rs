//! Which nodes that do not reply have a failing disk, or may have one. The steps repair such a disk before the node returns.

use crate::checks::framework::remembered::{last_keys, was_failing_to_save};
use crate::checks::prelude::*;
use rce_cluster::shard::{Presence, find_root};

/// Gives the role [`role::FAILING`] to the replicas of `node` that cannot save, which crash at the next write that they receive. Among these
/// replicas and `node`, those whose child process has failed get [`role::FORKING`].
pub(in crate::checks) fn with_failed_saves(
    context: &Context<'_>,
    finding: Finding,
    node: &Member,
) -> Finding {
    let replicas =
        context.view.followers(node.id).filter(|replica| replica.has_failed_to_save()).collect_vec();
    let forking = std::iter::once(node).chain(replicas.iter().copied()).filter(|it| has_failed_child(it));
    finding.with_nodes(role::FORKING, forking).with_nodes(role::FAILING, replicas)
}

fn has_failed_child(node: &Member) -> bool {
    let Some(info) = node.info() else { return false };
    ["rdb_last_bgsave_status", "aof_last_bgrewrite_status"]
        .iter()
        .any(|field| info.text(field) == Some("err"))
}

pub(super) fn has_failed_to_save(context: &Context<'_>, node: &Member) -> bool {
    if node.is_up() { node.has_failed_to_save() } else { was_failing_to_save(context, node.id) }
}

/// Whether a running replica may have keys of its own that only its failing disk keeps from a full sync.
pub(super) fn is_blocked_by_its_disk(view: &ClusterView, node: &Member) -> bool {
    node.has_failed_to_save()
        && node.keys() != Some(0)
        && !node.is_link_up()
        && view.primary_of(node).is_some_and(|primary| !primary.has_keys_of(node))
}

/// Lists the replicas for which [`is_blocked_by_its_disk`] holds. The steps of any finding may repair their disks.
pub(super) fn list_blocked_replicas<'a>(context: &Context<'a>) -> Vec<&'a Member> {
    let view = context.view;
    let find_all =
        || view.members.iter().filter(|it| is_blocked_by_its_disk(view, it)).map(|it| it.id).collect();
    context.cache.blocked_replicas.get_or_init(find_all).iter().filter_map(|id| view.member(*id)).collect()
}

/// Gives the roles [`role::FAILED_SAVE`] and [`role::DOUBTFUL_DISK`] to a finding that names the nodes `named`. A step can bring back
/// other nodes than those, so these roles are for the whole cluster.
pub(super) fn with_failing_disks(context: &Context<'_>, finding: Finding, named: &[&Member]) -> Finding {
    let view = context.view;
    let (failed, doubtful) = context.cache.failing_disks.get_or_init(|| list_failing_disks(context));
    let unseen =
        named.iter().filter(|node| is_in_shard_that_ended_unseen(context, node)).map(|node| &node.id);

    let mut finding = finding;
    for (role, ids) in [
        (role::FAILED_SAVE, failed.iter().collect_vec()),
        (role::DOUBTFUL_DISK, doubtful.iter().chain(unseen).collect()),
    ] {
        if !ids.is_empty() {
            finding = finding.with_nodes(role, ids.into_iter().filter_map(|id| view.member(*id)));
        }
    }
    finding
}

/// Lists the missing nodes whose last save has failed, and then those that may be in the shard of any node whose save has failed. The nodes
/// of a shard have the same keys, so their disks fill up together.
fn list_failing_disks(context: &Context<'_>) -> (Vec<NodeId>, Vec<NodeId>) {
    let view = context.view;
    let failing = view.members.iter().filter(|node| has_failed_to_save(context, node)).collect_vec();
    if failing.is_empty() {
        return (Vec::new(), Vec::new());
    }

    let failing_shards = Vec::from_iter(
        failing.iter().flat_map(|&node| [node, find_root(view, node).unwrap_or(node)]).map(|it| &it.shard),
    );
    let is_in_other_shard = |node: &Member| {
        let primary = find_root(view, node).filter(|primary| primary.is_up() && primary.owns_slots());
        primary.is_some_and(|primary| !failing_shards.contains(&&primary.shard))
    };
    let (failed, mut doubtful): (Vec<_>, Vec<_>) =
        view.members.iter().filter(|node| !node.is_up()).partition(|node| has_failed_to_save(context, node));
    doubtful.retain(|node| node.has_its_address() && !is_in_other_shard(node));
    (failed.iter().map(|node| node.id).collect(), doubtful.iter().map(|node| node.id).collect())
}

/// Whether the primary of a node has ended, and the exporter has seen no node of its shard. Full disks can be the cause.
fn is_in_shard_that_ended_unseen(context: &Context<'_>, node: &Member) -> bool {
    let view = context.view;
    if view.is_pasted || node.is_up() || !node.has_its_address() {
        return false;
    }

    let owner = view.primary_of(node).or_else(|| view.find_successor(node)).unwrap_or(node);
    let shard = Vec::from_iter(view.followers(owner.id).chain([owner]));
    shard.len() > 1
        && owner.owns_slots()
        && owner.has_its_address()
        && view.find_presence(owner) == Presence::Stopped
        && shard.iter().all(|node| !node.is_up() && last_keys(context, node.id) == NeverSeen)
}
