//! The same slots have been without service five times in an hour: as `slots_flapping`, but more rarely.
//!
//! Or a shard keeps getting requests for a handover, each of which pauses its writes: see `repeated_handovers`.

use super::repeated_handovers::{add_to_gaps, list_repeated_handovers};
use super::slots_flapping::find_repeated_gaps;
use crate::checks::prelude::*;
use rce_trackers::slots::MAX_GAP_AGE;

pub(in crate::checks) static CHECK: Check = check! {
    code: "slots_interrupted",
    severity: Severity::P2,
    hold: seconds(0),
    summary: "Interrupted slots: commands on the same slots have failed for some seconds, several times in an hour.",
    question: Question::ApplicationsServed,
    evaluate: evaluate,
    hurts_clients: true,
    steps.shares_steps_of: Some("slots_flapping"),
    causes.symptom: Symptom::Slowness,
    metrics: &["slots_unserved_seconds_total"],
};

const MIN_GAPS: usize = 5;

fn evaluate(context: &Context<'_>) -> CheckState {
    add_to_gaps(&list_repeated_handovers(context), find_repeated_gaps(context, MIN_GAPS, MAX_GAP_AGE))
}
