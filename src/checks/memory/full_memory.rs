//! What fills the memory of a node up to its `maxmemory`, and what makes room.

use super::large_buffers::{LARGE_SHARE, MemoryLimit, find_large_buffers, with_buffer_sizes};
use crate::checks::prelude::*;
use crate::checks::setting_change::{SettingChange, change_on_all, with_changes};

impl<'a> Context<'a> {
    /// Adds what fills a node whose `maxmemory` is reached, and the steps that make room. The runbook has a section for each
    /// situation.
    pub(in crate::checks) fn with_steps_for_full_memory(&self, finding: Finding, node: Node<'_>) -> Finding {
        let limit = node.maxmemory().unwrap_or(0);
        let buffers = find_large_buffers(&[node], MemoryLimit::Maxmemory(limit));
        let finding = with_buffer_sizes(finding, &buffers);
        let primary = self.find_much_data(node, limit);
        let finding = self.with_large_data(finding, primary);
        if let Some(largest) = buffers.first() {
            return self.with_steps_for_buffer(finding, node, largest.kind);
        }
        match self.raise_maxmemory(node) {
            changes if changes.is_empty() => self.with_steps_for_no_memory(finding, primary),
            changes => with_changes(finding, &changes).in_situation("settings"),
        }
    }

    /// Adds what fills a host with this much memory, on which these nodes run, and the steps that make room.
    pub(in crate::checks) fn with_steps_for_full_host(
        &self,
        finding: Finding,
        nodes: &[Node<'_>],
        memory: u64,
    ) -> Finding {
        let buffers = find_large_buffers(nodes, MemoryLimit::Host(memory));
        let finding = with_buffer_sizes(finding, &buffers);
        let largest = nodes.iter().max_by_key(|node| node.snapshot.dataset_memory());
        let primary = largest.and_then(|node| self.find_much_data(*node, memory / nodes.len() as u64));
        let finding = self.with_large_data(finding, primary);
        match buffers.first() {
            Some(largest) => self.with_steps_for_buffer(finding, largest.node, largest.kind),
            None => self.with_steps_for_no_memory(finding, primary),
        }
    }

    /// The primary of a node whose data takes a large share of this much memory. Replicas redirect commands about keys.
    pub(in crate::checks) fn find_much_data(&self, node: Node<'_>, memory: u64) -> Option<Node<'a>> {
        if node.snapshot.dataset_memory()? as f64 <= memory as f64 * LARGE_SHARE {
            return None;
        }
        self.replying_node(self.view.primary_of(node.member).unwrap_or(node.member).id)
    }

    fn with_steps_for_no_memory(&self, finding: Finding, primary: Option<Node<'_>>) -> Finding {
        self.with_plan(finding, primary.and_then(|node| Some((node, self.find_plan_for_data(node, true)?))))
            .in_situation("no_memory_left")
    }

    /// Sets the node that a plan of slot moves relieves, and the measure of that plan. Without them its step is left out.
    pub(in crate::checks) fn with_plan(&self, finding: Finding, plan: Option<(Node<'_>, &str)>) -> Finding {
        let Some((node, load)) = plan else { return finding.with_nodes("RELIEVED", []) };
        finding
            .with_nodes("RELIEVED", [node.member])
            .with_word("LOAD", load)
            .with_word("SEED", self.format_seed(node.member))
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
