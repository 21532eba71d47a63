//! The memory of a node: its limit, and the parts that eviction cannot free.

use super::Node;
use super::buffer_kinds::BufferKind;
use crate::model::eviction::{Eviction, StoredKeys};

impl Node<'_> {
    /// The `maxmemory` of the node, in bytes; `None` if it has no limit.
    pub fn maxmemory(&self) -> Option<u64> {
        self.unsigned("maxmemory").filter(|limit| *limit > 0)
    }

    /// The memory that the server compares with `maxmemory`, in bytes.
    pub fn counted_memory(&self) -> Option<u64> {
        let not_counted = self.amount("mem_not_counted_for_evict");
        Some(self.unsigned("used_memory")?.saturating_sub(not_counted))
    }

    /// The share of its `maxmemory` that the node uses; `None` if it has no limit.
    pub fn used_memory_share(&self) -> Option<f64> {
        Some(self.counted_memory()? as f64 / self.maxmemory()? as f64)
    }

    /// Returns the memory of the script engines, and the part of it that is not included in `used_memory`, both in bytes. On Valkey and
    /// before Redis 7.4, the engines allocate on their own, so that part is all of their memory. On later versions of Redis it is 0.
    pub fn script_engine_memory(&self) -> (u64, u64) {
        let engines = self.unsigned("used_memory_vm_total").unwrap_or_else(|| self.amount("used_memory_lua"));
        let unknown = self.amount("allocator_allocated").saturating_sub(self.amount("used_memory"));
        let outside = unknown.saturating_add(self.amount("rss_overhead_bytes"));
        (engines, engines.min(outside))
    }

    /// Bytes of one kind of buffer.
    pub fn measure_buffer(&self, kind: BufferKind) -> u64 {
        // Capped at `used_memory`, because Valkey 9 counts a value once for each reply that refers to it, although it keeps no copies.
        self.amount(kind.field()).min(self.unsigned("used_memory").unwrap_or(u64::MAX))
    }

    /// Bytes of one kind of buffer. For scripts, it includes the part of their engines that counts towards `maxmemory`.
    pub fn measure_counted_buffer(&self, kind: BufferKind) -> u64 {
        let (engines, outside) =
            if kind == BufferKind::Scripts { self.script_engine_memory() } else { (0, 0) };
        self.measure_buffer(kind).saturating_add(engines - outside)
    }

    /// Bytes that the replication backlog will still allocate. From 7.0 on, a server allocates it as writes arrive.
    pub fn measure_unfilled_backlog(&self) -> u64 {
        if self.amount("repl_backlog_active") == 0 {
            return 0;
        }

        let Some(allocated) = self.unsigned(BufferKind::Backlog.field()) else { return 0 };
        self.amount("repl_backlog_size").saturating_sub(allocated)
    }

    /// Bytes of these kinds of buffers together.
    pub fn sum_buffers(&self, kinds: &[BufferKind]) -> u64 {
        kinds.iter().map(|kind| self.measure_buffer(*kind)).fold(0, u64::saturating_add)
    }

    /// Splits off the bytes of `used` that eviction cannot free. Returns the bytes of the buffers, and the bytes of the keys that
    /// must stay. `evictable` is the share of the keys that can be evicted.
    pub fn measure_kept_memory(&self, used: u64, evictable: f64) -> (u64, f64) {
        let buffers = self.sum_buffers(&BufferKind::IN_MAXMEMORY).min(used);
        (buffers, (used - buffers) as f64 * (1.0 - evictable))
    }

    /// Share of its keys that the node can evict.
    pub fn evictable_share(&self, policy: &str) -> f64 {
        Eviction::parse(policy).measure_share(self.stored_keys())
    }

    /// Uses the databases that the snapshot has parsed already, because each poll asks for them.
    pub fn stored_keys(&self) -> StoredKeys {
        let (all, with_ttl) = self.snapshot.count_keys().unwrap_or_default();
        StoredKeys { all, with_ttl, blessed: self.amount("blessed_keys") }
    }
}
