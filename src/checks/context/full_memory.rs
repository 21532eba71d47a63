//! What fills the memory of a node up to its `maxmemory`, and what makes room.

use super::setting_change::{SettingChange, change_on_all, with_changes};
use crate::checks::prelude::*;

/// Share of `maxmemory` above which a buffer or the scripts are the reason for full memory.
const LARGE_SHARE: f64 = 0.2;

/// Share of `maxmemory` to which a backlog is lowered, at most.
const MAX_BACKLOG_SHARE: f64 = 0.05;

/// `repl-backlog-size` of servers that do not set it, in bytes; from Valkey 8 on it is more.
const DEFAULT_BACKLOG: u64 = 1 << 20;

impl<'a> Context<'a> {
    /// Bytes by which a node may grow until the memory of its host is as full as allowed, if the other nodes there grow by as
    /// much. `None` if that memory is not known.
    pub(in crate::checks) fn free_memory(&self, member: &Member) -> Option<u64> {
        let (used, size) = self.hosts().host_memory(member)?;
        let nodes =
            self.hosts().host(member).filter(|host| host.is_machine).map_or(1, |host| host.nodes.len());
        let allowed = (size as f64 * self.limits.memory_used_ratio) as u64;
        Some(allowed.saturating_sub(used) / nodes.max(1) as u64)
    }

    /// Adds the steps that make room on a node whose `maxmemory` is reached. The runbook has a section for each situation.
    pub(in crate::checks) fn with_steps_for_full_memory(&self, finding: Finding, node: Node<'_>) -> Finding {
        let outside = node.script_engine_memory().1;
        if let Some(situation) = find_large_part(node, outside, node.maxmemory().unwrap_or(0)) {
            return self.with_steps_for_part(finding, node, situation);
        }
        match self.raise_maxmemory(node) {
            changes if changes.is_empty() => finding.in_situation("no_memory_left"),
            changes => with_changes(finding, &changes).in_situation("settings"),
        }
    }

    /// Adds the steps that make room on a host with this much memory, which these nodes fill.
    pub(in crate::checks) fn with_steps_for_full_host(
        &self,
        finding: Finding,
        nodes: &[Node<'_>],
        memory: u64,
    ) -> Finding {
        let large = nodes.iter().find_map(|node| Some((*node, find_large_part(*node, 0, memory)?)));
        match large {
            Some((node, situation)) => {
                self.with_steps_for_part(finding.with_nodes("NODE", [node.member]), node, situation)
            }
            None => finding.in_situation("no_memory_left"),
        }
    }

    fn with_steps_for_part(&self, finding: Finding, node: Node<'_>, situation: &'static str) -> Finding {
        let finding = finding.in_situation(situation);
        match situation {
            "settings" => with_changes(finding, &self.lower_backlog(node)),
            _ => finding,
        }
    }

    /// Lowers the backlog of a shard to what is written to it in some time, or to a small share of `maxmemory` if that is less.
    fn lower_backlog(&self, node: Node<'_>) -> Vec<SettingChange<'a>> {
        let largest = (node.maxmemory().unwrap_or(0) as f64 * MAX_BACKLOG_SHARE) as u64;
        let written = self.bytes_written(node).unwrap_or(0);
        let backlog = written.min(largest).max(DEFAULT_BACKLOG);
        change_on_all(&self.nodes_of_shard(node.member), "repl-backlog-size", backlog)
    }

    /// Raises `maxmemory` of a shard so far that the node is no longer full; empty if the hosts have too little free memory.
    fn raise_maxmemory(&self, node: Node<'_>) -> Vec<SettingChange<'a>> {
        /// How much more than needed, so that it does not fill up again at once.
        const RESERVE: f64 = 1.2;
        let nodes = self.nodes_of_shard(node.member);
        let free = nodes.iter().map(|node| self.free_memory(node.member).unwrap_or(0)).min().unwrap_or(0);
        let (limit, used) = (node.maxmemory().unwrap_or(0), node.counted_memory().unwrap_or(0));
        let needed = used as f64 / self.limits.memory_used_ratio;
        let raised = limit.saturating_add(free).min((needed * RESERVE) as u64);
        if (raised as f64) < needed || raised <= limit {
            return Vec::new();
        }
        change_on_all(&nodes, "maxmemory", raised)
    }
}

/// The largest part of the memory that is no data, as a situation; `None` if none is a large share of `size`. Memory of script
/// engines that does not count is left out.
fn find_large_part(node: Node<'_>, not_counted: u64, size: u64) -> Option<&'static str> {
    let engines = node.script_engine_memory().0.saturating_sub(not_counted);
    let parts = [
        ("client_buffers", node.amount("mem_clients_normal")),
        ("settings", node.amount("mem_replication_backlog").saturating_sub(DEFAULT_BACKLOG)),
        ("scripts", node.amount("used_memory_scripts").saturating_add(engines)),
    ];
    let (situation, largest) = parts.into_iter().max_by_key(|(_, size)| *size)?;
    (largest as f64 > size as f64 * LARGE_SHARE).then_some(situation)
}
