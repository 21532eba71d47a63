//! Part of a node's memory may be swapped out: it uses much more memory than is resident, so its fragmentation ratio is below
//! the limit. The ratio is not meaningful if the node uses less than `swapping_used_bytes`. While a node loads, memory is
//! allocated before it is filled, so the result is unknown. Neither does the part of the replication backlog count that was
//! never written: before Redis 7.0, all of it is allocated at once. INFO does not show other pages that were never written.

use std::cmp::Reverse;

use crate::checks::failover::replicas_for_handover;
use crate::checks::prelude::*;

pub(in crate::checks) static CHECK: Check = check! {
    code: "memory_swapping",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "Memory not resident: a node may be swapping, so that commands wait for the disk.",
    question: Question::RepliesFast,
    evaluate: |context| context.evaluate_nodes(evaluate_node),
    causes.is_about_own_node: true,
    sources: &[Source::Info("mem_fragmentation_ratio"), Source::Info("used_memory_rss")],
    inputs.in_paste: Some((Reads::Info, Clearing::Always)),
    hurts_clients: true,
    limits: &["swapping_ratio", "swapping_used_bytes"],
    metrics: &["node_memory_rss_bytes", "node_memory_used_bytes"],
};

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    if node.snapshot.is_loading() {
        return Unknown(format!("{node} is loading"));
    }

    let ratio = node.number("mem_fragmentation_ratio");
    let used = node.unsigned("used_memory");
    let resident =
        if node.snapshot.lacks_resident_memory() { None } else { node.unsigned("used_memory_rss") };
    let (Some(ratio), Some(used), Some(resident)) = (ratio, used, resident) else {
        return Unknown(format!("{node} does not report its memory"));
    };

    // A lower ratio is worse here, so the finding ends at a higher ratio than it begins.
    let limit = context.limits.swapping_ratio / context.choose_limit(Level::Steady, 1.0);
    let minimum_used = context.limits.swapping_used_bytes;
    let written = used.saturating_sub(unwritten_backlog(node));
    if ratio >= limit || written <= minimum_used || resident as f64 >= limit * written as f64 {
        return Clear;
    }

    let headline = format!(
        "Memory not resident on {node}: only {} of {} are in RAM.",
        format_bytes(resident),
        format_bytes(used)
    );
    let details =
        format!("The rest is in swap, or was never written (ratio {ratio:.2}, less than {limit:.2}).");

    let finding = Finding::new(Subject::node(node.member), headline)
        .with_details(details)
        .with_magnitude(used.saturating_sub(resident) as f64)
        .with_fluctuation(Gauge)
        .with_evidence("ratio", Ratio(ratio))
        .with_evidence("limit", Ratio(limit))
        .with_evidence("used", Bytes(used))
        .with_evidence("resident", Bytes(resident))
        .with_optional_evidence("host_memory", node.unsigned("total_system_memory").map(Bytes));

    let replica =
        replicas_for_handover(context, node.member).min_by_key(|it| Reverse(context.free_memory(it)));
    // The only node with its keys must not be restarted.
    let may_restart = replica.is_some() || !node.member.is_primary();
    finding
        .with_nodes(role::REPLICA, replica)
        .with_nodes("SWAPPED", may_restart.then_some(node.member))
        .into()
}

/// Bytes of the replication backlog that are allocated and were never written, so they are not resident.
fn unwritten_backlog(node: Node<'_>) -> u64 {
    let allocated = node.amount("mem_replication_backlog");
    allocated.saturating_sub(node.amount("repl_backlog_histlen"))
}
