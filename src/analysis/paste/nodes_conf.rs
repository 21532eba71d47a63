//! Finds the faults of a `nodes.conf` with which a server does not start.
//!
//! A file is read byte by byte, as a server reads it. A paste may have been wrapped, masked or quoted, so `pasted` selects the
//! lines that still show the file.

mod faults;
mod pasted;
mod row;
mod words;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;
use std::sync::Arc;

use super::PastedText;
use super::parts::Lines;
use super::words::decode;
use faults::Fault;
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::text_encoding::convert_to_utf8;
use row::{Row, read_row};

/// What to do about a refused file.
pub const ADVICE: &str = "Keep a copy of the file, and correct the line while its node is stopped. \
    Do not delete the file: its node would start with a new id and without slots. \
    Do not use the file of another node: both would have the same id.";

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// A fault in a `nodes.conf` with which at least one server does not start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The line with the fault, or all lines if something is missing.
    pub lines: Lines,
    fault: Fault,
    /// Whether the text ends in the middle of that line.
    is_cut: bool,
    /// Whether the text is a paste of the file, and not the file itself.
    is_pasted: bool,
}

impl Refusal {
    /// The fault, in whole sentences.
    pub fn describe_fault(&self) -> String {
        let cut = match (self.is_cut, self.is_pasted) {
            (false, _) => "",
            (true, false) => "The file is cut in the middle of this line. ",
            (true, true) => "The file is cut in the middle of this line, unless only its paste is. ",
        };
        format!("{cut}{}", self.fault.describe())
    }

    /// The tested servers that do not start with this fault.
    pub fn list_servers(&self) -> Vec<&'static str> {
        self.fault.find_refusing().list_names()
    }

    /// Whether the fault is damage to the file. A field that only Valkey or a newer server writes is no damage.
    pub(super) fn is_damage(&self) -> bool {
        !matches!(self.fault, Fault::FieldOfValkey(_) | Fault::UnknownField)
    }
}

/// Writes the place, the fault and the servers.
impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} {}", self.lines, self.describe_fault(), self.fault.find_refusing().describe())
    }
}

/// A line of a file, without its line end.
struct Line {
    number: usize,
    text: String,
    /// Whether the text ends in this line, without a line end.
    is_unfinished: bool,
}

/// Whether a file has the name that servers give to their node table, such as `nodes.conf` or `nodes-6379.conf`.
pub fn is_named_nodes_conf(file: &Path) -> bool {
    has_conf_ending(file)
        && file.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"nodes"))
}

fn has_conf_ending(file: &Path) -> bool {
    file.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("conf"))
}

/// Returns the faults of a text that is a `nodes.conf`, or that contains some.
pub(super) fn find_refusals(text: &PastedText) -> Vec<Refusal> {
    let name: Arc<str> = replace_control_characters(&text.name).into();
    let content = decode(text.bytes.clone());
    if is_file_itself(Path::new(&text.name), &content) {
        return check_file(name, &text.bytes);
    }

    let mut refusals = Vec::new();
    for table in pasted::find_tables(&content) {
        let mut checker = Checker { name: Arc::clone(&name), is_pasted: true, ..Checker::default() };
        for line in &table.lines {
            checker.add_line(line);
        }
        if table.is_whole_text {
            checker.require_own_row(Fault::NoOwnRow, table.lines.len());
        }
        refusals.extend(checker.finish());
    }
    refusals
}

/// Whether a text is the `nodes.conf` of a server itself, and not a paste of it. The setting `cluster-config-file` can give the file any
/// name. So a text that begins with a row also counts if its name ends in `.conf`, or if it has zero bytes, which no paste has.
fn is_file_itself(file: &Path, content: &str) -> bool {
    if is_named_nodes_conf(file) {
        return true;
    }

    let may_be_file = has_conf_ending(file) || content.contains('\0');
    may_be_file && content.lines().next().is_some_and(pasted::is_row)
}

fn check_file(name: Arc<str>, bytes: &[u8]) -> Vec<Refusal> {
    // A server starts with an empty file, as a new node.
    if bytes.is_empty() {
        return Vec::new();
    }

    let mut checker = Checker { name, ..Checker::default() };
    if bytes.starts_with(BYTE_ORDER_MARK) {
        checker.add_fault(1, Fault::ByteOrderMark);
    } else if convert_to_utf8(bytes.to_vec()) != bytes {
        checker.add_fault(1, Fault::WideEncoding);
    }

    let mut count = 0;
    for line in String::from_utf8_lossy(bytes).split_inclusive('\n') {
        count += 1;
        let text = line.trim_end_matches('\n').to_owned();
        checker.add_line(&Line { number: count, text, is_unfinished: !line.ends_with('\n') });
    }

    let has_only_zeros = bytes.iter().all(|byte| *byte == 0);
    checker.require_own_row(if has_only_zeros { Fault::OnlyZeroBytes } else { Fault::NoOwnRow }, count);
    checker.finish()
}

#[derive(Default)]
struct Checker {
    name: Arc<str>,
    is_pasted: bool,
    /// The rows by node id, each with the number of its line.
    rows: BTreeMap<String, (usize, Row)>,
    /// The primaries that a replica has named before their own line. No server notices if such a line is repeated.
    named_early: BTreeSet<String>,
    has_own_row: bool,
    refusals: Vec<Refusal>,
}

impl Checker {
    fn add_line(&mut self, line: &Line) {
        // A server ignores the rest of a line from its first zero byte.
        let read = line.text.split('\0').next().unwrap_or_default();
        if read.is_empty() {
            return;
        }

        let has_zero_bytes = read.len() < line.text.len();
        for fault in self.find_faults(line.number, read) {
            let lacks_end = fault.may_be_missing_end();
            let fault =
                if lacks_end && has_zero_bytes { Fault::ZeroBytes(fault.find_refusing()) } else { fault };
            let is_cut = lacks_end && line.is_unfinished && !has_zero_bytes;
            self.add_refusal(line.number, line.number, fault, is_cut);
        }
    }

    fn find_faults(&mut self, number: usize, line: &str) -> Vec<Fault> {
        let words = match words::split_line(line) {
            Ok(words) => words,
            Err(fault) => return vec![fault],
        };
        let Some(first) = words.first() else { return vec![Fault::OnlySpaces] };
        if first.eq_ignore_ascii_case("vars") {
            let lacks_value = words.len() % 2 == 0;
            return Vec::from_iter(lacks_value.then_some(Fault::VariableWithoutValue));
        }

        let mut faults = Vec::new();
        let Some(row) = read_row(&words, &mut faults) else { return faults };
        if row.own_flags + usize::from(self.has_own_row) > 1 {
            faults.push(Fault::SecondOwnFlag);
        }
        self.has_own_row |= row.own_flags > 0;

        if let Some(primary) = &row.primary
            && !self.rows.contains_key(primary)
        {
            self.named_early.insert(primary.clone());
        }

        let replaced = self.rows.insert(first.clone(), (number, row));
        if let Some((earlier, _)) = replaced
            && !self.named_early.contains(first)
        {
            faults.push(Fault::RepeatedNode { earlier });
        }
        faults
    }

    /// Adds this fault for the lines from the first to `last`, unless one of them has the flag `myself`.
    fn require_own_row(&mut self, fault: Fault, last: usize) {
        if !self.has_own_row {
            self.add_refusal(1, last, fault, false);
        }
    }

    /// Compares the shard id of each replica with that of its primary, and returns all faults.
    fn finish(mut self) -> Vec<Refusal> {
        let rows = std::mem::take(&mut self.rows);
        for (number, row) in rows.values() {
            let Some((primary_line, primary)) = row.primary.as_ref().and_then(|id| rows.get(id)) else {
                continue;
            };
            if primary.shard_id.is_some() && primary.shard_id != row.shard_id {
                self.add_fault(*number, Fault::OtherShardId { primary_line: *primary_line });
            }
        }
        self.refusals
    }

    fn add_fault(&mut self, number: usize, fault: Fault) {
        self.add_refusal(number, number, fault, false);
    }

    /// Adds a fault, unless an earlier fault already stops all servers that this fault stops. One damage often causes several faults.
    fn add_refusal(&mut self, first: usize, last: usize, fault: Fault, is_cut: bool) {
        let lines = Lines { text: Arc::clone(&self.name), first, last };
        let new = Refusal { lines, fault, is_cut, is_pasted: self.is_pasted };

        let is_covered = self.refusals.iter().any(|earlier| {
            earlier.fault.find_refusing().includes(fault.find_refusing())
                && (earlier.is_damage() || !new.is_damage())
        });
        if !is_covered {
            self.refusals.push(new);
        }
    }
}
