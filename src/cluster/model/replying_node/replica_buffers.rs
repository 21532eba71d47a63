//! The limits of the output buffers that a primary keeps for its replicas.

use super::Node;

/// Limits of the output buffer of a replica, in bytes; `None` without a limit.
pub struct ReplicaBufferLimits {
    /// The primary closes the connection as soon as the buffer exceeds this limit.
    pub hard: Option<u64>,
    /// The primary closes the connection if the buffer stays above this limit for `soft_seconds`.
    pub soft: Option<u64>,
    pub soft_seconds: f64,
}

impl Node<'_> {
    /// The limits of `client-output-buffer-limit` for replicas, as the server applies them. `None` if they are not known.
    ///
    /// Redis 6.2 applies a limit even if it is smaller than the backlog. Since 7.0, replicas share the memory of the backlog, so a
    /// smaller hard limit is raised to the size of the backlog. Since Valkey 9.1, a smaller soft limit is raised, too.
    pub fn replica_buffer_limits(&self) -> Option<ReplicaBufferLimits> {
        let words = self.setting("client-output-buffer-limit")?.split_ascii_whitespace();
        let mut class = words.skip_while(|word| !matches!(*word, "slave" | "replica"));
        class.next()?;
        // Redis 7.0 and Valkey 9.1 are recognised by INFO fields that came with these versions.
        Some(ReplicaBufferLimits {
            hard: self.effective_limit(class.next(), "mem_total_replication_buffers"),
            soft: self.effective_limit(class.next(), "mem_replicas_repl_buffer"),
            soft_seconds: class.next().and_then(|seconds| seconds.parse::<u32>().ok()).map_or(0.0, f64::from),
        })
    }

    /// A configured limit, raised to the size of the backlog on servers that have this field of INFO.
    fn effective_limit(&self, configured: Option<&str>, field: &str) -> Option<u64> {
        let limit = configured?.parse::<u64>().ok().filter(|limit| *limit > 0)?;
        Some(self.unsigned(field).map_or(limit, |_| limit.max(self.amount("repl_backlog_size"))))
    }

    /// Whether the node, as a primary, can send new writes over a second connection during a full sync. Redis and Valkey both do so
    /// only in a diskless sync.
    pub fn offers_second_sync_channel(&self) -> bool {
        self.has_second_sync_channel() && self.setting("repl-diskless-sync") == Some("yes")
    }

    /// Bytes of writes that the node buffers itself during a full sync as a replica, in addition to the buffer of its primary; `None`
    /// without a limit.
    pub fn full_sync_buffer(&self) -> Option<u64> {
        if !self.has_second_sync_channel() {
            return Some(0);
        }
        let own_limit = self.setting("replica-full-sync-buffer-limit").and_then(|bytes| bytes.parse().ok());
        own_limit.filter(|bytes| *bytes > 0).or_else(|| self.replica_buffer_limits()?.hard)
    }

    /// Whether the setting for a second connection during full syncs is on. Valkey's setting is off by default, and that of Redis 8
    /// is on. INFO has the same fields either way.
    fn has_second_sync_channel(&self) -> bool {
        ["dual-channel-replication-enabled", "repl-rdb-channel"]
            .iter()
            .any(|name| self.setting(name) == Some("yes"))
    }

    /// Bytes that a replica may be behind until the primary closes its connection: the smaller of both limits.
    pub fn replica_buffer_limit(&self) -> Option<u64> {
        let limits = self.replica_buffer_limits()?;
        limits.hard.into_iter().chain(limits.soft).min()
    }
}
