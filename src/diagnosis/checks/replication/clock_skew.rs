//! The clocks of two nodes differ by more than the limit. Each node compares expiry times with its own clock, and from 7.0 on
//! they are replicated as absolute times: after a failover to a node whose clock is ahead, keys expire early; if it is behind,
//! late. Earlier servers replicate the time that is left, and absolute times only in a full sync.
//!
//! A node writes each reply after the exporter sent the command and before the last byte arrived; both times, taken from the
//! exporter's clock, bound the offset of the node's clock. INFO contains the node's time in every poll, TIME in every slow
//! one. All bounds apply together, widened by the possible drift, until a new one contradicts them: then a clock was set,
//! and only the new one applies. Two clocks differ at least by the gap between their bounds; slow replies widen the bounds
//! and never cause a difference.

use crate::checks::failover::replicas_for_handover;
use crate::checks::prelude::*;

pub(in crate::checks) static CHECK: Check = check! {
    code: "clock_skew",
    severity: Severity::P3,
    hold: minutes(10),
    summary: "Clock skew: keys may expire early or late after a failover.",
    evaluate: evaluate,
    sources: &[Source::Info("server_time_usec")],
    limits: &["clock_skew_seconds"],
    metrics: &["node_clock_offset_seconds"],
};

/// Bounds of the offset of a node's clock from the exporter's wall clock, in seconds; positive if the node is ahead.
struct OffsetBounds<'a> {
    node: Node<'a>,
    low: f64,
    high: f64,
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let clocks: Vec<OffsetBounds<'_>> =
        context.replying_nodes().filter_map(|node| offset_bounds(context, node)).collect();
    if clocks.len() < 2 {
        let nodes = format_count_with(clocks.len(), "node reports its", "nodes report their");
        return Unknown(format!("{nodes} clock, and a comparison needs two"));
    }

    let ahead = clocks.iter().max_by(|a, b| a.low.total_cmp(&b.low));
    let behind = clocks.iter().min_by(|a, b| a.high.total_cmp(&b.high));
    let (Some(ahead), Some(behind)) = (ahead, behind) else { return Clear };
    let difference = ahead.low - behind.high;
    if difference <= context.limits.clock_skew_seconds {
        return Clear;
    }

    let headline = format!(
        "Clock skew of at least {}, more than {}: {} is ahead of {}.",
        format_seconds(difference),
        format_seconds(context.limits.clock_skew_seconds),
        ahead.node.member.label,
        behind.node.member.label
    );

    let mut middles = clocks.iter().map(|clock| f64::midpoint(clock.low, clock.high)).collect_vec();
    let offsets = middles.iter().map(|middle| format!("{middle:+.3} s")).collect_vec();
    // The clock that is farther from those of most nodes is wrong; of two nodes, the one that is ahead.
    middles.sort_by(f64::total_cmp);
    let usual = middles[(middles.len() - 1) / 2];
    let wrong = if usual - behind.high > ahead.low - usual { behind } else { ahead };

    Finding::new(Subject::nodes([ahead.node, behind.node]), headline)
        .with_evidence("ahead", &ahead.node.member.label)
        .with_evidence("behind", &behind.node.member.label)
        .with_evidence("difference", Seconds(difference))
        .with_evidence("limit", Seconds(context.limits.clock_skew_seconds))
        .with_map("against_exporter", clocks.iter().map(|clock| clock.node).zip(offsets))
        .with_nodes(role::WRONG, [wrong.node.member])
        .with_nodes(role::REPLICA, replicas_for_handover(context, wrong.node.member).next())
        .into()
}

fn offset_bounds<'a>(context: &Context<'_>, node: Node<'a>) -> Option<OffsetBounds<'a>> {
    let (low, high) =
        context.history.clock_offsets.get(node.index).copied().flatten()?.bounds(context.view.wall_clock);
    Some(OffsetBounds { node, low, high })
}
