//! Reads a file of `save`, and verifies it.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::mem::take;
use std::path::Path;

use super::batch::{
    Batch, FILE_END, FILE_HEAD, HugeKey, MEMORY_LIST, READ_VERSIONS, SavedKey, format_file_end,
};
use super::resp_reader::{ReadError, RespReader};
use crate::error::{RepairError, Result};
use crate::terminal::{Progress, Terminal};
use rce_cluster::model::info::parse_digits;
use rce_cluster::model::slots::{SlotSet, compute_slot};
use rce_operations::origin::Origin;
use rce_operations::reply_room::{BATCH_BYTES, BATCH_KEYS};

/// The bytes at the end of a file that certainly contain its last line.
const END_BYTES: u64 = 64;

/// No key has more memory. A higher number in a file is damage, and sums of such numbers would overflow.
const MAX_KEY_MEMORY: u64 = 1 << 44;

/// What is known about a file from the part that was read.
#[derive(Default)]
pub(crate) struct Contents {
    /// Where the keys were saved; `None` in a file of version 0.6.0.
    pub(crate) origin: Option<Origin>,
    /// The size of the first command, which has the origin.
    pub(crate) head_bytes: u64,
    /// The number of keys that were read.
    pub(crate) keys: u64,
    /// The slots of these keys.
    pub(crate) slots: SlotSet,
    pub(crate) huge_keys: Vec<HugeKey>,
    pub(crate) has_libraries: bool,
    /// Whether the end of the file was verified.
    pub(crate) is_complete: bool,
}

impl Contents {
    /// Whether the whole file has nothing to restore.
    pub(crate) fn is_empty(&self) -> bool {
        self.is_complete && self.keys == 0 && !self.has_libraries
    }

    /// The slots of the saved shard, and those of the keys.
    pub(crate) fn list_own_slots(&self) -> SlotSet {
        self.origin.as_ref().map(Origin::list_slots).unwrap_or_default().union(&self.slots)
    }
}

/// Reads the keys of a file in batches. The file is only known to be whole when the last batch was read.
pub(crate) struct KeyReader {
    input: RespReader,
    /// The name of the file in messages.
    name: String,
    pub(crate) contents: Contents,
    database: u32,
    /// The memory of the next keys, from the last list.
    memory: VecDeque<u64>,
}

impl KeyReader {
    pub(crate) async fn open(path: &Path) -> Result<Self> {
        let name = path.display().to_string();
        let file =
            File::open(path).map_err(|error| RepairError::Invalid(format!("Cannot read {name}: {error}")))?;
        Self::from_file(file, name).await
    }

    /// Reads the first command, which has the version and the origin.
    pub(crate) async fn from_file(file: File, name: String) -> Result<Self> {
        let input = RespReader::new(file)
            .map_err(|error| RepairError::Invalid(format!("Cannot read {name}: {error}")))?;
        let mut this =
            Self { input, name, contents: Contents::default(), database: 0, memory: VecDeque::new() };
        let first = match this.input.read_command().await {
            Ok(None) => return Err(this.reject(&ReadError::CutOff)),
            Ok(Some(words)) => words,
            Err(ReadError::Damaged) => Vec::new(),
            Err(error) => return Err(this.reject(&error)),
        };

        this.contents.head_bytes = this.input.offset;
        this.contents.origin = first.get(2).and_then(|text| serde_json::from_slice(text).ok());
        let problem = match first.get(1).and_then(|text| text.strip_prefix(FILE_HEAD.as_bytes())) {
            Some(version) if READ_VERSIONS.map(str::as_bytes).contains(&version) => return Ok(this),
            Some(_) => "has the format of a newer version of this program.",
            None => {
                "is no file of `repair save`. Load an RDB file or an AOF into a standalone server, and restore from its address."
            }
        };
        Err(RepairError::Invalid(format!("{} {problem}", this.name)))
    }

    /// The next keys; `None` after the end of the file was verified.
    pub(crate) async fn read_batch(&mut self) -> Result<Option<Batch>> {
        if self.contents.is_complete {
            return Ok(None);
        }
        self.fill_batch().await.map(Some).map_err(|error| self.reject(&error))
    }

    /// Reads the rest of the file and discards the keys. Fails if the file is damaged or cut off.
    pub(crate) async fn verify(&mut self, terminal: Terminal) -> Result<()> {
        let mut progress = Progress::new(terminal);
        while self.read_batch().await?.is_some() {
            self.report(&mut progress, || format!("Verifying {}", self.name));
        }
        Ok(())
    }

    /// Shows which part of the file was read.
    pub(crate) fn report(&self, progress: &mut Progress, describe: impl FnOnce() -> String) {
        progress.advance(self.input.offset, self.input.size().unwrap_or(0), describe);
    }

    async fn fill_batch(&mut self) -> std::result::Result<Batch, ReadError> {
        let mut batch = Batch { database: self.database, ..Batch::default() };
        let start = self.input.offset;

        while batch.keys.len() < BATCH_KEYS && self.input.offset - start < BATCH_BYTES {
            let checksum = self.input.checksum.sum();
            match &mut self.input.read_command().await?.ok_or(ReadError::CutOff)?[..] {
                [command, name, expires_at, value, _] if command == b"RESTORE" => {
                    let expires_at = parse_digits(expires_at).ok_or(ReadError::Damaged)?;
                    self.contents.slots.insert(compute_slot(name));
                    let memory = self.memory.pop_front().filter(|bytes| *bytes > 0);
                    let key = SavedKey { name: take(name), expires_at, value: take(value), memory };
                    let size = key.classify();
                    if size.is_huge() {
                        self.contents.huge_keys.push(HugeKey { name: key.name.clone(), size });
                    }
                    batch.keys.push(key);
                    self.contents.keys += 1;
                }
                [command, text] if command == b"ECHO" && text.starts_with(MEMORY_LIST.as_bytes()) => {
                    let numbers = text[MEMORY_LIST.len()..].split(|byte| *byte == b',').map(parse_memory);
                    self.memory = numbers.collect::<Option<_>>().ok_or(ReadError::Damaged)?;
                }
                [command, _, code] if command == b"FUNCTION" => {
                    self.contents.has_libraries = true;
                    batch.libraries.push(take(code));
                }
                [command, number] if command == b"SELECT" => {
                    self.database =
                        parse_digits(number).and_then(|it| it.try_into().ok()).ok_or(ReadError::Damaged)?;
                    break;
                }
                [command, text]
                    if command == b"ECHO"
                        && *text == format_file_end(self.contents.keys, checksum).as_bytes() =>
                {
                    self.contents.is_complete = true;
                    return self.input.read_command().await?.map_or(Ok(batch), |_| Err(ReadError::Damaged));
                }
                _ => return Err(ReadError::Damaged),
            }
        }
        Ok(batch)
    }

    fn reject(&self, error: &ReadError) -> RepairError {
        RepairError::Invalid(format!(
            "{} {error}, after {} bytes. Copy or save it again.",
            self.name, self.input.offset
        ))
    }
}

fn parse_memory(digits: &[u8]) -> Option<u64> {
    parse_digits(digits).filter(|bytes| *bytes <= MAX_KEY_MEMORY)
}

/// Whether a file ends with the last command of a save. Only its last bytes are read, so other damage is not found.
pub(crate) fn has_end(path: &Path) -> io::Result<bool> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(END_BYTES)))?;
    let mut end = Vec::new();
    file.read_to_end(&mut end)?;

    let end = String::from_utf8_lossy(&end);
    let last_line = end.strip_suffix("\r\n").and_then(|lines| lines.lines().last());
    Ok(last_line.is_some_and(|line| line.starts_with(FILE_END)))
}
