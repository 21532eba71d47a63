//! Finds out why `MIGRATE` has failed, from what source and target have counted in the same time.
//!
//! | cause | what grows on the source | what grows on the target |
//! |---|---|---|
//! | `MIGRATE` timed out. | `IOERR` | `calls` of `select` or `restore-asking` |
//! | `MIGRATE` could not connect. | `IOERR` | nothing |
//! | The key exists on the target. | `failed_calls` of `migrate` | `failed_calls` of `restore-asking`, and `BUSYKEY` |
//! | The target is full, does not import the slot, or refuses writes. | `failed_calls` of `migrate` | `rejected_calls` of `restore-asking`, and `OOM`, `MOVED` or another error |
//! | The login fails. | `failed_calls` of `migrate` | `NOAUTH`, or `failed_calls` of `auth` |
//! | Nobody drives the migration. | nothing | nothing |

use serde::{Deserialize, Serialize};

use super::calls::{NodeCalls, Refusal, SourceError, SourceFailure};
use rce_cluster::model::error_codes::{NOAUTH, NOPERM, REPORTED_ELSEWHERE};
use rce_cluster::model::time::MonotonicTime;

/// Why `MIGRATE` has failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MigrateError {
    TimedOut,
    NotConnected,
    /// `MIGRATE` has timed out or could not connect, and the counters do not show which.
    NoReply,
    KeyExists,
    TargetFull,
    NotImporting,
    LoginFailed,
    DeniedOnSource,
    DeniedOnTarget,
    /// The target refuses all writes with this error code.
    WritesRefused(String),
    /// The target cannot read the serialised value.
    UnreadableValue,
    MissingDatabase,
    /// An error that the counters of the target do not show.
    Unexplained,
}

/// Finds the cause of a failed `MIGRATE` that was seen in the poll `at`. `is_importing` is whether the target shows the slots as importing.
pub(super) fn find_cause(
    failure: &SourceFailure,
    at: MonotonicTime,
    target: &NodeCalls,
    is_importing: bool,
) -> MigrateError {
    match failure.error {
        SourceError::Denied => MigrateError::DeniedOnSource,
        SourceError::NoConnection => MigrateError::NotConnected,
        SourceError::NoReply => explain_missing_reply(failure, at, target),
        SourceError::Refused => explain_refusal(failure, target, is_importing),
    }
}

fn explain_missing_reply(failure: &SourceFailure, at: MonotonicTime, target: &NodeCalls) -> MigrateError {
    let is_reached =
        target.reached_at.is_some_and(|reached| failure.after.is_none_or(|after| reached > after));
    // Commands on the target prove that the failed call arrived, unless the counts go back to the start of the process and include
    // successful calls, which may have sent these commands.
    let is_proof = failure.after.is_some() || !failure.has_successes;
    if is_reached && is_proof {
        MigrateError::TimedOut
    } else if !is_reached && target.has_failure_counts && target.read_at.is_some_and(|read| read >= at) {
        MigrateError::NotConnected
    } else {
        MigrateError::NoReply
    }
}

fn explain_refusal(failure: &SourceFailure, target: &NodeCalls, is_importing: bool) -> MigrateError {
    // The target may be read a moment after the source, and so show the error one reading earlier. That reading counts, too.
    let is_recent =
        |at: Option<MonotonicTime>| at.is_some_and(|at| failure.after.is_none_or(|after| at >= after));
    let lacks_login = is_recent(target.missing_login_at);
    let refusal = target.refusal.as_ref().filter(|refusal| is_recent(Some(refusal.at)));

    match refusal {
        Some(refusal) => explain_refused_keys(refusal, lacks_login, is_importing),
        // No refused key is counted here, because the target closes a connection without a login at a value of more than 16 kB.
        None if lacks_login => MigrateError::LoginFailed,
        None if !is_importing => MigrateError::NotImporting,
        None if is_recent(target.missing_database_at) => MigrateError::MissingDatabase,
        None if is_recent(target.failed_login_at) => MigrateError::LoginFailed,
        None => MigrateError::Unexplained,
    }
}

/// Finds why the target has refused keys, from its error codes. The codes also include errors of applications, so a code that affects all
/// writes, such as `OOM`, is preferred to one that may concern another client, such as `NOPERM`.
fn explain_refused_keys(refusal: &Refusal, lacks_login: bool, is_importing: bool) -> MigrateError {
    let has = |code: &str| refusal.codes.contains(&code);
    let state = REPORTED_ELSEWHERE.into_iter().find(|code| has(code));
    match state {
        _ if refusal.has_run && has("BUSYKEY") => MigrateError::KeyExists,
        _ if refusal.has_run && has("ERR") => MigrateError::UnreadableValue,
        _ if lacks_login && has(NOAUTH) => MigrateError::LoginFailed,
        _ if has("OOM") => MigrateError::TargetFull,
        Some(code) => MigrateError::WritesRefused(code.to_owned()),
        None if !is_importing => MigrateError::NotImporting,
        None if has(NOPERM) => MigrateError::DeniedOnTarget,
        None if has(NOAUTH) => MigrateError::LoginFailed,
        None if has("MOVED") => MigrateError::NotImporting,
        None => MigrateError::Unexplained,
    }
}
