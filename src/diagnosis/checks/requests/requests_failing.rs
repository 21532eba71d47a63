//! Requests of applications fail on a node, whatever the error: a notable share of all requests or of the scripts, or most calls of
//! a command that worked. Or applications can no longer log in. See `trackers::requests`.
//!
//! Or as large a share of its requests, writes or scripts fails over five minutes, whatever the error: see `spread_failures`.
//!
//! Or fewer requests succeed than `expect` demands. Without that key, traffic that stops is only a note, because an application
//! may be quiet.
//!
//! Or clients do not follow redirects: see `trackers::requests::failing_redirects`. Or a node keeps refusing requests
//! because of its state: see `lasting_refusals`. Or clients use a server that has left: see `removed_nodes`.
//!
//! The note appears when the requests to a primary fall to a tenth of their lowest usual rate in the last hour, if that rate was
//! at least 10 per second. So the end of a batch job causes no note. In the exporter's first hour, almost no requests must be
//! left.

use super::failure_causes::{evaluate_requests, find_request_rates, find_requests, find_unjudged_errors};
use super::lasting_refusals::{find_lasting_refusals, find_refusals_of_unknown_age};
use super::redirect_storm::keeps_clients_of_successor;
use super::removed_nodes::evaluate_removed_nodes;
use super::spread_failures::{find_returning_failures, find_steady_failures};
use crate::checks::Note;
use crate::checks::framework::remembered::{describe_age_of_rate, may_be_older};
use crate::checks::prelude::*;
use rce_cluster::model::error_codes::MOVED;
use rce_cluster::model::formats::{format_number, format_rate};
use rce_trackers::requests::ErrorLevel;

pub(in crate::checks) static CHECK: Check = check! {
    code: "requests_failing",
    severity: Severity::P2,
    hold: minutes(2),
    summary: "Failing requests: applications get errors, or fewer requests succeed than expected.",
    question: Question::ApplicationsServed,
    evaluate: evaluate,
    causes.is_about_own_node: true,
    sources: &[Source::Info("total_error_replies")],
    hurts_clients: true,
    limits: &[
        "expect",
        "failed_requests_ratio",
        "failed_command_ratio",
        "errors_per_second",
        "ignored_error_codes",
        "ignored_error_commands",
    ],
    metrics: &["node_requests_failed_total", "node_requests_total"],
    uncounted_harm: UncountedHarm::AtRisk,
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let state = context.evaluate_counters(evaluate_node).or_unknown(find_unjudged_errors(context));
    let removed = evaluate_removed_nodes(context).into_iter().map(CheckState::from);
    let state = CheckState::combine(std::iter::once(state).chain(removed))
        .or_unknown(find_redirects_of_unknown_age(context))
        .or_unknown(find_refusals_of_unknown_age(context));

    // Errors explain missing requests, so the minimum of the cluster counts only without other findings.
    match evaluate_minimum_of_cluster(context) {
        Some(missing) if state.findings().is_empty() && missing != Clear => missing,
        _ => state,
    }
}

fn evaluate_node<'a>(context: &Context<'a>, node: Node<'a>) -> CheckState {
    let hold = context.find_hold(&CHECK);
    if let Some(finding) = find_returning_failures(context, node, hold) {
        return finding.into();
    }

    let state = evaluate_requests(context, node, |level| level >= ErrorLevel::Notable);
    if state != Clear {
        return state;
    }

    let other = find_ignored_redirects(context, node)
        .or_else(|| find_lasting_refusals(context, node))
        .or_else(|| find_steady_failures(context, node, hold));
    if let Some(finding) = other {
        return finding.into();
    }

    let Some(minimum) = context.expect.requests_per_second_per_shard else { return Clear };
    if !node.member.owns_slots() {
        return Clear;
    }

    let nodes = context.nodes_of_shard(node.member);
    let successful = nodes
        .iter()
        .filter_map(|node| find_request_rates(context, *node))
        .map(|rates| rates.successful)
        .sum();
    compare_with_minimum(
        Subject::node(node.member),
        &format!("in the shard of {node}"),
        successful,
        minimum,
        [node.member],
    )
}

fn find_ignored_redirects(context: &Context<'_>, node: Node<'_>) -> Option<Finding> {
    let redirects = find_requests(context, node)?.redirects.filter(|redirects| redirects.code == MOVED)?;
    let headline = format!(
        "At least {} requests/s to {node} have failed with MOVED for {}.",
        format_number(redirects.mean_rate),
        describe_age_of_rate(context, redirects.since)
    );
    let details = "Clients do not follow the redirects. A client probably runs without cluster mode.";

    let caused_by = keeps_clients_of_successor(context, node).then_some("failover_traffic_missing");
    let finding = Finding { caused_by, ..Finding::new(Subject::node(node.member), headline) }
        .with_details(details)
        .with_magnitude(redirects.mean_rate)
        .in_situation("redirects_are_not_followed")
        .with_nodes(role::NODE, [node.member])
        .with_map("errors", [(MOVED, PerSecond(redirects.mean_rate))]);
    Some(finding)
}

fn find_redirects_of_unknown_age(context: &Context<'_>) -> Option<String> {
    let is_older = |node: &Node<'_>| {
        let since = find_requests(context, *node).and_then(|requests| requests.doubtful_redirects_since);
        since.is_some_and(|since| may_be_older(context, since.minus(context.interval / 2)))
    };
    let node = context.replying_nodes().find(is_older)?;
    Some(format!("clients may not follow the redirects of {node}, and it is not known since when"))
}

/// Compares the successful requests of the whole cluster with `expect`; `None` if no minimum is configured.
fn evaluate_minimum_of_cluster(context: &Context<'_>) -> Option<CheckState> {
    let minimum = context.expect.requests_per_second?;
    let successful = context
        .replying_nodes()
        .filter_map(|node| find_request_rates(context, node))
        .map(|rates| rates.successful)
        .sum();

    let is_measured = |owner: &Member| {
        context.replying_node(owner.id).and_then(|node| find_request_rates(context, node)).is_some()
    };
    match context.view.owners().find(|owner| !is_measured(owner)) {
        Some(owner) if successful < f64::from(minimum) => {
            Some(Unknown(format!("the requests of {owner} are not known")))
        }
        _ => Some(compare_with_minimum(
            Subject::cluster(),
            "in the cluster",
            successful,
            minimum,
            context.view.owners().take(1),
        )),
    }
}

/// Returns a finding if fewer than `minimum` requests per second succeed. The steps of the finding test the `tested` nodes.
fn compare_with_minimum<'a>(
    subject: Subject,
    place: &str,
    successful: f64,
    minimum: u32,
    tested: impl IntoIterator<Item = &'a Member>,
) -> CheckState {
    if successful >= f64::from(minimum) {
        return Clear;
    }

    let headline = format!(
        "Too few requests: {} succeed {place}, expected at least {minimum}/s.",
        format_rate(successful)
    );
    Finding::new(subject, headline)
        .with_magnitude(f64::from(minimum) - successful)
        .in_situation("too_few_requests")
        .with_nodes(role::NODE, tested)
        .with_evidence("successful", PerSecond(successful))
        .with_evidence("expected", PerSecond(minimum.into()))
        .into()
}

/// Builds the note about primaries whose requests have almost stopped, although there are no errors.
pub(in crate::checks) fn note_stopped_requests(context: &Context<'_>) -> Option<Note> {
    let mut stopped = Vec::new();
    let mut before = 0.0;
    let mut now = 0.0;
    let mut age = 0.0f64;
    for node in context.replying_primaries() {
        let Some(requests) = find_requests(context, node) else { continue };
        if has_failures(context, node) {
            continue;
        }
        // If slow replies explain the drop in requests, `node_slow` reports it instead.
        let slow_replies = context.history.loads.get(node.index).and_then(|load| load.slow_replies);
        if slow_replies.is_some_and(|slow| slow.fall.is_some()) {
            continue;
        }

        let Some((stop, rates)) = requests.stop.zip(requests.recent.as_ref()) else { continue };
        stopped.push(node.member);
        before += stop.before;
        now += rates.successful;
        age = age.max(context.view.polled_at.seconds_since(stop.seen_at));
    }

    let who = match stopped[..] {
        [] => return None,
        [one] => one.to_string(),
        _ => format!("{} primaries", stopped.len()),
    };
    let when = if age < 1.0 { "just now".to_owned() } else { format!("about {} ago", format_seconds(age)) };
    let mut summary =
        format!("requests to {who} fell from {} to {} {when}", format_rate(before), format_rate(now));
    // Clients that fail on one node often send less to all nodes.
    if !context.replying_nodes().any(|node| has_failures(context, node)) {
        summary += ": the applications are quiet, or they do not reach the cluster";
    }

    let content = Finding::new(Subject::nodes(stopped), summary)
        .with_evidence("before", PerSecond(before))
        .with_evidence("now", PerSecond(now));
    Some(Note { code: "requests_stopped", content, shell_commands: Vec::new() })
}

/// Whether a node refuses requests, has paused writes, or has notable errors.
fn has_failures(context: &Context<'_>, node: Node<'_>) -> bool {
    let has_errors = find_requests(context, node)
        .is_some_and(|it| it.has_notable_errors() || !it.refusing_since.is_empty());
    has_errors || context.history.write_pauses.paused.contains_key(&node.member.id)
}
