//! Causes faults for tests of the built program, on request by environment variables. Exists in debug builds only.
//!
//! | variable | effect |
//! |---|---|
//! | `RCE_PANIC_FILE` | the poll loops of the clusters listed in this file panic; with a line `NAME in pings`, the task of the PINGs does |
//! | `RCE_RESOLV_CONF`, `RCE_DNS_PORT` | replace `/etc/resolv.conf` and the DNS port, for tests with their own DNS server |

#![allow(clippy::disallowed_methods, reason = "part of the shell: tests set environment variables")]

use std::path::PathBuf;

/// Panics if the file `RCE_PANIC_FILE` has a line with the name of the cluster. A line `NAME with history` applies only if
/// there is a history.
pub(crate) fn panic_on_request(cluster: &str, has_history: bool) {
    panic_if_listed(cluster, "");
    if has_history {
        panic_if_listed(cluster, " with history");
    }
}

/// Panics if the file `RCE_PANIC_FILE` has a line with the name of the cluster and this condition.
pub fn panic_if_listed(cluster: &str, condition: &str) {
    let Some(file) = std::env::var_os("RCE_PANIC_FILE") else { return };
    let text = std::fs::read_to_string(file).unwrap_or_default();
    let is_listed = text.lines().any(|line| line.strip_suffix(condition) == Some(cluster));
    assert!(!is_listed, "a test wants the poll loop of {cluster} to panic");
}

/// The `resolv.conf` and the DNS port to use instead of the system's. `None` unless both variables are set.
pub(crate) fn dns_settings() -> Option<(PathBuf, u16)> {
    let port = std::env::var("RCE_DNS_PORT").ok()?.parse().ok()?;
    Some((std::env::var_os("RCE_RESOLV_CONF")?.into(), port))
}
