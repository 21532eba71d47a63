//! The exit codes of all commands.

use rce_analysis::maintenance::ok_to_stop::Answer;
use rce_cluster::model::finding::Severity;
use rce_output::status::check_report::Verdict;

/// An error at run time.
pub const FAILED: u8 = 1;

/// No result: `check`, `ok-to-stop` or `plan` cannot tell.
pub const UNKNOWN: u8 = 3;

/// The input cannot be used: the command line, the configuration or a capture. This code differs from all results of `check`, so that a
/// mistyped flag does not look like an incident.
pub const INVALID: u8 = 4;

/// A closed pipe, as shells show it for a program that SIGPIPE ended: 128 plus the number of the signal.
pub(super) const CLOSED_PIPE: u8 = 128 + 13;

/// The exit code of `check`.
pub fn of_check(verdict: Verdict) -> u8 {
    match verdict {
        Verdict::Ok => 0,
        Verdict::Firing(Severity::P2 | Severity::P3) => 1,
        Verdict::Firing(Severity::P1) => 2,
        Verdict::Unknown => UNKNOWN,
    }
}

/// The exit code of `ok-to-stop` and `plan`.
pub fn of_answer(answer: Answer) -> u8 {
    match answer {
        Answer::Yes => 0,
        Answer::No => 1,
        Answer::CannotTell => UNKNOWN,
    }
}
