//! Reads the keys of a server with SCAN and DUMP, so that the replies in flight fit into its free memory.

use std::collections::VecDeque;
use std::sync::Arc;

use super::reads::{expect_size, read_keys, scan_names};
use super::sizes::{classify_key, count_within, measure_keys};
use crate::connection::{Connection, LONG_REPLY_TIMEOUT};
use crate::error::Result;
use crate::key_file::batch::{Batch, HugeKey, quote_key};
use crate::session::Session;
use crate::terminal::{Progress, Terminal};
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::formats::format_bytes;
use rce_cluster::model::info::Info;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::slots::{SlotSet, compute_slot};
use rce_cluster::shard::MemoryUse;
use rce_diagnosis::operations::huge_keys::{HUGE_BYTES, find_pause};
use rce_diagnosis::operations::key_access::list_databases;
use rce_diagnosis::operations::reply_room::ReplyRoom;

/// The name of a key, and its bytes of memory.
type Listed = (Vec<u8>, u64);

/// Reads all keys of a server in batches. After an error reply, the same batch can be read again.
pub(crate) struct KeyScanner {
    pub(crate) server: Connection,
    /// The slots that the server may import. Each command for their keys follows `ASKING`.
    pub(crate) importing: SlotSet,
    /// Whether only the keys of these slots are read.
    pub(crate) reads_only_importing: bool,
    terminal: Terminal,
    view: Arc<ClusterView>,
    info: Info,
    /// The databases that are not finished, the current one first.
    databases: VecDeque<u32>,
    /// `None` if SCAN has reached the end of the current database.
    cursor: Option<u64>,
    /// The keys that SCAN has listed and that were not read yet.
    listed: VecDeque<Listed>,
    room: ReplyRoom,
    /// Whether the server replies to MEMORY USAGE.
    has_sizes: bool,
}

impl KeyScanner {
    pub(crate) async fn open(session: &Session, mut server: Connection, info: &Info) -> Result<Self> {
        // Without this, DUMP counts as a use of each key, and a cache can no longer tell cold keys from warm ones.
        if Feature::SafeNoTouch.is_in(info) == Some(true)
            && let Err(error) = server.call(&["CLIENT", "NO-TOUCH", "ON"]).await
            && !error.is_unavailable()
        {
            return Err(error);
        }

        let mut room = ReplyRoom::from_info(info);
        if room.has_limit() && info.text("role") != Some("master") {
            room.ignores_limit = match server.read_setting("replica-ignore-maxmemory").await {
                Err(error) if error.is_unavailable() => true,
                value => value?.as_deref() != Some("no"),
            };
        }

        Ok(Self {
            server,
            importing: SlotSet::new(),
            reads_only_importing: false,
            terminal: session.terminal,
            view: Arc::clone(&session.view),
            info: info.clone(),
            databases: list_databases(info).into(),
            cursor: Some(0),
            listed: VecDeque::new(),
            room,
            has_sizes: true,
        })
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

    /// Refuses a server with a key that does not fit into its free memory, unless the person accepts that. It reads no value.
    pub(crate) async fn require_room(&mut self) -> Result<()> {
        let Some(limit) = self.room.limit_key() else { return Ok(()) };
        for database in list_databases(&self.info) {
            let keys = self.list_keys_above(database, limit).await?;
            if let Some(largest) = keys.iter().max_by_key(|(_, bytes)| *bytes) {
                self.require_room_for(largest).await?;
            }
        }
        Ok(())
    }

    /// Lists the huge keys of the server. It reads no value.
    pub(crate) async fn list_huge_keys(&mut self) -> Result<Vec<HugeKey>> {
        let mut keys = Vec::new();
        if MemoryUse::from_info(&self.info).is_some_and(|memory| memory.used < HUGE_BYTES) {
            return Ok(keys);
        }

        for database in list_databases(&self.info) {
            for (name, bytes) in self.list_keys_above(database, HUGE_BYTES - 1).await? {
                let size = classify_key(&mut self.server, &name, bytes, &self.importing).await?;
                keys.push(HugeKey { name, size });
            }
        }
        Ok(keys)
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
            self.update_room().await?;
            let (next, keys) = self.scan(cursor).await?;
            self.cursor = next;
            self.listed.extend(keys);
        }

        let batch_bytes = self.room.choose_batch_bytes();
        let count = count_within(self.listed.iter().map(|(_, bytes)| *bytes), batch_bytes);
        let usual_patience = self.server.patience;
        if let Some(key) = self.listed.front().filter(|(_, bytes)| *bytes > batch_bytes).cloned() {
            self.prepare_large_key(&key).await?;
        }

        let names = Vec::from_iter(self.listed.iter().take(count).map(|(name, _)| &name[..]));
        let keys = read_keys(&mut self.server, &self.info, &names, &self.importing).await?;
        self.server.patience = usual_patience;
        self.listed.drain(..count);
        Ok(Some(Batch { database, keys, libraries: Vec::new() }))
    }

    /// Makes sure that a key which needs a batch of its own does no harm that the person has not accepted.
    async fn prepare_large_key(&mut self, key @ (name, bytes): &Listed) -> Result<()> {
        self.require_room_for(key).await?;
        expect_size(&mut self.server, *bytes);

        let size = classify_key(&mut self.server, name, *bytes, &self.importing).await?;
        if let Some(pause) = find_pause(&self.view, &self.server.target, &quote_key(name), size) {
            self.terminal.confirm_harm(pause).await?;
            self.server.patience = LONG_REPLY_TIMEOUT;
        }
        Ok(())
    }

    async fn require_room_for(&mut self, (name, bytes): &Listed) -> Result<()> {
        self.update_room().await?;
        if self.room.limit_key().is_some_and(|limit| *bytes > limit) {
            self.accept_excess(&format!("The key {} has {}", quote_key(name), format_bytes(*bytes)))?;
        }
        Ok(())
    }

    /// Refuses to exceed the free memory, unless the person accepts that. That answer counts for all further keys.
    fn accept_excess(&mut self, subject: &str) -> Result<()> {
        self.terminal.accept_risk(self.room.describe_excess(subject, &self.server.target))?;
        self.room.ignores_limit = true;
        Ok(())
    }

    async fn update_room(&mut self) -> Result<()> {
        if self.room.has_limit() {
            self.room.update(&Info::parse(&self.server.call_for_text(&["INFO", "memory"]).await?));
        }
        Ok(())
    }

    async fn list_keys_above(&mut self, database: u32, limit: u64) -> Result<Vec<Listed>> {
        self.server.select(database).await?;
        let mut progress = Progress::new(self.terminal);
        let mut large = Vec::new();
        let mut next = Some(0);
        while let Some(cursor) = next
            && self.has_sizes
        {
            let (later, keys) = self.scan(cursor).await?;
            large.extend(keys.into_iter().filter(|(_, bytes)| *bytes > limit));
            next = later;
            progress.report(|| format!("Measuring the keys of {}.", self.server.target));
        }
        Ok(large)
    }

    /// Sends one SCAN. Returns the next cursor, which is `None` at the end, and the wanted keys.
    async fn scan(&mut self, cursor: u64) -> Result<(Option<u64>, Vec<Listed>)> {
        let (next, mut names) = scan_names(&mut self.server, cursor, self.room).await?;
        names.retain(|name| !self.reads_only_importing || self.importing.contains(compute_slot(name)));
        let sizes = self.measure(&Vec::from_iter(names.iter().map(Vec::as_slice))).await?;
        Ok((next, names.into_iter().zip(sizes).collect()))
    }

    /// Returns the memory of each key. If the server refuses `MEMORY USAGE`, each key counts as a whole batch on a server with a
    /// `maxmemory`, and else as a tenth of one.
    async fn measure(&mut self, names: &[&[u8]]) -> Result<Vec<u64>> {
        if self.has_sizes {
            match measure_keys(&mut self.server, names, &self.importing).await {
                Err(error) if error.is_unavailable() => self.has_sizes = false,
                sizes => return sizes,
            }
            if self.room.limit_key().is_some() {
                self.accept_excess("Without MEMORY USAGE, the sizes of the keys are unknown")?;
            }
        }

        let keys_per_batch = if self.room.has_limit() { 1 } else { 10 };
        Ok(vec![self.room.choose_batch_bytes() / keys_per_batch; names.len()])
    }
}
