//! Some client keeps getting errors, but applications may not suffer: the errors are older than the exporter, are a
//! small share from a command that never worked, or are refused logins next to the usual traffic. See `trackers::requests`.
//!
//! A replica with a wrong password tries to log in every second. `replica_link_down` reports that.

use super::failure_causes::{evaluate_requests, find_requests, find_unjudged_errors};
use crate::checks::prelude::*;
use rce_trackers::requests::{ErrorLevel, Failure, NodeRequests};

pub(in crate::checks) static CHECK: Check = check! {
    code: "client_errors",
    severity: Severity::P3,
    hold: minutes(30),
    summary: "Client errors: some client keeps sending requests or logins that fail.",
    question: Question::ApplicationsServed,
    evaluate: |context| context.evaluate_counters(evaluate_node).or_unknown(find_unjudged_errors(context)),
    sources: &[Source::Info("total_error_replies")],
    steps.shares_steps_of: Some("requests_failing"),
    limits: &["errors_per_second", "ignored_error_codes", "ignored_error_commands"],
    metrics: &["node_request_errors_total"],
};

/// The maximum rate of refused commands per second that one replica with a wrong password causes. It sends about five commands with each
/// login attempt.
const LOGINS_OF_REPLICA: f64 = 12.0;

fn evaluate_node<'a>(context: &Context<'a>, node: Node<'a>) -> CheckState {
    if find_requests(context, node).is_some_and(|requests| are_logins_of_replicas(context, node, requests)) {
        return Clear;
    }
    evaluate_requests(context, node, |level| level == ErrorLevel::Tolerated)
}

/// Whether the only errors of a node are refused logins, at a rate that its disconnected replicas can explain.
fn are_logins_of_replicas(context: &Context<'_>, node: Node<'_>, requests: &NodeRequests) -> bool {
    let (Some(errors), Some(rates)) = (&requests.errors, &requests.recent) else { return false };
    let waiting = context.view.followers(node.member.id).filter(|replica| !replica.is_link_up()).count();
    errors.failure == Failure::Logins && rates.refused_logins() <= waiting as f64 * LOGINS_OF_REPLICA
}
