//! Lets the journal of systemd know the level of each message, so that `journalctl -p` finds errors.

#![allow(clippy::disallowed_methods, reason = "systemd names its stream in the environment")]

use std::fs::File;
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt;

use tracing::Level;

/// Whether standard error goes to the journal. `JOURNAL_STREAM` must name this very stream, because a process with another standard error
/// can inherit the variable.
pub(super) fn is_standard_error() -> bool {
    let metadata = io::stderr().as_fd().try_clone_to_owned().and_then(|stream| File::from(stream).metadata());
    let stream = metadata.map(|file| format!("{}:{}", file.dev(), file.ino()));
    stream.is_ok_and(|stream| std::env::var("JOURNAL_STREAM") == Ok(stream))
}

/// Returns the line prefix from which the journal reads the syslog priority of a message, such as `<3>` for an error.
pub(super) fn write_priority(level: Level) -> &'static str {
    match level {
        Level::ERROR => "<3>",
        Level::WARN => "<4>",
        Level::INFO => "<6>",
        _ => "<7>",
    }
}
