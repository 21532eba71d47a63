//! Lines for a terminal that contain text from outside.

use std::fmt::{Result, Write};

use rce_cluster::model::control_characters::replace_control_characters;

/// Writes one line with text from outside, which can neither control a terminal nor begin a line of its own.
pub(super) fn write_line(out: &mut String, line: &str) -> Result {
    writeln!(out, "{}", replace_control_characters(line))
}

/// Writes a heading and indented lines; nothing if there are no lines.
pub(super) fn write_list(out: &mut String, heading: &str, lines: impl Iterator<Item = String>) -> Result {
    let lines: Vec<_> = lines.map(|line| replace_control_characters(&line).into_owned()).collect();
    if lines.is_empty() { Ok(()) } else { writeln!(out, "\n{heading}:\n  {}", lines.join("\n  ")) }
}

/// Writes `a`, `a and b`, or `a, b, and c`. Returns `None` for an empty list.
pub(super) fn join_with_and(parts: &[String]) -> Option<String> {
    match parts {
        [] => None,
        [only] => Some(only.clone()),
        [first, second] => Some(format!("{first} and {second}")),
        [others @ .., last] => Some(format!("{}, and {last}", others.join(", "))),
    }
}
