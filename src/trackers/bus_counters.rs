//! The counters that show what a node sends over the cluster bus.

use crate::counters::Span;
use rce_cluster::model::node_snapshot::NodeSnapshot;

/// The highest average size, in bytes, that is assumed for requests that are neither writes nor `PUBLISH`.
const MAX_REQUEST_BYTES: f64 = 10_000.0;

/// A counter in CLUSTER INFO. The counters of messages count sent messages, unless their name begins with `Received`.
#[derive(Clone, Copy, Debug)]
pub enum BusCounter {
    Pings,
    ReceivedPings,
    Pongs,
    ReceivedPongs,
    Meets,
    ReceivedMeets,
    Fails,
    Updates,
    ModuleMessages,
    Publishes,
    /// Links that were closed at `cluster-link-sendbuf-limit`.
    ClosedLinks,
}

/// The CLUSTER INFO field of each [`BusCounter`]. Servers leave out a field while it is 0.
const LINES: [&str; 11] = [
    "cluster_stats_messages_ping_sent",
    "cluster_stats_messages_ping_received",
    "cluster_stats_messages_pong_sent",
    "cluster_stats_messages_pong_received",
    "cluster_stats_messages_meet_sent",
    "cluster_stats_messages_meet_received",
    "cluster_stats_messages_fail_sent",
    "cluster_stats_messages_update_sent",
    "cluster_stats_messages_module_sent",
    "cluster_stats_messages_publish_sent",
    "total_cluster_links_buffer_limit_exceeded",
];

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct BusCounts {
    lines: [u64; LINES.len()],
    pubsub_bytes: Option<u64>,
    /// The bytes that a primary has received from clients, and those that it has written to its replication stream.
    input_and_writes: Option<(u64, u64)>,
}

impl BusCounts {
    pub(super) fn from_snapshot(snapshot: &NodeSnapshot) -> Option<Self> {
        let lines = &snapshot.cluster_info.as_ref().ok()?.lines;
        // The replication offset shows the written bytes only if there is a backlog, because it does not grow without one.
        let has_stream =
            snapshot.text("role") == Some("master") && snapshot.unsigned("repl_backlog_active") == Some(1);
        let written = if has_stream { snapshot.unsigned("master_repl_offset") } else { None };
        Some(Self {
            lines: LINES.map(|line| lines.unsigned(line).unwrap_or(0)),
            pubsub_bytes: lines.unsigned("cluster_stats_pubsub_bytes_sent"),
            input_and_writes: snapshot.unsigned("total_net_input_bytes").zip(written),
        })
    }

    pub(super) fn measure_rates(&self, first: &Self, span: Span) -> BusRates {
        let input = self.input_and_writes.zip(first.input_and_writes);
        BusRates {
            lines: std::array::from_fn(|line| span.rate(self.lines[line], first.lines[line]).unwrap_or(0.0)),
            pubsub_bytes: self
                .pubsub_bytes
                .zip(first.pubsub_bytes)
                .and_then(|(now, before)| span.rate(now, before)),
            unwritten_input: input
                .and_then(|(now, before)| Some(span.rate(now.0, before.0)? - span.rate(now.1, before.1)?)),
        }
    }
}

/// The growth of the counters per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct BusRates {
    lines: [f64; LINES.len()],
    /// Bytes sent for `PUBLISH` and `SPUBLISH`. Valkey 9.1 and later count them.
    pub pubsub_bytes: Option<f64>,
    /// Bytes received from clients, without the bytes of writes.
    unwritten_input: Option<f64>,
}

impl BusRates {
    pub fn get(&self, counter: BusCounter) -> f64 {
        self.lines[counter as usize]
    }

    /// Estimates how many bytes per second clients publish at least. That is the input from clients minus the writes, minus 10 kB for each
    /// of the `other_commands` per second, so only large messages show. For example, with 5 MB/s of input, no writes and 100 other commands
    /// per second, 4 MB/s count as published.
    pub fn estimate_published_input(&self, other_commands: f64) -> f64 {
        self.unwritten_input.map_or(0.0, |input| (input - other_commands * MAX_REQUEST_BYTES).max(0.0))
    }
}
