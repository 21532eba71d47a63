//! Which errors are failed requests, and how urgent they are.

mod charts;
mod cluster_state;
mod command_totals;
mod errors;
mod excuses;
mod expected_errors;
mod explained_falls;
mod fallen_requests;
pub(super) mod figures;
mod logins;
mod normal_operation;
mod paused_writes;
mod redirect_graces;
mod redirects;
mod refusals;
mod refused_pings;
mod repairs;
mod spread_failures;
mod stopped_traffic;
pub(super) mod traffic;

use common::scenario::CheckedPoll;
use traffic::{Each, Traffic};

/// An application with 100 requests per second.
const USUAL: [Each; 2] = [Each::Ok("get", 70.0), Each::Ok("set", 30.0)];

/// The priority of the worst finding about requests; empty without one.
fn priority(checked: &CheckedPoll) -> &'static str {
    match checked.firing_of(&["commands_refused", "requests_failing", "client_errors"])[..] {
        [] => "",
        ["commands_refused", "requests_failing"] => "P1",
        ["requests_failing"] => "P2",
        ["client_errors"] => "P3",
        ref other => panic!("{other:?}"),
    }
}

/// The worst priority in some polls.
fn worst_priority(polls: &[CheckedPoll]) -> &'static str {
    polls.iter().map(priority).filter(|priority| !priority.is_empty()).min().unwrap_or_default()
}

/// The usual load, and more.
fn usual_and(more: &[Each]) -> Vec<Each> {
    [&USUAL, more].concat()
}

/// The result half a minute after the load has changed.
fn change(before: &[Each], after: &[Each]) -> CheckedPoll {
    Traffic::after(before, 5).poll(after, 6)
}

/// Situation and summary of the P2.
fn describe(checked: &CheckedPoll) -> (&str, &str) {
    let finding = checked.finding("requests_failing");
    (finding.situation, finding.summary().leak())
}
