//! What a fault costs clients, by the requests before it and by those that fail now.

use super::refusing_primaries::{refused_slots, refusing_primaries};
use crate::checks::framework::remembered::{healthy_rates, usual_requests};
use crate::checks::prelude::*;
use rce_cluster::model::impact::{CommandShare, Effect, Impact};
use rce_trackers::requests::{NodeRequests, RateBeforeFault};

/// Commands per second of the whole cluster below which shares mean nothing: health checks and monitoring tools are most
/// of them.
const MIN_COMMANDS_PER_SECOND: f64 = 10.0;

/// Seconds after which a command rate from before a fault is too old to estimate the impact.
const MAX_RATE_AGE: f64 = 86_400.0;

/// Measures the impact of a fault that affects these slots. Command rates are measured by node and not by slot. So the share of
/// affected commands is known only if the fault covers all slots of each primary that it touches.
pub(in crate::checks) fn measure_impact(context: &Context<'_>, effect: Effect, slots: &SlotSet) -> Impact {
    Impact { effect, slots_ratio: slots.share(), commands: share_of_commands(context, slots) }
}

fn share_of_commands(context: &Context<'_>, slots: &SlotSet) -> Option<CommandShare> {
    if slots.is_empty() {
        return Some(CommandShare { ratio: 0.0, per_second: 0.0 });
    }

    let rates = match healthy_rates(context) {
        Seen { value, age } if age < MAX_RATE_AGE => value,
        Seen { .. } | NeverSeen => return None,
    };

    let all: f64 = rates.iter().map(|owner| owner.commands_per_second).sum();
    let affected = rates.iter().filter(|owner| !owner.slots.is_disjoint(slots));
    let is_measured = affected.clone().all(|owner| owner.slots.is_subset(slots));
    let per_second = affected.map(|owner| owner.commands_per_second).sum::<f64>();
    (is_measured && all >= MIN_COMMANDS_PER_SECOND)
        .then(|| CommandShare { ratio: per_second / all, per_second })
}

/// The slots without a working owner, by reason. A slot that changes its owner during a poll may be claimed by no node,
/// so it counts as unassigned only if it was so in the previous poll, too.
pub(in crate::checks) fn confirmed_uncovered_slots(context: &Context<'_>) -> [(&'static str, SlotSet); 6] {
    let before = context.previous.view.as_ref().map(|previous| &previous.coverage.unassigned);
    context.view.coverage.uncovered_by_reason().map(|(reason, slots)| match before {
        Some(before) if reason == "unassigned" => (reason, slots.intersection(before)),
        _ => (reason, slots.clone()),
    })
}

/// The slots whose commands fail because these slots are uncovered. With `cluster-require-full-coverage`, the default,
/// the nodes then refuse all commands.
pub(in crate::checks) fn slots_failing_with(context: &Context<'_>, uncovered: &SlotSet) -> SlotSet {
    let find_refused = || if is_coverage_relaxed(context) { SlotSet::new() } else { refused_slots(context) };
    uncovered.union(context.cache.refused_slots.get_or_init(find_refused))
}

/// Whether primaries refuse commands on other slots because these slots are uncovered. With `cluster-allow-reads-when-down`, they refuse
/// only writes.
pub(in crate::checks) fn are_other_slots_refused(context: &Context<'_>, uncovered: &SlotSet) -> bool {
    refusing_primaries(context).any(|primary| !primary.slots.is_subset(uncovered))
        && !is_coverage_relaxed(context)
}

fn is_coverage_relaxed(context: &Context<'_>) -> bool {
    context.replying_nodes().any(|node| node.setting("cluster-require-full-coverage") == Some("no"))
}

/// What applications sent to a node before a fault, unless that was never seen or is too long ago.
pub(in crate::checks) fn find_rate_before_fault(
    context: &Context<'_>,
    requests: &NodeRequests,
) -> Option<RateBeforeFault> {
    requests.before_fault.filter(|rate| context.view.polled_at.seconds_since(rate.measured_at) < MAX_RATE_AGE)
}

/// The usual successful requests per second of a node, unless that was never seen or is too long ago.
pub(in crate::checks) fn find_usual_requests(context: &Context<'_>, requests: &NodeRequests) -> Option<f64> {
    match usual_requests(context, requests) {
        Seen { value, age } if age < MAX_RATE_AGE => Some(value),
        Seen { .. } | NeverSeen => None,
    }
}
