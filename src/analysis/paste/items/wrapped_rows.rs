//! Joins the rows of a node table that a terminal has wrapped at its last column, even in the middle of a word.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::ControlFlow;

use itertools::Itertools;

use super::origins::is_heading;
use super::{Item, find_id, scan_lines};
use crate::paste::MAX_NODES;
use crate::paste::words::split_words;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::parse::parse_node_row;

/// Number of bytes from which the wrapping width of a text is determined: more than a table of 2000 nodes. The sample is limited because it
/// is scanned three times before any other limit applies.
const SAMPLE_BYTES: usize = 512 << 10;

/// A width must add more than this many duplicate slots to be preferred to no wrapping. Fewer may be stray numbers after a row, such as the
/// reply to another command.
const MAX_STRAY_NUMBERS: u64 = 8;

#[derive(Default)]
pub(super) struct SlotOwners {
    rows: usize,
    /// The number of slots in all rows. A slot that several rows have counts several times.
    sum: u64,
    all: SlotSet,
    by_node: BTreeMap<NodeId, SlotSet>,
}

impl SlotOwners {
    pub(super) fn has_other_owner(&self, slot: u16, id: &str) -> bool {
        let own = NodeId::parse(id.as_bytes()).and_then(|id| self.by_node.get(&id));
        self.all.contains(slot) && !own.is_some_and(|slots| slots.contains(slot))
    }
}

/// Finds the width at which the rows of a text are wrapped, if they are, and the slots of these rows. A width counts only if joining lines
/// at it yields more rows or slots, because a line that a mail program has wrapped between two words can have the full width, too.
pub(super) fn find_width(text: &str) -> (Option<usize>, SlotOwners) {
    let text = take_sample(text);
    let rows = text.lines().filter(|line| begins_with_row(line));
    let longest = rows.map(|line| line.chars().count()).max();
    // The width may be one more than the longest line, because a space in the last column is often lost. If widths give equal results, the
    // last in this list wins.
    let widths = [longest.map(|it| it + 1), longest, None].into_iter().dedup();
    let results = widths.map(|width| (width, find_owners(text, width)));
    results
        .max_by_key(|(width, it)| (it.rows, it.all.len(), it.sum + width.map_or(MAX_STRAY_NUMBERS, |_| 0)))
        .unwrap_or_default()
}

/// The beginning of the first node table and what follows it, in whole lines. If no line begins with a row, the sample starts at the
/// beginning of the text.
fn take_sample(text: &str) -> &str {
    let before: usize =
        text.split_inclusive('\n').take_while(|line| !begins_with_row(line.trim_end())).map(str::len).sum();
    let rest = text.get(before..).filter(|rest| !rest.is_empty()).unwrap_or(text);
    let end = rest.bytes().enumerate().skip(SAMPLE_BYTES).find(|(_, byte)| *byte == b'\n');
    end.and_then(|(end, _)| rest.get(..end)).unwrap_or(rest)
}

/// The lines of a text with their numbers. A row that is wrapped at `width` is one line.
pub(super) fn join_lines(text: &str, width: Option<usize>) -> impl Iterator<Item = (usize, Cow<'_, str>)> {
    let mut lines = (1..).zip(text.lines()).peekable();
    std::iter::from_fn(move || {
        let (number, first) = lines.next()?;
        let mut joined = Cow::Borrowed(first);
        let width = match width {
            Some(width) if begins_with_row(first) => width,
            _ => return Some((number, joined)),
        };

        // Indentation and quotation marks stand before each line of the row.
        let margin = first.strip_suffix(first.trim_start_matches(['>', ' '])).unwrap_or_default();
        let mut length = first.chars().count();
        while length == width || length + 1 == width {
            let Some((_, line)) = lines.next_if(|(_, line)| is_rest_of_row(line)) else { break };
            if length < width {
                joined.to_mut().push(' ');
            }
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

/// Whether a line can continue a row that fills the whole width. Such a row can also be the last one, with a prompt or a heading
/// after it.
fn is_rest_of_row(line: &str) -> bool {
    let words = split_words(line).take(1).collect_vec();
    let is_prompt = words.first().is_some_and(|word| word.ends_with(['>', '$', '#']));
    !words.is_empty() && !is_prompt && !is_heading(&words) && words[0] != "vars" && !begins_with_row(line)
}

fn find_owners(text: &str, width: Option<usize>) -> SlotOwners {
    let mut owners = SlotOwners::default();
    scan_lines(join_lines(text, width).filter(|(_, line)| !line.is_empty()), None, |_, item| {
        if let Item::Row(row) = item
            && let Some(row) = parse_node_row(&row)
        {
            owners.rows += 1;
            owners.sum += u64::from(row.slots.len());
            owners.all.insert_all(&row.slots);
            owners.by_node.entry(row.id).or_default().insert_all(&row.slots);
        }
        if owners.by_node.len() > MAX_NODES { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    owners
}
