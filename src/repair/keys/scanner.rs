//! Reads the keys of a server with SCAN and DUMP, so that the replies in flight fit into its free memory and its limits for clients.
//!
//! Each key is first listed and measured. Small keys are then read together, in batches of a limited size. A larger key is read alone, and
//! only after the person has accepted any harm that this can do.

mod round_trip;

use std::collections::VecDeque;
use std::mem::take;
use std::sync::Arc;

use super::reads::{MeasuredKey, expect_size};
use super::sizes::classify_key;
use crate::connection::{Connection, LONG_REPLY_TIMEOUT};
use crate::error::{RepairError, Result};
use crate::key_file::batch::{Batch, HugeKey, SavedKey, quote_key};
use crate::session::Session;
use crate::terminal::{Progress, Terminal};
use rce_cluster::model::check_limits::risky_settings::OUTPUT_BUFFER_LIMIT;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::formats::{format_bytes, format_seconds};
use rce_cluster::model::info::Info;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::shard::MemoryUse;
use rce_operations::decision::Harm;
use rce_operations::huge_keys::{HUGE_BYTES, find_pause};
use rce_operations::key_access::list_databases;
use rce_operations::reply_room::{BATCH_BYTES, CLIENT_MEMORY, ReplyRoom};
use rce_operations::room::count_within;
use rce_operations::server_state::count_keys;
use round_trip::{RequestedValues, Scan, ValueTiming};

/// Reads all keys of a server in batches. After an error reply, the same batch can be read again.
pub(crate) struct KeyScanner {
    pub(crate) server: Connection,
    /// The slots that the server may import. Each command for their keys follows `ASKING`.
    pub(crate) importing: SlotSet,
    /// Whether only the keys of these slots are read.
    pub(crate) reads_only_importing: bool,
    /// Whether replies may stay unread between two batches. The caller must then leave the connection alone until the last batch or an error.
    pub(crate) may_read_ahead: bool,
    terminal: Terminal,
    view: Arc<ClusterView>,
    info: Info,
    /// The databases that are not finished, the current one first.
    databases: VecDeque<u32>,
    scan: Scan,
    /// The keys that were measured, and whose values are not requested yet.
    listed: VecDeque<MeasuredKey>,
    requested: Option<RequestedValues>,
    /// The keys that were read, and are in no batch yet.
    received: Vec<SavedKey>,
    room: ReplyRoom,
    /// Whether the server replies to MEMORY USAGE.
    has_sizes: bool,
    /// The seconds for which the person has agreed that a huge key blocks the server.
    agreed_seconds: u64,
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

        let room = read_room(&mut server, info).await?;
        Ok(Self {
            server,
            importing: SlotSet::new(),
            reads_only_importing: false,
            may_read_ahead: false,
            terminal: session.terminal,
            view: Arc::clone(&session.view),
            info: info.clone(),
            databases: list_databases(info).into(),
            scan: Scan::default(),
            listed: VecDeque::new(),
            requested: None,
            received: Vec::new(),
            room,
            has_sizes: true,
            agreed_seconds: 0,
        })
    }

    /// Reads the next batch of keys, which may be empty. Returns `None` after the last database.
    pub(crate) async fn read_batch(&mut self) -> Result<Option<Batch>> {
        let is_database_finished = self.has_requested_all() && self.received.is_empty();
        if is_database_finished {
            self.databases.pop_front();
            self.scan = Scan::default();
        }
        let Some(&database) = self.databases.front() else { return Ok(None) };
        self.server.select(database).await?;

        let batch_bytes = self.room.choose_batch_bytes();
        let usual_patience = self.server.patience;
        let large_key = self.listed.front().filter(|(_, bytes)| *bytes > batch_bytes).cloned();
        match large_key {
            Some(key) => self.read_large_key(&key).await?,
            None => self.request_small_keys(batch_bytes).await?,
        }
        self.server.patience = usual_patience;

        // No further round trip follows in this database, so the last values are read now.
        if self.has_requested_all() {
            self.receive_values().await??;
        }
        Ok(Some(Batch { database, keys: take(&mut self.received), libraries: Vec::new() }))
    }

    /// Requests the values of as many listed keys as fit into `batch_bytes`. If the remaining keys do not fill another batch, the same
    /// round trip continues the scan.
    async fn request_small_keys(&mut self, batch_bytes: u64) -> Result<()> {
        let count = count_within(self.listed.iter().map(|(_, bytes)| *bytes), batch_bytes);
        let remaining_bytes: u64 = self.listed.iter().skip(count).map(|(_, bytes)| bytes).sum();
        let needs_more_keys = remaining_bytes < batch_bytes;
        let timing = if self.can_read_ahead() { ValueTiming::Later } else { ValueTiming::Now };

        // The scan is put back before an error is returned, so that the batch can be read again.
        let mut scan = take(&mut self.scan);
        let measured = self.make_round_trip(count, timing, needs_more_keys.then_some(&mut scan)).await;
        self.scan = scan;

        self.listed.extend(measured?);
        Ok(())
    }

    /// Whether the values of all keys of the current database were requested.
    fn has_requested_all(&self) -> bool {
        self.listed.is_empty() && self.scan.has_ended()
    }

    /// Whether a batch may be requested before the previous one is read. The server then holds the replies of both, so it must have ample
    /// memory. A server without `PEXPIRETIME` needs a call for its time between two batches.
    fn can_read_ahead(&self) -> bool {
        self.may_read_ahead
            && self.room.choose_batch_bytes() == BATCH_BYTES
            && Feature::ExpiryTimes.is_in(&self.info) == Some(true)
    }

    /// Reads `key`, the first listed key, alone. It first makes sure that this does no harm that the person has not accepted.
    async fn read_large_key(&mut self, key: &MeasuredKey) -> Result<()> {
        let (name, bytes) = key;
        self.receive_values().await??;
        self.require_room_for(key).await?;
        expect_size(&mut self.server, *bytes);

        let size = classify_key(&mut self.server, name, *bytes, &self.importing).await?;
        if let Some(pause) = find_pause(&self.view, &self.server.target, &quote_key(name), size) {
            self.confirm_pause(pause, size.estimate_seconds()).await?;
            self.server.patience = LONG_REPLY_TIMEOUT;
        }

        self.make_round_trip(1, ValueTiming::Now, None).await?;
        Ok(())
    }

    /// Asks the person whether a huge key may block the server for `seconds`. A yes also counts for all further keys that take no longer.
    async fn confirm_pause(&mut self, pause: Harm, seconds: u64) -> Result<()> {
        match pause {
            Harm::Risk(text) => return self.terminal.accept_risk(text),
            Harm::Caution(text) => self.terminal.print(&format!("Caution: {text}")),
        }

        if seconds > self.agreed_seconds {
            let time = format_seconds(seconds as f64);
            self.terminal.ask(&format!("Read it, and other keys that take up to {time}?")).await?;
            self.agreed_seconds = seconds;
        }
        Ok(())
    }

    /// Refuses a key that does not fit into the memory that is free now, unless the person accepts that.
    async fn require_room_for(&mut self, (name, bytes): &MeasuredKey) -> Result<()> {
        self.update_room().await?;
        if self.room.limit_key().is_some_and(|limit| *bytes > limit) {
            self.accept_excess(&format!("The key {} has {}", quote_key(name), format_bytes(*bytes)))?;
        }
        Ok(())
    }

    /// Refuses to exceed the free memory, unless the person accepts that. That answer counts for all further keys.
    fn accept_excess(&mut self, subject: &str) -> Result<()> {
        self.terminal.accept_risk(self.room.describe_excess(subject, &self.server.target))?;
        self.room.allows_excess = true;
        Ok(())
    }

    async fn update_room(&mut self) -> Result<()> {
        if self.room.has_maxmemory() {
            self.room.update(&Info::parse(&self.server.call_for_text(&["INFO", "memory"]).await?));
        }
        Ok(())
    }

    /// The function libraries of the server, as a batch without keys.
    pub(crate) async fn read_libraries(&mut self, info: &Info) -> Result<Batch> {
        if info.unsigned("number_of_libraries").unwrap_or(0) == 0 {
            return Ok(Batch::default());
        }
        let reply = self.server.call(&["FUNCTION", "LIST", "WITHCODE"]).await?;
        let listed = reply.array().unwrap_or_default();
        let codes = listed.iter().map(|library| Some(library.get("library_code")?.bytes()?.to_vec()));
        let libraries =
            codes.collect::<Option<_>>().ok_or_else(|| self.server.reject_reply("FUNCTION LIST"))?;
        Ok(Batch { libraries, ..Batch::default() })
    }

    /// Refuses a server with a key that does not fit into its free memory or its limits for clients, unless the person accepts that. It reads no value.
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

    /// Scans a whole database without reading a value, and lists the keys with more than `limit` bytes.
    async fn list_keys_above(&mut self, database: u32, limit: u64) -> Result<Vec<MeasuredKey>> {
        self.server.select(database).await?;
        let mut progress = Progress::new(self.terminal);
        let mut large = Vec::new();
        let mut scan = Scan::default();
        while !scan.has_ended() && self.has_sizes {
            let keys = self.make_round_trip(0, ValueTiming::Now, Some(&mut scan)).await?;
            large.extend(keys.into_iter().filter(|(_, bytes)| *bytes > limit));
            let describe = || format!("Measuring the keys of {}", self.server.target);
            progress.advance(scan.measured_keys, count_keys(&self.info), describe);
        }
        Ok(large)
    }
}

/// Reads the settings that limit the replies of a server. The server need not be a member, so no poll may have them.
async fn read_room(server: &mut Connection, info: &Info) -> Result<ReplyRoom> {
    let mut read = async |name| match server.read_setting(name).await {
        Err(RepairError::Denied { .. } | RepairError::ErrorReply { .. }) => Ok(None),
        result => result,
    };

    let client_memory = read(CLIENT_MEMORY).await?;
    let output_limits = read(OUTPUT_BUFFER_LIMIT).await?;
    let mut room = ReplyRoom::new(info, client_memory.as_deref(), output_limits.as_deref());
    if room.has_maxmemory() && info.text("role") != Some("master") {
        room.ignores_maxmemory = read("replica-ignore-maxmemory").await?.as_deref() != Some("no");
    }
    Ok(room)
}
