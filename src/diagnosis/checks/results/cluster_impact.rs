//! What clients notice in the whole cluster: the slots on which all commands fail, and the requests that fail elsewhere.
//!
//! A shard without a working primary counts with its rate before the fault, and reads on replicas count, too. A shard whose clients hang,
//! cannot log in or cannot connect counts with the requests that are missing. The share is unknown if as many requests arrive as
//! usual in that state, or if they have stopped for no visible reason, unless such shards usually get at most a tenth of all
//! requests. If the nodes serve no slot at all, the share is 1, also for an idle cluster and right after a start of the exporter.
//!
//! Errors count as they occurred since the previous poll, so that the share follows a repair at once.
//!
//! While requests may time out, a share above 0 is a lower limit, and a share of 0 is unknown. The share is also unknown while
//! requests circle between ASK and MOVED, because nothing shows how often a client repeats each.

use super::coverage::find_uncovered_slots;
use super::node_service::{NodeService, ServingNode, list_nodes};
use crate::checks::addresses::find_wrong_address;
use crate::checks::framework::remembered::list_handover_requests;
use crate::checks::impact::{find_client_delays, find_rate_before_fault, measure_impact};
use crate::checks::migrations::has_circling_requests;
use crate::checks::prelude::*;
use rce_cluster::model::cluster_view::find_duplicated_slots;
use rce_cluster::model::impact::{Effect, Impact};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_trackers::requests::{RequestRates, divide};

/// Measures what clients notice in the whole cluster, by effect. Returns `None` if too few nodes replied to tell: without a majority of the
/// voting primaries, faults are reported, but not their absence.
pub fn measure_cluster_impact(context: &Context<'_>) -> Option<[Impact; Effect::EXPORTED.len()]> {
    if context.view.count_reachable() == 0 {
        return None;
    }

    let uncovered =
        SlotSet::union_of(find_uncovered_slots(context).into_iter().flatten().map(|(_, slots)| slots));
    let (owners, replicas) = list_nodes(context);
    let failing = uncovered.union(&join_slots(&owners, NodeService::Down));
    let conflicts = context.history.slot_conflicts.lasting_for(context.limits.split_brain_polls as usize);
    let conflicting =
        SlotSet::union_of(conflicts.map(|(_, slots, _)| slots)).union(&find_duplicated_slots(context.view));
    if failing.is_empty() && context.find_no_majority().is_some() {
        return None;
    }

    Some(Effect::EXPORTED.map(|effect| match effect {
        Effect::TwoPrimaries => measure_impact(context, effect, &conflicting),
        _ => impact_with_failed_requests(context, &failing, &owners, &replicas),
    }))
}

/// Returns the slots of the owners that are in the state `service`. A slot is left out if it has another owner that is running or only
/// silent.
fn join_slots(owners: &[ServingNode<'_>], service: NodeService) -> SlotSet {
    let own = SlotSet::union_of(owners.iter().filter(|it| it.service == service).map(|it| &it.member.slots));
    if own.is_empty() {
        return own;
    }
    let serving = owners.iter().filter(|it| matches!(it.service, NodeService::Running | NodeService::Silent));
    own.difference(&SlotSet::union_of(serving.map(|it| &it.member.slots)))
}

/// Computes the share of failing commands in the whole cluster. All commands on the `failing` slots count as failed. For the other slots,
/// the requests count that their nodes show as failed or missing.
fn impact_with_failed_requests(
    context: &Context<'_>,
    failing: &SlotSet,
    owners: &[ServingNode<'_>],
    replicas: &[ServingNode<'_>],
) -> Impact {
    let mut impact = measure_impact(context, Effect::CommandsFail, failing);
    let mut wanted = 0.0;
    let mut failed = 0.0;
    let mut unknown = 0.0;
    let mut is_known = true;

    let is_any_locked_out = owners.iter().any(|owner| owner.requests.is_locked_out());
    for owner in owners.iter().filter(|owner| owner.member.slots.is_disjoint(failing)) {
        let own = measure_failed_requests(context, owner, is_any_locked_out);
        let before = find_rate_before_fault(context, owner.requests).map_or(0.0, |before| before.likely);
        let before = owner.requests.stop.map_or(before, |stop| stop.before);
        wanted +=
            own.zip(find_present_rates(owner)).map_or(before, |(failed, rates)| failed + rates.successful);
        failed += own.unwrap_or(0.0);
        unknown += if own.is_none() { before } else { 0.0 };
        is_known &= own.is_some();
    }

    for replica in replicas {
        let is_served =
            context.view.primary_of(replica.member).is_some_and(|it| it.slots.is_disjoint(failing));
        if is_served && let Some(rates) = find_present_rates(replica) {
            let own = measure_counted_failures(context, replica, rates);
            wanted += own;
            wanted += rates.successful;
            failed += own;
            is_known &= rates.wrong_logins <= 0.0;
        }
    }

    if let Some(commands) = &mut impact.commands {
        commands.ratio += (1.0 - commands.ratio) * divide(failed, wanted);
        commands.per_second += failed;
    }
    let is_close = !failing.is_empty() || divide(unknown, wanted) <= MAX_UNKNOWN_SHARE;
    let may_time_out = find_client_delays(context.view, context.history).may_cause_timeouts()
        || has_recent_handover(context);
    let is_exact = is_known && !may_time_out;
    let is_lower_limit = is_close && impact.commands.is_some_and(|commands| commands.ratio > 0.0);
    if !is_exact && !is_lower_limit {
        impact.commands = None;
    }
    impact
}

/// Whether a handover was requested just now. It pauses the writes of its shard, and no server counts those that time out meanwhile.
fn has_recent_handover(context: &Context<'_>) -> bool {
    let last = list_handover_requests(context).last();
    last.is_some_and(|requests| context.view.polled_at.seconds_since(requests.seen_at) <= MAX_PAUSE_SECONDS)
}

/// Measures the requests per second that fail on an owner of slots; `None` if that is not known. Requests that hang or do not arrive
/// get no error. So if there is a sign of such requests, the missing requests count as failed.
fn measure_failed_requests(
    context: &Context<'_>,
    owner: &ServingNode<'_>,
    is_any_locked_out: bool,
) -> Option<f64> {
    owner.member.info()?;
    if has_circling_requests(context, owner.member) {
        return None;
    }

    let requests = owner.requests;
    let loses_requests = requests.loses_requests || find_wrong_address(context, owner.member).is_some();
    let Some(rates) = find_present_rates(owner) else { return (!loses_requests).then_some(0.0) };

    let counted = measure_counted_failures(context, owner, rates);
    let before = find_rate_before_fault(context, requests).map(|before| before.likely);
    let before = before.filter(|before| rates.successful < before * context.limits.fallen_requests_ratio);
    // An application that cannot log in on one node may stop using the other nodes, so a drop there counts as failures, too.
    let is_locked_out = requests.is_locked_out() || (is_any_locked_out && before.is_some());
    if !loses_requests && !is_locked_out {
        return (!requests.may_fail_uncounted || counted > 0.0).then_some(counted);
    }

    if let Some(before) = before {
        return Some(counted.max(before - rates.successful));
    }
    if requests.is_locked_out() {
        return Some(counted + rates.wrong_logins);
    }
    (counted > 0.0).then_some(counted)
}

/// Returns the rates of a node since its previous counts by command. A poll without such counts uses the rates of the last window.
fn find_present_rates<'a>(node: &ServingNode<'a>) -> Option<&'a RequestRates> {
    let recent = node.requests.recent.as_deref()?;
    Some(node.requests.latest.as_deref().unwrap_or(recent))
}

/// Returns the failed requests per second in `rates`, plus the failing redirects.
fn measure_counted_failures(context: &Context<'_>, node: &ServingNode<'_>, rates: &RequestRates) -> f64 {
    let redirects = node.requests.redirects.map_or(0.0, |redirects| redirects.rate);
    if have_errors_stopped(context, node.member) {
        return redirects;
    }
    rates.failed() + redirects
}

/// Whether a node has sent no error since its previous reply. Its rates can still have errors, because they may cover a longer time.
fn have_errors_stopped(context: &Context<'_>, member: &Member) -> bool {
    let Some(node) = context.replying_node(member.id) else { return false };
    let count_errors = |snapshot: &NodeSnapshot| snapshot.error_counts.sum();
    matches!(context.previous.growth_since_reset(node.index, node.snapshot, count_errors), Some((0, _)))
}

/// The maximum share of requests with an unknown outcome for which the failed share of the cluster is still reported, as a lower limit.
const MAX_UNKNOWN_SHARE: f64 = 0.1;

/// The longest time for which a handover pauses writes.
const MAX_PAUSE_SECONDS: f64 = 10.0;
