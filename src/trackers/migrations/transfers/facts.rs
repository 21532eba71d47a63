//! Speed and progress of slots that move from one node to another. All migrations between two nodes count as one transfer, because
//! `redis-cli` moves slots one at a time, and each is open for only milliseconds.

use std::collections::BTreeSet;
use std::sync::Arc;

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::event_log::{Event, LoggedEvent, REPORTING_SECONDS, TopologyChange};
use rce_cluster::model::formats::{format_seconds, join_first};
use rce_cluster::model::plural::format_count;
use rce_cluster::model::time::MonotonicTime;

/// Slots that move from one node to another now.
#[derive(Clone, Debug, PartialEq)]
pub struct SlotTransfer {
    /// Node that gives the slots away.
    pub source: NodeId,
    /// Node that receives the slots.
    pub target: NodeId,
    /// Slots that the target has received since the transfer was first seen.
    pub moved_slots: u32,
    /// The last poll that showed that keys or slots had moved; `None` if none has.
    pub moved_at: Option<MonotonicTime>,
    /// Keys per second, over the last minute; `None` until there are some seconds of history, and while nothing moves.
    pub keys_per_second: Option<f64>,
    /// Bytes per second, over the last minute. For atomic migrations, the target counts them. For SETSLOT, they are estimated from the mean
    /// size of the source's keys.
    pub bytes_per_second: Option<f64>,
    /// Share of the data in the open slots that has moved, 0 to 1. Atomic migrations: estimated from the mean size of the
    /// source's keys. `None` if no slot stays open long enough to tell.
    pub done_ratio: Option<f64>,
    /// Seconds until the slots that are open now have moved, at the present speed.
    pub seconds_left: Option<f64>,
}

impl SlotTransfer {
    /// Whether keys or slots have moved within the longest pause of a reshard.
    pub fn is_moving(&self, now: MonotonicTime) -> bool {
        self.moved_at.is_some_and(|at| now.seconds_since(at) <= Reshard::MAX_PAUSE)
    }
}

/// Keys and bytes that moved to other nodes since the exporter started.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct TransferTotals {
    /// Number of keys.
    pub keys: f64,
    /// Bytes, as in [`SlotTransfer::bytes_per_second`].
    pub bytes: f64,
}

/// One operation that moves slots: all transfers that follow each other with pauses of at most 30 seconds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reshard {
    /// Labels of the nodes that gave slots away.
    pub sources: BTreeSet<Arc<str>>,
    /// Labels of the nodes that received slots.
    pub targets: BTreeSet<Arc<str>>,
    /// Slots that have changed their owner.
    pub moved_slots: u64,
    /// The last poll before the reshard.
    pub started_at: MonotonicTime,
    /// The last poll that showed that slots or keys had moved.
    pub progressed_at: MonotonicTime,
}

impl Reshard {
    /// Longest pause within one reshard, in seconds.
    const MAX_PAUSE: f64 = 30.0;

    /// Whether slots that move at this time belong to this reshard.
    pub fn continues_at(&self, at: MonotonicTime) -> bool {
        at.seconds_since(self.progressed_at) <= Self::MAX_PAUSE
    }

    /// Whether the node with this label gave or received slots.
    pub fn involves(&self, label: &str) -> bool {
        self.sources.contains(label) || self.targets.contains(label)
    }

    /// Whether a logged event belongs to this reshard: slots have moved on one of its nodes, during the reshard or shortly after it.
    pub fn includes(&self, record: &LoggedEvent) -> bool {
        let Event::TopologyChanged(event) = &record.event else { return false };
        matches!(event.change, TopologyChange::SlotsMoved { .. })
            && record.seen_at >= self.started_at
            && record.seen_at.seconds_since(self.progressed_at) <= REPORTING_SECONDS
            && self.involves(&event.node)
    }

    /// Returns `from a:1 to b:1: 477 slots moved in 9 s`.
    pub fn describe(&self) -> String {
        let sources = join_first(&self.sources, 3);
        let targets = join_first(&self.targets, 3);
        let duration = format_seconds(self.progressed_at.seconds_since(self.started_at));
        format!("from {sources} to {targets}: {} moved in {duration}", format_count(self.moved_slots, "slot"))
    }
}
