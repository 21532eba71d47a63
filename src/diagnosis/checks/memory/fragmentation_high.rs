//! A node uses far more memory than its data needs: the fragmentation ratio is above the limit **and** the wasted bytes exceed
//! both `fragmentation_bytes` and `fragmentation_used_ratio` of the used memory. The ratio alone proves nothing: an empty
//! healthy node has 3 to 5.
//!
//! The finding names the place of most of the wasted memory, and why it stays there. The result is unknown while the node loads or a
//! child process saves, because RSS then grows for other reasons. But child processes that run nearly all the time are the cause if
//! they keep active defragmentation from closing the gaps between objects.
//!
//! The engines of scripts are no fragmentation where the used memory does not contain them: `lua_memory_high` reports them.

mod cause;
mod gaps;
mod wasted_memory;

use crate::checks::prelude::*;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::formats::capitalize;
use wasted_memory::WastedMemory;

pub static CHECK: Check = check! {
    code: "fragmentation_high",
    severity: Severity::P2,
    hold: minutes(15),
    summary: "High fragmentation: a node uses far more memory than its data needs.",
    question: Question::FarFromLimits,
    evaluate: |context| evaluate_with_limit(context, context.limits.fragmentation_ratio),
    causes.is_about_own_node: true,
    steps.has_follow_ups_as_advice: true,
    explains: &["fragmentation_elevated"],
    sources: &[Source::Info("mem_fragmentation_ratio"), Source::Info("mem_fragmentation_bytes")],
    alerting.min_clear_time: minutes(10),
    inputs.in_paste: Some((Reads::Info, Clearing::Always)),
    limits: &["fragmentation_ratio", "fragmentation_bytes", "fragmentation_used_ratio"],
    metrics: &["node_memory_fragmentation_ratio", "node_memory_fragmentation_bytes"],
};

pub(super) fn evaluate_with_limit(context: &Context<'_>, limit: f64) -> CheckState {
    context.evaluate_nodes(|context, node| evaluate_node(context, node, limit))
}

/// Whether a node loads its dataset or has a child process, which writes a file or feeds a replica.
pub(in crate::checks) fn is_loading_or_forking(node: Node<'_>) -> bool {
    ["loading", "async_loading"].iter().any(|field| node.text(field) == Some("1")) || node.has_child_process()
}

/// Computes the wasted bytes above which the fragmentation ratio of a node counts. `used` is the used memory of the node. For example, with
/// `fragmentation_bytes` of 100 MB and a `fragmentation_used_ratio` of 0.1, a node that uses 4 GB must waste more than 400 MB.
pub fn compute_fragmentation_limit(limits: &Limits, used: f64) -> f64 {
    (limits.fragmentation_bytes as f64).max(limits.fragmentation_used_ratio * used)
}

fn evaluate_node(context: &Context<'_>, node: Node<'_>, limit: f64) -> CheckState {
    let is_in_gaps = || WastedMemory::from_info(node, node.amount("mem_fragmentation_bytes"), 0).is_in_gaps();
    if is_loading_or_forking(node) && !(gaps::is_paused(context, node) && is_in_gaps()) {
        return Unknown(format!("{node} is loading or has a child process"));
    }

    let ratio = node.number("mem_fragmentation_ratio");
    let wasted = node.number("mem_fragmentation_bytes");
    let used = node.number("used_memory");
    let (Some(ratio), Some(wasted), Some(used)) = (ratio, wasted, used) else {
        return Unknown(format!("{node} does not report its fragmentation"));
    };

    let limit = context.choose_limit(Level::Steady, limit);
    let least = context.choose_limit(Level::Steady, compute_fragmentation_limit(context.limits, used));
    if ratio <= limit || wasted <= least {
        return Clear;
    }

    let scripts = estimate_script_heap(context, node);
    let wasted = wasted - scripts as f64;
    if wasted <= least {
        return Clear;
    }

    let wasted = wasted as u64;
    let least = least as u64;
    let used = used as u64;

    let split = WastedMemory::from_info(node, wasted, scripts);
    let cause = split.find_cause(context, node);

    let headline = format!(
        "{node} wastes {} through fragmentation, with {} in use.",
        format_bytes(wasted),
        format_bytes(used)
    );
    let details = format!(
        "{}.{} The ratio is {ratio:.2} (more than {limit:.2}).",
        capitalize(&cause.text),
        split.describe_origin(node)
    );

    let finding = Finding::new(Subject::node(node.member), headline)
        .with_details(details)
        .with_magnitude(wasted as f64)
        .with_fluctuation(Gauge)
        .with_evidence("ratio", Ratio(ratio))
        .with_evidence("limit", Ratio(limit))
        .with_evidence("lost", Bytes(wasted))
        .with_evidence("lost_limit", Bytes(least))
        .with_evidence("used", Bytes(used))
        .with_evidence("between_objects", Bytes(split.between_objects))
        .with_evidence("kept_by_allocator", Bytes(split.kept_by_allocator))
        .with_evidence("outside_allocator", Bytes(split.outside_allocator))
        .with_evidence("not_counted", Bytes(split.not_counted))
        .with_optional_evidence("peak", node.unsigned("used_memory_peak").map(Bytes));
    cause.add_steps(finding, node).into()
}

/// Estimates the bytes that large script engines hold outside the used memory; 0 if they are within `lua_memory_bytes`.
fn estimate_script_heap(context: &Context<'_>, node: Node<'_>) -> u64 {
    let (_, uncounted) = node.script_engine_memory();
    if uncounted <= context.limits.lua_memory_bytes {
        return 0;
    }

    // The heap of the engines has gaps of its own: it takes up to twice what they use.
    uncounted.saturating_mul(2)
}
