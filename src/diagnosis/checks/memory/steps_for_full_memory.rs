//! What fills the memory of a node up to its `maxmemory`, and what makes room.

use super::growth::with_growth;
use super::host_parts::{describe_host_parts, find_avoidable_part, find_host_parts};
use super::large_buffers::{
    LARGE_SHARE, MemoryLimit, find_large_buffers, with_buffer_sizes, with_steps_for_buffer,
};
use super::large_keys_and_slots::{find_plan_for_data, with_large_data};
use crate::checks::framework::remembered::memory_before_surge;
use crate::checks::framework::setting_change::{
    SettingChange, lower_cache_limit, raise_maxmemory, with_changes,
};
use crate::checks::prelude::*;
use rce_cluster::model::replying_node::buffer_kinds::BufferKind;

/// Adds what fills a node whose `maxmemory` is reached, and the steps that make room. The runbook has a section for each
/// situation.
pub(super) fn with_steps_for_full_memory(context: &Context<'_>, finding: Finding, node: Node<'_>) -> Finding {
    let limit = node.maxmemory().unwrap_or(0);
    let buffers = find_large_buffers(&[node], MemoryLimit::Maxmemory(limit));
    let finding = with_buffer_sizes(finding, &buffers);
    let primary = find_much_data(context, node, limit);
    let finding = with_large_data(context, finding, primary);

    if let Some(largest) = buffers.first() {
        // If the backlog is the largest buffer, the growth of the keys is named, too, because the same writes fill both.
        let written = if largest.kind == BufferKind::Backlog { primary } else { None };
        let finding = with_surge(context, finding, written);
        return with_steps_for_buffer(context, finding, node, largest.kind);
    }

    let finding = with_surge(context, finding, primary);
    match raise_maxmemory(context, node) {
        changes if changes.is_empty() => with_steps_for_no_memory(context, finding, primary),
        changes => with_changes(finding, &changes)
            .with_nodes("RAISED", [node.member])
            .with_nodes("BACKLOGGED", [])
            .in_situation("settings"),
    }
}

/// Adds what fills a host with this much memory, on which these nodes run, and the steps that make room. `excess` are the bytes
/// above the limit of the check, and `is_growing` is whether the resident memory grows without the used memory.
pub(super) fn with_steps_for_full_host(
    context: &Context<'_>,
    mut finding: Finding,
    nodes: &[Node<'_>],
    memory: u64,
    excess: u64,
    is_growing: bool,
) -> Finding {
    let parts = find_host_parts(context, nodes, memory);
    let buffers = find_large_buffers(nodes, MemoryLimit::Host(memory));
    finding.add_details(describe_host_parts(context, &parts));
    let finding = with_buffer_sizes(finding, &buffers);

    let avoidable = find_avoidable_part(&parts, memory, excess, is_growing);
    if let Some((part, situation)) =
        avoidable.filter(|(part, _)| buffers.iter().all(|it| it.bytes < part.bytes))
    {
        return finding.with_nodes(role::NODE, [part.node.member]).in_situation(situation);
    }

    if buffers.is_empty()
        && let Some(changes) = lower_cache_limits(context, nodes)
    {
        return with_changes(finding, &changes).in_situation("cache_limit_too_high");
    }

    let largest = nodes.iter().max_by_key(|node| node.snapshot.dataset_memory());
    let primary = largest.and_then(|node| find_much_data(context, *node, memory / nodes.len() as u64));
    let finding = with_large_data(context, finding, primary);
    match buffers.first() {
        Some(largest) => with_steps_for_buffer(context, finding, largest.node, largest.kind),
        None => with_steps_for_no_memory(context, with_surge(context, finding, primary), primary),
    }
}

/// Computes the lower limits for the shards of these nodes; `None` unless all of them are caches.
fn lower_cache_limits<'a>(context: &Context<'a>, nodes: &[Node<'_>]) -> Option<Vec<SettingChange<'a>>> {
    let mut changes = Vec::new();
    for shard in group_by(nodes, |node| &node.member.shard).values() {
        changes.extend(lower_cache_limit(context, **shard.first()?)?);
    }
    Some(changes)
}

/// Returns the primary on which to search for large keys, if the dataset of `node` takes more than `LARGE_SHARE` of `memory`. For a
/// replica that is its primary, because replicas redirect commands about keys.
pub(in crate::checks) fn find_much_data<'a>(
    context: &Context<'a>,
    node: Node<'_>,
    memory: u64,
) -> Option<Node<'a>> {
    if node.snapshot.dataset_memory()? as f64 <= memory as f64 * LARGE_SHARE {
        return None;
    }
    context.replying_node(context.view.primary_of(node.member).unwrap_or(node.member).id)
}

/// Adds what grows on a primary. If its memory has grown suddenly, the first step looks for the writer.
fn with_surge(context: &Context<'_>, mut finding: Finding, primary: Option<Node<'_>>) -> Finding {
    let Some(node) = primary else { return finding };
    if let Seen { value, .. } = memory_before_surge(context, node.member.id) {
        finding.add_details(format!("The memory has grown from {} within minutes.", format_bytes(value)));
        finding = finding.with_nodes(role::GROWN, [node.member]);
    }
    with_growth(context, finding, node)
}

fn with_steps_for_no_memory(context: &Context<'_>, finding: Finding, primary: Option<Node<'_>>) -> Finding {
    let finding = match finding.nodes_with_role(role::GROWN) {
        [] => {
            let node = finding.list_members(context.view).next();
            finding.with_nodes("FILLED", node)
        }
        _ => finding.with_nodes("FILLED", []),
    };
    with_plan(finding, primary.and_then(|node| Some((node, find_plan_for_data(context, node, true)?))))
        .in_situation("no_memory_left")
}

/// Sets the node that a plan of slot moves relieves, and the measure of that plan. If `plan` is `None`, the step with the plan is left out.
pub(in crate::checks) fn with_plan(finding: Finding, plan: Option<(Node<'_>, &str)>) -> Finding {
    let Some((node, load)) = plan else { return finding.with_nodes("RELIEVED", []) };
    finding.with_nodes("RELIEVED", [node.member]).with_word("LOAD", load)
}
