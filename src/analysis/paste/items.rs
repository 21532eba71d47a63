//! Recognises what the lines of a pasted text are: rows of a node table, fields of INFO, prompts and headings.
//!
//! Rows are found by their words and not by line ends, because web pages join lines and mail programs wrap them.

mod fields;
mod origins;
mod statements;
mod wrapped_rows;

use std::borrow::Cow;
use std::ops::ControlFlow;

use super::words::{clean_line, split_words};
pub(super) use origins::{Origin, build_name};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::slots::SLOT_COUNT;
use rce_cluster::parse;
pub(super) use statements::Statement;
use wrapped_rows::SlotOwners;

/// The port that is shown for a node whose port is not in the text.
pub(super) const DEFAULT_PORT: u16 = 6379;

/// The number of columns of a row before its slots.
pub(super) const COLUMNS: usize = 8;

/// Maximum number of words of a row: a node can own each slot, and migrate it.
const MAX_ROW_WORDS: usize = COLUMNS + 2 * SLOT_COUNT as usize;

/// Maximum number of words that are examined at once. A longer line is read as several lines, which limits the memory.
const MAX_LINE_WORDS: usize = 1 << 16;

const FLAGS: [&str; 10] =
    ["myself", "master", "slave", "replica", "fail", "fail?", "handshake", "noaddr", "noflags", "nofailover"];

/// Words with which people mark that they have left something out, apart from dots.
const OMISSIONS: [&str; 4] = ["snip", "omitted", "truncated", "--more--"];

pub(super) enum Item {
    /// A row of a node table that the parser accepts, with one space between its columns.
    Row(String),
    /// Something that resembles a row.
    DamagedRow,
    /// The line `vars` that ends a `nodes.conf`.
    EndOfTable,
    /// A field of INFO or CLUSTER INFO, with its key and value.
    Field(String, String),
    /// A field that several words follow: a field with a remark, or a sentence that quotes a field.
    FieldInSentence(String, String),
    /// The heading of a section of INFO.
    Section(&'static str),
    /// Something that `redis-cli --cluster check` prints.
    Statement(Statement),
    /// A prompt or heading, which tells that another reply follows.
    Origin(Origin),
    /// A mark such as `...` for something that was left out.
    Omission,
    /// An empty line or a fence.
    Blank,
    Other,
}

/// Finds the items of a text, and passes each to `add` with the number of its line, until `add` ends the search.
pub(super) fn find_items(text: &str, add: impl FnMut(usize, Item) -> ControlFlow<()>) {
    let (width, owners) = wrapped_rows::find_width(text);
    scan_lines(wrapped_rows::join_lines(text, width), Some(owners), add);
}

fn scan_lines<'t>(
    lines: impl Iterator<Item = (usize, Cow<'t, str>)>,
    owners: Option<SlotOwners>,
    add: impl FnMut(usize, Item) -> ControlFlow<()>,
) {
    let mut scanner = Scanner { add, owners, is_ended: false, row: Vec::new(), row_line: 0 };
    for (number, line) in lines {
        for line in clean_line(&line).split('\n') {
            scanner.scan_line(number, line);
        }
        if scanner.is_ended {
            return;
        }
    }
    scanner.end_row();
}

struct Scanner<F> {
    add: F,
    /// The slots that each row of the text has. It is `None` in the first pass, which collects them. In that pass, a line that has only
    /// numbers never continues a row.
    owners: Option<SlotOwners>,
    /// Whether `add` wants no more items.
    is_ended: bool,
    /// The words of the row that is being read. It may go on in the next line.
    row: Vec<String>,
    row_line: usize,
}

impl<F: FnMut(usize, Item) -> ControlFlow<()>> Scanner<F> {
    fn add_item(&mut self, number: usize, item: Item) {
        self.is_ended = self.is_ended || (self.add)(number, item).is_break();
    }

    fn scan_line(&mut self, number: usize, line: &str) {
        let mut words = split_words(line).peekable();
        while !self.is_ended {
            self.scan_words(number, &Vec::from_iter(words.by_ref().take(MAX_LINE_WORDS)));
            if words.peek().is_none() {
                return;
            }
        }
    }

    fn scan_words(&mut self, number: usize, words: &[&str]) {
        let starts: Vec<usize> = (0..words.len()).filter(|at| is_start_of_row(words, *at)).collect();
        let before = &words[..starts.first().copied().unwrap_or(words.len())];
        let is_line_number = !starts.is_empty() && matches!(before, [word] if word.parse::<u32>().is_ok());

        if !is_line_number && self.is_continued_by(before) {
            self.extend_row(number, before);
        } else {
            self.end_row();
            let has_rows = !starts.is_empty();
            for item in classify(before) {
                // Whatever stands before a row is a prefix, such as the time in a log.
                if !has_rows || !matches!(item, Item::Blank | Item::Other | Item::DamagedRow) {
                    self.add_item(number, item);
                }
            }
        }

        for (index, start) in starts.iter().enumerate() {
            self.end_row();
            self.row.extend(find_id(words[*start]).map(str::to_owned));
            self.row_line = number;
            self.extend_row(number, &words[start + 1..starts.get(index + 1).copied().unwrap_or(words.len())]);
        }
    }

    /// Whether these words at the beginning of a line are the rest of a row that was wrapped.
    fn is_continued_by(&self, words: &[&str]) -> bool {
        if self.row.is_empty() {
            return false;
        }
        let Some(first) = words.first() else { return false };

        if self.row.len() >= COLUMNS {
            return words.iter().all(|word| is_slots(word))
                && !words.iter().all(|word| self.is_stray_number(word));
        }
        has_flag(first) || is_link_state(first) || first.chars().all(|c| c.is_ascii_hexdigit() || c == '-')
    }

    /// Whether a word is a number that cannot be a slot of the row, such as the reply to another command.
    fn is_stray_number(&self, word: &str) -> bool {
        let Ok(number) = word.parse() else { return false };
        self.owners.as_ref().is_none_or(|owners| owners.has_other_owner(number, &self.row[0]))
    }

    /// Adds words to the row. What follows its slots is a remark, or the next item of a text without line ends.
    fn extend_row(&mut self, number: usize, words: &[&str]) {
        let columns = COLUMNS.saturating_sub(self.row.len()).min(words.len());
        let slots = words[columns..].iter().take_while(|word| is_slots(word)).count();
        let (own, rest) = words.split_at(columns + slots);
        self.row.extend(own.iter().take(MAX_ROW_WORDS + 1 - self.row.len()).map(|word| (*word).to_owned()));

        let Some(next) = rest.first() else { return };
        self.end_row();
        for item in classify(rest) {
            match item {
                Item::Other if next.starts_with(|c: char| c.is_ascii_digit()) => {
                    self.add_item(number, Item::Omission);
                }
                Item::Other => {}
                item => self.add_item(number, item),
            }
        }
    }

    fn end_row(&mut self) {
        let mut words = std::mem::take(&mut self.row);
        if words.is_empty() {
            return;
        }
        if let Some(address) = words.get_mut(1) {
            *address = add_port(address);
        }

        let row = words.join(" ");
        let is_valid = words.len() <= MAX_ROW_WORDS
            && words.get(COLUMNS - 1).is_some_and(|word| is_link_state(word))
            && words[2].split(',').all(|flag| FLAGS.contains(&flag) || !flag.contains("fail"))
            && parse::parse_node_row(&row).is_some();
        self.add_item(self.row_line, if is_valid { Item::Row(row) } else { Item::DamagedRow });
    }
}

/// The items in words that belong to no row.
fn classify(words: &[&str]) -> Vec<Item> {
    if words.is_empty() {
        return vec![Item::Blank];
    }
    if words.windows(2).any(|pair| pair[0].ends_with("vars") && pair[1] == "currentEpoch") {
        return vec![Item::EndOfTable];
    }

    let statements = statements::find_statements(words);
    // Statements take precedence over fields, because an address such as `my_host:6379` looks like a field. But a line with many fields is
    // INFO without line ends, even if a connection error of redis-cli stands between them.
    let has_only_errors = statements.iter().all(|it| matches!(it, Statement::Unreachable(_)));
    if let Some(items) = fields::find_fields(words)
        && (statements.is_empty() || (has_only_errors && items.len() > 2))
    {
        return items;
    }
    if !statements.is_empty() {
        return statements.into_iter().map(Item::Statement).collect();
    }

    let is_cut_id = words[0].len() >= 8
        && words[0].chars().all(|c| c.is_ascii_hexdigit())
        && words[0].parse::<u64>().is_err();
    let is_end_of_row = words.windows(2).any(|pair| pair[0].parse::<u64>().is_ok() && is_link_state(pair[1]));
    vec![match origins::find_origin(words) {
        _ if is_cut_id || is_end_of_row => Item::DamagedRow,
        _ if words.len() <= 6 && words.iter().any(|word| is_omission(word)) => Item::Omission,
        Some(origin) => Item::Origin(origin),
        None => Item::Other,
    }]
}

/// Whether a row of a node table begins at the word `at`, with a node id and an address. The same two words after `M:` or `S:` belong to
/// `redis-cli --cluster check`, and begin no row.
fn is_start_of_row(words: &[&str], at: usize) -> bool {
    let is_of_cluster_check = at > 0 && statements::is_role_mark(words[at - 1]);
    let has_columns = match words[at + 1..] {
        [] => false,
        [address] => address.contains(':'),
        [_, flags, ..] => has_flag(flags),
    };
    has_columns && find_id(words[at]).is_some() && !is_of_cluster_check
}

/// Returns the address column with the port that clients use. A masked address without a port gets the default port. In a `nodes.conf`,
/// port 0 is replaced by the value of `tls-port`.
fn add_port(column: &str) -> String {
    let (endpoint, rest) = column.split_at(column.find('@').unwrap_or(column.len()));
    let tls_port = rest.split(',').find_map(|part| part.strip_prefix("tls-port="));
    match (endpoint.strip_suffix(":0"), tls_port) {
        (Some(host), Some(port)) => format!("{host}:{port}{rest}"),
        _ if !endpoint.contains(':') => format!("{endpoint}:{DEFAULT_PORT}{rest}"),
        _ => column.to_owned(),
    }
}

/// The node id at the end of a word. `grep` prints the name of the file before it.
fn find_id(word: &str) -> Option<&str> {
    let (prefix, id) = word.split_at_checked(word.len().checked_sub(40)?)?;
    NodeId::parse(id.as_bytes())?;
    (!prefix.ends_with(|c: char| c.is_ascii_alphanumeric())).then_some(id)
}

fn has_flag(word: &str) -> bool {
    word.split(',').any(|flag| FLAGS.contains(&flag))
}

fn is_link_state(word: &str) -> bool {
    matches!(word, "connected" | "disconnected")
}

/// Whether a word is a slot, a range of slots or an open slot.
fn is_slots(word: &str) -> bool {
    let is_open = word.starts_with('[') && word.ends_with(']') && word.contains(['>', '<']);
    is_open || parse::is_slot_range(word)
}

fn is_omission(word: &str) -> bool {
    let word = word.trim_matches(['[', ']', '(', ')', '<', '>']).to_lowercase();
    OMISSIONS.contains(&&*word)
        || (!word.is_empty() && word != "." && word.chars().all(|c| c == '.' || c == '…'))
}
