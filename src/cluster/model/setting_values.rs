//! Writes the values of a server's settings for people. Servers report sizes as plain numbers of bytes.

use std::collections::BTreeSet;

use itertools::Itertools;

use super::check_limits::risky_settings::OUTPUT_BUFFER_LIMIT;
use super::formats::format_bytes;

/// The settings whose value is a number of bytes.
const SIZES: [&str; 8] = [
    "active-defrag-ignore-bytes",
    "client-query-buffer-limit",
    "cluster-link-sendbuf-limit",
    "maxmemory",
    "maxmemory-clients",
    "proto-max-bulk-len",
    "repl-backlog-size",
    "replica-full-sync-buffer-limit",
];

/// Formats one of `all` the values of a setting that a sentence compares. Sizes get a unit, and are rounded unless two values would then
/// look equal.
pub fn format_setting_value(setting: &str, value: &str, all: &[&str]) -> String {
    let rounded = BTreeSet::from_iter(all.iter().map(|value| add_units(setting, value, format_bytes)));
    let can_round = rounded.len() == all.len();
    add_units(setting, value, if can_round { format_bytes } else { |bytes| format!("{bytes} B") })
}

fn add_units(setting: &str, value: &str, format_size: fn(u64) -> String) -> String {
    let mut words = value.split(' ').enumerate().map(|(position, word)| match word.parse() {
        Ok(bytes @ 1..) if is_size(setting, position) => format_size(bytes),
        _ => word.to_owned(),
    });
    words.join(" ")
}

/// Whether the word at this position of a setting's value is a number of bytes.
fn is_size(setting: &str, position: usize) -> bool {
    if setting == OUTPUT_BUFFER_LIMIT {
        // Each class of clients has four words: its name, two sizes and a time.
        return matches!(position % 4, 1 | 2);
    }
    SIZES.contains(&setting)
}
