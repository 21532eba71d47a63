//! Chooses which nodes a poll queries for CLUSTER LINKS. The reply has two rows for each peer, so querying all N nodes would
//! cost more than all other commands together. A poll therefore queries only a few: at least two, and so few that they send
//! no more rows than a cluster of eight nodes has. In this order:
//!
//! 1. Nodes whose links may have changed, or may be full, according to INFO `mem_cluster_links`: the memory of all links of
//!    a node, which every poll reads. Up to eight of these.
//! 2. Reachable nodes without a known reply, as after a restart.
//! 3. Nodes that were not queried since the last slow poll, the longest ago first. A node with idle links has its turn only rarely.

use rce_cluster::model::errors::{CommandError, QueryError};
use rce_cluster::model::node_snapshot::NodeSnapshot;

/// In clusters of up to this many nodes, every slow poll queries all of them.
const SMALL_CLUSTER_UP_TO: usize = 8;

/// Rows that the nodes queried in one poll may send together: as many as all nodes of a cluster of `SMALL_CLUSTER_UP_TO` nodes send.
const MAX_ROWS_PER_POLL: usize = SMALL_CLUSTER_UP_TO * 2 * (SMALL_CLUSTER_UP_TO - 1);

/// Nodes that a poll queries at least, however many rows they send.
const MIN_NODES_PER_POLL: usize = 2;

/// Nodes that a poll queries at most because their links may have changed.
const MAX_CHANGED_PER_POLL: usize = 8;

/// A node's links may have changed if their memory differs by this many bytes from that at the last query.
const MIN_MEMORY_CHANGE: u64 = 1 << 20;

/// A node whose links are idle is queried for CLUSTER LINKS again only after this many polls.
const IDLE_POLLS: u64 = 120;

/// The poll in which a node was last queried, and INFO `mem_cluster_links` at that time.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LastQuery {
    pub(super) poll: u64,
    pub(super) memory: Option<u64>,
}

/// Why a node is due, by priority.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum DueReason {
    Changed,
    Unknown,
    Periodic,
}

impl LastQuery {
    /// Why the node is due; `None` if it is not. `snapshot` is that of the previous poll.
    pub(super) fn due_reason(
        self,
        snapshot: Option<&NodeSnapshot>,
        nodes: usize,
        last_slow_poll: u64,
        full_ratio: f64,
    ) -> Option<DueReason> {
        let if_not_recent = (self.poll < last_slow_poll).then_some(DueReason::Periodic);
        let Some(snapshot) = snapshot else { return if_not_recent };

        match &snapshot.bus_links {
            Ok(_) if self.may_have_changed(snapshot, full_ratio) => Some(DueReason::Changed),
            Ok(_) if self.is_idle(snapshot, nodes) && last_slow_poll < self.poll + IDLE_POLLS => None,
            Ok(_) | Err(CommandError::Unsupported | CommandError::Malformed(_)) => if_not_recent,
            Err(CommandError::Failed(QueryError::Denied(_))) => if_not_recent,
            // Unreachable nodes are always due, since they may reply again at any time, but with the lowest priority.
            Err(_) if snapshot.query_result.is_err() => Some(DueReason::Periodic),
            Err(_) => Some(DueReason::Unknown),
        }
    }

    /// Whether the node had both links to each peer, with empty buffers, and their memory is still the same to the byte.
    fn is_idle(self, snapshot: &NodeSnapshot, nodes: usize) -> bool {
        let Ok(links) = &snapshot.bus_links else { return false };
        nodes > SMALL_CLUSTER_UP_TO
            && links.buffer_used == 0
            && [links.inbound, links.outbound].iter().all(|count| *count as usize == nodes - 1)
            && self.memory.is_some_and(|then| snapshot.bus_links_memory() == Some(then))
    }

    /// Whether the memory of the node's links has changed by `MIN_MEMORY_CHANGE` since the last query, or is so high that a link may be
    /// full.
    fn may_have_changed(self, snapshot: &NodeSnapshot, full_ratio: f64) -> bool {
        let Some(memory) = snapshot.bus_links_memory() else { return false };
        let limit = snapshot.bus_link_buffer_limit().filter(|limit| *limit > 0);
        let one_may_be_full = limit.is_some_and(|limit| memory as f64 >= limit as f64 * full_ratio);
        one_may_be_full || self.memory.is_some_and(|then| then.abs_diff(memory) >= MIN_MEMORY_CHANGE)
    }
}

/// How many nodes a poll queries for this reason or a more urgent one, in a cluster of `nodes` nodes.
pub(super) fn nodes_per_poll(nodes: usize, reason: DueReason) -> usize {
    let rows = 2 * nodes.saturating_sub(1).max(1);
    let least = if reason == DueReason::Changed { MAX_CHANGED_PER_POLL } else { MIN_NODES_PER_POLL };
    (MAX_ROWS_PER_POLL / rows).max(least)
}

#[cfg(test)]
mod tests;
