//! Removes the errors of the commands in `ignored_error_commands` from the counts by command and from the counts by code.
//!
//! INFO does not link the two counts. So the errors of a command are taken from the code whose count fits best.

use std::collections::BTreeMap;

use super::calls::Calls;
use super::facts::is_own_error;
use super::reading::Growth;
use rce_cluster::model::error_codes::{NOSCRIPT, PERMANENT_REFUSALS, REDIRECTS, WRONGPASS};
use rce_cluster::model::sorting::Order;

/// Removes the errors of the `ignored` commands. Errors that show a refusal or a bad state of the server still count for these commands.
pub(super) fn remove_ignored_errors(growth: &mut Growth<'_>, ignored: &[String]) {
    if ignored.is_empty() {
        return;
    }
    let unknown_commands = growth.count_tolerated_unknown_commands();
    let (Some(commands), Some(errors)) = (&mut growth.commands, &mut growth.errors) else { return };

    // If a command inside a script makes the script fail, the server counts one error but two failed calls.
    let by_command: f64 = commands.iter().map(|calls| calls.failed + calls.rejected).sum();
    let counted_twice = by_command - errors.values().sum::<f64>();
    let refusals: f64 = errors.iter().filter(|(code, _)| !can_be_ignored(code)).map(|(_, count)| count).sum();
    let missing_scripts = errors.get(NOSCRIPT).copied().unwrap_or(0.0);

    let (listed, others): (Vec<_>, Vec<_>) =
        commands.iter_mut().partition(|calls| is_ignored(calls, ignored));
    let failed_others: f64 =
        others.iter().filter(|calls| calls.name.is_callable_in_scripts()).map(|calls| calls.failed).sum();
    let (scripts, requests): (Vec<_>, Vec<_>) = listed.into_iter().partition(|calls| calls.name.is_script());

    let mut failed_scripts = 0.0;
    let mut removed = 0.0;
    for calls in scripts {
        let kept = if calls.name.starts_with("evalsha") { missing_scripts } else { 0.0 };
        let count = remove_errors(calls, kept, refusals);
        failed_scripts += take_best_fit(errors, count);
        removed += count;
    }

    // The ignored scripts have failed because of some command inside them. That is assumed to be an ignored command only if the other
    // commands have too few failures to explain it.
    let in_scripts = counted_twice.clamp(0.0, failed_scripts);
    let in_listed = if failed_others < in_scripts { in_scripts } else { 0.0 };
    let mut found = 0.0;
    for calls in requests {
        let count = remove_errors(calls, 0.0, refusals);
        let of_scripts = if calls.name.is_callable_in_scripts() { count.min(in_listed - found) } else { 0.0 };
        take_best_fit(errors, count - of_scripts);
        found += of_scripts;
        removed += count;
    }

    // An unknown command counts as an error but not as a call, so each one lowers `counted_twice` by one. They are added back.
    let most = (counted_twice + unknown_commands).min(failed_scripts);
    growth.in_ignored_scripts = (most - found).clamp(0.0, failed_others);
    growth.min_direct_commands = (growth.min_direct_commands - removed).max(0.0);
}

/// Removes the failed and rejected calls of a command, except for `kept_failed` and `kept_rejected`. Returns how many calls it has removed.
fn remove_errors(calls: &mut Calls<'_>, kept_failed: f64, kept_rejected: f64) -> f64 {
    let failed = (calls.failed - kept_failed).max(0.0);
    let rejected = (calls.rejected - kept_rejected).max(0.0);
    calls.executed -= failed;
    calls.failed -= failed;
    calls.rejected -= rejected;
    failed + rejected
}

/// Whether a command is a request and is in the `ignored` list, either by its full name (`xgroup|create`) or without its subcommand.
fn is_ignored(calls: &Calls<'_>, ignored: &[String]) -> bool {
    let command = calls.name.split_once('|').map_or(&**calls.name, |(command, _)| command);
    calls.name.is_request()
        && ignored
            .iter()
            .any(|name| name.eq_ignore_ascii_case(calls.name) || name.eq_ignore_ascii_case(command))
}

fn can_be_ignored(code: &str) -> bool {
    is_own_error(code)
        && ![NOSCRIPT, WRONGPASS].contains(&code)
        && !PERMANENT_REFUSALS.contains(&code)
        && !REDIRECTS.contains(&code)
}

/// Removes up to `wanted` errors, and returns how many it has removed. The errors come from the smallest count that is large enough, or
/// else from the largest counts. For example, with counts of 100, 40 and 5, 30 errors come from the 40, and 120 errors come from the 100
/// and the 40.
fn take_best_fit(errors: &mut BTreeMap<&'static str, f64>, wanted: f64) -> f64 {
    let mut counts =
        Vec::from_iter(errors.iter_mut().filter(|(code, _)| can_be_ignored(code)).map(|(_, count)| count));
    counts.order_by(|a, b| b.total_cmp(a));
    let first = counts.iter().rposition(|count| **count >= wanted).unwrap_or(0);
    let mut taken = 0.0;
    for count in counts.into_iter().skip(first) {
        let part = count.min(wanted - taken);
        *count -= part;
        taken += part;
    }
    taken
}
