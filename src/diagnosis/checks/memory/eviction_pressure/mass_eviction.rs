//! Selects the steps after a mass eviction. They depend on what caused it, because the memory may no longer be full.

use crate::checks::framework::setting_change::{SettingChange, change_on_all, with_changes};
use crate::checks::memory::large_buffers::{MemoryLimit, find_large_buffers, with_steps_for_buffer};
use crate::checks::memory::steps_for_full_memory::with_steps_for_full_memory;
use crate::checks::prelude::*;
use rce_cluster::model::event_log::mass_eviction::EvictionCause;
use rce_cluster::model::replying_node::buffer_kinds::BufferKind;

const CLIENT_LIMIT: &str = "maxmemory-clients";
/// The percentage of `maxmemory` that the buffers of all clients may take once they are limited.
const CLIENT_PERCENT: u64 = 10;
/// Used share of `maxmemory` from which the evicted keys have no room to return.
const FULL_SHARE: f64 = 0.9;

pub(super) fn with_steps_for_cause(
    context: &Context<'_>,
    finding: Finding,
    node: Node<'_>,
    cause: EvictionCause,
) -> Finding {
    let maxmemory = node.maxmemory().unwrap_or(0);
    if !find_large_buffers(&[node], MemoryLimit::Maxmemory(maxmemory)).is_empty() {
        return with_steps_for_full_memory(context, finding, node);
    }

    match cause {
        EvictionCause::Buffers { kind: BufferKind::Clients, .. } => {
            with_changes(finding, &limit_clients(context, node)).in_situation("clients_evicted_keys")
        }
        EvictionCause::Buffers { kind: kind @ BufferKind::ClusterBus, .. } => {
            with_steps_for_buffer(context, finding, node, kind)
        }
        EvictionCause::Limit { earlier: Some(earlier), .. } if has_room_for(context, node, earlier) => {
            let mut lowered = context.nodes_of_shard(node.member);
            lowered.retain(|node| node.maxmemory().is_some_and(|own| own < earlier));
            with_changes(finding, &change_on_all(&lowered, "maxmemory", earlier))
                .in_situation("maxmemory_fell")
        }
        _ if node.used_memory_share().is_some_and(|share| share >= FULL_SHARE) => {
            with_steps_for_full_memory(context, finding, node)
        }
        _ => finding
            .with_nodes("UNEXPLAINED", (cause == EvictionCause::Unknown).then_some(node.member))
            .in_situation("memory_is_free_again"),
    }
}

/// Whether the limit of a node can be raised to `maxmemory`: its present limit is lower, and the hosts of its shard have room for the
/// difference.
fn has_room_for(context: &Context<'_>, node: Node<'_>, maxmemory: u64) -> bool {
    let growth = maxmemory.saturating_sub(node.maxmemory().unwrap_or(u64::MAX));
    let nodes = context.nodes_of_shard(node.member);
    growth > 0 && nodes.iter().all(|node| context.free_memory(node.member).is_some_and(|free| free >= growth))
}

/// Returns the changes that limit the buffers of clients on the nodes of a shard. Nodes that lack the setting, or already have a
/// lower limit, are left out.
fn limit_clients<'a>(context: &Context<'a>, primary: Node<'_>) -> Vec<SettingChange<'a>> {
    let mut changes = Vec::new();
    for node in context.nodes_of_shard(primary.member) {
        let Some(limit) = node.setting(CLIENT_LIMIT) else { continue };
        let (number, highest) = match limit.strip_suffix('%') {
            Some(percent) => (percent, CLIENT_PERCENT),
            None => (limit, node.maxmemory().unwrap_or(0) / 100 * CLIENT_PERCENT),
        };
        if !number.parse().is_ok_and(|number: u64| (1..=highest).contains(&number)) {
            let value = quote_for_shell(&format!("{CLIENT_PERCENT}%")).into_owned();
            changes.push(SettingChange { node: node.member, setting: CLIENT_LIMIT, value });
        }
    }
    changes
}
