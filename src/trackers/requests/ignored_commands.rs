//! Removes the errors of the commands in `ignored_error_commands` from the counts by command and from the counts by code.
//!
//! INFO does not link the two counts. So the errors of a command are taken from the code whose count fits best.

use std::collections::BTreeMap;

use super::facts::is_own_error;
use super::reading::{Calls, Growth};
use crate::model::command_kinds::CommandKind;
use crate::model::error_codes::{NOSCRIPT, PERMANENT_REFUSALS, REDIRECTS, WRONGPASS};

/// Removes the errors of the `ignored` commands. Their refusals stay, and so do the errors about the state of the server.
pub(super) fn remove_ignored_errors(growth: &mut Growth<'_>, ignored: &[String]) {
    let (Some(commands), Some(errors)) = (&mut growth.commands, &mut growth.errors) else { return };
    if ignored.is_empty() {
        return;
    }
    // A script that fails by one of its commands is one error, and two failed calls.
    let by_command: f64 = commands.iter().map(|calls| calls.failed + calls.rejected).sum();
    let counted_twice = (by_command - errors.values().sum::<f64>()).max(0.0);
    let refusals: f64 = errors.iter().filter(|(code, _)| !can_be_ignored(code)).map(|(_, count)| count).sum();
    let missing_scripts = errors.get(NOSCRIPT).copied().unwrap_or(0.0);

    let mut in_scripts = 0.0_f64;
    for kind in [CommandKind::Script, CommandKind::Request] {
        for calls in commands.iter_mut().filter(|calls| calls.kind == kind && is_ignored(calls, ignored)) {
            let kept = if calls.name.starts_with("evalsha") { missing_scripts } else { 0.0 };
            let failed = (calls.failed - kept).max(0.0);
            let rejected = (calls.rejected - refusals).max(0.0);
            let of_scripts = if calls.is_callable_in_scripts() { failed.min(in_scripts) } else { 0.0 };
            let taken = take_best_fit(errors, failed - of_scripts + rejected);
            in_scripts = match kind {
                CommandKind::Script => counted_twice.min(in_scripts + taken),
                _ => in_scripts - of_scripts,
            };
            calls.executed -= failed;
            calls.failed -= failed;
            calls.rejected -= rejected;
            growth.min_direct_commands = (growth.min_direct_commands - failed - rejected).max(0.0);
        }
    }
    growth.in_ignored_scripts = in_scripts;
}

/// Whether the command is listed, with or without its subcommand.
fn is_ignored(calls: &Calls<'_>, ignored: &[String]) -> bool {
    let command = calls.name.split_once('|').map_or(calls.name, |(command, _)| command);
    ignored.iter().any(|name| name.eq_ignore_ascii_case(calls.name) || name.eq_ignore_ascii_case(command))
}

fn can_be_ignored(code: &str) -> bool {
    is_own_error(code)
        && ![NOSCRIPT, WRONGPASS].contains(&code)
        && !PERMANENT_REFUSALS.contains(&code)
        && !REDIRECTS.contains(&code)
}

/// Removes up to so many errors, and returns how many there were. They come from the smallest count that is large enough, or
/// else from the largest counts.
fn take_best_fit(errors: &mut BTreeMap<&'static str, f64>, wanted: f64) -> f64 {
    let mut counts =
        Vec::from_iter(errors.iter_mut().filter(|(code, _)| can_be_ignored(code)).map(|(_, count)| count));
    counts.sort_by(|a, b| b.total_cmp(a));
    let first = counts.iter().rposition(|count| **count >= wanted).unwrap_or(0);
    let mut taken = 0.0;
    for count in counts.into_iter().skip(first) {
        let part = count.min(wanted - taken);
        *count -= part;
        taken += part;
    }
    taken
}
