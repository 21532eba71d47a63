//! The sentences about why the keys of open slots do not move.

use crate::checks::prelude::*;
use rce_trackers::migrations::{FailedMigrate, MigrateCalls, MigrateError};

pub(super) struct MigrationStallCause<'a> {
    /// The cause as a clause for the details of the finding, such as `MIGRATE timed out (IOERR)`.
    pub(super) words: String,
    pub(super) failure: Option<&'a FailedMigrate>,
}

/// Finds why the keys of open slots do not move; `None` if a node or the counters of the source are unknown.
pub(super) fn find_stall_cause<'a>(
    context: &Context<'a>,
    source: Option<NodeId>,
    target: Option<NodeId>,
    slots: &SlotSet,
) -> Option<MigrationStallCause<'a>> {
    let calls = context.history.migrate_calls.0.get(&(source?, target?))?;
    let open = context.history.migrations.iter().filter(|open| !open.slots.intersection(slots).is_empty());
    let is_empty = open.map(|open| open.keys_remaining).all_equal_value() == Ok(Some(0));

    let words = match calls {
        _ if is_empty => "no key is left on the source, but nobody drives the migration to its end",
        MigrateCalls::Failed(failure) => {
            return Some(MigrationStallCause {
                words: describe_error(&failure.error),
                failure: Some(failure),
            });
        }
        MigrateCalls::Succeeding => {
            "a tool still runs MIGRATE without errors, but leaves these keys on the source"
        }
        MigrateCalls::Stopped => {
            "nobody drives the migration any more, and no MIGRATE of the source has failed"
        }
    };
    Some(MigrationStallCause { words: words.to_owned(), failure: None })
}

fn describe_error(error: &MigrateError) -> String {
    let words = match error {
        MigrateError::TimedOut => "timed out (IOERR)",
        MigrateError::NotConnected => "could not connect to the target (IOERR)",
        MigrateError::NoReply => "timed out or could not connect to the target (IOERR)",
        MigrateError::KeyExists => "failed because the key already exists on the target (BUSYKEY)",
        MigrateError::TargetFull => "failed because the memory of the target is full (OOM)",
        MigrateError::NotImporting => "failed because the target was not importing the slot (MOVED)",
        MigrateError::LoginFailed => "failed to log in to the target, with a missing or wrong password",
        MigrateError::DeniedOnSource => {
            "failed because its ACL user lacks a permission on the source (NOPERM)"
        }
        MigrateError::DeniedOnTarget => {
            "failed because its ACL user lacks a permission on the target (NOPERM)"
        }
        MigrateError::WritesRefused(code) => {
            &format!("failed because the target refused all writes ({code})")
        }
        MigrateError::UnreadableValue => "failed because the target cannot read a value of the source",
        MigrateError::MissingDatabase => "failed because the target lacks the database of a key",
        MigrateError::Unexplained => "failed with an error that the counters of the target do not show",
    };
    format!("MIGRATE {words}")
}

/// Adds to a finding what a failed `MIGRATE` means for its key, and the time of the failure if that is known.
pub(super) fn add_failure(context: &Context<'_>, failure: &FailedMigrate, mut finding: Finding) -> Finding {
    finding.add_details(match failure.error {
        MigrateError::TimedOut | MigrateError::NoReply => {
            "A large key or a busy target causes a timeout. If the target has stored the key, both nodes have the key, and \
             each retry fails with BUSYKEY."
        }
        MigrateError::KeyExists => {
            "So both nodes have the key, as after a MIGRATE that timed out. Clients use the key on the source."
        }
        MigrateError::UnreadableValue => "The target has an older version, or lacks a module.",
        _ => "",
    });

    if !failure.is_dated {
        finding.add_details(
            "The exporter has not seen when MIGRATE failed, so the failure can be from an earlier migration.",
        );
    }
    finding.with_optional_evidence("migrate_failed_at", failure.is_dated.then(|| context.time(failure.at)))
}
