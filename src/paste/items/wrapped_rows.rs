//! Joins the rows of a node table that a terminal has wrapped at its last column, even in the middle of a word.

use std::borrow::Cow;

use super::origins::is_heading;
use super::{Item, find_id, scan_lines};
use crate::parse::parse_node_row;
use crate::paste::words::split_words;

/// The lines of a text with their numbers.
pub(super) type NumberedLines<'t> = Vec<(usize, Cow<'t, str>)>;

/// Splits a text into lines. Wrapped rows are joined only if the text then has more rows or slots: a line that a mail program has
/// wrapped between two words can have the full width, too.
pub(super) fn split_lines(text: &str) -> NumberedLines<'_> {
    let mut best: NumberedLines<'_> = (1..).zip(text.lines().map(Cow::Borrowed)).collect();
    let rows = text.lines().filter(|line| begins_with_row(line));
    let Some(longest) = rows.map(|line| line.chars().count()).max() else { return best };
    // A space in the last column is often lost.
    for width in [longest, longest + 1] {
        let joined = join_rows(text, width);
        if joined.len() < text.lines().count() && count_rows_and_slots(&joined) > count_rows_and_slots(&best)
        {
            best = joined;
        }
    }
    best
}

fn join_rows(text: &str, width: usize) -> NumberedLines<'_> {
    let mut lines: NumberedLines<'_> = Vec::new();
    // The indentation or quotation marks of the row that may go on in the next line.
    let mut open_margin = None;
    let mut previous_length = 0;
    for (number, line) in (1..).zip(text.lines()) {
        let is_row = begins_with_row(line);
        match (open_margin, lines.last_mut()) {
            (Some(margin), Some((_, row))) if !is_row && is_rest_of_row(line) => {
                row.to_mut().push_str(if previous_length < width { " " } else { "" });
                row.to_mut().push_str(line.strip_prefix(margin).unwrap_or(line));
            }
            _ => {
                lines.push((number, line.into()));
                open_margin = line.strip_suffix(line.trim_start_matches(['>', ' '])).filter(|_| is_row);
            }
        }
        previous_length = line.chars().count();
        open_margin = open_margin.filter(|_| previous_length == width || previous_length + 1 == width);
    }
    lines
}

fn begins_with_row(line: &str) -> bool {
    matches!(split_words(line)[..], [id, address, ..] if find_id(id).is_some() && address.contains(':'))
}

/// A row of exactly the full width can be the last one, with a prompt or a heading behind it.
fn is_rest_of_row(line: &str) -> bool {
    let words = split_words(line);
    let is_prompt = words.first().is_some_and(|word| word.ends_with(['>', '$', '#']));
    !words.is_empty() && !is_prompt && !is_heading(&words) && words[0] != "vars"
}

fn count_rows_and_slots(lines: &NumberedLines<'_>) -> (usize, u64) {
    let (mut rows, mut slots) = (0, 0);
    scan_lines(lines, |_, item| {
        if let Item::Row(text) = item {
            rows += 1;
            slots += parse_node_row(&text).map_or(0, |row| u64::from(row.slots.len()));
        }
    });
    (rows, slots)
}
