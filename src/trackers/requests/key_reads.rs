//! Removes the reads of watched keys from the requests. They are commands that applications send, too.
//!
//! The exporter knows its own reads. It sends one `ASKING` for each of them, so the calls of `ASKING` also show the reads of a second
//! exporter. Further calls are those of applications.

use super::calls::Calls;
use crate::counters::count_growth;
use rce_cluster::model::watched_keys::OwnReads;
use rce_cluster::model::watched_keys::key_commands::KeyCommand;

/// Removes the reads between two replies from the calls in that time. `now` and `before` are the exporter's own reads at these replies.
pub(super) fn remove_key_reads(commands: &mut [Calls<'_>], now: OwnReads, before: OwnReads) {
    let mut failed = count_growth(now.failed, before.failed) as f64;
    let mut rejected = count_growth(now.rejected, before.rejected) as f64;
    let own_successes = count_growth(now.succeeded, before.succeeded) as f64;

    let asking = commands.iter().find(|calls| KeyCommand::Asking.is_counted_as(calls.name));
    let marked = asking.map_or(0.0, |calls| calls.executed);
    let mut succeeded = own_successes.max(marked - failed - rejected);

    // `TYPE` comes first. So what is left over stays with the commands that applications use most.
    for command in KeyCommand::ALL.into_iter().filter(|command| command.reads_key()) {
        let Some(calls) = commands.iter_mut().find(|calls| command.is_counted_as(calls.name)) else {
            continue;
        };

        let successes = take_up_to(&mut succeeded, calls.executed - calls.failed);
        let failures = take_up_to(&mut failed, calls.failed);
        calls.executed -= successes + failures;
        calls.failed -= failures;
        calls.rejected -= take_up_to(&mut rejected, calls.rejected);
    }
}

/// Subtracts at most `limit` from `left`, and returns how much that was.
fn take_up_to(left: &mut f64, limit: f64) -> f64 {
    let taken = left.min(limit).max(0.0);
    *left -= taken;
    taken
}
