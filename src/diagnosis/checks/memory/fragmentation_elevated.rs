//! The memory fragmentation of a node is above the lower limit: time to look before it becomes `fragmentation_high`. The
//! same conditions apply: a minimum of wasted bytes, and no result while the node loads or a child process saves. The causes and
//! their steps are the same, except that no node is restarted.

use super::fragmentation_high::evaluate_with_limit;
use crate::checks::prelude::*;

pub static CHECK: Check = check! {
    code: "fragmentation_elevated",
    severity: Severity::P3,
    hold: hours(1),
    summary: "Elevated fragmentation: a node uses more memory than its data needs.",
    question: Question::FarFromLimits,
    evaluate: |context| evaluate_with_limit(context, context.limits.fragmentation_elevated_ratio),
    causes.is_about_own_node: true,
    steps.shares_steps_of: Some("fragmentation_high"),
    steps.has_follow_ups_as_advice: true,
    sources: &[Source::Info("mem_fragmentation_ratio"), Source::Info("mem_fragmentation_bytes")],
    alerting.min_clear_time: minutes(10),
    inputs.in_paste: Some((Reads::Info, Clearing::Always)),
    limits: &["fragmentation_elevated_ratio", "fragmentation_bytes", "fragmentation_used_ratio"],
    metrics: &["node_memory_fragmentation_ratio", "node_memory_fragmentation_bytes"],
};
