//! The keys and headings of a reply to INFO, which many replies share.

use std::hash::{BuildHasher, Hasher};
use std::ops::Range;
use std::sync::OnceLock;

use foldhash::fast::RandomState;
use hashbrown::HashTable;
use itertools::Itertools;

use crate::model::word_search::{WORD, find_in_word};

/// Byte ranges of a line with a colon.
struct InfoLine {
    key: Range<usize>,
    value: Range<usize>,
}

/// Splits a text into its lines with a colon, without headings.
fn split_lines(text: &str) -> impl Iterator<Item = InfoLine> {
    let bytes = text.as_bytes();
    let mut next = 0;
    memchr::memchr_iter(b'\n', bytes).chain([bytes.len()]).filter_map(move |end| {
        let start = std::mem::replace(&mut next, end + 1);
        let line = bytes.get(start..end).unwrap_or_default();
        let line = line.strip_suffix(b"\r").unwrap_or(line);
        if line.starts_with(b"#") {
            return None;
        }

        let colon = memchr::memchr(b':', line)?;
        Some(InfoLine { key: start..start + colon, value: start + colon + 1..start + line.len() })
    })
}

/// What the replies to one command have in common: everything but the values. A server writes the same keys in the same
/// order in every poll, so a reply is compared with the known layout instead of being parsed again. Nodes of the same
/// version and role share a layout.
pub struct InfoLayout {
    /// The text without the values: one piece before each value and one after the last.
    pub(super) text: Box<str>,
    pub(super) keys: Box<[Key]>,
    /// The number of the first line with each key, by the hash of the key.
    lines: HashTable<u32>,
    hasher: RandomState,
    /// The first byte of each key, with the number of its line, sorted. The list is built at the first search by prefix, which most
    /// layouts never get.
    initials: OnceLock<Box<[(u8, u32)]>>,
    /// The names in the headings.
    pub(super) sections: Box<[Box<str>]>,
}

#[derive(Clone, Copy)]
pub(super) struct Key {
    /// Position in `InfoLayout::text` where the piece before this key's value starts. The piece has the end of the previous line, any
    /// headings, the key and the colon.
    piece: u32,
    key: u32,
    colon: u32,
}

impl InfoLayout {
    pub(super) fn parse(text: &str) -> (Self, Values) {
        let mut pieces = String::with_capacity(text.len());
        let mut keys = Vec::new();
        let mut values = Values::default();
        let mut copied = 0;

        for line in split_lines(text) {
            let piece = pieces.len();
            pieces.push_str(text.get(copied..line.value.start).unwrap_or_default());
            let colon = pieces.len() - 1;
            let key = colon - line.key.len();
            keys.push(Key { piece: piece as u32, key: key as u32, colon: colon as u32 });
            copied = line.value.end;
            values.push(text.get(line.value).unwrap_or_default());
        }

        pieces.push_str(text.get(copied..).unwrap_or_default());
        (Self::new(pieces.into_boxed_str(), keys.into_boxed_slice()), values)
    }

    fn new(text: Box<str>, keys: Box<[Key]>) -> Self {
        let sections = text.lines().filter_map(|line| line.strip_prefix("# ")).map(Box::from).collect();
        let lines = HashTable::new();
        let hasher = RandomState::default();
        let mut layout = Self { text, keys, lines, hasher, initials: OnceLock::new(), sections };
        let mut lines = HashTable::with_capacity(layout.keys.len());
        for line in 0..layout.keys.len() as u32 {
            let name = layout.name_at(line);
            let rehash = |other: &u32| layout.hash_key(layout.name_at(*other));
            lines.entry(rehash(&line), |other| layout.name_at(*other) == name, rehash).or_insert(line);
        }
        layout.lines = lines;
        layout
    }

    /// The number of the first line with this key.
    pub fn find_line(&self, name: &str) -> Option<usize> {
        let line =
            self.lines.find(self.hash_key(name.as_bytes()), |line| self.name_at(*line) == name.as_bytes())?;
        Some(*line as usize)
    }

    /// The numbers of the lines whose keys begin with this byte, ascending.
    pub(super) fn find_lines_by_initial(&self, initial: u8) -> impl Iterator<Item = usize> {
        let initials = self.initials.get_or_init(|| {
            let initials =
                (0..).zip(&self.keys).map(|(line, key)| (self.text.as_bytes()[key.key as usize], line));
            initials.sorted_unstable().collect()
        });
        let later = initials[initials.partition_point(|(other, _)| *other < initial)..].iter();
        later.take_while(move |(other, _)| *other == initial).map(|(_, line)| *line as usize)
    }

    fn hash_key(&self, key: &[u8]) -> u64 {
        let mut hasher = self.hasher.build_hasher();
        hasher.write(key);
        hasher.finish()
    }

    fn name_at(&self, line: u32) -> &[u8] {
        let key = self.keys[line as usize];
        &self.text.as_bytes()[key.key as usize..key.colon as usize]
    }

    /// Extracts the values from a text of this layout; `None` if the text has another layout.
    pub(super) fn extract_values(&self, text: &str) -> Option<Values> {
        let mut rest = text.as_bytes();
        let pieces = self.text.as_bytes();
        let mut values = Vec::with_capacity(text.len().checked_sub(self.text.len())? + WORD);
        let mut ends = Vec::with_capacity(self.keys.len());

        for key in &self.keys {
            rest = rest.strip_prefix(&pieces[key.piece as usize..=key.colon as usize])?;
            rest = &rest[copy_value(rest, &mut values)..];
            ends.push(values.len() as u32);
        }

        let tail = self.keys.last().map_or(0, |key| key.colon as usize + 1);
        if rest != &pieces[tail..] {
            return None;
        }
        Some(Values { text: String::from_utf8(values).ok()?, ends })
    }

    pub(super) fn key_name(&self, key: Key) -> &str {
        self.text.get(key.key as usize..key.colon as usize).unwrap_or_default()
    }
}

/// Appends `text` up to the end of its first line to `values`, and returns the number of bytes copied. Most values are a few bytes
/// long. So they are searched and copied eight bytes at a time, which is faster than calling memchr and then memcpy.
fn copy_value(text: &[u8], values: &mut Vec<u8>) -> usize {
    let start = values.len();
    let (words, rest) = text.as_chunks::<WORD>();

    let end = 'search: {
        for (index, word) in words.iter().enumerate() {
            values.extend_from_slice(word);
            if let Some(position) = find_in_word(*word, b'\n').next() {
                break 'search index * WORD + position;
            }
        }
        values.extend_from_slice(rest);
        words.len() * WORD + rest.iter().take_while(|byte| **byte != b'\n').count()
    };

    let length = end - usize::from(text[..end].ends_with(b"\r"));
    values.truncate(start + length);
    length
}

#[derive(Default)]
pub(super) struct Values {
    pub(super) text: String,
    pub(super) ends: Vec<u32>,
}

impl Values {
    pub(super) fn push(&mut self, value: &str) {
        self.text.push_str(value);
        self.ends.push(self.text.len() as u32);
    }
}

impl std::fmt::Debug for InfoLayout {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Layout({} lines)", self.keys.len())
    }
}
