//! Busy threads, slow replies and stalls, and what is named as their cause.

mod balance;
mod causes;
mod changes;
mod network;
mod repeated_stalls;
mod replies;
mod saturation;
mod slow_commands;
mod slow_nodes;
mod stalls;
mod timeouts;
mod usual_times;
pub(super) mod workload;

use common::scenario::CheckedPoll;
use workload::Work::{Calls, Cpu};
use workload::{Work, Workload};

/// A light application: each node is 8 % busy.
const USUAL: [Work; 3] = [Calls("get", 100.0, 0.01), Calls("evalsha", 20.0, 0.015), Cpu(0.08)];

/// A script that takes most of a thread.
const HOT: [Work; 3] = [Calls("get", 100.0, 0.01), Calls("evalsha", 950.0, 0.72), Cpu(0.97)];

/// The checks about load that fire.
fn firing(checked: &CheckedPoll) -> Vec<&'static str> {
    checked.firing_of(&["shard_overloaded", "node_slow", "node_saturated", "node_stalled"])
}

/// Situation and summary of the only finding of a check.
fn describe<'a>(checked: &'a CheckedPoll, code: &str) -> (&'a str, &'a str) {
    let finding = checked.finding(code);
    (finding.situation, finding.summary().leak())
}

/// The result 50 seconds after the first primary has got this work.
fn change(work: &[Work]) -> CheckedPoll {
    Workload::new().poll(work, 10)
}
