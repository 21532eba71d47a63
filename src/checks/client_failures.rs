//! Measures the requests that have failed since the previous poll, for the record of an incident. The impact of a finding waits
//! until a fault is certain, and averages over a window. A record needs the poll in which the failures began and ended.

use super::addresses::find_wrong_address;
use super::connections::find_refusal;
use super::impact::{allows_reads, confirmed_uncovered_slots, find_usual_requests, reports_fail};
use crate::checks::prelude::*;
use crate::checks::remembered::last_owners;
use crate::model::client_failures::{ClientFailures, Outage};
use crate::model::cluster_view::Presence;
use crate::trackers::requests::{NodeRequests, RequestRates};

/// Share of the usual requests by which a comparison with them may be wrong.
const USUAL_MARGIN: f64 = 0.05;

/// Usual requests between two polls below which chance explains that many of them are missing.
const MIN_COMPARED_REQUESTS: f64 = 30.0;

/// How an owner of slots serves its clients.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Service {
    Down,
    /// It does not reply, and nothing shows that its clients notice.
    Silent,
    Paused,
    Running,
}

/// Returns the failures in this poll; `None` if it shows nothing about them.
pub(crate) fn measure_failures(context: &Context<'_>) -> Option<ClientFailures> {
    let members = context.view.members.iter().zip(&context.history.requests);
    let owners = members.filter(|(member, _)| member.owns_slots());
    let owners =
        Vec::from_iter(owners.map(|(owner, requests)| (owner, requests, find_service(context, owner))));
    let is_any_stuck = owners.iter().any(|(.., service)| *service != Service::Running);
    let mut all = ClientFailures::default();
    for (owner, requests, service) in &owners {
        let usual = find_usual_requests(context, requests);
        match service {
            Service::Down => add_outage(&mut all.down, owner, usual),
            Service::Silent => add_outage(&mut all.silent, owner, usual),
            Service::Paused => add_outage(&mut all.down, owner, None),
            Service::Running => {}
        }
        if matches!(service, Service::Paused | Service::Running) {
            add_replying_owner(context, &mut all, owner, requests, *service, is_any_stuck);
        }
        all.is_uncounted |= usual.is_none() && matches!(service, Service::Down | Service::Paused);
    }
    let [(_, unassigned), ..] = confirmed_uncovered_slots(context);
    let is_formed = matches!(last_owners(context), Seen { .. }) && context.view.count_reachable() > 0;
    all.is_total =
        owners.iter().all(|(.., service)| *service == Service::Down) && (is_formed || !owners.is_empty());
    if is_formed && !unassigned.is_empty() {
        all.down.slots += unassigned.len();
        // Clients that find no owner for a slot send nothing.
        all.is_uncounted |= !all.is_total || owners.is_empty();
    }
    all.is_confirmed |= all.is_ongoing();
    let shows_nothing = owners.is_empty() || context.is_first_poll();
    (all.is_confirmed || !shows_nothing).then_some(all)
}

fn add_outage(outage: &mut Outage, owner: &Member, usual: Option<f64>) {
    outage.slots += owner.slots.len();
    outage.rate += usual.unwrap_or(0.0);
}

fn find_service(context: &Context<'_>, owner: &Member) -> Service {
    let view = context.view;
    let is_uncovered = owner.slots.is_disjoint(&view.coverage.covered);
    if owner.info().is_some() || owner.cluster_nodes().is_some() {
        let is_refusing = reports_fail(owner);
        return match is_refusing && allows_reads(owner) {
            true => Service::Paused,
            false if is_refusing || is_uncovered => Service::Down,
            false if context.history.write_pauses.is_paused_by_client(owner) => Service::Paused,
            false => Service::Running,
        };
    }
    // An owner that takes no new connection of the exporter still serves the open ones.
    if find_refusal(context, owner).is_some() {
        return Service::Running;
    }
    let has_ended =
        view.find_presence(owner) == Presence::Stopped && view.count_connected_peers(owner.id) == 0;
    if has_ended || (is_uncovered && view.count_reachable() > 0) { Service::Down } else { Service::Silent }
}

/// Adds the errors of an owner. Requests that hang or do not arrive get no error, so where that happens the missing ones count.
fn add_replying_owner(
    context: &Context<'_>,
    all: &mut ClientFailures,
    owner: &Member,
    requests: &NodeRequests,
    service: Service,
    is_any_stuck: bool,
) {
    let pauses = &context.history.write_pauses;
    let compared = find_usual_requests(context, requests).zip(requests.since_last_reply);
    let recent = requests.recent.as_ref().map(|rates| rates.successful);
    all.successful += requests.since_last_reply.map(|(rate, _)| rate).or(recent).unwrap_or(0.0);
    let mut failovers = context.history.failover_traffic.iter().filter(|it| it.new_primary == owner.id);
    let awaits_clients = failovers.any(|traffic| traffic.is_missing || traffic.now.is_none());
    let refuses_clients = (requests.is_impaired || !owner.is_up()) && refuses_new_clients(context, owner);
    let is_proven = service == Service::Paused
        || requests.is_locked_out()
        || awaits_clients
        || requests.unreached.is_some()
        || refuses_clients;
    let wrong_logins = requests.latest.as_ref().map_or(0.0, |latest| latest.wrong_logins);
    let is_suspected =
        pauses.to_watch.contains(&owner.id) || pauses.ended.contains(&owner.id) || wrong_logins > 0.0;
    if let Some((usual, (successful, seconds))) = compared {
        let has_fallen = successful < usual * context.limits.fallen_requests_ratio;
        // A client that waits for one shard sends nothing to the others.
        let may_wait = (is_any_stuck || requests.is_impaired) && usual * seconds >= MIN_COMPARED_REQUESTS;
        if service == Service::Paused || (has_fallen && (is_proven || is_suspected || may_wait)) {
            let missing = (usual - successful).max(0.0);
            all.failed.rate += missing;
            all.failed.missing += missing * seconds;
            all.failed.margin += USUAL_MARGIN * usual * seconds;
            all.is_confirmed |= is_proven || (requests.is_impaired && is_slow(context, owner));
            return;
        }
    }
    all.is_uncounted |= refuses_clients;
    let Some(latest) = &requests.latest else { return };
    let (refused, other) = measure_new_errors(requests, latest);
    if refused + other > 0.0 {
        all.failed.rate += refused + other;
        all.failed.counted += (refused + other) * latest.seconds;
        all.failed.is_late |= latest.seconds > 1.5 * context.interval.as_secs_f64();
        all.is_confirmed |= refused > 0.0 || requests.has_notable_errors();
    }
}

/// Whether an owner refuses new connections, or clients are sent to a wrong address for it.
fn refuses_new_clients(context: &Context<'_>, owner: &Member) -> bool {
    find_refusal(context, owner).is_some() || find_wrong_address(context, owner).is_some()
}

fn is_slow(context: &Context<'_>, owner: &Member) -> bool {
    let response_time = owner.snapshot.as_ref().and_then(|snapshot| snapshot.response_time);
    response_time.is_some_and(|time| time.as_secs_f64() > context.limits.node_response_seconds)
}

/// The requests per second that a node has refused because of its state, and those that failed beyond its usual errors.
fn measure_new_errors(requests: &NodeRequests, latest: &RequestRates) -> (f64, f64) {
    // Clients repeat a request that gets these errors. The time in which its slot is not served counts instead.
    let repeated: f64 = ["CLUSTERDOWN", "LOADING"].iter().map(|code| latest.failed_with(code)).sum();
    let other = latest.failed() - latest.refused_by_state() + requests.count_failed_logins(latest);
    let new = if other > 2.0 * requests.usual_errors { other - requests.usual_errors } else { 0.0 };
    (round_to_requests(latest.refused_by_state() - repeated, latest), round_to_requests(new, latest))
}

/// Rounds a difference of rates to whole requests, so that nothing is left of equal ones.
fn round_to_requests(rate: f64, latest: &RequestRates) -> f64 {
    if rate * latest.seconds < 0.5 { 0.0 } else { rate }
}
