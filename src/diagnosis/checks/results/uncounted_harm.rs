//! Finds harm to clients that the share of failed requests does not show. In a stall or a split brain, no request gets an error.

use std::iter::zip;

use super::evaluation::CheckResult;
use crate::checks::prelude::*;
use rce_cluster::model::impact::{Effect, Impact};
use rce_trackers::load::NodeLoad;

/// Returns the harm to clients that `impact` does not show; `Nothing` if `impact` already shows failing commands. `loads` is indexed like
/// the members of the view.
pub fn find_uncounted_harm(
    results: &[CheckResult],
    impact: &[Impact],
    view: &ClusterView,
    loads: &[NodeLoad],
) -> Option<UncountedHarm> {
    let failing = impact.iter().find(|impact| impact.effect == Effect::CommandsFail)?;
    if failing.commands_ratio().unwrap_or(failing.slots_ratio) > 0.0 {
        return Some(UncountedHarm::Nothing);
    }

    if failing.slots_ratio > 0.0 || is_any_firing(results, UncountedHarm::AtRisk) {
        return Some(UncountedHarm::AtRisk);
    }
    if is_any_firing(results, UncountedHarm::Delayed) || has_stalled_owner(view, loads) {
        return Some(UncountedHarm::Delayed);
    }
    Some(UncountedHarm::Nothing)
}

fn is_any_firing(results: &[CheckResult], harm: UncountedHarm) -> bool {
    results.iter().any(|result| result.check.uncounted_harm == harm && !result.state.findings().is_empty())
}

fn has_stalled_owner(view: &ClusterView, loads: &[NodeLoad]) -> bool {
    zip(&view.members, loads).any(|(member, load)| member.owns_slots() && load.delays.has_recent_stall)
}
