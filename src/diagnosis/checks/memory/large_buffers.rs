//! Which kinds of buffers fill memory, and the steps for each kind.
//!
//! Buffers are the cause if one kind takes more than 20 % of the memory, or all kinds together take more than 40 %. The kinds
//! `clients`, `backlog`, `cluster_bus` and `scripts` count towards `maxmemory`. The kinds `replicas` and `aof` do not.

use crate::checks::framework::remembered::bytes_written;
use crate::checks::framework::setting_change::{SettingChange, change_on_all, read_size, with_changes};
use crate::checks::prelude::*;
use rce_cluster::model::check_limits::risky_settings::BACKLOG_SIZE;
use rce_cluster::model::replying_node::buffer_kinds::BufferKind;

const LINK_LIMIT: &str = "cluster-link-sendbuf-limit";

/// Share of the memory above which one kind of buffer is the reason why the memory is full. Several kinds together must take twice this
/// share.
pub(super) const LARGE_SHARE: f64 = 0.2;

/// Share of the memory above which a finding mentions a kind of buffer, or another use of memory, even if it is not the main cause.
pub(super) const NAMED_SHARE: f64 = 0.05;

/// Share of `maxmemory` to which a backlog is lowered, at most.
const MAX_BACKLOG_SHARE: f64 = 0.05;

/// `repl-backlog-size` of servers that do not set it, in bytes; from Valkey 8 on it is more.
const DEFAULT_BACKLOG: u64 = 1 << 20;

/// Share of the memory that all links of the cluster bus may take together once they are limited.
const BUS_SHARE: f64 = 0.1;

/// The lowest limit that the steps set for one link, in bytes.
const MIN_LINK_LIMIT: u64 = 1 << 20;
/// The highest limit that the steps set for one link, in bytes.
const MAX_LINK_LIMIT: u64 = 1 << 30;

pub(super) struct LargeBuffer<'a> {
    pub(super) kind: BufferKind,
    /// The size of these buffers on all nodes that share the memory.
    pub(super) bytes: u64,
    /// The node on which these buffers are largest.
    pub(super) node: Node<'a>,
}

/// What the memory of some nodes is compared with, in bytes.
#[derive(Clone, Copy)]
pub(super) enum MemoryLimit {
    Maxmemory(u64),
    Host(u64),
}

/// The kinds of buffers that fill the memory of these nodes, the largest first. Empty if buffers are not the reason.
pub(super) fn find_large_buffers<'a>(nodes: &[Node<'a>], limit: MemoryLimit) -> Vec<LargeBuffer<'a>> {
    let (kinds, size) = match limit {
        MemoryLimit::Maxmemory(size) => (&BufferKind::IN_MAXMEMORY[..], size as f64),
        MemoryLimit::Host(size) => (&BufferKind::ALL[..], size as f64),
    };

    let mut buffers = Vec::new();
    for &kind in kinds {
        let sizes = nodes.iter().map(|node| (measure(*node, kind, limit), *node));
        let bytes = sizes.clone().map(|(bytes, _)| bytes).fold(0, u64::saturating_add);
        if let Some((_, node)) = sizes.max_by_key(|(bytes, _)| *bytes) {
            buffers.push(LargeBuffer { kind, bytes, node });
        }
    }

    buffers.order_by_key(|buffer| std::cmp::Reverse(buffer.bytes));
    let sum: f64 = buffers.iter().map(|buffer| buffer.bytes as f64).sum();
    let is_reason = sum > size * LARGE_SHARE * 2.0
        || buffers.first().is_some_and(|largest| largest.bytes as f64 > size * LARGE_SHARE);
    if !is_reason {
        return Vec::new();
    }

    buffers.retain(|buffer| buffer.bytes as f64 > size * NAMED_SHARE);
    buffers
}

/// Bytes of a kind of buffer that count towards a limit and that steps can free.
fn measure(node: Node<'_>, kind: BufferKind, limit: MemoryLimit) -> u64 {
    let bytes = node.measure_counted_buffer(kind);
    match kind {
        BufferKind::Backlog if bytes < 2 * DEFAULT_BACKLOG => 0,
        BufferKind::Scripts if matches!(limit, MemoryLimit::Host(_)) => {
            bytes.saturating_add(node.script_engine_memory().1)
        }
        _ => bytes,
    }
}

/// Names the buffers in the summary and in the evidence.
pub(super) fn with_buffer_sizes(mut finding: Finding, buffers: &[LargeBuffer<'_>]) -> Finding {
    let Some(largest) = buffers.first() else { return finding };
    let mut parts = Vec::new();
    for buffer in buffers {
        parts.push(format!("{} are {}", format_bytes(buffer.bytes), buffer.kind.describe()));
    }
    if finding.subject.nodes.len() > 1 {
        parts[0] += &format!(" (most on {})", largest.node);
    }
    finding.add_details(format!("{}.", parts.join(", ")));
    finding.with_map("buffers", buffers.iter().map(|buffer| (buffer.kind.as_str(), Bytes(buffer.bytes))))
}

/// Selects the steps against a kind of buffer that fills a node. They are in the runbook of `memory_exhaustion`. If a single bus link
/// does not drain, the details begin with that link, because it is the cause.
pub(in crate::checks) fn with_steps_for_buffer(
    context: &Context<'_>,
    finding: Finding,
    node: Node<'_>,
    kind: BufferKind,
) -> Finding {
    let mut finding = finding.with_nodes(role::NODE, [node.member]);
    match kind {
        BufferKind::Clients => finding.in_situation("client_buffers"),
        BufferKind::Backlog => match lower_backlog(context, node) {
            changes if changes.is_empty() => finding.in_situation("replica_buffers"),
            changes => with_changes(finding, &changes)
                .with_nodes("RAISED", [])
                .with_nodes("BACKLOGGED", [node.member])
                .in_situation("settings"),
        },
        BufferKind::ClusterBus => {
            let peer = find_slow_peer(context, node);
            if let Some(peer) = peer {
                let cause = format!("The cluster bus link from {node} to {peer} does not drain.");
                let others = std::mem::replace(&mut finding.details, cause);
                finding.add_details(others);
            }
            with_changes(finding, &limit_bus_links(context, node))
                .with_nodes("PEER", peer)
                .in_situation("bus_buffers")
        }
        BufferKind::Scripts => finding.in_situation("scripts"),
        BufferKind::Replicas => finding.in_situation("replica_buffers"),
        BufferKind::Aof => finding.in_situation("aof_buffer"),
    }
}

/// Finds the peer whose link holds more than half of a node's cluster bus send buffers. Returns `None` if there is no such peer, as
/// with published messages, which fill all links alike.
pub(in crate::checks) fn find_slow_peer<'a>(context: &Context<'a>, node: Node<'_>) -> Option<&'a Member> {
    let links = node.snapshot.bus_links.as_ref().ok()?;
    if links.buffer_used_max <= links.buffer_used / 2 {
        return None;
    }
    context.view.member(links.slowest_peer?)
}

/// Returns the changes that lower the backlog of a shard. The new size is what is written within `backlog_write_seconds`, but at most
/// [`MAX_BACKLOG_SHARE`] of `maxmemory`, and at least [`DEFAULT_BACKLOG`].
///
/// The list is empty if the setting is that low already. The backlog is then larger because a replica has not read it.
fn lower_backlog<'a>(context: &Context<'a>, node: Node<'_>) -> Vec<SettingChange<'a>> {
    let largest = (node.maxmemory().unwrap_or(0) as f64 * MAX_BACKLOG_SHARE) as u64;
    let written = bytes_written(context, node).unwrap_or(0);
    let backlog = written.min(largest).max(DEFAULT_BACKLOG);
    if read_size(node, BACKLOG_SIZE).is_some_and(|size| size <= backlog) {
        return Vec::new();
    }
    change_on_all(&context.nodes_of_shard(node.member), BACKLOG_SIZE, backlog)
}

/// Limits each link of the nodes of a shard, so that the links to all peers take a small share of the memory. A node
/// that has a lower limit keeps it.
fn limit_bus_links<'a>(context: &Context<'a>, node: Node<'_>) -> Vec<SettingChange<'a>> {
    let memory = node.maxmemory().or_else(|| context.hosts().memory_size(&[node])).unwrap_or(0);
    let peers = context.view.members.len().saturating_sub(1).max(1) as u64;
    let limit = ((memory as f64 * BUS_SHARE) as u64 / peers).clamp(MIN_LINK_LIMIT, MAX_LINK_LIMIT);
    let mut changes = Vec::new();
    for node in context.nodes_of_shard(node.member) {
        let own = read_size(node, LINK_LIMIT).filter(|own| (1..limit).contains(own));
        changes.extend(change_on_all(&[node], LINK_LIMIT, own.unwrap_or(limit)));
    }
    changes
}
