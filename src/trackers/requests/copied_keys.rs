//! Removes the lookups of tools that copy keys, such as `repair save` and `repair restore`, from the requests.
//!
//! `DUMP` and `RESTORE` never count as requests. But such a tool also sends lookups such as `PTTL` and `EXISTS`, which applications use,
//! too. So one call of each lookup is subtracted for each copied key, and the remaining calls count as requests.

use super::reading::Growth;

/// The commands that copy a key, each with the lookups that a tool sends for that key.
const LOOKUPS: [(&str, &[&str]); 2] = [("dump", &["scan", "pttl", "pexpiretime"]), ("restore", &["exists"])];

/// Counts the copies of keys that the server has refused or redirected.
pub(super) fn count_rejected_copies(growth: &Growth<'_>) -> f64 {
    let commands = growth.commands.iter().flatten();
    let copies = commands.filter(|calls| LOOKUPS.iter().any(|(copy, _)| *copy == &**calls.name));
    copies.map(|calls| calls.rejected).sum()
}

pub(super) fn remove_lookups_of_copies(growth: &mut Growth<'_>) {
    let Some(commands) = &mut growth.commands else { return };
    for (copy, lookups) in LOOKUPS {
        let Some(keys) = commands.iter().find(|calls| &**calls.name == copy).map(|calls| calls.executed)
        else {
            continue;
        };
        for calls in commands.iter_mut().filter(|calls| lookups.contains(&&**calls.name)) {
            calls.executed -= keys.min(calls.executed - calls.failed).max(0.0);
        }
    }
}
