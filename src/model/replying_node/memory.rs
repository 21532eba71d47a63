//! The memory of a node: its limit, and the parts that eviction cannot free.

use super::Node;

/// The field of INFO with the memory of the buffers of clients.
pub(crate) const CLIENT_BUFFERS: &str = "mem_clients_normal";
/// Memory that counts towards `maxmemory` and that eviction cannot free.
const BUFFERS: [&str; 4] =
    [CLIENT_BUFFERS, "mem_replication_backlog", "mem_cluster_links", "used_memory_scripts"];

impl Node<'_> {
    /// The `maxmemory` of the node, in bytes; `None` if it has no limit.
    pub(crate) fn maxmemory(&self) -> Option<u64> {
        self.unsigned("maxmemory").filter(|limit| *limit > 0)
    }

    /// The memory that the server compares with `maxmemory`, in bytes.
    pub(crate) fn counted_memory(&self) -> Option<u64> {
        let not_counted = self.amount("mem_not_counted_for_evict");
        Some(self.unsigned("used_memory")?.saturating_sub(not_counted))
    }

    /// Memory of the engines that run scripts, in bytes: all of it, and the part that `used_memory` does not contain. That part
    /// is outside of what the server allocated itself. It is everything on Valkey and before Redis 7.4, else nothing.
    pub(crate) fn script_engine_memory(&self) -> (u64, u64) {
        let engines = self.unsigned("used_memory_vm_total").unwrap_or_else(|| self.amount("used_memory_lua"));
        let unknown = self.amount("allocator_allocated").saturating_sub(self.amount("used_memory"));
        let outside = unknown.saturating_add(self.amount("rss_overhead_bytes"));
        (engines, engines.min(outside))
    }

    /// Bytes of buffers and scripts that count towards `maxmemory`.
    pub(crate) fn sum_buffers(&self) -> u64 {
        BUFFERS.iter().filter_map(|field| self.unsigned(field)).fold(0, u64::saturating_add)
    }

    /// The bytes of `used` that eviction cannot free: buffers, and keys.
    pub(crate) fn measure_kept_memory(&self, used: u64, evictable: f64) -> (u64, f64) {
        let buffers = self.sum_buffers().min(used);
        (buffers, (used - buffers) as f64 * (1.0 - evictable))
    }

    /// Share of its keys that the node can evict. That is also about their share of the memory.
    pub(crate) fn evictable_share(&self, policy: &str) -> f64 {
        let (keys, with_ttl) = self.snapshot.count_keys().unwrap_or_default();
        match policy {
            "noeviction" => 0.0,
            volatile if volatile.starts_with("volatile-") => with_ttl as f64 / keys.max(1) as f64,
            _ => 1.0,
        }
    }
}
