//! The failed requests that a server has counted since its previous reply.

use crate::checks::impact::find_rate_before_fault;
use crate::checks::prelude::*;
use crate::checks::results::node_service::ServingNode;
use rce_cluster::model::client_failures::{ClientFailures, Limited};
use rce_cluster::model::error_codes::{MOVED, TRYAGAIN};
use rce_trackers::requests::{
    FailingRedirects, NodeRequests, RateBeforeFault, RequestRates, compute_deviation, divide,
};

/// The errors of a slot owner after which clients retry. They do not count as failed requests, because the time in which the slot is not
/// served counts instead.
const REPEATED: [&str; 2] = ["CLUSTERDOWN", "LOADING"];

/// The errors of a replica while it, or its primary, restarts.
const PASSING: [&str; 2] = ["LOADING", "MASTERDOWN"];

/// If the drop in successful requests reaches this share of the `TRYAGAIN` replies, clients are assumed not to retry, so each reply counts
/// as one failed request.
const NOT_REPEATED: f64 = 0.75;

/// The minimum relative drop in successful requests for detecting that clients retry.
const MIN_FALL: f64 = 0.1;
/// The number of errors per missing successful request above which clients are assumed to retry.
const MIN_ATTEMPTS: f64 = 1.5;

/// Adds the errors and the failing redirects of a node that replies.
pub(super) fn add_errors(context: &Context<'_>, all: &mut ClientFailures, node: &ServingNode<'_>) {
    let requests = node.requests;
    if let Some(redirects) = &requests.redirects {
        add_redirects(context, all, node, redirects);
    }

    let Some(latest) = &requests.latest else { return };
    let left_out = if node.member.owns_slots() { &REPEATED[..] } else { &REPEATED[..1] };
    let refused = drop_rounding_error(latest.refused_by_state() - sum_codes(latest, left_out), latest);
    let rate = refused + measure_new_errors(requests, latest);
    if rate <= 0.0 {
        return;
    }

    let before = find_rate_before_fault(context, requests);
    // Several commands of one transaction can be refused, so with aborted transactions only a share of the errors are separate requests.
    let of_transactions =
        if latest.aborted_transactions > 0.0 { before.map(|it| it.request_share) } else { None };
    let of_retries = before.and_then(|before| limit_by_fall(before, latest, rate));
    all.failed.add_counted(rate, latest.seconds, of_retries.or(of_transactions).unwrap_or(1.0));
    all.has_scripts |= of_transactions.is_some();
    all.failed.passing_rate += if node.member.owns_slots() { 0.0 } else { sum_codes(latest, &PASSING) };
    all.failed.is_late |= latest.seconds > 1.5 * context.interval.as_secs_f64();
    all.is_confirmed |= refused > 0.0 || requests.has_notable_errors();
}

/// Counts the unusual errors that a node has sent to applications since its previous reply, without redirects.
pub(super) fn count_errors(node: &ServingNode<'_>) -> f64 {
    let Some(latest) = &node.requests.latest else { return 0.0 };
    (latest.refused_by_state() + measure_new_errors(node.requests, latest)) * latest.seconds
}

/// Detects that clients repeat their failed requests: there are far more errors than missing successful requests. For example, if the
/// successful requests fall from 1000 to 800 per second and there are 1000 errors per second, each failed request was sent about five
/// times. Returns the share of the errors that are certainly different requests, or `None` without such repetitions.
///
/// A request that succeeds only in a much later attempt counts as failed, too. If the load changes at about the same time, the
/// repetitions can go unnoticed.
fn limit_by_fall(before: RateBeforeFault, latest: &RequestRates, errors: f64) -> Option<f64> {
    let fall = before.likely - latest.successful;
    let chance = 2.0 * compute_deviation(before.likely, latest.seconds);
    let is_repeated = fall > MIN_FALL * before.likely && errors > MIN_ATTEMPTS * fall + chance;
    is_repeated.then(|| (before.low - latest.successful).max(0.0) * before.request_share / errors)
}

/// Adds the errors of a slot owner that is down and was idle before the fault. The estimate from its earlier rate is then 0, but the errors
/// prove that applications send requests now.
pub(super) fn add_unexpected_refusals(all: &mut ClientFailures, requests: &NodeRequests, expected: Limited) {
    let was_idle = expected.most <= 0.0 && !all.is_uncounted;
    if !was_idle {
        return;
    }

    let Some(latest) = &requests.latest else { return };
    all.failed.add_counted(drop_rounding_error(sum_codes(latest, &REPEATED), latest), latest.seconds, 0.0);
}

fn add_redirects(
    context: &Context<'_>,
    all: &mut ClientFailures,
    node: &ServingNode<'_>,
    redirects: &FailingRedirects,
) {
    // These redirects are counted already, as the requests that are missing on the new primary.
    if redirects.code == MOVED && !context.history.failover_traffic.unfound_primaries.is_empty() {
        return;
    }

    let distinct = if redirects.code == TRYAGAIN { limit_try_again(context, node, redirects) } else { 1.0 };
    all.failed.add_counted(redirects.rate, redirects.seconds, distinct);
    all.failed.errors += redirects.rate * redirects.seconds + redirects.earlier;
    all.failed.margin += redirects.doubtful;
    if redirects.earlier > 0.0 {
        all.failed.counted += redirects.earlier;
        all.failed.repeats += redirects.earlier * (1.0 - distinct);
        all.failed.earlier_seconds =
            context.view.polled_at.seconds_since(redirects.since) - redirects.seconds;
    }
    all.is_confirmed = true;
}

/// The share of the `TRYAGAIN` replies that are certainly different requests. Libraries repeat such a request several times.
fn limit_try_again(context: &Context<'_>, node: &ServingNode<'_>, redirects: &FailingRedirects) -> f64 {
    let Some((before, recent)) =
        find_rate_before_fault(context, node.requests).zip(node.requests.recent.as_ref())
    else {
        return 0.0;
    };
    let share = divide((before.low - recent.successful).max(0.0) * before.request_share, redirects.mean_rate);
    if share >= NOT_REPEATED { 1.0 } else { share }
}

fn sum_codes(rates: &RequestRates, codes: &[&str]) -> f64 {
    codes.iter().map(|code| rates.failed_with(code)).sum()
}

/// Measures the failed requests per second above the usual errors of a node, without refusals because of its state. Returns 0 unless the
/// errors are more than twice the usual rate.
fn measure_new_errors(requests: &NodeRequests, latest: &RequestRates) -> f64 {
    let other = latest.failed() - latest.refused_by_state() + requests.count_failed_logins(latest);
    let new = if other > 2.0 * requests.usual_errors { other - requests.usual_errors } else { 0.0 };
    drop_rounding_error(new, latest)
}

/// Returns 0 for a difference of rates that amounts to less than half a request in the measured time, and else the difference itself. So
/// two equal rates leave no rounding error.
fn drop_rounding_error(rate: f64, latest: &RequestRates) -> f64 {
    if rate * latest.seconds < 0.5 { 0.0 } else { rate }
}
