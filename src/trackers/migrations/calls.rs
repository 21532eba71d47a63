//! What the counters of one node show about `MIGRATE`: how its own calls have ended, and what it did with those of other nodes.
//!
//! For each `MIGRATE`, the source sends `AUTH` if it was given a password, `SELECT` on a new connection, and `RESTORE-ASKING` for each key.
//! It counts a lost connection as `IOERR`, and every error of the target as `ERR`. So only the counters of the target show the reason.

use std::sync::Arc;

use crate::counters::{Readings, Span, Window};
use rce_cluster::model::error_codes::{NOAUTH, NOPERM, to_public_code};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::command_counts::{CallCounts, CallField, CommandCounts};
use rce_cluster::model::node_snapshot::error_counts::ErrorCounts;
use rce_cluster::model::time::MonotonicTime;

/// A failed `MIGRATE` that took fewer microseconds than this has failed at once, and not by a timeout.
const INSTANT_MICROS: u64 = 5_000;

/// How calls of `MIGRATE` have failed on the source.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SourceError {
    /// `IOERR` after a wait.
    NoReply,
    /// `IOERR` at once.
    NoConnection,
    /// The target has replied with an error.
    Refused,
    /// The user may not run `MIGRATE`.
    Denied,
}

/// The last failed calls of a source.
#[derive(Clone, Copy, Debug)]
pub(super) struct SourceFailure {
    pub(super) error: SourceError,
    /// The time of the reading before the failed calls. It is `None` if the first reading has shown them, so that they can be as old
    /// as the process.
    pub(super) after: Option<MonotonicTime>,
    /// Whether other calls in the same time have succeeded.
    pub(super) has_successes: bool,
    /// The first poll in which the node table of the source was at least as new as the failure, and so showed the slots that the failed
    /// calls were for; `None` until then.
    pub(super) at: Option<MonotonicTime>,
}

/// The last time that a target refused keys (`RESTORE-ASKING`).
#[derive(Clone, Debug)]
pub(super) struct Refusal {
    pub(super) at: MonotonicTime,
    /// Whether `RESTORE-ASKING` ran and failed. Otherwise it was refused before it ran.
    pub(super) has_run: bool,
    /// The codes of all errors that the target counted between the same two readings, including errors of other clients.
    pub(super) codes: Vec<&'static str>,
}

#[derive(Clone, Debug, Default)]
struct MigrateCounts {
    commands: Option<Arc<CommandCounts>>,
    errors: ErrorCounts,
}

struct Growth<'a> {
    span: Span,
    now: &'a MigrateCounts,
    before: &'a MigrateCounts,
}

struct CallGrowth {
    span: Span,
    now: CallCounts,
    before: CallCounts,
}

impl CallGrowth {
    fn count(&self, field: CallField) -> u64 {
        self.span.count(self.now.count(field), self.before.count(field))
    }

    fn has(&self, field: CallField) -> bool {
        self.count(field) > 0
    }
}

impl Growth<'_> {
    fn find_calls(&self, command: &str) -> CallGrowth {
        let find = |counts: &MigrateCounts| counts.commands.as_ref()?.find(command);
        CallGrowth {
            span: self.span,
            now: find(self.now).unwrap_or_default(),
            before: find(self.before).unwrap_or_default(),
        }
    }

    fn count_errors(&self, code: &str) -> u64 {
        self.span.count(self.now.errors.get(code).unwrap_or(0), self.before.errors.get(code).unwrap_or(0))
    }

    /// Finds how calls of `MIGRATE` have failed between the two readings. If there are both refusals and lost connections, it returns the
    /// refusal, because a retry after a timeout is refused.
    fn find_source_error(&self, migrate: &CallGrowth) -> Option<SourceError> {
        let lost = self.count_errors("IOERR");
        let micros = migrate.count(CallField::Micros);
        if migrate.count(CallField::Failed) > lost {
            Some(SourceError::Refused)
        } else if lost > 0 && micros > 0 && micros / lost < INSTANT_MICROS {
            Some(SourceError::NoConnection)
        } else if lost > 0 {
            Some(SourceError::NoReply)
        } else {
            let is_denied = migrate.has(CallField::Rejected) && self.count_errors(NOPERM) > 0;
            is_denied.then_some(SourceError::Denied)
        }
    }
}

/// What the counters of one node have shown about `MIGRATE`, as a source and as a target. Times are those of polls.
#[derive(Clone, Debug, Default)]
pub(super) struct NodeCalls {
    readings: Readings<MigrateCounts>,
    /// When the node was queried for the counts of the last reading.
    queried_at: Option<MonotonicTime>,
    pub(super) read_at: Option<MonotonicTime>,
    /// Whether the server counts failed calls.
    pub(super) has_failure_counts: bool,
    pub(super) failure: Option<SourceFailure>,
    /// The time of the previous reading, if a `MIGRATE` has succeeded between it and the last reading.
    pub(super) succeeded_after: Option<MonotonicTime>,
    pub(super) refusal: Option<Refusal>,
    /// The last reading that showed a `SELECT` or `RESTORE-ASKING`, as a source sends them. Like the next three fields, this can also be
    /// caused by other clients.
    pub(super) reached_at: Option<MonotonicTime>,
    /// The last reading that showed a failed login.
    pub(super) failed_login_at: Option<MonotonicTime>,
    /// The last reading that showed a `SELECT` without a login.
    pub(super) missing_login_at: Option<MonotonicTime>,
    /// The last reading that showed a `SELECT` of a missing database.
    pub(super) missing_database_at: Option<MonotonicTime>,
}

impl NodeCalls {
    /// Adds a reply to INFO. A new reading is taken only if INFO commandstats was read again since the last reading.
    pub(super) fn update(&mut self, snapshot: &NodeSnapshot, now: MonotonicTime) {
        self.readings.follow(snapshot);
        let has_new_counts =
            self.queried_at.is_none_or(|last| snapshot.command_stats_at.is_some_and(|at| at > last));
        if has_new_counts {
            self.add_reading(snapshot, now);
        }

        let table_at = snapshot.cluster_nodes.as_ref().ok().map(|reply| reply.queried_at);
        let is_table_current =
            self.queried_at.is_none_or(|counts_at| table_at.is_some_and(|at| at >= counts_at));
        if is_table_current && let Some(failure) = &mut self.failure {
            failure.at.get_or_insert(now);
        }
    }

    fn add_reading(&mut self, snapshot: &NodeSnapshot, now: MonotonicTime) {
        let counts = MigrateCounts {
            commands: snapshot.command_counts.clone(),
            errors: snapshot.error_counts.clone(),
        };
        let previous = self.readings.add(snapshot, now, counts.clone(), Window::PREVIOUS);
        let previous = previous.filter(|(_, before)| before.commands.is_some() == counts.commands.is_some());
        let after = if previous.is_some() { self.read_at } else { None };
        let (span, before) =
            previous.unwrap_or((Span { seconds: 0.0, was_reset: false }, MigrateCounts::default()));

        self.queried_at = snapshot.command_stats_at;
        self.read_at = Some(now);
        self.has_failure_counts = counts.commands.as_ref().is_some_and(|all| all.has_failures());

        let growth = Growth { span, now: &counts, before: &before };
        let migrate = growth.find_calls("migrate");
        let has_successes = migrate.count(CallField::Calls) > migrate.count(CallField::Failed);
        self.succeeded_after = if has_successes { after } else { None };
        if let Some(error) = growth.find_source_error(&migrate) {
            self.failure = Some(SourceFailure { error, after, has_successes, at: None });
        }
        self.add_received_calls(&growth, now);
    }

    fn add_received_calls(&mut self, growth: &Growth<'_>, now: MonotonicTime) {
        let restore = growth.find_calls("restore-asking");
        let select = growth.find_calls("select");
        let auth = growth.find_calls("auth");

        let has_run = restore.has(CallField::Failed);
        if has_run || restore.has(CallField::Rejected) {
            let codes = growth.now.errors.iter().filter(|(code, _)| growth.count_errors(code) > 0);
            let codes = codes.map(|(code, _)| to_public_code(code)).collect();
            self.refusal = Some(Refusal { at: now, has_run, codes });
        }

        let has_arrived = |calls: &CallGrowth| calls.has(CallField::Calls) || calls.has(CallField::Rejected);
        if has_arrived(&restore) || has_arrived(&select) {
            self.reached_at = Some(now);
        }
        if auth.has(CallField::Failed) {
            self.failed_login_at = Some(now);
        }
        if select.has(CallField::Rejected) && growth.count_errors(NOAUTH) > 0 {
            self.missing_login_at = Some(now);
        }
        if select.has(CallField::Failed) {
            self.missing_database_at = Some(now);
        }
    }
}
