//! Measures the usage of each limited resource, for the forecasts. It is measured in the same way as in the checks that report when the
//! limit is reached.

use std::collections::BTreeMap;

use super::facts::{Resource, Usage, UsageDetail};
use super::sync_durations::SyncDurations;
use crate::load::NodeLoad;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::hosts::Hosts;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::replying_node::buffer_kinds::BufferKind;

/// Busy share below which a main thread is not sampled. That saves the memory for the samples of idle nodes.
const MIN_BUSY: f64 = 0.05;

/// Share of its `maxmemory` from which a node is full, so that more keys no longer explain a growth of its resident memory.
pub(super) const FULL_SHARE: f64 = 0.95;

/// Measures the memory and the connections of all nodes that reply. `sizes_with_ttl` has the bytes of the keys with a TTL, for the nodes on
/// which their number is misleading.
pub(super) fn measure_capacities(
    view: &ClusterView,
    hosts: &Hosts<'_>,
    sizes_with_ttl: &BTreeMap<NodeId, u64>,
) -> Vec<Usage> {
    let mut all = Vec::new();
    for node in view.replying_nodes().filter(|node| !node.member.is_loading()) {
        all.extend(measure_memory(node, sizes_with_ttl.get(&node.member.id).copied()));
        all.extend(measure_host_memory(hosts, node));
        all.extend(measure_connections(node));
    }
    all
}

/// Measures the main threads and the replication buffers of all nodes that reply.
pub(super) fn measure_workloads(
    view: &ClusterView,
    limits: &Limits,
    loads: &[NodeLoad],
    write_rates: &[Option<f64>],
    syncs: &SyncDurations,
) -> Vec<Usage> {
    let mut all = Vec::new();

    for node in view.replying_nodes().filter(|node| !node.member.is_loading()) {
        all.extend(loads.get(node.index).and_then(|load| measure_main_thread(node, load, limits)));
        let is_replicated = !node.member.is_primary() || node.amount("connected_slaves") > 0;
        if is_replicated && let Some(Some(rate)) = write_rates.get(node.index) {
            all.extend(measure_backlog(node, *rate, limits.backlog_write_seconds));
            all.extend(
                syncs
                    .estimate(node.member)
                    .and_then(|seconds| measure_sync_buffer(view, node, *rate, seconds)),
            );
        }
    }
    all
}

fn new_usage(node: Node<'_>, resource: Resource, used: f64, limit: u64, detail: UsageDetail) -> Usage {
    Usage { node: node.member.id, resource, used, limit: limit as f64, detail, unfilled_backlog: 0.0 }
}

fn measure_memory(node: Node<'_>, size_with_ttl: Option<u64>) -> Option<Usage> {
    let limit = node.maxmemory()?;
    let evictable = node.evictable_share(node.text("maxmemory_policy")?);
    let used = node.counted_memory()?;
    let (buffers, data) = node.measure_kept_memory(used, evictable);
    let kept = size_with_ttl.map_or(buffers as f64 + data, |bytes| used.saturating_sub(bytes) as f64);

    let keys = node.member.keys()? as f64 * (1.0 - evictable);
    let detail = UsageDetail::Memory { buffers: buffers as f64, keys };
    let unfilled_backlog = node.measure_unfilled_backlog() as f64;
    Some(Usage { unfilled_backlog, ..new_usage(node, Resource::Memory, kept, limit, detail) })
}

/// Measures the resident memory of all nodes on the machine of `node`. Only one node per machine returns it: the first node without
/// `maxmemory`.
///
/// If all nodes have a `maxmemory`, the first node returns it in two cases. Either the machine has less room than the nodes may still
/// fill. Or they are all full: then the keys cannot grow, but the resident memory still can.
fn measure_host_memory(hosts: &Hosts<'_>, node: Node<'_>) -> Option<Usage> {
    let nodes = hosts.nodes_of_machine(node.member);
    // Most nodes end here, so that not each of them reads the limits of all others.
    if nodes.first()?.index != node.index && node.maxmemory().is_some() {
        return None;
    }

    let unlimited = nodes.iter().find(|node| node.maxmemory().is_none());
    if unlimited.or(nodes.first())?.index != node.index {
        return None;
    }

    let is_full = |node: &Node<'_>| node.used_memory_share().is_some_and(|share| share >= FULL_SHARE);
    let (used, limit) = hosts.host_memory(node.member)?;
    let rooms = nodes.iter().filter_map(|node| node.maxmemory()?.checked_sub(node.counted_memory()?));
    let has_room = rooms.fold(used, u64::saturating_add) < limit;
    if unlimited.is_none() && has_room && !nodes.iter().all(is_full) {
        return None;
    }

    let detail = UsageDetail::Memory {
        buffers: nodes.iter().map(|node| node.sum_buffers(&BufferKind::ALL) as f64).sum(),
        keys: nodes.iter().map(|node| node.member.keys().unwrap_or(0) as f64).sum(),
    };
    let unfilled_backlog = nodes.iter().map(|node| node.measure_unfilled_backlog() as f64).sum();
    Some(Usage { unfilled_backlog, ..new_usage(node, Resource::HostMemory, used as f64, limit, detail) })
}

fn measure_connections(node: Node<'_>) -> Option<Usage> {
    let connections = node.count_connections()?;
    Some(new_usage(
        node,
        Resource::Connections,
        connections.in_use as f64,
        connections.limit,
        UsageDetail::None,
    ))
}

/// Measures the busy share of the main thread of a node. If the thread waits for a disk or a processor during much of that time, its CPU
/// share is used instead, because it can take more work than the busy share suggests.
fn measure_main_thread(node: Node<'_>, load: &NodeLoad, limits: &Limits) -> Option<Usage> {
    let busy = load.busy.filter(|busy| !busy.is_overstated)?;
    let used = match busy.cpu {
        Some(cpu) if busy.is_waiting() => cpu,
        _ => busy.share,
    };
    let node = node.member.id;
    let resource = Resource::MainThread;
    let limit = limits.busy_ratio;
    (used >= MIN_BUSY).then_some(Usage {
        node,
        resource,
        used,
        limit,
        detail: UsageDetail::None,
        unfilled_backlog: 0.0,
    })
}

fn measure_backlog(node: Node<'_>, rate: f64, seconds: f64) -> Option<Usage> {
    let limit = node.unsigned("repl_backlog_size")?;
    // A backlog that is larger than the data is large enough, because a full sync would send less than the backlog holds.
    if limit >= node.counted_memory()? {
        return None;
    }

    Some(new_usage(node, Resource::Backlog, rate * seconds, limit, UsageDetail::Seconds(seconds)))
}

fn measure_sync_buffer(view: &ClusterView, node: Node<'_>, rate: f64, seconds: f64) -> Option<Usage> {
    let limits = node.replica_buffer_limits()?;
    let soft = if seconds > limits.soft_seconds { limits.soft } else { None };
    // Converts the soft limit into bytes of a whole sync. For example, a sync of 180 s survives a soft limit of 64 MB for 60 s if the
    // buffer needs 120 s to reach 64 MB. So 96 MB may be written.
    let soft = soft.map(|soft| (soft as f64 * seconds / (seconds - limits.soft_seconds)) as u64);
    let limit =
        limits.hard.into_iter().chain(soft).min()?.saturating_add(find_buffer_of_replicas(view, node)?);
    Some(new_usage(node, Resource::SyncBuffer, rate * seconds, limit, UsageDetail::Seconds(seconds)))
}

/// Finds how many bytes of writes a replica can buffer on its own side during a full sync from `node`: the smallest limit among the other
/// nodes of the shard. Returns 0 without a second sync channel, and `None` if their buffers have no limit.
fn find_buffer_of_replicas(view: &ClusterView, node: Node<'_>) -> Option<u64> {
    if !node.offers_second_sync_channel() {
        return Some(0);
    }
    let primary = view.primary_of(node.member).unwrap_or(node.member);
    let shard = view.followers(primary.id).chain([primary]).filter(|other| other.id != node.member.id);
    let others: Vec<_> = shard.filter_map(|other| view.replying_node(other.id)).collect();
    // If no other node of the shard replies, the settings of this node are used, because theirs are probably the same.
    let others = if others.is_empty() { vec![node] } else { others };
    others.iter().filter_map(Node::full_sync_buffer).min()
}
