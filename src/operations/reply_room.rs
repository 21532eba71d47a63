//! Decides how many bytes of replies may wait on a server at once. They count towards `maxmemory`, so too many make a server evict keys
//! or refuse writes. They also count towards the limits for clients, at which a server closes connections.

use std::fmt::Display;

use super::room::has_evicted;
use rce_cluster::model::check_limits::risky_settings::OUTPUT_BUFFER_LIMIT;
use rce_cluster::model::formats::format_bytes;
use rce_cluster::model::info::Info;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::shard::MemoryUse;

/// The most bytes of keys in one batch.
pub const BATCH_BYTES: u64 = 4 << 20;

/// The most keys in one batch.
pub const BATCH_KEYS: usize = 32_768;

/// The most keys of one `SCAN`. More would block the server for longer than a few milliseconds.
pub const SCANNED_KEYS: usize = 8192;

/// The most names of keys that are listed at once, so that the memory does not grow with a slot.
const LISTED_KEYS: u64 = 50_000;

/// The setting that limits the buffers of all clients together.
pub const CLIENT_MEMORY: &str = "maxmemory-clients";

/// The least bytes that a key in a pipeline is taken to need on the server, and the bytes of a key whose size is unknown.
const SMALL_KEY_BYTES: u64 = 128;
const USUAL_KEY_BYTES: u64 = 512;

/// The bytes that the name of a key is taken to need in a list of names.
const NAME_BYTES: u64 = 80;

/// The bytes of the buffer that each connection has from the start. Replies that fit into it exceed no limit for clients.
pub const OWN_BUFFER_BYTES: u64 = 16 << 10;

/// The bytes of keys in one batch from a full node. The connection of any client takes as much.
const FULL_NODE_BYTES: u64 = 32 << 10;

/// The bytes of keys in one batch from a full cache that evicts keys anyway.
const FULL_CACHE_BYTES: u64 = 128 << 10;

/// The largest key that is read from a full cache that evicts keys anyway.
const FULL_CACHE_KEY_BYTES: u64 = 256 << 10;

/// A cache that is evicting keys may spend one part in this many of its `maxmemory` on a reply to the daemon.
const CACHE_PARTS: u64 = 100;

/// The bytes that the daemon's further connections to one node take together, with their buffers.
const CONNECTIONS_BYTES: u64 = 256 << 10;

/// The bytes that a setting leaves for the buffers of one more client.
#[derive(Clone, Copy, Debug)]
pub struct ClientLimit {
    pub setting: &'static str,
    pub bytes: u64,
}

impl ClientLimit {
    /// What the other clients leave of this value of `maxmemory-clients`, such as `5%` or `1000000`.
    fn from_client_memory(value: &str, info: &Info) -> Option<Self> {
        let limit = match value.strip_suffix('%') {
            Some(percent) => info.unsigned("maxmemory")? / 100 * percent.parse::<u64>().ok()?,
            None => value.parse().ok()?,
        };
        let bytes = limit.saturating_sub(info.unsigned("mem_clients_normal").unwrap_or(0));
        (limit > 0).then_some(Self { setting: CLIENT_MEMORY, bytes })
    }

    /// The lower one of the hard and the soft limit in a value such as `normal 2000000 0 0 slave …`.
    fn from_output_limits(value: &str) -> Option<Self> {
        let limits = value.split_ascii_whitespace().skip_while(|word| *word != "normal").skip(1).take(2);
        let bytes = limits.filter_map(|limit| limit.parse().ok()).filter(|limit| *limit > 0).min()?;
        Some(Self { setting: OUTPUT_BUFFER_LIMIT, bytes })
    }

    /// The setting that allows the shortest value in a command, if the settings of the node are known.
    pub fn for_values(node: &NodeSnapshot) -> Option<Self> {
        let read = |setting| Some(Self { setting, bytes: node.unsigned_setting(setting)? });
        let shared = || {
            let limit = Self::from_client_memory(node.setting(CLIENT_MEMORY)?, node.info.as_deref().ok()?)?;
            Some(Self { bytes: limit.limit_key(), ..limit })
        };
        let limits = [read("proto-max-bulk-len"), read("client-query-buffer-limit"), shared()];
        limits.into_iter().flatten().min_by_key(|limit| limit.bytes)
    }

    fn limit_key(self) -> u64 {
        leave_rounding(self.bytes).max(OWN_BUFFER_BYTES)
    }
}

/// The free memory of a server and its limits for clients, as far as they limit replies.
#[derive(Clone, Copy, Debug)]
pub struct ReplyRoom {
    memory: Option<MemoryUse>,
    /// The lowest limit for clients.
    clients: Option<ClientLimit>,
    has_evicted: bool,
    /// Whether the server is a replica that evicts no keys of its own accord.
    pub ignores_maxmemory: bool,
    /// Whether the person has accepted what a key that does not fit can do.
    pub allows_excess: bool,
}

impl ReplyRoom {
    /// `client_memory` and `output_limits` are the values of `maxmemory-clients` and `client-output-buffer-limit`, if they are known.
    pub fn new(info: &Info, client_memory: Option<&str>, output_limits: Option<&str>) -> Self {
        let shared = client_memory.and_then(|value| ClientLimit::from_client_memory(value, info));
        let own = output_limits.and_then(ClientLimit::from_output_limits);
        Self {
            memory: MemoryUse::from_info(info),
            clients: shared.into_iter().chain(own).min_by_key(|limit| limit.bytes),
            has_evicted: has_evicted(info),
            ignores_maxmemory: false,
            allows_excess: false,
        }
    }

    /// Takes the limits for clients from the last poll of a node, if there is one.
    pub fn from_poll(info: &Info, node: Option<&NodeSnapshot>) -> Self {
        let read = |name| node?.setting(name);
        Self::new(info, read(CLIENT_MEMORY), read(OUTPUT_BUFFER_LIMIT))
    }

    pub fn has_maxmemory(self) -> bool {
        self.memory.is_some_and(|memory| memory.limit.is_some())
    }

    /// Takes the used memory and the limit from a newer reply to `INFO memory`.
    pub fn update(&mut self, info: &Info) {
        if let Some((memory, newer)) = self.memory.as_mut().zip(MemoryUse::from_info(info)) {
            memory.used = newer.used;
            memory.limit = newer.limit;
        }
    }

    /// The bytes of keys in one batch: an eighth of the free memory and of the limit for clients, and at most 4 MiB.
    pub fn choose_batch_bytes(self) -> u64 {
        let free = self.memory.and_then(MemoryUse::measure_room);
        let least = if self.has_evicted { FULL_CACHE_BYTES } else { FULL_NODE_BYTES };
        let by_memory = free.map_or(BATCH_BYTES, |free| (free / 8).max(least));
        let by_clients = self.clients.map_or(BATCH_BYTES, |limit| (limit.bytes / 8).max(OWN_BUFFER_BYTES));
        BATCH_BYTES.min(by_memory).min(by_clients)
    }

    /// How many keys one `SCAN` may list, because the names and the replies about their sizes take memory, too. `key_bytes` is the mean
    /// memory of the keys with their names, if that is known.
    pub fn choose_scanned_keys(self, key_bytes: Option<u64>) -> usize {
        let key_bytes = key_bytes.unwrap_or(USUAL_KEY_BYTES).clamp(SMALL_KEY_BYTES, USUAL_KEY_BYTES);
        SCANNED_KEYS.min((self.choose_batch_bytes() / key_bytes) as usize)
    }

    /// How many keys one `CLUSTER GETKEYSINSLOT` may list. A node with little room for replies gets fewer.
    pub fn choose_listed_keys(self) -> u64 {
        LISTED_KEYS.min(self.choose_batch_bytes() / NAME_BYTES)
    }

    /// How many commands with a short reply, such as `EXISTS`, one pipeline may have.
    pub fn choose_lookups(self) -> usize {
        (self.choose_batch_bytes() / SMALL_KEY_BYTES) as usize
    }

    /// The most bytes that the replies to one request of the daemon may have; `u64::MAX` on a server without limits. That is half of what is
    /// left, because two reads can meet, and the size of a reply is only estimated.
    ///
    /// `recent_evictions` is the number of keys that the server has evicted in about the last minute. A cache may spend as much memory as
    /// these keys took, because a reply then only makes it evict keys a little sooner.
    pub fn limit_replies(self, recent_evictions: u64) -> u64 {
        let by_clients = self.clients.map_or(u64::MAX, |limit| (limit.bytes / 2).max(OWN_BUFFER_BYTES));
        let is_full_cache =
            self.has_evicted && self.memory.is_some_and(|it| it.is_full() && !it.refuses_when_full());
        let least = if is_full_cache { FULL_CACHE_BYTES } else { FULL_NODE_BYTES };
        by_clients.min(self.measure_spare_memory(recent_evictions).max(least))
    }

    /// Whether the daemon may open further connections, as far as the memory of the server decides that.
    pub fn fits_further_connections(self, recent_evictions: u64) -> bool {
        self.measure_spare_memory(recent_evictions) >= CONNECTIONS_BYTES
    }

    fn measure_spare_memory(self, recent_evictions: u64) -> u64 {
        let Some(memory @ MemoryUse { limit: Some(limit), .. }) = self.memory else { return u64::MAX };
        let free = limit.saturating_sub(memory.used) / 2;
        if memory.refuses_when_full() {
            return free;
        }

        let evicted_bytes = recent_evictions.saturating_mul(memory.used / memory.keys.all.max(1));
        free.max(evicted_bytes.min(limit / CACHE_PARTS))
    }

    /// The most memory that a key may take, so that its reply does no harm. Returns `None` if no key of the server can exceed that.
    pub fn limit_key(self) -> Option<u64> {
        if self.allows_excess {
            return None;
        }

        let by_clients = self.clients.map(ClientLimit::limit_key);
        let limit = by_clients.into_iter().chain(self.limit_key_by_memory()).min()?;
        (limit < self.memory?.used).then_some(limit)
    }

    fn limit_key_by_memory(self) -> Option<u64> {
        let memory = self.memory?;
        let free = memory.measure_room()?;
        let refuses_writes_already = free == 0 && !memory.can_evict();
        if self.ignores_maxmemory || refuses_writes_already {
            return None;
        }

        let least = if self.has_evicted { FULL_CACHE_KEY_BYTES } else { FULL_NODE_BYTES };
        Some(least.max(leave_rounding(free)))
    }

    /// The limit for clients, if it allows a smaller key than the free memory does.
    fn find_deciding_client_limit(self) -> Option<ClientLimit> {
        self.clients.filter(|limit| self.limit_key() == Some(limit.limit_key()))
    }

    /// Whether a key that exceeds [`Self::limit_key`] only makes a cache evict keys, as it has done before.
    pub fn tolerates_excess(self) -> bool {
        self.has_evicted && self.find_deciding_client_limit().is_none()
    }

    /// Describes the risk of reading a key that exceeds [`Self::limit_key`]. `subject` begins the sentence, and names the key.
    pub fn describe_excess(self, subject: &str, node: impl Display) -> String {
        if let Some(ClientLimit { setting, bytes }) = self.find_deciding_client_limit() {
            return format!(
                "{subject}, and {setting} of {node} leaves {} for replies. Reading a key that does not fit makes it close connections.",
                format_bytes(bytes)
            );
        }

        let free = format_bytes(self.memory.and_then(MemoryUse::measure_room).unwrap_or(0));
        let can_evict = self.memory.is_some_and(MemoryUse::can_evict);
        let effect = if can_evict { "evict keys" } else { "refuse writes" };
        format!(
            "{subject}, and {node} has {free} of free memory. Reading a key that does not fit makes it {effect}."
        )
    }
}

/// The largest buffer that fits into these bytes. The allocator rounds it up by at most a quarter.
fn leave_rounding(bytes: u64) -> u64 {
    bytes / 4 * 3
}
