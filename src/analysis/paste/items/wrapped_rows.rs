//! Joins the rows of a node table that a terminal has wrapped at its last column, even in the middle of a word.

use std::borrow::Cow;
use std::ops::ControlFlow;

use itertools::Itertools;

use super::origins::is_heading;
use super::{Item, find_id, scan_lines};
use crate::parse::parse_node_row;
use crate::paste::words::split_words;

/// How much of a text decides its width: more than a table of 2000 nodes. It is read three times, before any limit applies.
const SAMPLE_BYTES: usize = 512 << 10;

/// The width at which the rows of a text are wrapped. A width counts only if the joined text has more rows or slots: a line that a mail
/// program has wrapped between two words can have the full width, too.
pub(super) fn find_width(text: &str) -> Option<usize> {
    let text = take_sample(text);
    let rows = text.lines().filter(|line| begins_with_row(line));
    let longest = rows.map(|line| line.chars().count()).max()?;
    // A space in the last column is often lost. Of equal results, the last one counts.
    let widths = [Some(longest + 1), Some(longest), None];
    widths.into_iter().max_by_key(|width| count_rows_and_slots(text, *width))?
}

/// The beginning of the first node table and what follows it, in whole lines.
fn take_sample(text: &str) -> &str {
    let before: usize =
        text.split_inclusive('\n').take_while(|line| !begins_with_row(line.trim_end())).map(str::len).sum();
    let rest = text.get(before..).unwrap_or_default();
    let end = rest.bytes().enumerate().skip(SAMPLE_BYTES).find(|(_, byte)| *byte == b'\n');
    end.and_then(|(end, _)| rest.get(..end)).unwrap_or(rest)
}

/// The lines of a text with their numbers. A row that is wrapped at `width` is one line.
pub(super) fn join_lines(text: &str, width: Option<usize>) -> impl Iterator<Item = (usize, Cow<'_, str>)> {
    let mut lines = (1..).zip(text.lines()).peekable();
    std::iter::from_fn(move || {
        let (number, first) = lines.next()?;
        let mut joined = Cow::Borrowed(first);
        let Some(width) = width.filter(|_| begins_with_row(first)) else { return Some((number, joined)) };
        // Indentation and quotation marks stand before each line of the row.
        let margin = first.strip_suffix(first.trim_start_matches(['>', ' '])).unwrap_or_default();
        let mut length = first.chars().count();
        while (length == width || length + 1 == width)
            && let Some((_, line)) = lines.next_if(|(_, line)| is_rest_of_row(line))
        {
            joined.to_mut().push_str(if length < width { " " } else { "" });
            joined.to_mut().push_str(line.strip_prefix(margin).unwrap_or(line));
            length = line.chars().count();
        }
        Some((number, joined))
    })
}

fn begins_with_row(line: &str) -> bool {
    line.len() > 40
        && split_words(line)
            .next_tuple()
            .is_some_and(|(id, address)| find_id(id).is_some() && address.contains(':'))
}

/// A row of exactly the full width can be the last one, with a prompt or a heading behind it.
fn is_rest_of_row(line: &str) -> bool {
    let words = split_words(line).take(1).collect_vec();
    let is_prompt = words.first().is_some_and(|word| word.ends_with(['>', '$', '#']));
    !words.is_empty() && !is_prompt && !is_heading(&words) && words[0] != "vars" && !begins_with_row(line)
}

fn count_rows_and_slots(text: &str, width: Option<usize>) -> (usize, u64) {
    let (mut rows, mut slots) = (0, 0);
    scan_lines(join_lines(text, width).filter(|(_, line)| !line.is_empty()), |_, item| {
        if let Item::Row(row) = item {
            rows += 1;
            slots += parse_node_row(&row).map_or(0, |row| u64::from(row.slots.len()));
        }
        ControlFlow::Continue(())
    });
    (rows, slots)
}
