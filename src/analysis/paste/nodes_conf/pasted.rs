//! Finds the lines of a paste that show a `nodes.conf` as its server reads it.
//!
//! Only the line `vars` and the field `shard-id` tell such a file from a reply to CLUSTER NODES. A table is left out if somebody
//! has masked or shortened its rows, or if they are joined.

use std::collections::BTreeSet;

use itertools::Itertools;

use super::Line;
use super::row::ID_LENGTH;
use crate::paste::items::COLUMNS;
use crate::paste::words::{clean_line, split_words};

/// What people put in the place of text that they hide or leave out.
const MASKS: [&str; 4] = ["...", "…", "**", "xxx"];

/// The number of words of `vars currentEpoch 6 lastVoteEpoch 0`.
const VARS_WORDS: usize = 5;

#[derive(Default)]
pub(super) struct PastedTable {
    pub(super) lines: Vec<Line>,
    /// Whether the table is the whole text. Only then does it count as the whole file, and not as an excerpt.
    pub(super) is_whole_text: bool,
}

/// Returns the tables of a text that are from a `nodes.conf`.
pub(super) fn find_tables(content: &str) -> Vec<PastedTable> {
    let mut finder = TableFinder::default();
    let mut count = 0;
    for line in content.split_inclusive('\n') {
        count += 1;
        let text = split_words(&clean_line(line)).join(" ");
        finder.add(Line { number: count, text, is_unfinished: !line.ends_with('\n') });
    }
    finder.end_table();

    for table in &mut finder.tables {
        table.is_whole_text = table.lines.len() == count;
    }
    finder.tables
}

/// Whether a line begins with a node id and an address.
pub(super) fn is_row(line: &str) -> bool {
    let Some((id, address)) = line.split(' ').next_tuple() else { return false };
    is_node_id(id) && address.contains(':')
}

#[derive(Default)]
struct TableFinder {
    tables: Vec<PastedTable>,
    /// The lines of the table that is being read, and their node ids.
    lines: Vec<Line>,
    ids: BTreeSet<String>,
}

impl TableFinder {
    fn add(&mut self, line: Line) {
        if is_row(&line.text) {
            let id = first_word(&line).to_owned();
            // A repeated node id means that the table of another node begins.
            if self.ids.contains(&id) {
                self.end_table();
            }
            self.ids.insert(id);
            self.lines.push(line);
            return;
        }

        if first_word(&line) == "vars" || self.is_cut_end(&line) {
            self.lines.push(line);
        } else if !line.text.is_empty() {
            // This line may be the rest of a wrapped row, so the previous line is dropped as possibly incomplete.
            self.lines.pop();
        }
        self.end_table();
    }

    /// Whether the text is cut off in this line, within the node id of another row or within the word `vars`. It is false after a single
    /// row, because the line may then be the wrapped rest of that row.
    fn is_cut_end(&self, line: &Line) -> bool {
        let first = first_word(line);
        let is_beginning = is_hexadecimal(first) || "vars".starts_with(first);
        line.is_unfinished && !first.is_empty() && is_beginning && self.lines.len() > 1
    }

    fn end_table(&mut self) {
        let lines = std::mem::take(&mut self.lines);
        self.ids.clear();

        let has_rows = lines.first().is_some_and(|line| is_row(&line.text));
        if has_rows && lines.iter().any(is_only_in_file) && !lines.iter().any(is_altered) {
            self.tables.push(PastedTable { lines, is_whole_text: false });
        }
    }
}

fn first_word(line: &Line) -> &str {
    line.text.split(' ').next().unwrap_or_default()
}

fn is_node_id(word: &str) -> bool {
    word.len() == ID_LENGTH && is_hexadecimal(word)
}

fn is_hexadecimal(word: &str) -> bool {
    word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Whether a line can only come from a `nodes.conf`, and not from a reply to CLUSTER NODES.
fn is_only_in_file(line: &Line) -> bool {
    "vars".starts_with(first_word(line)) || line.text.contains(",shard-id=")
}

/// Whether a line is masked, or is joined with what followed it: another row, a prompt or a remark.
fn is_altered(line: &Line) -> bool {
    let text = line.text.to_lowercase();
    if MASKS.iter().any(|mask| text.contains(mask)) || text.contains('\n') {
        return true;
    }

    if first_word(line) == "vars" {
        let mut values = text.split(' ').skip(2).step_by(2);
        return text.split(' ').count() > VARS_WORDS || values.any(|value| value.parse::<u64>().is_err());
    }

    let mut slots = text.split(' ').skip(COLUMNS);
    slots.any(|word| is_node_id(word) || !word.starts_with(|c: char| c.is_ascii_digit() || c == '['))
}
