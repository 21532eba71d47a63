//! The calls of each command between two replies to INFO commandstats.

use crate::counters::Span;
use rce_cluster::model::command_kinds::CommandName;
use rce_cluster::model::node_snapshot::command_counts::{CallField, CommandCounts};

pub(super) struct Calls<'a> {
    pub(super) name: &'a CommandName,
    /// The calls that ran, with or without an error.
    pub(super) executed: f64,
    /// The calls that ran and returned an error.
    pub(super) failed: f64,
    /// The calls that the server refused or redirected before they ran.
    pub(super) rejected: f64,
    /// Whether any call has succeeded since the server started.
    pub(super) has_ever_succeeded: bool,
    /// The calls that ran since the server started.
    pub(super) lifetime_calls: u64,
    /// The time of one of the calls that ran, in microseconds.
    pub(super) mean_micros: f64,
}

pub(super) fn list_calls<'a>(now: &'a CommandCounts, before: &CommandCounts, span: Span) -> Vec<Calls<'a>> {
    let commands = now.iter_with(before);
    let mut calls = Vec::with_capacity(commands.len());
    for (name, now, before) in commands {
        let count = |field| span.count(now.count(field), before.count(field));
        let executed = count(CallField::Calls);
        let failed = count(CallField::Failed);
        let rejected = count(CallField::Rejected);
        if executed == 0 && failed == 0 && rejected == 0 {
            continue;
        }

        calls.push(Calls {
            name,
            executed: executed as f64,
            failed: failed as f64,
            rejected: rejected as f64,
            has_ever_succeeded: now.count(CallField::Calls) > now.count(CallField::Failed),
            lifetime_calls: now.count(CallField::Calls),
            mean_micros: count(CallField::Micros) as f64 / executed.max(1) as f64,
        });
    }
    calls
}
