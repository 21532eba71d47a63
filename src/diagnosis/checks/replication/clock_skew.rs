//! The clocks of two nodes differ by more than the limit. Each node compares expiry times with its own clock, and from 7.0 on
//! they are replicated as absolute times: after a failover to a node whose clock is ahead, keys expire early; if it is behind,
//! late. Earlier servers replicate the time that is left, and absolute times only in a full sync.
//!
//! A node writes each reply after the exporter sent the command and before the last byte arrived; both times, taken from the
//! exporter's clock, bound the offset of the node's clock. INFO contains the node's time in every poll, TIME in every slow
//! one. All bounds apply together, widened by the possible drift, until a new one contradicts them: then a clock was set,
//! and only the new one applies. Two clocks differ at least by the gap between their bounds; slow replies widen the bounds
//! and never cause a difference.
//!
//! Clocks that agree with each other are compared with that of the exporter. Either side can be wrong, so a difference is only a note,
//! unless the nodes themselves show that their clocks were set back. They may then fail to flag a dead peer.

use crate::checks::Note;
use crate::checks::failover::replicas_for_handover;
use crate::checks::prelude::*;

pub(in crate::checks) static CHECK: Check = check! {
    code: "clock_skew",
    severity: Severity::P3,
    hold: minutes(10),
    summary: "Clock skew: keys may expire early or late after a failover.",
    question: Question::DataSafe,
    evaluate: evaluate,
    sources: &[Source::Info("server_time_usec")],
    limits: &["clock_skew_seconds"],
    metrics: &["node_clock_offset_seconds"],
};

/// An offset of all nodes from the exporter's clock is ignored up to this many seconds, even if `clock_skew_seconds` is lower. A common
/// offset changes no expiry in a failover.
const MIN_COMMON_OFFSET: f64 = 5.0;

/// Bounds of the offset of a node's clock from the exporter's wall clock, in seconds; positive if the node is ahead.
struct OffsetBounds<'a> {
    node: Node<'a>,
    low: f64,
    high: f64,
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let clocks = list_clocks(context);
    if clocks.len() < 2 {
        let nodes = format_count_with(clocks.len(), "node reports its", "nodes report their");
        return Unknown(format!("{nodes} clock, and a comparison needs two"));
    }

    let ahead = clocks.iter().max_by(|a, b| a.low.total_cmp(&b.low));
    let behind = clocks.iter().min_by(|a, b| a.high.total_cmp(&b.high));
    let (Some(ahead), Some(behind)) = (ahead, behind) else { return Clear };
    let difference = ahead.low - behind.high;
    let limit = context.choose_limit(Level::Fluctuating, context.limits.clock_skew_seconds);
    if difference <= limit {
        return CheckState::from_findings(find_clocks_set_back(context, &clocks));
    }

    let headline = format!(
        "Clock skew of at least {}, more than {}: {} is ahead of {}.",
        format_seconds(difference),
        format_seconds(limit),
        ahead.node.member.label,
        behind.node.member.label
    );

    let mut middles = clocks.iter().map(|clock| f64::midpoint(clock.low, clock.high)).collect_vec();
    let offsets = middles.iter().map(|middle| format!("{middle:+.3} s")).collect_vec();
    // The clock that is farther from those of most nodes counts as wrong. With only two nodes, the clock that is ahead does.
    middles.order_by(f64::total_cmp);
    let usual = middles[(middles.len() - 1) / 2];
    // A clock that was set back and is behind that of the exporter is wrong, even if most clocks are like it.
    let is_set_back = behind.high < -MIN_COMMON_OFFSET && behind.node.member.has_clock_set_back();
    let wrong = if is_set_back || usual - behind.high > ahead.low - usual { behind } else { ahead };
    let details = describe_offset(context, usual)
        .map(|offset| format!("The median clock of the nodes is {offset}, which may itself be wrong."));

    Finding::new(Subject::nodes([ahead.node, behind.node]), headline)
        .with_details(details.unwrap_or_default())
        .with_evidence("ahead", &ahead.node.member.label)
        .with_evidence("behind", &behind.node.member.label)
        .with_evidence("difference", Seconds(difference))
        .with_evidence("limit", Seconds(limit))
        .with_map("against_exporter", clocks.iter().map(|clock| clock.node).zip(offsets))
        .with_nodes(role::WRONG, [wrong.node.member])
        .with_nodes(role::REPLICA, replicas_for_handover(context, wrong.node.member).next())
        .into()
}

/// The finding for clocks that agree, and were set back to a time behind that of the exporter.
fn find_clocks_set_back(context: &Context<'_>, clocks: &[OffsetBounds<'_>]) -> Option<Finding> {
    let offset = measure_common_offset(clocks)?;
    let words = describe_offset(context, offset)?;
    if offset > 0.0 || !clocks.iter().any(|clock| clock.node.member.has_clock_set_back()) {
        return None;
    }

    let nodes = clocks.iter().map(|clock| clock.node.member);
    let headline = format!("The clocks of {} nodes are {words}.", clocks.len());
    let finding = Finding::new(Subject::nodes(nodes.clone()), headline)
        .with_details("They were set back: nodes report past events with times in the future. Failovers may not work until the clocks are right.")
        .with_evidence("difference", Seconds(-offset))
        .with_nodes(role::WRONG, nodes);
    Some(finding)
}

/// The note about clocks that all differ from that of the exporter, if nothing shows which side is wrong.
pub(in crate::checks) fn note_exporter_clock(context: &Context<'_>) -> Option<Note> {
    let clocks = list_clocks(context);
    let offset = measure_common_offset(&clocks)?;
    let words = describe_offset(context, offset)?;
    if !context.is_enabled(&CHECK) || evaluate(context) != Clear {
        return None;
    }

    let summary = format!(
        "The clocks of all nodes that reply are {words}. The exporter's clock may be the wrong one: check the time \
         synchronisation on both sides"
    );
    let content =
        Finding::new(Subject::cluster(), summary).with_evidence("difference", Seconds(offset.abs()));
    Some(Note { code: "exporter_clock_differs", content, shell_commands: Vec::new() })
}

/// Returns the seconds by which all node clocks are at least ahead of the exporter's clock. The value is negative if all are behind,
/// and 0 if they are not all on one side.
fn measure_common_offset(clocks: &[OffsetBounds<'_>]) -> Option<f64> {
    let lowest = clocks.iter().map(|clock| clock.low).reduce(f64::min)?;
    let highest = clocks.iter().map(|clock| clock.high).reduce(f64::max)?;
    Some(if lowest > 0.0 { lowest } else { highest.min(0.0) })
}

/// Words such as `60 min behind that of the exporter`; `None` if the offset does not matter.
fn describe_offset(context: &Context<'_>, offset: f64) -> Option<String> {
    if context.view.is_pasted || offset.abs() <= context.limits.clock_skew_seconds.max(MIN_COMMON_OFFSET) {
        return None;
    }

    let direction = if offset > 0.0 { "ahead of" } else { "behind" };
    Some(format!("{} {direction} that of the exporter", format_seconds(offset.abs())))
}

fn list_clocks<'a>(context: &Context<'a>) -> Vec<OffsetBounds<'a>> {
    context.replying_nodes().filter_map(|node| offset_bounds(context, node)).collect()
}

fn offset_bounds<'a>(context: &Context<'_>, node: Node<'a>) -> Option<OffsetBounds<'a>> {
    let (low, high) = context
        .history
        .replication
        .clock_offsets
        .get(node.index)
        .copied()
        .flatten()?
        .bounds(context.view.wall_clock);
    Some(OffsetBounds { node, low, high })
}
