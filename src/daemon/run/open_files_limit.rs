//! Raises the limit of open files: each node needs one file descriptor, and so does each HTTP client. Shells and service
//! managers start programs with a soft limit of 1024, because older ones that use `select` cannot handle more.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Raises the soft limit to the hard limit. The metric `process_max_fds` shows the limit in use.
pub fn raise_limit() {
    let limit = getrlimit(Resource::Nofile);
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit }) {
        tracing::debug!(%error, "cannot raise the limit for open files");
    }
}
