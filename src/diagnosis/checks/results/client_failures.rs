//! Measures the unserved slots, and the requests that have failed since the previous poll. Incident records and the totals of unserved time
//! add up these figures.
//!
//! The impact of a finding cannot be used for that: it waits until a fault is certain and averages over a window, while a record needs the
//! exact polls in which the failures began and ended.

mod counted;

use super::node_service::{NodeService, ServingNode, is_any_stuck, list_nodes};
use crate::checks::addresses::find_wrong_address;
use crate::checks::connections::find_refusal;
use crate::checks::framework::remembered::last_owners;
use crate::checks::impact::{confirmed_uncovered_slots, find_client_delays, find_rate_before_fault};
use crate::checks::migrations::has_circling_requests;
use crate::checks::prelude::*;
use rce_cluster::model::client_failures::{ClientFailures, Limited, Shards, Timeouts};
use rce_cluster::model::gap_reason::GapReason;
use rce_cluster::model::slots::SLOT_COUNT;
use rce_trackers::requests::RateBeforeFault;

/// The minimum number of requests that a node usually gets between two polls, for a drop to count. With fewer, it may be chance.
const MIN_COMPARED_REQUESTS: f64 = 30.0;

/// If less than this share of the commands are certainly whole requests, the incident record names scripts as the reason why its estimate
/// has a wide range.
const MIN_REQUEST_SHARE: f64 = 0.85;

/// Measures what has failed for clients since the previous poll. Returns `None` if this poll cannot tell.
pub fn measure_failures(context: &Context<'_>) -> Option<ClientFailures> {
    if context.view.is_blind() {
        return None;
    }

    let (owners, replicas) = list_nodes(context);
    let mut all = ClientFailures::default();
    let is_any_stuck = is_any_stuck(&owners);
    for owner in &owners {
        add_owner(context, &mut all, owner, is_any_stuck);
    }

    let down = BTreeSet::from_iter(
        owners.iter().filter(|it| it.service == NodeService::Down).map(|it| it.member.id),
    );
    for replica in &replicas {
        add_replica(context, &mut all, replica, replica.member.primary.is_some_and(|id| down.contains(&id)));
    }
    all.failed.errors += owners.iter().chain(&replicas).map(counted::count_errors).sum::<f64>();
    add_past_gaps(context, &mut all, &owners);
    add_stalls(context, &mut all, &owners);

    let delays = find_client_delays(context.view, context.history);
    all.timeouts = Timeouts {
        are_possible: delays.has_new_stall || delays.is_lasting,
        are_unlimited: delays.is_lasting,
        wait_seconds: delays.wait_seconds,
    };

    let [(_, unassigned), ..] = confirmed_uncovered_slots(context);
    let is_formed = matches!(last_owners(context), Seen { .. }) && context.view.count_reachable() > 0;
    all.is_total = down.len() == owners.len() && (is_formed || !owners.is_empty());
    let unassigned = if is_formed { unassigned } else { SlotSet::new() };
    add_slots(&mut all, &owners, &unassigned);
    if !unassigned.is_empty() {
        // Clients send no requests for a slot without an owner, so no server can count these failures.
        all.is_uncounted |= owners.is_empty() || (!all.is_total && all.wanted > 0.0);
    }

    all.is_confirmed |= all.is_ongoing() || (!down.is_empty() && all.is_harmful());
    let shows_nothing = owners.is_empty() || context.is_first_poll();
    (all.is_confirmed || !shows_nothing).then_some(all)
}

/// Estimates the failures under the assumption that the whole cluster was down before this poll. Returns `None` if the previous poll
/// reached a node.
pub fn assume_total_outage(context: &Context<'_>) -> Option<ClientFailures> {
    if context.previous.view.as_ref().is_some_and(|previous| previous.count_reachable() > 0) {
        return None;
    }
    let mut all = ClientFailures { is_total: true, is_confirmed: true, ..ClientFailures::default() };
    all.down.add_slots(GapReason::NoOwner, SLOT_COUNT.into());
    for (member, requests) in context.view.members.iter().zip(&context.history.requests) {
        let before = find_rate_before_fault(context, requests);
        all.is_uncounted |= before.is_none() && member.owns_slots();
        let lost = assume(&mut all, before, 0.0);
        all.down.add_rate(lost);
    }
    Some(ClientFailures { wanted: all.assumed, ..all })
}

/// Adds the unserved slots to `all`, each slot once. A slot with two owners counts as served if one of them runs.
fn add_slots(all: &mut ClientFailures, owners: &[ServingNode<'_>], unassigned: &SlotSet) {
    all.down.add_slots(GapReason::NoOwner, unassigned.len());
    if owners.iter().all(|owner| owner.service == NodeService::Running) {
        return;
    }

    let mut counted = unassigned.clone();
    for owner in owners
        .iter()
        .ordered_by_key(|it| (it.service != NodeService::Running, it.service != NodeService::Silent))
    {
        let slots = owner.member.slots.difference(&counted).len();
        counted.insert_all(&owner.member.slots);
        let reason = owner.signs.find_gap_reason().unwrap_or(GapReason::NoOwner);
        match owner.service {
            NodeService::Running => {}
            NodeService::Silent => all.silent.add_slots(reason, slots),
            NodeService::Down | NodeService::Paused => all.down.add_slots(reason, slots),
        }
    }
}

fn add_owner(context: &Context<'_>, all: &mut ClientFailures, owner: &ServingNode<'_>, is_any_stuck: bool) {
    let before = find_rate_before_fault(context, owner.requests);
    let slots = &owner.member.slots;
    all.wanted += before.map_or(0.0, |before| before.likely);
    all.is_uncounted |= before.is_none() && matches!(owner.service, NodeService::Down | NodeService::Paused);

    match owner.service {
        NodeService::Down => {
            let lost = assume(all, before, 0.0);
            all.down.add_rate(lost);
            all.blocked.add_if(owner.signs.is_silent, slots);
            counted::add_unexpected_refusals(all, owner.requests, lost);
        }
        NodeService::Silent => {
            let doubtful = assume(all, before, 0.0);
            all.silent.add_rate(doubtful);
            all.silent_shards.add_if(true, slots);
            all.working.add_if(owner.signs.feeds_replica, slots);
        }
        NodeService::Paused | NodeService::Running => add_replying_owner(context, all, owner, is_any_stuck),
    }
}

/// Adds the successful and failed reads of a replica to `all`. If the replica is down but its primary is not, its reads count only as
/// possibly failed, because clients may read from the primary instead.
fn add_replica(
    context: &Context<'_>,
    all: &mut ClientFailures,
    replica: &ServingNode<'_>,
    is_primary_down: bool,
) {
    let before = find_rate_before_fault(context, replica.requests);
    all.wanted += before.map_or(0.0, |before| before.likely);
    if matches!(replica.service, NodeService::Running | NodeService::Paused) {
        all.successful += measure_successful(replica);
        return counted::add_errors(context, all, replica);
    }

    let lost = assume(all, before, 0.0);
    if is_primary_down {
        all.down.add_rate(lost);
    } else {
        all.silent.add_rate(lost);
    }
}

/// Estimates the missing requests per second, as the rate `before` the fault minus the `successful` rate. Records in `all` that the figure
/// is an estimate.
fn assume(all: &mut ClientFailures, before: Option<RateBeforeFault>, successful: f64) -> Limited {
    let Some(RateBeforeFault { low, likely, high, request_share, .. }) = before else {
        return Limited::default();
    };
    all.assumed += likely;
    all.has_scripts |= likely > 0.0 && request_share < MIN_REQUEST_SHARE;

    let missing = |rate: f64| (rate - successful).max(0.0);
    Limited {
        least: missing(low) * request_share,
        likely: missing(likely) * (1.0 + request_share) / 2.0,
        most: missing(high),
    }
}

fn measure_successful(node: &ServingNode<'_>) -> f64 {
    let recent = node.requests.recent.as_ref().map(|rates| rates.successful);
    node.requests.since_last_reply.map(|(rate, _)| rate).or(recent).unwrap_or(0.0)
}

/// Adds the failed requests of a slot owner that replies. Requests that hang or do not arrive get no error, so a drop in successful
/// requests counts as failures, too. That needs a second sign, such as paused writes or refused logins, because applications may simply
/// have less to do.
fn add_replying_owner(
    context: &Context<'_>,
    all: &mut ClientFailures,
    owner: &ServingNode<'_>,
    is_any_stuck: bool,
) {
    let ServingNode { member, requests, signs, service } = owner;
    let pauses = &context.history.write_pauses;
    all.successful += measure_successful(owner);

    let refuses_clients = (requests.is_impaired || !member.is_up()) && refuses_new_clients(context, member);
    let is_proven = *service == NodeService::Paused
        || requests.is_locked_out()
        || context.history.failover_traffic.unfound_primaries.contains(&member.id)
        || refuses_clients;
    let wrong_logins = requests.latest.as_ref().map_or(0.0, |latest| latest.wrong_logins);
    let is_suspected =
        pauses.to_watch.contains(&member.id) || pauses.ended.contains(&member.id) || wrong_logins > 0.0;

    if let Some((before, (successful, seconds))) =
        find_rate_before_fault(context, requests).zip(requests.since_last_reply)
    {
        let has_fallen = successful < before.likely * context.limits.fallen_requests_ratio;
        let may_wait =
            (is_any_stuck || requests.loses_requests) && before.likely * seconds >= MIN_COMPARED_REQUESTS;
        if *service == NodeService::Paused || (has_fallen && (is_proven || is_suspected || may_wait)) {
            let missing = assume(all, Some(before), successful);
            all.failed.add_missing(missing, seconds);
            all.is_confirmed |= is_proven || (requests.is_impaired && signs.has_stalled);
            return;
        }
        if may_wait {
            all.failed.margin += (before.low - successful).max(0.0) * seconds;
        }
    }

    all.is_uncounted |= refuses_clients || has_circling_requests(context, member);
    counted::add_errors(context, all, owner);
}

/// Whether an owner refuses new connections, or clients are sent to a wrong address for it.
fn refuses_new_clients(context: &Context<'_>, owner: &Member) -> bool {
    find_refusal(context, owner).is_some() || find_wrong_address(context, owner).is_some()
}

/// Adds the outages that have ended since the previous poll: a failover, a pause, or a restart that no poll has seen.
fn add_past_gaps(context: &Context<'_>, all: &mut ClientFailures, owners: &[ServingNode<'_>]) {
    let history = context.history;
    let now = context.view.polled_at;
    let Some(previous) = context.previous.view.as_ref().map(|view| view.polled_at) else { return };

    for failover in
        history.topology.failovers.iter().filter(|it| it.seen_at == now && it.uncovered_seconds > 0.0)
    {
        let new = context.view.member_by_label(&failover.new_primary);
        all.blocked.add_if(true, new.map_or(&SlotSet::new(), |new| &new.slots));
    }

    for gap in &history.service.brief_gaps {
        all.brief.seconds = all.brief.seconds.max(gap.brief_seconds);
        all.brief.unserved[gap.reason as usize] += f64::from(gap.slots.len()) * gap.brief_seconds;
        all.is_confirmed = true;
    }
    all.brief.slots = SlotSet::union_of(history.service.brief_gaps.iter().map(|gap| &gap.slots)).len();

    let mut ended = Shards::default();
    for gap in history.service.gaps.iter().rev().filter(|gap| gap.is_confirmed) {
        ended.add_if(gap.began_at.plus(gap.duration()) > previous, &gap.slots);
        if gap.began_at <= previous || gap.reason == GapReason::SlowOwner {
            continue;
        }
        for owner in owners
            .iter()
            .filter(|it| it.service == NodeService::Running && !it.member.slots.is_disjoint(&gap.slots))
        {
            let lost = assume(all, find_rate_before_fault(context, owner.requests), 0.0);
            all.failed.add_missing(lost, gap.seconds);
            all.failed.margin += lost.most * (now.seconds_since(previous) - gap.seconds).max(0.0);
            all.is_confirmed = true;
        }
    }
    all.blocked.extend(ended);
}

/// Adds the stalls that were measured since the previous poll. The time that missed polls have already counted is subtracted, so the
/// correction can be negative.
fn add_stalls(context: &Context<'_>, all: &mut ClientFailures, owners: &[ServingNode<'_>]) {
    let are_missing_counted = all.failed.missing > 0.0;
    for stalled in &context.history.service.stalled {
        let slots = stalled.slots.len();
        let seconds = stalled.seconds - stalled.polled_seconds;
        all.brief.seconds = if all.brief.slots == 0 { seconds } else { all.brief.seconds.max(seconds) };
        all.brief.slots += slots;
        all.brief.unserved[GapReason::SlowOwner as usize] += f64::from(slots) * seconds;
        all.blocked.add_if(stalled.silent_since.is_some(), &stalled.slots);
        all.is_confirmed |= stalled.silent_since.is_some() || !stalled.long.is_empty();

        let Some(owner) = owners.iter().find(|owner| owner.member.slots == stalled.slots) else { continue };
        let before = if seconds > 0.0 { find_rate_before_fault(context, owner.requests) } else { None };
        if stalled.long.is_empty() {
            // A request fails in a short stall only if its client times out, so these requests only raise the upper estimate.
            all.failed.margin += before.map_or(0.0, |before| before.high * seconds);
        } else if !are_missing_counted {
            let lost = assume(all, before, 0.0);
            all.failed.add_missing(lost, seconds);
        }
    }
}
