//! Collects a bulk string while it arrives, and drops the lines of INFO about error codes that are not the server's own.

use std::sync::LazyLock;

use memchr::memmem::Finder;

use crate::model::error_codes::is_server_error_code;

/// Bytes that are reserved for a text before they have arrived.
const MAX_RESERVED: usize = 64 << 10;

/// Finds the lines with counts of errors.
static ERROR_LINE: LazyLock<Finder<'_>> = LazyLock::new(|| Finder::new("errorstat_"));

/// A bulk string that has not been received completely yet.
///
/// INFO has a line for each error code, which is the first word of an error. Scripts can return any word as a code, and servers up to
/// 7.2 can then send millions of these lines. So the lines of such codes are added up as they arrive, into one line with the code
/// `other`.
pub(super) struct BulkText {
    text: Vec<u8>,
    missing: usize,
    /// Where the last line begins in `text`. `None` if the text cannot be INFO, in which case no line is dropped.
    line_start: Option<usize>,
    /// Sum of the dropped counts.
    other_errors: u64,
}

impl BulkText {
    /// Begins a text of `length` bytes. Lines are dropped only if `is_whole_reply`, because an element of an array cannot be INFO.
    pub(super) fn new(length: usize, is_whole_reply: bool) -> Self {
        Self {
            text: Vec::with_capacity(length.min(MAX_RESERVED)),
            missing: length,
            line_start: is_whole_reply.then_some(0),
            other_errors: 0,
        }
    }

    pub(super) fn missing(&self) -> usize {
        self.missing
    }

    pub(super) fn memory(&self) -> usize {
        self.text.len()
    }

    /// Consumes the bytes that belong to this text from the beginning of `input`.
    pub(super) fn take_from(&mut self, input: &mut &[u8]) {
        let (mut part, rest) = input.split_at(self.missing.min(input.len()));
        *input = rest;
        self.missing -= part.len();

        // Most lines come before the first error code, and are copied at once.
        if self.line_start == Some(self.text.len()) {
            let before = &part[..ERROR_LINE.find(part).unwrap_or(part.len())];
            let (lines, more) = part.split_at(memchr::memrchr(b'\n', before).map_or(0, |end| end + 1));
            self.text.extend_from_slice(lines);
            self.line_start = Some(self.text.len());
            part = more;
        }

        while let Some(start) = self.line_start
            && let Some(end) = memchr::memchr(b'\n', part)
        {
            let (line, more) = part.split_at(end + 1);
            self.text.extend_from_slice(line);
            part = more;
            if let Some(count) = parse_other_error(&self.text[start..]) {
                self.other_errors = self.other_errors.saturating_add(count);
                self.text.truncate(start);
            }
            self.line_start = Some(self.text.len());
        }
        self.text.extend_from_slice(part);
    }

    /// Returns the complete text, with the line `errorstat_other` if counts were dropped.
    pub(super) fn finish(mut self) -> Vec<u8> {
        if self.other_errors > 0 {
            self.text.extend(format!("errorstat_other:count={}\r\n", self.other_errors).bytes());
        }
        self.text
    }
}

/// The count in a line `errorstat_CODE:count=1` whose code is none of the server's own.
fn parse_other_error(line: &[u8]) -> Option<u64> {
    // With this code, a server shows that it has stopped counting errors by code.
    const DISABLED: &str = "ERRORSTATS_DISABLED";
    let line = String::from_utf8_lossy(line.strip_prefix(b"errorstat_")?);
    let (code, count) = line.trim_end().rsplit_once(":count=")?;
    if code == DISABLED || is_server_error_code(code) { None } else { count.parse().ok() }
}
