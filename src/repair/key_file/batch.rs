//! Batches of keys, their `RESTORE` commands, and the texts of the other commands of a key file.

use std::borrow::Cow;
use std::io::Write;

use crate::pipeline::pack_command;
use rce_cluster::model::formats::format_keys;
use rce_operations::huge_keys::KeySize;

/// The text of the first command of a file, before the version of its format.
pub(super) const FILE_HEAD: &str = "redis-cluster-exporter keys ";

/// The beginning of the text of the last command of a file.
pub(super) const FILE_END: &str = "end keys=";

/// The beginning of the text of the command that lists the memory of the keys after it, as in `memory=56,0,1200`. A key that was not
/// measured has a 0.
pub(super) const MEMORY_LIST: &str = "memory=";

/// The version of the format.
pub(super) const FILE_VERSION: &str = "2";

/// The versions that a reader accepts. Version 1 has no lists of memory.
pub(super) const READ_VERSIONS: [&str; 2] = ["1", FILE_VERSION];

/// A value of at least this many bytes is written directly from its key, and not copied into the buffer of the commands.
const LARGE_VALUE: usize = 64 << 10;

pub(crate) struct SavedKey {
    pub(crate) name: Vec<u8>,
    /// Milliseconds since the Unix epoch; 0 if the key does not expire.
    pub(crate) expires_at: u64,
    /// The reply to DUMP.
    pub(crate) value: Vec<u8>,
    /// The bytes of memory that the key took on its server; `None` if it was not measured.
    pub(crate) memory: Option<u64>,
}

impl SavedKey {
    /// The size of the key's name and value, in bytes.
    pub(crate) fn count_bytes(&self) -> u64 {
        (self.name.len() + self.value.len()) as u64
    }

    pub(crate) fn classify(&self) -> KeySize {
        KeySize::from_dump(&self.value, self.memory)
    }
}

/// A key that blocks the server which reads or writes it.
pub(crate) struct HugeKey {
    pub(crate) name: Vec<u8>,
    pub(crate) size: KeySize,
}

/// Keys of one database that move together.
#[derive(Default)]
pub(crate) struct Batch {
    pub(crate) database: u32,
    pub(crate) keys: Vec<SavedKey>,
    /// The source code of function libraries.
    pub(crate) libraries: Vec<Vec<u8>>,
}

impl Batch {
    /// The size of names and values.
    pub(crate) fn count_bytes(&self) -> u64 {
        self.keys.iter().map(SavedKey::count_bytes).sum()
    }
}

/// The text of the last command of a file. The checksum is the CRC-32 of all bytes before that command.
pub(super) fn format_file_end(keys: u64, checksum: u32) -> String {
    format!("{FILE_END}{keys} crc32={checksum:08x}")
}

/// Packs a `RESTORE` command for each key. `ASKING` precedes it if the flag next to the key is set. The returned parts must be written
/// in their order.
pub(crate) fn pack_restores<'a>(keys: impl Iterator<Item = (&'a SavedKey, bool)>) -> Vec<Cow<'a, [u8]>> {
    let mut parts = Vec::new();
    let mut bytes = Vec::new();
    for (key, needs_asking) in keys {
        if needs_asking {
            pack_command(&mut bytes, &["ASKING"]);
        }

        let digits = key.expires_at.checked_ilog10().unwrap_or(0) + 1;
        // Writing to memory cannot fail.
        write!(bytes, "*5\r\n$7\r\nRESTORE\r\n${}\r\n", key.name.len()).unwrap_or_default();
        bytes.extend_from_slice(&key.name);
        write!(bytes, "\r\n${digits}\r\n{}\r\n${}\r\n", key.expires_at, key.value.len()).unwrap_or_default();
        match key.value.len() {
            LARGE_VALUE.. => {
                parts.extend([Cow::Owned(std::mem::take(&mut bytes)), Cow::Borrowed(&key.value[..])]);
            }
            _ => bytes.extend_from_slice(&key.value),
        }
        bytes.extend_from_slice(b"\r\n$6\r\nABSTTL\r\n");
    }

    parts.push(Cow::Owned(bytes));
    parts
}

/// Formats the name of a key for a message: its first 80 bytes, escaped and in quotes.
pub(crate) fn quote_key(name: &[u8]) -> String {
    let (shown, rest) = name.split_at(name.len().min(80));
    format!("\"{}{}\"", shown.escape_ascii(), if rest.is_empty() { "" } else { "…" })
}

/// Returns a sentence, with a leading space, about the keys that were counted before a scan and were gone when it ran. It is empty if
/// the scan has found at least `announced` keys.
pub(crate) fn describe_vanished(announced: u64, found: u64) -> String {
    match announced.saturating_sub(found) {
        0 => String::new(),
        missing => {
            format!(" Before they were read, {} had expired, moved or been deleted.", format_keys(missing))
        }
    }
}
