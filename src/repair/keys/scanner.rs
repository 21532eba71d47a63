//! Reads the keys of a server with SCAN and DUMP, with a limit on the bytes in flight.

use std::collections::VecDeque;

use itertools::Itertools;

use super::claims::Claims;
use crate::connection::{Connection, LONG_REPLY_TIMEOUT, VALUE_LIMIT};
use crate::error::{RepairError, Result};
use crate::key_file::batch::{Batch, SavedKey, quote_key};
use crate::pipeline::Pipeline;
use crate::terminal::Terminal;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::formats::format_bytes;
use rce_cluster::model::info::Info;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::slots::{SlotSet, compute_slot};
use rce_diagnosis::operations::key_access::{choose_batch_bytes, list_databases};

/// DUMP of a key with so many bytes of memory can block a server for a second or more.
const HUGE_KEY_BYTES: u64 = 32 << 20;

/// The largest value that is read, whatever the server reports.
const MAX_VALUE_BYTES: u64 = 8 << 30;

/// Reads all keys of a server in batches. After an error reply, the same batch can be read again.
pub(crate) struct KeyScanner {
    pub(crate) server: Connection,
    /// The slots that the server may import. Each command for their keys follows `ASKING`.
    pub(crate) importing: SlotSet,
    /// Whether only the keys of these slots are read.
    pub(crate) reads_only_importing: bool,
    /// The slots whose keys are left out.
    pub(crate) skipped: SlotSet,
    /// If this is set, the scanner reads only the keys of the claimed slots, with scripts instead of `SCAN`.
    pub(crate) claims: Option<Claims>,
    terminal: Terminal,
    info: Info,
    /// The databases that are not finished, the current one first.
    databases: VecDeque<u32>,
    /// `None` if SCAN has reached the end of the current database.
    cursor: Option<u64>,
    /// The keys that SCAN has listed and that were not read yet, each with its memory usage in bytes.
    listed: VecDeque<(Vec<u8>, u64)>,
    batch_bytes: u64,
    /// Whether the server replies to MEMORY USAGE.
    has_sizes: bool,
}

impl KeyScanner {
    pub(crate) fn new(server: Connection, info: &Info, terminal: Terminal) -> Self {
        Self {
            server,
            importing: SlotSet::new(),
            reads_only_importing: false,
            skipped: SlotSet::new(),
            claims: None,
            terminal,
            info: info.clone(),
            databases: list_databases(info).into(),
            cursor: Some(0),
            listed: VecDeque::new(),
            batch_bytes: choose_batch_bytes(info),
            has_sizes: true,
        }
    }

    /// The function libraries of the server, as a batch without keys.
    pub(crate) async fn read_libraries(&mut self, info: &Info) -> Result<Batch> {
        if info.unsigned("number_of_libraries").unwrap_or(0) == 0 {
            return Ok(Batch::default());
        }
        let reply = self.server.call(&["FUNCTION", "LIST", "WITHCODE"]).await?;
        let codes = reply
            .array()
            .unwrap_or_default()
            .iter()
            .map(|library| Some(library.get("library_code")?.bytes()?.to_vec()));
        let libraries =
            codes.collect::<Option<_>>().ok_or_else(|| self.server.reject_reply("FUNCTION LIST"))?;
        Ok(Batch { libraries, ..Batch::default() })
    }

    /// Reads the next batch of keys, which may be empty. Returns `None` after the last database.
    pub(crate) async fn read_batch(&mut self) -> Result<Option<Batch>> {
        if self.listed.is_empty() && self.cursor.is_none() {
            self.databases.pop_front();
            self.cursor = Some(0);
        }
        let Some(&database) = self.databases.front() else { return Ok(None) };
        self.server.select(database).await?;
        if self.listed.is_empty()
            && let Some(cursor) = self.cursor
        {
            self.list_keys(cursor).await?;
        }

        let count = self.count_next_batch();

        let usual_patience = self.server.patience;
        if let Some((name, size @ HUGE_KEY_BYTES..)) = self.listed.front() {
            self.terminal.print(&format!(
                "Caution: The key {} has {}. {} serves no client while it is read, and a primary can fail over. BGSAVE does not \
                 block: `repair save` without a file runs it.",
                quote_key(name),
                format_bytes(*size),
                self.server.target
            ));
            self.terminal.ask("Go on?").await?;
            self.server.patience = LONG_REPLY_TIMEOUT;
        }

        expect_size(&mut self.server, self.listed.front().map_or(0, |(_, size)| *size));
        let names = Vec::from_iter(self.listed.iter().take(count).map(|(name, _)| &name[..]));
        let keys = match &self.claims {
            Some(claims) => {
                let (command, start) = choose_expiry_command(&mut self.server, &self.info).await?;
                let replies =
                    claims.call_for_keys(&mut self.server, &[&["DUMP"], &[command]], &names).await?;
                collect_keys(&self.server, &names, replies, start)?
            }
            None => read_keys(&mut self.server, &self.info, &names, &self.importing).await?,
        };
        self.server.patience = usual_patience;
        self.listed.drain(..count);
        Ok(Some(Batch { database, keys, libraries: Vec::new() }))
    }

    /// Counts the listed keys that fit into one batch. A key that is larger than a batch gets a batch of its own.
    fn count_next_batch(&self) -> usize {
        let mut bytes = 0;
        for (index, (_, size)) in self.listed.iter().enumerate() {
            bytes += size;
            if bytes > self.batch_bytes {
                return index.max(1);
            }
        }
        self.listed.len()
    }

    async fn list_keys(&mut self, cursor: u64) -> Result<()> {
        let (next, names) = match &self.claims {
            Some(claims) => claims.list_keys(&mut self.server, cursor).await?,
            None => self.scan(cursor).await?,
        };

        let sizes = self.measure_keys(&Vec::from_iter(names.iter().map(Vec::as_slice))).await?;
        self.listed.extend(names.into_iter().zip(sizes));
        self.cursor = (next != 0).then_some(next);
        Ok(())
    }

    /// Sends one SCAN. Returns the next cursor and the wanted keys.
    async fn scan(&mut self, cursor: u64) -> Result<(u64, Vec<Vec<u8>>)> {
        // The count depends on the size of a batch, because the names and the replies about their sizes take memory, too.
        let count = (self.batch_bytes / 512).to_string();
        let reply = self.server.call(&["SCAN", &cursor.to_string(), "COUNT", &count]).await?;
        let Some([next, Reply::Array(names)]) = reply.array() else {
            return Err(self.server.reject_reply("SCAN"));
        };
        let next: u64 =
            next.text().and_then(|text| text.parse().ok()).ok_or_else(|| self.server.reject_reply("SCAN"))?;

        let mut names = Vec::from_iter(names.iter().filter_map(Reply::bytes));
        names.retain(|name| !self.reads_only_importing || self.importing.contains(compute_slot(name)));
        if !self.skipped.is_empty() {
            names.retain(|name| !self.skipped.contains(compute_slot(name)));
        }
        Ok((next, names.into_iter().map(<[u8]>::to_vec).collect()))
    }

    /// Returns the `MEMORY USAGE` of each key. If the server refuses that command, each key counts as a tenth of a batch.
    async fn measure_keys(&mut self, names: &[&[u8]]) -> Result<Vec<u64>> {
        if self.has_sizes {
            let commands: &[&[&str]] = &[&["MEMORY", "USAGE"]];
            let replies = match &self.claims {
                Some(claims) => claims.call_for_keys(&mut self.server, commands, names).await,
                None => call_for_keys(&mut self.server, commands, names, &self.importing).await,
            };
            match replies {
                Ok(sizes) => return Ok(sizes.iter().map(|size| size.unsigned().unwrap_or(0)).collect()),
                Err(RepairError::Denied { .. }) => {}
                // Within a script, a denied command has another error code than `NOPERM`, so any error reply counts as a denial.
                Err(RepairError::ErrorReply { .. }) if self.claims.is_some() => {}
                Err(RepairError::ErrorReply { code, text, .. })
                    if QueryError::is_unsupported_reply(&code, &text) => {}
                Err(error) => return Err(error),
            }
            self.has_sizes = false;
        }
        Ok(vec![self.batch_bytes / 10; names.len()])
    }
}

/// Reads the values and expiry times of these keys in the selected database, and skips the keys that no longer exist. `importing` are
/// the slots that need `ASKING`. `info` is the server's `INFO`.
pub(crate) async fn read_keys(
    server: &mut Connection,
    info: &Info,
    names: &[&[u8]],
    importing: &SlotSet,
) -> Result<Vec<SavedKey>> {
    let (command, start) = choose_expiry_command(server, info).await?;
    let replies = call_for_keys(server, &[&["DUMP"], &[command]], names, importing).await?;
    collect_keys(server, names, replies, start)
}

/// The command that reads the expiry of a key, and the milliseconds to add to its reply.
async fn choose_expiry_command(server: &mut Connection, info: &Info) -> Result<(&'static str, u64)> {
    // Without PEXPIRETIME, the expiry is the server's time plus PTTL. The time is read before PTTL, so a restored key may expire
    // slightly early, but never late.
    match Feature::ExpiryTimes.is_in(info) {
        Some(false) => Ok(("PTTL", read_milliseconds(server).await?)),
        _ => Ok(("PEXPIRETIME", 0)),
    }
}

/// Pairs each name with its two replies: the value, and the expiry in milliseconds after `start`.
fn collect_keys(
    server: &Connection,
    names: &[&[u8]],
    replies: Vec<Reply>,
    start: u64,
) -> Result<Vec<SavedKey>> {
    let mut replies = replies.into_iter();
    let mut keys = Vec::with_capacity(names.len());
    for name in names {
        match (replies.next(), replies.next()) {
            (Some(Reply::Nil), _) | (_, Some(Reply::Nil | Reply::Int(-2))) => {}
            (Some(Reply::Bulk(value)), Some(Reply::Int(time))) => {
                let expires_at = u64::try_from(time).map_or(0, |time| start + time);
                keys.push(SavedKey { name: name.to_vec(), expires_at, value });
            }
            _ => return Err(server.reject_reply("DUMP")),
        }
    }
    Ok(keys)
}

async fn read_milliseconds(server: &mut Connection) -> Result<u64> {
    let reply = server.call(&["TIME"]).await?;
    let parts = reply.array().into_iter().flatten().filter_map(|part| part.text()?.parse::<u64>().ok());
    let (seconds, micros) = parts.collect_tuple().ok_or_else(|| server.reject_reply("TIME"))?;
    Ok(seconds * 1000 + micros / 1000)
}

/// Sets the size limit for values on a connection, so that it can read a key that takes `size` bytes of memory.
pub(crate) fn expect_size(server: &mut Connection, size: u64) {
    server.value_limit =
        size.saturating_mul(2).clamp(VALUE_LIMIT as u64, MAX_VALUE_BYTES).try_into().unwrap_or(usize::MAX);
}

/// Sends each of the commands for each key in one pipeline, and returns the replies. The reply for a key that has migrated is nil.
pub(crate) async fn call_for_keys(
    server: &mut Connection,
    commands: &[&[&str]],
    names: &[&[u8]],
    importing: &SlotSet,
) -> Result<Vec<Reply>> {
    let mut pipeline = Pipeline::default();
    let mut words = Vec::new();
    let mut sent = Vec::new();
    let imports = !importing.is_empty();

    for name in names {
        for command in commands {
            if imports && importing.contains(compute_slot(name)) {
                pipeline.push(&["ASKING"]);
                sent.push(None);
            }
            words.clear();
            words.extend(command.iter().map(|word| word.as_bytes()).chain([*name]));
            pipeline.push(&words);
            sent.push(Some(command));
        }
    }
    server.send(&pipeline).await?;

    let mut replies = Vec::with_capacity(sent.len());
    let mut failure = None;
    for command in sent {
        match (server.read_value().await?, command) {
            (Reply::Error { code, .. }, Some(_)) if code == "ASK" => replies.push(Reply::Nil),
            (error @ Reply::Error { .. }, _) if failure.is_none() => {
                failure =
                    server.check(&command.map_or("ASKING".to_owned(), |words| words.join(" ")), error).err();
            }
            (reply, Some(_)) => replies.push(reply),
            (_, None) => {}
        }
    }
    failure.map_or(Ok(replies), Err)
}
