//! Subtracts the exporter's reads of watched keys from the requests. Their names do not identify them, because applications send the
//! same commands.
//!
//! The exporter counts its own reads. It also sends one `ASKING` with each read, so any further calls of `ASKING` show how many reads a
//! second exporter has sent. The remaining calls of the reading commands are those of applications.

use std::collections::BTreeMap;

use super::calls::Calls;
use crate::counters::count_growth;
use rce_cluster::model::error_codes::NOPERM;
use rce_cluster::model::watched_keys::OwnReads;
use rce_cluster::model::watched_keys::key_commands::KeyCommand;

/// The codes with which a node rejects the read of an exporter, the most likely first.
const CODES_OF_REJECTED_READS: [&str; 2] = ["ASK", NOPERM];

/// The codes of the errors for a read of an exporter that runs and fails.
const CODES_OF_FAILED_READS: [&str; 3] = ["NOGROUP", "WRONGTYPE", "ERR"];

/// The reads of other exporters that got an error.
#[derive(Clone, Copy, Default)]
pub(super) struct ForeignErrors {
    failed: f64,
    rejected: f64,
}

impl ForeignErrors {
    /// Subtracts the failed reads of other exporters from the errors by code. The errors of this exporter's own reads were
    /// removed from the snapshot already.
    pub(super) fn remove_from(mut self, errors: &mut BTreeMap<&'static str, f64>) {
        let kinds = [
            (&mut self.rejected, &CODES_OF_REJECTED_READS[..]),
            (&mut self.failed, &CODES_OF_FAILED_READS[..]),
        ];
        for (left, codes) in kinds {
            for code in codes {
                if let Some(count) = errors.get_mut(code) {
                    *count -= take_up_to(left, *count);
                }
            }
        }
    }
}

/// Removes the reads between two replies from the calls in that time. `now` and `before` are the exporter's own reads at these replies.
pub(super) fn remove_key_reads(commands: &mut [Calls<'_>], now: OwnReads, before: OwnReads) -> ForeignErrors {
    let mut succeeded = count_growth(now.succeeded, before.succeeded) as f64;
    let mut failed = count_growth(now.failed, before.failed) as f64;
    let mut rejected = count_growth(now.rejected, before.rejected) as f64;
    let mut foreign = (count_marks(commands) - succeeded - failed - rejected).max(0.0);

    // The exporter's reads are subtracted from `TYPE` first. So the calls that remain are counted for the commands that
    // applications use most.
    let mut errors = ForeignErrors::default();
    for command in list_reading_commands() {
        let Some(calls) = find_calls(commands, command) else { continue };
        calls.executed -= take_up_to(&mut succeeded, calls.executed - calls.failed);
        remove_failures(calls, &mut failed);
        calls.rejected -= take_up_to(&mut rejected, calls.rejected);

        calls.executed -= take_up_to(&mut foreign, calls.executed - calls.failed);
        if command == KeyCommand::Type {
            errors.rejected += remove_rejections(calls, &mut foreign);
        }
    }

    // Calls of `ASKING` that no successful read explains belong to reads that got an error. All further errors are those of applications.
    for command in list_reading_commands() {
        let Some(calls) = find_calls(commands, command) else { continue };
        errors.rejected += remove_rejections(calls, &mut foreign);
        errors.failed += remove_failures(calls, &mut foreign);
    }
    errors
}

/// Removes the rejected calls of `TYPE`, but no more than there are calls of `ASKING`. An exporter without watched keys needs
/// this if another exporter watches keys on the same cluster.
pub(super) fn remove_rejected_key_reads(commands: &mut [Calls<'_>]) -> ForeignErrors {
    let mut marks = count_marks(commands);
    if marks <= 0.0 {
        return ForeignErrors::default();
    }

    let Some(calls) = find_calls(commands, KeyCommand::Type) else { return ForeignErrors::default() };
    ForeignErrors { rejected: remove_rejections(calls, &mut marks), failed: 0.0 }
}

fn list_reading_commands() -> impl Iterator<Item = KeyCommand> {
    KeyCommand::ALL.into_iter().filter(|command| command.reads_key())
}

fn find_calls<'a, 'b>(commands: &'a mut [Calls<'b>], command: KeyCommand) -> Option<&'a mut Calls<'b>> {
    commands.iter_mut().find(|calls| command.is_counted_as(calls.name))
}

/// The calls of `ASKING`, also those that the node has denied.
fn count_marks(commands: &[Calls<'_>]) -> f64 {
    let name = KeyCommand::Asking.definition().name;
    let asking = commands.iter().find(|calls| &**calls.name == name);
    asking.map_or(0.0, |calls| calls.executed + calls.rejected)
}

/// Removes up to `left` failed calls, lowers `left` by their number, and returns that number.
fn remove_failures(calls: &mut Calls<'_>, left: &mut f64) -> f64 {
    let failures = take_up_to(left, calls.failed);
    calls.executed -= failures;
    calls.failed -= failures;
    failures
}

/// Removes up to `left` rejected calls, lowers `left` by their number, and returns that number.
fn remove_rejections(calls: &mut Calls<'_>, left: &mut f64) -> f64 {
    let rejections = take_up_to(left, calls.rejected);
    calls.rejected -= rejections;
    rejections
}

/// Subtracts at most `limit` from `left`, and returns how much that was.
fn take_up_to(left: &mut f64, limit: f64) -> f64 {
    let taken = left.min(limit).max(0.0);
    *left -= taken;
    taken
}
