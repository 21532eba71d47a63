//! Builds the finding about the requests that fail on a node, with their cause as far as it is known. `trackers::requests` has assigned an
//! `ErrorLevel` to the errors. The three checks that report such errors differ only in the level that they report.

use super::failing_request_sentences::{
    describe_errors, describe_logins, find_code_of, find_main_command, list_failing_commands,
};
use crate::checks::impact::find_usual_requests;
use crate::checks::prelude::*;
use rce_cluster::model::command_kinds::format_command;
use rce_cluster::model::formats::{format_number, format_rate};
use rce_trackers::requests::{ErrorLevel, Failure, NodeRequests, RequestErrors, RequestRates, has_fallen};

/// The minimum duration of errors, in seconds, for the finding to mention it.
const MIN_AGE: f64 = 10.0;

pub(in crate::checks) fn find_requests<'a>(
    context: &Context<'a>,
    node: Node<'_>,
) -> Option<&'a NodeRequests> {
    context.history.requests.get(node.index)
}

/// The rates of the requests of a node; `None` until it has replied twice.
pub(super) fn find_request_rates<'a>(context: &Context<'a>, node: Node<'_>) -> Option<&'a RequestRates> {
    find_requests(context, node)?.recent.as_deref()
}

/// Returns a finding if the requests of a node fail at an `ErrorLevel` that `is_reported` accepts.
pub(super) fn evaluate_requests<'a>(
    context: &Context<'a>,
    node: Node<'a>,
    is_reported: fn(ErrorLevel) -> bool,
) -> CheckState {
    let Some(rates) = find_request_rates(context, node) else {
        return Unknown(format!("the requests of {node} cannot be compared with an earlier poll"));
    };
    match find_requests(context, node).and_then(|requests| requests.errors.as_ref()) {
        Some(errors) if is_reported(errors.level) => build_finding(context, node, rates, errors).into(),
        _ => Clear,
    }
}

/// Returns why checks of errors are unknown, if a slot owner has stopped counting its errors after too many different error codes.
pub(super) fn find_uncounted_errors(context: &Context<'_>) -> Option<String> {
    let mut owners = context.replying_nodes().filter(|node| node.member.owns_slots());
    let node = owners.find(|node| node.snapshot.has_stopped_counting_errors())?;
    Some(format!("{node} has replied with too many error codes and counts no errors until CONFIG RESETSTAT"))
}

/// Returns why a check that judges all error codes cannot be clear: a node's errors belong to no known command, or are not counted.
pub(super) fn find_unjudged_errors(context: &Context<'_>) -> Option<String> {
    let has_errors = |rates: &RequestRates| rates.unattributed_errors >= context.limits.errors_per_second;
    let node =
        context.replying_nodes().find(|node| find_request_rates(context, *node).is_some_and(has_errors));
    node.map(|node| {
        format!("{node} replies with errors, and INFO commandstats does not show to which commands")
    })
    .or_else(|| find_uncounted_errors(context))
}

fn build_finding<'a>(
    context: &Context<'a>,
    node: Node<'a>,
    rates: &RequestRates,
    errors: &RequestErrors,
) -> Finding {
    let age = errors.since.map(|since| context.view.polled_at.seconds_since(since));
    let duration = age.filter(|age| *age >= MIN_AGE).map(|age| format!(" for {}", format_seconds(age)));
    let duration = duration.unwrap_or_default();

    let mut finding = Finding::new(Subject::node(node.member), "").with_nodes(role::NODE, [node.member]);
    finding = match &errors.failure {
        Failure::Logins => describe_logins(finding, node, rates, errors, &duration),
        failure => add_cause(
            context,
            describe_errors(finding, node, rates, failure, &duration),
            node,
            rates,
            failure,
        ),
    };

    let usual = find_requests(context, node).and_then(|requests| find_usual_requests(context, requests));
    if let Some(usual) =
        usual.filter(|usual| has_fallen(*usual, rates.to_successes(), context.limits.fallen_requests_ratio))
    {
        finding.add_details(format!(
            "{} requests/s succeed, usually {}.",
            format_number(rates.successful),
            format_rate(usual)
        ));
    }
    if age.is_none() {
        finding.add_details("The exporter has not seen when this began.");
    }

    let failing = list_failing_commands(rates);
    finding
        .with_magnitude(rates.failed().max(rates.refused_logins()))
        .with_fluctuation((errors.level < ErrorLevel::Severe).then_some(Fluctuation::Errors))
        .with_map("errors", rates.errors.iter().map(|(code, rate)| (code, PerSecond(*rate))))
        .with_map(
            "failing_commands",
            failing.iter().map(|it| (format_command(&it.name), PerSecond(it.failed))),
        )
        .with_evidence("failed_share", Ratio(rates.share(rates.failed())))
        .with_evidence("refused_logins", PerSecond(rates.refused_logins()))
        .with_evidence("successful", PerSecond(rates.successful))
        .with_optional_evidence("usually_successful", usual.map(PerSecond))
}

/// Sets the situation of a finding and appends the likely cause, based on the error code and the command that fail most often.
pub(super) fn add_cause<'a>(
    context: &Context<'a>,
    mut finding: Finding,
    node: Node<'a>,
    rates: &RequestRates,
    failure: &Failure,
) -> Finding {
    let command = find_main_command(rates, failure);
    let code = command
        .and_then(|command| find_code_of(command, rates))
        .or(rates.own_errors().next().map(|(code, _)| code));
    let name =
        command.map_or_else(|| "the failing command".to_owned(), |command| format_command(&command.name));
    finding = finding.with_word("FAILING_COMMAND", name);

    let calls_functions = command.is_some_and(|command| command.name.starts_with("fcall"));
    let (situation, cause) = match code.unwrap_or_default() {
        "NOPERM" => ("permission_is_missing", "The user lacks a permission."),
        "CROSSSLOT" => ("keys_are_in_several_slots", "The keys of one request are in different slots."),
        "NOSCRIPT" => {
            ("scripts_are_missing", "The node lacks a script, and the clients do not load it again.")
        }
        "NOGROUP" => ("group_is_missing", "A consumer group or its stream does not exist."),
        "ERR" if calls_functions => return add_missing_functions(context, finding, node),
        "ERR" if rates.unknown_commands * 2.0 > rates.failed_with("ERR") => {
            ("commands_are_unknown", "The server does not have these commands.")
        }
        _ => ("other_errors", ""),
    };
    finding.add_details(cause);
    finding.in_situation(situation)
}

fn add_missing_functions<'a>(context: &Context<'a>, mut finding: Finding, node: Node<'a>) -> Finding {
    let count = |node: &Node<'_>| node.member.count_function_libraries();
    let source = context.replying_primaries().max_by_key(count).filter(|source| count(source) > count(&node));
    let own = count(&node);
    let most = source.as_ref().and_then(count).unwrap_or(0);

    let (situation, cause) = match (own, source) {
        (Some(0), Some(source)) => {
            ("functions_are_missing", format!("This node has no function library, and {source} has {most}."))
        }
        (Some(own), Some(source)) => (
            "functions_are_missing",
            format!("This node has {own} of the {most} function libraries of {source}."),
        ),
        (Some(0), None) => ("no_node_has_functions", "No primary has a function library.".to_owned()),
        _ => ("other_errors", String::new()),
    };
    finding.add_details(cause);
    finding.in_situation(situation).with_nodes(role::SOURCE, source.map(|source| source.member))
}
