//! One primary owns more slots than the mean of all primaries with slots, by more than the limit. A primary without slots is
//! new or about to leave, and does not count. `load_imbalanced` compares what the slots contain.
//!
//! The check is clear during a reshard, because a new primary gets its slots one by one. A reshard that has left a slot open has
//! findings of its own, and no rebalance can start before that slot is closed.

use crate::checks::prelude::*;

pub(in crate::checks) static CHECK: Check = check! {
    code: "slots_imbalanced",
    severity: Severity::P3,
    hold: hours(6),
    summary: "Unbalanced slots: one primary owns many more slots than the others.",
    question: Question::FarFromLimits,
    evaluate: evaluate,
    required_replies: RequiredReplies::Majority,
    inputs.in_paste: Some((Reads::AllSlots, Clearing::Always)),
    limits: &["slots_imbalance_ratio"],
    metrics: &["node_slots_owned"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let owners = context.view.owners().collect_vec();
    let Some(largest) = owners.iter().max_by_key(|owner| owner.slots.len()) else {
        return Unknown("no primary owns slots".to_owned());
    };

    let total: u32 = owners.iter().map(|owner| owner.slots.len()).sum();
    let mean = f64::from(total) / owners.len() as f64;
    let above = f64::from(largest.slots.len()) / mean - 1.0;
    if above <= context.limits.slots_imbalance_ratio || is_resharding(context) {
        return Clear;
    }

    let headline = format!(
        "{} slots on {largest}, {:.0} % more than the mean of {mean:.0} over {} primaries.",
        largest.slots.len(),
        above * 100.0,
        owners.len()
    );
    let slots = owners.iter().map(|owner| (owner, Count(owner.slots.len().into())));
    Finding::new(Subject::cluster(), headline)
        .with_evidence("above_mean", Ratio(above))
        .with_evidence("limit", Ratio(context.limits.slots_imbalance_ratio))
        .with_evidence("mean", Count(mean as u64))
        .with_map("slots", slots)
        .into()
}

fn is_resharding(context: &Context<'_>) -> bool {
    let has_open_slots = context.history.migrations.iter().any(|open| !open.is_left_over);
    has_open_slots || context.history.transfers.find_running_reshard(context.view.polled_at).is_some()
}
