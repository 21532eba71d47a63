//! Decides how many bytes of replies may wait on a server at once. They count towards `maxmemory`, so too many make a server evict keys
//! or refuse writes.

use std::fmt::Display;

use super::room::has_evicted;
use rce_cluster::model::formats::format_bytes;
use rce_cluster::model::info::Info;
use rce_cluster::shard::MemoryUse;

/// The most bytes of keys in one batch.
pub const BATCH_BYTES: u64 = 4 << 20;

/// The most keys in one batch.
pub const BATCH_KEYS: usize = 32_768;

/// The most keys of one `SCAN`. More would block the server for longer than a few milliseconds.
pub const SCANNED_KEYS: usize = 8192;

/// The least bytes that a key in a pipeline is taken to need on the server, and the bytes of a key whose size is unknown.
const SMALL_KEY_BYTES: u64 = 128;
const USUAL_KEY_BYTES: u64 = 512;

/// The bytes of keys in one batch from a full node. The connection of any client takes as much.
const FULL_NODE_BYTES: u64 = 32 << 10;

/// The bytes of keys in one batch from a full cache that evicts keys anyway.
const FULL_CACHE_BYTES: u64 = 128 << 10;

/// The largest key that is read from a full cache that evicts keys anyway.
const FULL_CACHE_KEY_BYTES: u64 = 256 << 10;

/// The free memory of a server, as far as it limits the reading of keys.
#[derive(Clone, Copy, Debug)]
pub struct ReplyRoom {
    /// `None` if the server has no `maxmemory`.
    memory: Option<MemoryUse>,
    has_evicted: bool,
    /// Whether the server is a replica that evicts no keys of its own accord.
    pub ignores_limit: bool,
}

impl ReplyRoom {
    pub fn from_info(info: &Info) -> Self {
        let memory = MemoryUse::from_info(info).filter(|memory| memory.limit.is_some());
        Self { memory, has_evicted: has_evicted(info), ignores_limit: false }
    }

    pub fn has_limit(self) -> bool {
        self.memory.is_some()
    }

    /// Takes the used memory and the limit from a newer reply to `INFO memory`.
    pub fn update(&mut self, info: &Info) {
        if let Some((memory, newer)) = self.memory.as_mut().zip(MemoryUse::from_info(info)) {
            memory.used = newer.used;
            memory.limit = newer.limit;
        }
    }

    /// The bytes of keys in one batch: an eighth of the free memory, between 32 KiB and 4 MiB.
    pub fn choose_batch_bytes(self) -> u64 {
        let free = self.memory.and_then(MemoryUse::measure_room);
        let least = if self.has_evicted { FULL_CACHE_BYTES } else { FULL_NODE_BYTES };
        free.map_or(BATCH_BYTES, |free| (free / 8).clamp(least, BATCH_BYTES))
    }

    /// How many keys one `SCAN` may list, because the names and the replies about their sizes take memory, too. `key_bytes` is the mean
    /// memory of the keys with their names, if that is known.
    pub fn choose_scanned_keys(self, key_bytes: Option<u64>) -> usize {
        let key_bytes = key_bytes.unwrap_or(USUAL_KEY_BYTES).clamp(SMALL_KEY_BYTES, USUAL_KEY_BYTES);
        SCANNED_KEYS.min((self.choose_batch_bytes() / key_bytes) as usize)
    }

    /// How many commands with a short reply, such as `EXISTS`, one pipeline may have.
    pub fn choose_lookups(self) -> usize {
        (self.choose_batch_bytes() / SMALL_KEY_BYTES) as usize
    }

    /// The most memory that a key may take, so that its reply does no harm. Returns `None` if no key of the server can exceed that.
    pub fn limit_key(self) -> Option<u64> {
        let memory = self.memory?;
        let free = memory.measure_room()?;
        let refuses_writes_already = free == 0 && !memory.can_evict();
        if self.ignores_limit || refuses_writes_already {
            return None;
        }

        // The allocator rounds a reply up by at most a quarter.
        let least = if self.has_evicted { FULL_CACHE_KEY_BYTES } else { FULL_NODE_BYTES };
        let limit = least.max(free / 4 * 3);
        (limit < memory.used).then_some(limit)
    }

    /// Describes the risk of reading a key that exceeds [`Self::limit_key`]. `subject` begins the sentence, and names the key.
    pub fn describe_excess(self, subject: &str, node: impl Display) -> String {
        let free = format_bytes(self.memory.and_then(MemoryUse::measure_room).unwrap_or(0));
        let can_evict = self.memory.is_some_and(MemoryUse::can_evict);
        let effect = if can_evict { "evict keys" } else { "refuse writes" };
        format!(
            "{subject}, and {node} has {free} of free memory. Reading a key that does not fit makes it {effect}."
        )
    }
}
