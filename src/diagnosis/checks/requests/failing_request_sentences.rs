//! The sentences about failing requests and refused logins: which commands fail, with which error, and how often.

use crate::checks::prelude::*;
use rce_cluster::model::command_kinds::format_command;
use rce_cluster::model::error_codes::{NOAUTH, OTHER};
use rce_cluster::model::formats::{format_number, format_percent, format_rate};
use rce_trackers::requests::{CommandRates, ErrorLevel, Failure, RequestErrors, RequestRates};

/// Share of failing calls from which the text states that every call fails. The few successful calls began before the fault.
const EVERY: f64 = 0.97;

/// The relative difference up to which two error rates count as the same errors, such as those of a command and those with a code.
const TOLERANCE: f64 = 0.1;

/// Number of codes, and of commands, that a summary names.
const MAX_NAMED: usize = 3;

pub(super) fn describe_logins(
    finding: Finding,
    node: Node<'_>,
    rates: &RequestRates,
    errors: &RequestErrors,
    duration: &str,
) -> Finding {
    let mut refused = Vec::new();
    if rates.wrong_logins > 0.0 {
        refused.push(format!(
            "{} logins/s with a wrong user or password (WRONGPASS)",
            format_number(rates.wrong_logins)
        ));
    }
    if rates.failed_with(NOAUTH) > 0.0 {
        refused.push(format!(
            "{} requests/s without a login (NOAUTH)",
            format_number(rates.failed_with(NOAUTH))
        ));
    }

    let (start, end) = match errors.level {
        ErrorLevel::Severe => ("Applications are locked out", ""),
        ErrorLevel::Notable => {
            ("Logins of applications fail", " Connections that were open before may still work.")
        }
        ErrorLevel::Tolerated if !node.member.owns_slots() => ("Refused logins", ""),
        ErrorLevel::Tolerated if rates.successful < rates.refused_logins() => (
            "Refused logins",
            " Hardly any request succeeds: the applications are idle, or they are locked out.",
        ),
        ErrorLevel::Tolerated => ("Refused logins", " Other clients are served."),
    };

    let details = format!("It has refused {}{duration}.{end}", refused.join(" and "));

    finding
        .with_headline(format!("{start} on {node} ({}).", format_rate(rates.refused_logins())))
        .with_details(details)
        .in_situation("logins_are_refused")
}

pub(super) fn describe_errors(
    finding: Finding,
    node: Node<'_>,
    rates: &RequestRates,
    failure: &Failure,
    duration: &str,
) -> Finding {
    let all = rates.sum_own_errors();
    let command = find_main_command(rates, failure);
    let code = command.and_then(|command| find_code_of(command, rates));
    let is_alone = command.is_some_and(|command| are_equal(command.failed, all));
    let scripts = CommandRates::sum_scripts(&rates.commands);

    let (what, rate, code) = match command {
        Some(command) if is_alone || matches!(failure, Failure::Command(_)) => {
            let name = format_command(&command.name);
            let what = match command.failed_share() {
                EVERY.. => format!("Every {name} on {node} has"),
                share => format!("{} of the {name} calls on {node} have", format_percent(share)),
            };
            (what, command.failed, code)
        }
        _ if *failure == Failure::Scripts => (
            format!("{} of the scripts on {node} have", format_percent(scripts.failed_share())),
            scripts.failed,
            find_only_code(rates),
        ),
        _ => (
            format!("{} of the requests on {node} have", format_percent(rates.share(all))),
            all,
            find_only_code(rates),
        ),
    };

    let mut details = String::new();
    let with_code = match code {
        Some(OTHER) => {
            details += "The replies have an error code of a script or module.";
            String::new()
        }
        Some(code) => format!(" with {code}"),
        None => String::new(),
    };
    let headline = format!("{what} failed{with_code}{duration} ({}).", format_rate(rate));

    if code.is_none() || !are_equal(rate, all) {
        let errors =
            rates.own_errors().take(MAX_NAMED).map(|(code, rate)| format!("{code} {}", format_rate(rate)));
        details += &format!(" Errors: {}.", errors.format(", "));
    }

    let failing = list_failing_commands(rates);
    if !is_alone && !failing.is_empty() {
        let named = failing
            .iter()
            .take(MAX_NAMED)
            .map(|it| format!("{} {}", format_command(&it.name), format_rate(it.failed)));
        details += &format!(" Failing commands: {}.", named.format(", "));
    }
    finding.with_headline(headline).with_details(details)
}

/// Lists the failing commands, highest error rate first. A script comes before a command with about the same rate, because that command
/// probably fails inside the script.
pub(super) fn list_failing_commands(rates: &RequestRates) -> Vec<&CommandRates> {
    let weigh = |command: &CommandRates| {
        command.failed * if command.name.is_script() { 1.0 + TOLERANCE } else { 1.0 }
    };
    let failing = rates.commands.iter().filter(|command| command.failed > 0.0);
    failing.ordered_by(|a, b| weigh(b).total_cmp(&weigh(a))).collect()
}

pub(super) fn find_main_command<'a>(rates: &'a RequestRates, failure: &Failure) -> Option<&'a CommandRates> {
    list_failing_commands(rates).into_iter().find(|command| match failure {
        Failure::Command(name) => command.name == *name,
        Failure::Scripts => command.name.is_script(),
        Failure::Requests | Failure::Logins => true,
    })
}

/// Finds the error code with which a command fails. INFO does not link codes to commands, so a code is returned only if it is the only
/// code, or the only code whose rate matches the command's error rate.
pub(super) fn find_code_of(command: &CommandRates, rates: &RequestRates) -> Option<&'static str> {
    let matching = rates.own_errors().filter(|(_, rate)| are_equal(*rate, command.failed));
    find_only_code(rates).or(matching.exactly_one().ok().map(|(code, _)| code))
}

fn find_only_code(rates: &RequestRates) -> Option<&'static str> {
    let (code, rate) = rates.own_errors().next()?;
    are_equal(rate, rates.sum_own_errors()).then_some(code)
}

fn are_equal(one: f64, other: f64) -> bool {
    (one - other).abs() <= one.max(other) * TOLERANCE
}
