//! Finds harm to clients that the share of failed requests lacks. In a stall or a split brain, no request gets an error.

use std::iter::zip;

use super::evaluation::CheckResult;
use crate::checks::addresses::hostname_unresolved;
use crate::checks::connections::{clients_rejected, connections_refused};
use crate::checks::failover::failover_traffic_missing;
use crate::checks::load::{node_slow, shard_overloaded};
use crate::checks::prelude::*;
use crate::checks::requests::{commands_refused, redirect_storm, requests_failing};
use crate::checks::slots::{slots_flapping, slots_uncovered, split_brain};
use rce_cluster::model::impact::{Effect, Impact};
use rce_trackers::load::NodeLoad;

/// Seconds for which a stall counts, so that one scrape a minute shows it.
const RECENT_STALL_SECONDS: f64 = 60.0;

/// The checks during which requests may fail, or their writes may be lost.
static RISKING_CHECKS: [&Check; 9] = [
    &clients_rejected::CHECK,
    &commands_refused::CHECK,
    &connections_refused::CHECK,
    &failover_traffic_missing::CHECK,
    &hostname_unresolved::CHECK,
    &requests_failing::CHECK,
    &slots_flapping::CHECK,
    &slots_uncovered::CHECK,
    &split_brain::CHECK,
];

/// The checks during which requests wait.
static DELAYING_CHECKS: [&Check; 3] = [&node_slow::CHECK, &redirect_storm::CHECK, &shard_overloaded::CHECK];

/// The values of `rediscluster_uncounted_harm`.
pub enum UncountedHarm {
    Nothing = 0,
    Delayed = 1,
    AtRisk = 2,
}

/// Returns the harm next to the `impact` on the whole cluster. `loads` is by index of the member.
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

    if failing.slots_ratio > 0.0 || is_any_firing(results, &RISKING_CHECKS) {
        return Some(UncountedHarm::AtRisk);
    }
    if is_any_firing(results, &DELAYING_CHECKS) || has_stalled_owner(view, loads) {
        return Some(UncountedHarm::Delayed);
    }
    Some(UncountedHarm::Nothing)
}

fn is_any_firing(results: &[CheckResult], checks: &[&Check]) -> bool {
    let mut firing = results.iter().filter(|result| !result.state.findings().is_empty());
    firing.any(|result| checks.iter().any(|check| check.is(result.check)))
}

fn has_stalled_owner(view: &ClusterView, loads: &[NodeLoad]) -> bool {
    for (member, load) in zip(&view.members, loads) {
        let Some(stall) = load.stalls.last() else { continue };
        if member.owns_slots() && view.polled_at.seconds_since(stall.before) <= RECENT_STALL_SECONDS {
            return true;
        }
    }
    false
}
