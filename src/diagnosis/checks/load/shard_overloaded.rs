//! An owner of slots is saturated, as in `node_saturated`, and at least half of its replies are slow.

use super::node_saturated::{SOURCES, evaluate_saturation};
use crate::checks::prelude::*;
use rce_trackers::load::NodeLoad;

pub(in crate::checks) static CHECK: Check = check! {
    code: "shard_overloaded",
    severity: Severity::P1,
    hold: minutes(2),
    summary: "Overloaded shard: its primary is almost always busy, and clients wait for replies.",
    question: Question::RepliesFast,
    evaluate: |context| evaluate_saturation(context, is_overloaded),
    causes.is_about_own_node: true,
    sources: SOURCES,
    explains: &["node_saturated", "node_slow", "node_stalled", "node_unreachable", "slots_flapping", "slots_interrupted"],
    steps.shares_steps_of: Some("node_saturated"),
    inputs.extra_query: Some(ExtraQuery::HotSlots),
    causes.symptom: Symptom::Slowness,
    limits: &["slow_reply_seconds", "busy_ratio"],
    metrics: &["node_busy_ratio", "node_response_seconds"],
    uncounted_harm: UncountedHarm::Delayed,
};

/// Share of the replies that must be slow.
const MIN_SLOW: f64 = 0.5;

pub(super) fn is_overloaded(context: &Context<'_>, node: Node<'_>, load: &NodeLoad) -> bool {
    let min_slow = context.choose_limit(Level::Fluctuating, MIN_SLOW);
    load.is_saturated
        && node.member.owns_slots()
        && load.slow_replies.is_some_and(|slow| slow.share >= min_slow)
}
