//! The replication backlog, and the output buffers of replicas: their limits, and larger ones that fit into memory.

use super::setting_change::SettingChange;
use crate::checks::prelude::*;

const BACKLOG: &str = "repl-backlog-size";
const OUTPUT_BUFFER: &str = "client-output-buffer-limit";

/// Sizes that the exporter recommends are multiples of this.
const MIB: u64 = 1 << 20;

/// Limits of the output buffer of a replica, in bytes; `None` without a limit.
pub(in crate::checks) struct ReplicaBufferLimits {
    /// The primary closes the connection at once.
    pub(in crate::checks) hard: Option<u64>,
    /// It closes the connection if the buffer stays above this for some time.
    pub(in crate::checks) soft: Option<u64>,
    /// That time, in seconds.
    pub(in crate::checks) soft_seconds: f64,
}

impl Node<'_> {
    /// The limits of `client-output-buffer-limit` for replicas, as the server applies them. `None` if they are not known.
    ///
    /// Redis 6.2 closes the connection at a limit below the size of the backlog. Since 7.0 replicas share the memory of the
    /// backlog, and its size counts instead of a smaller hard limit; since Valkey 9.1 also instead of a smaller soft limit.
    pub(in crate::checks) fn replica_buffer_limits(&self) -> Option<ReplicaBufferLimits> {
        let fields: Vec<&str> = self.setting(OUTPUT_BUFFER)?.split_whitespace().collect();
        let class = fields.chunks(4).find(|class| matches!(class.first(), Some(&"slave" | &"replica")))?;
        // INFO fields that came with these versions.
        Some(ReplicaBufferLimits {
            hard: self.effective_limit(class.get(1), "mem_total_replication_buffers"),
            soft: self.effective_limit(class.get(2), "mem_replicas_repl_buffer"),
            soft_seconds: class.get(3).and_then(|seconds| seconds.parse::<u32>().ok()).map_or(0.0, f64::from),
        })
    }

    /// A configured limit, raised to the size of the backlog on servers that have this field of INFO.
    fn effective_limit(&self, configured: Option<&&str>, field: &str) -> Option<u64> {
        let limit = configured?.parse::<u64>().ok().filter(|limit| *limit > 0)?;
        Some(self.unsigned(field).map_or(limit, |_| limit.max(self.amount("repl_backlog_size"))))
    }

    /// Bytes that a replica may be behind until the primary closes its connection: the smaller of both limits.
    pub(in crate::checks) fn replica_buffer_limit(&self) -> Option<u64> {
        let limits = self.replica_buffer_limits()?;
        limits.hard.into_iter().chain(limits.soft).min()
    }
}

impl<'a> Context<'a> {
    /// Bytes written to the shard of a primary within `backlog_write_seconds`; `None` for replicas.
    pub(in crate::checks) fn bytes_written(&self, node: Node<'_>) -> Option<u64> {
        let rate = (*self.history.write_rates.get(node.index)?).filter(|_| node.member.is_primary())?;
        Some((rate * self.limits.backlog_write_seconds) as u64)
    }

    /// The nodes of the same shard that reply, replicas first.
    pub(in crate::checks) fn nodes_of_shard(&self, member: &Member) -> Vec<Node<'a>> {
        let mut nodes: Vec<Node<'a>> =
            self.replying_nodes().filter(|node| node.member.shard == member.shard).collect();
        nodes.sort_by_key(|node| node.member.is_primary());
        nodes
    }

    /// Enlarges the backlog and the output buffers of a shard so that they hold twice these bytes. The backlog counts towards
    /// `maxmemory`: where that has no room, it is raised by as much. Empty if the memory of a host does not suffice.
    pub(in crate::checks) fn enlarge_replication_buffers(
        &self,
        primary: &Member,
        bytes: u64,
    ) -> Vec<SettingChange<'a>> {
        let nodes = self.nodes_of_shard(primary);
        let wanted = (bytes * 2).next_multiple_of(MIB);
        let sizes = nodes.iter().map(|node| node.snapshot.unsigned_setting(BACKLOG).unwrap_or(wanted));
        let backlog = sizes.clone().fold(wanted, u64::max);
        let growths = nodes.iter().zip(sizes.map(|size| backlog - size));
        // Redis 6.2 keeps what a replica has not received yet in addition to the backlog.
        let buffer = (backlog + backlog / 2).next_multiple_of(MIB);
        if !nodes.iter().all(|node| self.free_memory(node.member) > Some(buffer)) {
            return Vec::new();
        }
        let missing =
            growths.clone().filter_map(|(node, growth)| self.missing_maxmemory(*node, growth)).max();
        let mut changes = Vec::new();
        for (node, growth) in growths {
            let mut change =
                |setting, value| changes.push(SettingChange { node: node.member, setting, value });
            if let (Some(missing), Some(limit)) = (missing, node.maxmemory()) {
                change("maxmemory", (limit + missing).next_multiple_of(MIB).to_string());
            }
            if growth > 0 {
                change(BACKLOG, backlog.to_string());
            }
            if node.replica_buffer_limit().is_some_and(|limit| limit < buffer) {
                change(OUTPUT_BUFFER, format!("'replica {buffer} {buffer} 60'"));
            }
        }
        changes
    }

    /// Bytes by which `maxmemory` must be raised before buffers that count towards it grow; `None` if there is room.
    fn missing_maxmemory(&self, node: Node<'_>, growth: u64) -> Option<u64> {
        let allowed = node.maxmemory()? as f64 * self.limits.memory_used_ratio;
        (growth > 0 && (node.counted_memory()?.saturating_add(growth)) as f64 > allowed).then_some(growth)
    }
}
