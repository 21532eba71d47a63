//! Plain text that reports and pages have in common.

use std::fmt::{Result, Write};

use crate::model::cluster_view::ClusterView;
use crate::model::control_characters::replace_control_characters;
use crate::model::slots::SLOT_COUNT;

/// Returns what `write` writes.
pub(super) fn write_to_string(write: impl FnOnce(&mut String) -> Result) -> String {
    let mut text = String::new();
    // Writing to a string does not fail.
    write(&mut text).unwrap_or_default();
    text
}

/// How many slots are covered, as in `10923 of 16384`; `None` if no node replies: the slots may then be served or not.
pub(super) fn format_covered_slots(view: &ClusterView) -> Option<String> {
    (view.count_reachable() > 0).then(|| format!("{} of {SLOT_COUNT}", view.coverage.covered.len()))
}

/// Writes one line with text from outside, which can neither control a terminal nor begin a line of its own.
pub(super) fn write_line(out: &mut String, line: &str) -> Result {
    writeln!(out, "{}", replace_control_characters(line))
}

/// Writes a heading and indented lines; nothing if there are no lines.
pub(super) fn write_list(out: &mut String, heading: &str, lines: impl Iterator<Item = String>) -> Result {
    let lines: Vec<_> = lines.map(|line| replace_control_characters(&line).into_owned()).collect();
    if lines.is_empty() { Ok(()) } else { writeln!(out, "\n{heading}:\n  {}", lines.join("\n  ")) }
}
