//! Finds the failed requests among the errors of a node.
//!
//! INFO counts errors once by error code and once by command, and does not link the two. Errors that are not failed requests are
//! subtracted from both counts: redirects, errors of commands for logins, monitoring and administration, and errors that applications
//! expect. If it is unclear whether an error is a failed request, it does not count.
//!
//! Libraries and monitoring tools try commands that a server may lack. So some unknown commands are tolerated: five for each new
//! connection, plus two per second or two for each `INFO`, whichever is more. On a node that runs scripts, the failures of a command
//! count only beyond those that the scripts may have caught with `redis.pcall`. An error code is attributed to a command only if the
//! two counts match, or if there is only one code.

use std::collections::BTreeMap;

use super::calls::Calls;
use super::copied_keys::count_rejected_copies;
use super::facts::{CommandRates, RequestRates, is_own_error};
use super::reading::{Growth, IGNORED};
use super::whole_requests::count_whole_requests;
use rce_cluster::model::command_kinds::{CommandKind, CommandName};
use rce_cluster::model::error_codes::{
    NOAUTH, NOPERM, NOSCRIPT, OTHER, PERMANENT_REFUSALS, REDIRECTS, REPORTED_ELSEWHERE,
};

/// Number of `NOSCRIPT` errors that are expected for each `EVAL` or `SCRIPT LOAD`. Clients try `EVALSHA` first, and then load the script.
const MISSES_PER_LOAD: f64 = 2.0;
/// The most errors that one call of a script is assumed to catch with `redis.pcall`.
const HANDLED_PER_SCRIPT: f64 = 100.0;
/// Share by which two counts may differ and still match.
const TOLERANCE: f64 = 0.1;

/// The error codes that commands of each kind get, in this constant and the next ones. The most likely code is first.
const CODES_OF_LOGINS: [&str; 3] = ["NOPROTO", NOAUTH, "ERR"];
const CODES_OF_FAILED_OVERHEAD: [&str; 6] = ["NOTBUSY", "UNKILLABLE", "INPROG", "IOERR", "BUSYKEY", "ERR"];
const CODES_OF_REJECTED_OVERHEAD: [&str; 7] =
    [NOAUTH, NOPERM, "MISCONF", "LOADING", "BUSY", "MASTERDOWN", "ERR"];
const CODES_OF_REJECTED_COPIES: [&str; 6] =
    [NOPERM, "OOM", "CLUSTERDOWN", "MASTERDOWN", "MISCONF", "NOREPLICAS"];
const CODES_IN_SCRIPTS: [&str; 5] = ["WRONGTYPE", "NOGROUP", "BUSYKEY", "ERR", OTHER];

/// Errors by code that are not explained yet.
struct Errors(BTreeMap<&'static str, f64>);

impl Errors {
    fn sum(&self, codes: &[&'static str]) -> f64 {
        codes.iter().filter_map(|code| self.0.get(code)).sum()
    }

    /// Removes up to `most` errors, from the `codes` in their order. Returns how many errors it has removed.
    fn take(&mut self, most: f64, codes: &[&'static str]) -> f64 {
        let mut taken = 0.0;
        for code in codes {
            let Some(count) = self.0.get_mut(code) else { continue };
            let part = count.min(most - taken).max(0.0);
            *count -= part;
            taken += part;
        }
        taken
    }

    fn take_all(&mut self, codes: &[&'static str]) -> f64 {
        self.take(f64::INFINITY, codes)
    }

    /// The rates of the remaining errors, the highest first.
    fn into_rates(self, seconds: f64) -> Vec<(&'static str, f64)> {
        let remaining = self.0.into_iter().filter(|(_, count)| *count > 0.0);
        let mut rates = Vec::from_iter(remaining.map(|(code, count)| (code, count / seconds)));
        rates.sort_by(|a, b| b.1.total_cmp(&a.1));
        rates
    }
}

/// Computes the rates of requests. `usual` has the successful calls per second of each command before the errors.
pub(super) fn measure_requests(growth: &Growth<'_>, usual: &BTreeMap<CommandName, f32>) -> RequestRates {
    let mut errors = Errors(growth.errors.clone().unwrap_or_default());
    let all_errors = errors.0.values().sum();
    let all_redirects = errors.take_all(&REDIRECTS);

    // A command that copies a key is redirected and refused like a request, unlike the other commands that are no requests.
    let rejected_copies = count_rejected_copies(growth);
    let redirected_copies = rejected_copies.min(all_redirects);
    errors.take(rejected_copies - redirected_copies, &CODES_OF_REJECTED_COPIES);
    let redirects = all_redirects - redirected_copies;

    let wrong_logins = errors.take_all(&["WRONGPASS"]);
    let mut rates = match &growth.commands {
        Some(commands) => {
            let scripts = Vec::from_iter(commands.iter().filter(|calls| calls.name.is_script()));
            let failing = Vec::from_iter(commands.iter().filter(|calls| calls.failed + calls.rejected > 0.0));
            Attribution { growth, commands, scripts, failing, usual, all_errors, redirects, wrong_logins }
                .measure(&mut errors)
        }
        None => measure_without_commands(growth, wrong_logins, &mut errors),
    };

    let other_logins = growth.exporter_failed_logins + growth.count_logins_of_replicas();
    rates.wrong_logins = (wrong_logins - other_logins).max(0.0) / growth.seconds;
    rates.redirected_copies = redirected_copies / growth.seconds;
    rates.processed = growth.estimated_requests / growth.seconds;
    rates.whole_requests = count_whole_requests(growth, rates.successful * growth.seconds) / growth.seconds;
    rates.reads = growth.reads / growth.seconds;

    let lookups = growth
        .commands
        .iter()
        .flatten()
        .filter(|calls| matches!(&**calls.name, "cluster|slots" | "cluster|shards"));
    rates.slot_lookups = lookups.map(|calls| calls.executed).sum::<f64>() / growth.seconds;
    RequestRates { seconds: growth.seconds, errors: errors.into_rates(growth.seconds), ..rates }
}

/// Computes the rates for a node that has no counts by command. Only errors that show a refusal or a bad state of the server count as
/// failed requests. Other errors are reported as unattributed, because a script may have caught them or a library may ignore them.
fn measure_without_commands(growth: &Growth<'_>, wrong_logins: f64, errors: &mut Errors) -> RequestRates {
    errors.take(growth.own_refused_pings, &["MISCONF"]);
    errors.take(growth.own_denials, &[NOPERM]);
    errors.take_all(&[NOAUTH]);
    let expected = errors.take_all(&["BUSYGROUP", "EXECABORT", IGNORED]);

    let is_doubtful = |code: &&str| !REPORTED_ELSEWHERE.contains(code) && !PERMANENT_REFUSALS.contains(code);
    let doubtful: f64 = errors.0.iter().filter(|(code, _)| is_doubtful(code)).map(|(_, count)| count).sum();
    errors.0.retain(|code, _| !is_doubtful(code));

    // Refusals are not subtracted here, because the server does not count a refused command as processed.
    let successful = (growth.estimated_requests - wrong_logins - expected - doubtful).max(0.0);
    RequestRates {
        successful: successful / growth.seconds,
        unattributed_errors: doubtful / growth.seconds,
        ..RequestRates::default()
    }
}

struct Attribution<'a> {
    growth: &'a Growth<'a>,
    commands: &'a [Calls<'a>],
    scripts: Vec<&'a Calls<'a>>,
    /// The calls of the commands that had errors. These commands are usually few.
    failing: Vec<&'a Calls<'a>>,
    usual: &'a BTreeMap<CommandName, f32>,
    all_errors: f64,
    redirects: f64,
    wrong_logins: f64,
}

/// The errors that were taken out of the counts by code, and that the counts by command still contain.
#[derive(Default)]
struct Explained {
    /// `NOSCRIPT` errors that were followed by a load.
    missed_scripts: f64,
    /// `BUSYGROUP` errors: applications create their consumer group at each start.
    existing_groups: f64,
    /// `EXECABORT` errors: each follows the error of another command.
    aborted_transactions: f64,
    handled_by_scripts: f64,
    /// Errors that are not tied to a command, so each command may have got all of them.
    anywhere: f64,
}

impl Attribution<'_> {
    fn measure(&self, errors: &mut Errors) -> RequestRates {
        let seconds = self.growth.seconds;
        let missing_scripts = errors.sum(&[NOSCRIPT]);
        let failed_scripts = self.sum_scripts(|calls| calls.failed) - missing_scripts;
        let possibly_in_scripts = self.count_errors_possibly_in_scripts();
        // If a command inside a script makes the script fail, the server counts one error but two failed calls.
        let in_failed_scripts = (failed_scripts + self.growth.in_ignored_scripts)
            .clamp(0.0, possibly_in_scripts)
            .max(self.growth.in_ignored_scripts);
        let by_command: f64 = self.failing.iter().map(|calls| calls.failed + calls.rejected).sum();
        let mut unknown = (self.all_errors - by_command + in_failed_scripts).clamp(0.0, errors.sum(&["ERR"]));

        self.take_errors_of_overhead(errors);
        unknown -= errors.take(unknown.min(self.growth.count_tolerated_unknown_commands()), &["ERR"]);
        let mut explained = self.take_expected_errors(errors);
        let candidates = possibly_in_scripts - in_failed_scripts + unknown;
        explained.handled_by_scripts = self.take_handled_errors(errors, candidates, failed_scripts);
        explained.anywhere +=
            errors.0.iter().filter(|(code, _)| !is_own_error(code)).map(|(_, count)| count).sum::<f64>();

        let own_errors: f64 =
            errors.0.iter().filter(|(code, _)| is_own_error(code)).map(|(_, count)| count).sum();
        let failed_functions = self.scripts.iter().filter(|calls| calls.name.starts_with("fcall"));
        let missing_functions = if self.growth.lacks_functions {
            errors.sum(&["ERR"]).min(failed_functions.map(|calls| calls.failed).sum())
        } else {
            0.0
        };

        let refusals = errors.sum(&REPORTED_ELSEWHERE);
        let requests = self.commands.iter().filter(|calls| calls.name.is_request());
        let mut commands = Vec::with_capacity(requests.clone().count());
        for calls in requests {
            let failed = self.count_certain_failures(calls, &explained).min(own_errors);
            let missing = match &**calls.name {
                "evalsha" | "evalsha_ro" => missing_scripts,
                "fcall" | "fcall_ro" => missing_functions,
                _ => 0.0,
            };
            commands.push(CommandRates {
                name: calls.name.clone(),
                successful: self.count_successes(calls, failed) / seconds,
                failed: failed / seconds,
                failed_calls: (calls.failed - missing).max(0.0) / seconds,
                refused: self.count_errors(calls).min(refusals) / seconds,
                has_ever_succeeded: calls.has_ever_succeeded,
            });
        }

        RequestRates {
            successful: commands.iter().fold(0.0, |sum, command| sum + command.successful),
            unknown_commands: unknown.min(errors.sum(&["ERR"])) / seconds,
            missing_functions: missing_functions / seconds,
            aborted_transactions: explained.aborted_transactions / seconds,
            commands,
            logins: self.sum(CommandKind::Login, |calls| (calls.executed - calls.failed).max(0.0)) / seconds,
            ..RequestRates::default()
        }
    }

    /// Counts the successful calls of a command that came from clients, and not from another node. On a replica, the calls of a write
    /// command are assumed to come from its primary. But replicated calls never fail, so if the command has failed calls, all its
    /// successes count. On a primary that imports slots, the calls are capped at their usual rate, because the rest are probably imported
    /// writes.
    fn count_successes(&self, calls: &Calls<'_>, failed: f64) -> f64 {
        let all = (calls.executed - calls.failed).max(0.0);
        if !calls.name.is_replicated() || calls.failed > 0.0 {
            all
        } else if !self.growth.is_primary {
            0.0
        } else if self.growth.has_imported && failed <= 0.0 {
            all.min(self.count_usual(calls))
        } else {
            all
        }
    }

    fn count_usual(&self, calls: &Calls<'_>) -> f64 {
        self.usual.get(&**calls.name).map_or(0.0, |rate| f64::from(*rate) * self.growth.seconds)
    }

    fn sum(&self, kind: CommandKind, count: fn(&Calls<'_>) -> f64) -> f64 {
        self.commands.iter().filter(|calls| calls.name.kind() == kind).map(count).sum()
    }

    fn sum_failing(&self, kind: CommandKind, count: fn(&Calls<'_>) -> f64) -> f64 {
        self.failing.iter().copied().filter(|calls| calls.name.kind() == kind).map(count).sum()
    }

    fn sum_scripts(&self, count: fn(&Calls<'_>) -> f64) -> f64 {
        self.scripts.iter().copied().map(count).sum()
    }

    fn take_errors_of_overhead(&self, errors: &mut Errors) {
        errors.take(
            self.sum_failing(CommandKind::Login, |calls| calls.failed + calls.rejected) - self.wrong_logins,
            &CODES_OF_LOGINS,
        );
        errors.take(self.sum_failing(CommandKind::Overhead, |calls| calls.failed), &CODES_OF_FAILED_OVERHEAD);
        let rejected = self.sum_failing(CommandKind::Overhead, |calls| calls.rejected);
        errors.take(rejected - count_rejected_copies(self.growth), &CODES_OF_REJECTED_OVERHEAD);

        // `NOPERM` errors count only up to the number of rejected requests. A denied command of this exporter could otherwise look like a
        // failed request: if it runs between INFO and INFO commandstats, the two counts show it in different polls. Failed calls of EXEC
        // count, too, because EXEC fails if a permission was removed after MULTI.
        let requests = self.failing.iter().filter(|calls| calls.name.is_request());
        let rejected: f64 = requests.clone().map(|calls| calls.rejected).sum();
        let failed: f64 = requests.filter(|calls| &**calls.name == "exec").map(|calls| calls.failed).sum();
        errors.take(errors.sum(&[NOPERM]) - (rejected - self.redirects).max(0.0) - failed, &[NOPERM]);
    }

    fn take_expected_errors(&self, errors: &mut Errors) -> Explained {
        let loading = self
            .commands
            .iter()
            .filter(|calls| matches!(&**calls.name, "eval" | "eval_ro" | "script" | "script|load"));
        let loads: f64 = loading.map(|calls| calls.executed).sum();
        Explained {
            missed_scripts: errors.take(MISSES_PER_LOAD * loads, &[NOSCRIPT]),
            existing_groups: errors.take_all(&["BUSYGROUP"]),
            aborted_transactions: errors.take_all(&["EXECABORT"]),
            handled_by_scripts: 0.0,
            anywhere: errors.take_all(&[IGNORED]),
        }
    }

    /// The errors of requests that may have come from a script.
    fn count_errors_possibly_in_scripts(&self) -> f64 {
        let callable = self.failing.iter().filter(|calls| self.may_be_in_scripts(calls));
        let (failed, rejected) =
            callable.fold((0.0, 0.0), |sum, calls| (sum.0 + calls.failed, sum.1 + calls.rejected));
        failed + (rejected - self.redirects).max(0.0)
    }

    /// Whether the errors of a command may have come from scripts. The errors cannot be from scripts if the command has lost most of its
    /// successful calls, and has more errors than there were scripts. For example, 500 errors of a `SET` that has stopped succeeding cannot
    /// come from 100 scripts.
    fn may_be_in_scripts(&self, calls: &Calls<'_>) -> bool {
        let errors = calls.failed + calls.rejected;
        if self.scripts.is_empty() || errors == 0.0 || !calls.name.is_callable_in_scripts() {
            return false;
        }
        let has_broken = calls.executed - calls.failed < self.count_usual(calls) / 2.0;
        !has_broken || errors <= self.sum_scripts(|calls| calls.executed) * (1.0 + TOLERANCE)
    }

    /// Takes out up to `candidates` errors that successful scripts may have handled, and returns their number. One error stays for
    /// each of the `failed_scripts`.
    fn take_handled_errors(&self, errors: &mut Errors, candidates: f64, failed_scripts: f64) -> f64 {
        let scripts = self.sum_scripts(|calls| (calls.executed - calls.failed).max(0.0));
        let all_commands: f64 = self.commands.iter().map(|calls| calls.executed + calls.rejected).sum();
        let unknown_commands = errors.sum(&["ERR"]);
        let in_scripts = all_commands + unknown_commands - self.growth.min_direct_commands;
        let most = candidates.min(HANDLED_PER_SCRIPT * scripts).min(in_scripts);
        let handled =
            errors.take(most.min(errors.sum(&CODES_IN_SCRIPTS) - failed_scripts.max(0.0)), &CODES_IN_SCRIPTS);
        // Scripts rarely try a forbidden command. So `NOPERM` errors count as handled only if there is about one for each script.
        let is_once_per_script = (errors.sum(&[NOPERM]) - scripts).abs() <= scripts * TOLERANCE;
        handled + if is_once_per_script { errors.take(most - handled, &[NOPERM]) } else { 0.0 }
    }

    /// Counts the errors of a command that are certainly no redirects.
    fn count_errors(&self, calls: &Calls<'_>) -> f64 {
        calls.failed + (calls.rejected - self.redirects).max(0.0)
    }

    /// Counts the errors of a command that are certainly failed requests. The command is assumed to have got as many of the `explained`
    /// errors as possible. For example, if `EVALSHA` has 50 errors, and 30 `NOSCRIPT` errors were followed by a load, at most 20 failures
    /// are certain.
    fn count_certain_failures(&self, calls: &Calls<'_>, explained: &Explained) -> f64 {
        let errors = self.count_errors(calls);
        if errors <= 0.0 {
            return 0.0;
        }

        let expected = match &**calls.name {
            "evalsha" | "evalsha_ro" => explained.missed_scripts,
            "xgroup" | "xgroup|create" => explained.existing_groups,
            "exec" => explained.aborted_transactions,
            _ => 0.0,
        };
        let handled = if self.may_be_in_scripts(calls) { explained.handled_by_scripts } else { 0.0 };
        let ignored = if calls.name.is_callable_in_scripts() { self.growth.in_ignored_scripts } else { 0.0 };
        (errors - expected - handled - ignored - explained.anywhere).max(0.0)
    }
}
