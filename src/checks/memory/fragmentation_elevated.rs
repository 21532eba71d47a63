//! The memory fragmentation of a node is above the lower limit: time to look before it becomes `fragmentation_high`. The
//! same conditions apply: a minimum of lost bytes, and no result while the node loads or a child process saves.

use super::fragmentation_high::evaluate_with_limit;
use crate::checks::prelude::*;

pub(in crate::checks) static CHECK: Check = check! {
    code: "fragmentation_elevated",
    severity: Severity::P3,
    hold: hours(1),
    summary: "Elevated fragmentation: a node uses more memory than its data needs.",
    evaluate: evaluate,
    sources: &[Source::Info("mem_fragmentation_ratio"), Source::Info("mem_fragmentation_bytes")],
    min_clear_time: minutes(10),
    in_paste: Some((Reads::Info, Clearing::Always)),
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let mut state = evaluate_with_limit(context, context.limits.fragmentation_elevated_ratio);
    if let CheckState::Firing(findings) = &mut state {
        // There is time: the same steps for all nodes.
        findings.iter_mut().for_each(|finding| finding.situation = "");
    }
    state
}
