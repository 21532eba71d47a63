//! Computes the rates of the nodes' counters over about the last minute, whatever the poll interval. Over half a second
//! between two polls, a single election or `CLUSTER MEET` would look like a storm of messages. Reported by
//! `gossip_rate_high`, `load_imbalanced` and
//! `redirect_storm`.

use std::collections::BTreeSet;

use super::bus_counters::{BusCounts, BusRates};
use super::counters::{Readings, Window};
use super::per_node::PerNode;
use super::{MIN_RATE_WINDOW, RATE_WINDOW};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::node_snapshot::{ClusterInfo, NodeSnapshot};

/// The readings of a minute, five seconds apart.
const WINDOW: Window = Window { seconds: RATE_WINDOW, spacing: RATE_WINDOW / 12.0 };

/// Cluster bus messages that are sent during failovers and configuration changes.
const TOPOLOGY_MESSAGES: [&str; 4] = [
    "cluster_stats_messages_auth-ack_sent",
    "cluster_stats_messages_auth-req_sent",
    "cluster_stats_messages_fail_sent",
    "cluster_stats_messages_update_sent",
];

/// The counters in one reply. `is_reported` is a separate array, because an `Option` for each counter would nearly double the memory.
#[derive(Clone, Copy, Debug)]
struct Counts {
    values: [u64; Counter::ALL.len()],
    is_reported: [bool; Counter::ALL.len()],
}

impl Counts {
    fn from_snapshot(snapshot: &NodeSnapshot) -> Self {
        let counts = Counter::ALL.map(|counter| read_counter(snapshot, counter));
        Self {
            values: counts.map(Option::unwrap_or_default),
            is_reported: counts.map(|count| count.is_some()),
        }
    }

    fn get(&self, counter: Counter) -> Option<u64> {
        self.is_reported[counter as usize].then_some(self.values[counter as usize])
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct CounterRateTracker {
    counters: PerNode<Readings<(Counts, Option<BusCounts>)>>,
    /// The nodes that have no rates, because their counters were reset a moment ago.
    pub(super) reset_nodes: BTreeSet<NodeId>,
}

impl CounterRateTracker {
    /// Adds a view and returns the rates of each member, by its index. A node that does not reply has none.
    pub(super) fn update(&mut self, view: &ClusterView) -> Vec<CounterRates> {
        if self.counters.len() > view.members.len() {
            self.counters.forget_departed(view);
        }

        let were_reset = std::mem::take(&mut self.reset_nodes);
        let mut rates = Vec::with_capacity(view.members.len());
        for member in &view.members {
            rates.push(self.update_node(member, &were_reset).unwrap_or_default());
        }
        rates
    }

    /// Adds the counters of one node, and returns their rates; `None` without a reply, or while the readings span too little time.
    fn update_node(&mut self, member: &Member, were_reset: &BTreeSet<NodeId>) -> Option<CounterRates> {
        let snapshot = member.snapshot_with_info()?;
        let readings = self.counters.entry(member.id).or_default();
        let counts = Counts::from_snapshot(snapshot);
        let bus = BusCounts::from_snapshot(snapshot);
        let step = readings.add(snapshot, snapshot.queried_at, (counts, bus), WINDOW);

        let window = readings.since_first().filter(|(span, _)| span.seconds >= MIN_RATE_WINDOW);
        if window.is_none() && step.is_some_and(|(span, _)| span.was_reset || were_reset.contains(&member.id))
        {
            self.reset_nodes.insert(member.id);
        }

        let (span, (first, first_bus)) = window?;
        let rates = CounterRates::from_fn(|counter| {
            let (now, before) = counts.get(counter).zip(first.get(counter))?;
            span.rate(now, before)
        });
        let bus = bus.zip(*first_bus).map(|(now, first)| now.measure_rates(&first, span));
        Some(CounterRates { bus: bus.unwrap_or_default(), ..rates })
    }
}

fn read_counter(snapshot: &NodeSnapshot, counter: Counter) -> Option<u64> {
    let cluster_info = snapshot.cluster_info.as_ref().ok();
    match counter {
        Counter::GossipMessages => cluster_info?.gossip_messages_sent(),
        Counter::PublishedMessages => Some(cluster_info?.sum_lines(&ClusterInfo::PUBLISHED_MESSAGES)),
        Counter::TopologyMessages => Some(cluster_info?.sum_lines(&TOPOLOGY_MESSAGES)),
        Counter::Commands => snapshot.count_commands(),
        Counter::ExporterCommands => Some(snapshot.exporter_commands),
        Counter::MovedReplies => snapshot.error_counts.get("MOVED"),
        Counter::MasterDownReplies => snapshot.error_counts.get("MASTERDOWN"),
        // Servers before 7.0 evict no clients.
        Counter::EvictedClients => {
            Some(snapshot.info.as_ref().ok()?.unsigned("evicted_clients").unwrap_or(0))
        }
        // Servers before Redis 7.4 and Valkey 8.0 do not count these closed connections.
        Counter::BufferDisconnections => {
            let fields =
                ["client_output_buffer_limit_disconnections", "client_query_buffer_limit_disconnections"];
            Some(fields.into_iter().filter_map(|field| snapshot.unsigned(field)).fold(0, u64::saturating_add))
        }
        Counter::AskReplies => snapshot.error_counts.get("ASK"),
    }
}

/// A counter of a node whose rate a check compares with a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Counter {
    /// Cluster bus messages sent (CLUSTER INFO), without those published by applications.
    GossipMessages,
    /// Cluster bus messages sent that applications published.
    PublishedMessages,
    /// Cluster bus messages sent about topology changes: fail, failover authorisations, updates.
    TopologyMessages,
    /// Commands processed (INFO `total_commands_processed`).
    Commands,
    /// Commands from this exporter that the node replied to.
    ExporterCommands,
    /// MOVED replies (INFO errorstats).
    MovedReplies,
    /// ASK replies (INFO errorstats).
    AskReplies,
    /// MASTERDOWN replies (INFO errorstats).
    MasterDownReplies,
    /// Connections closed because of `maxmemory-clients` (INFO `evicted_clients`).
    EvictedClients,
    /// Connections closed because their output or query buffer exceeded its limit (INFO `client_…_limit_disconnections`).
    BufferDisconnections,
}

impl Counter {
    /// All counters, in order.
    pub const ALL: [Self; 10] = [
        Self::GossipMessages,
        Self::PublishedMessages,
        Self::TopologyMessages,
        Self::Commands,
        Self::ExporterCommands,
        Self::MovedReplies,
        Self::AskReplies,
        Self::MasterDownReplies,
        Self::EvictedClients,
        Self::BufferDisconnections,
    ];
}

/// Growth rates of a node's counters, per second. Measured over the last minute, or since the counters were reset, but
/// over at least some seconds.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct CounterRates {
    rates: [Option<f64>; Counter::ALL.len()],
    /// The rates of the cluster bus counters. They are all 0 while the rate of `GossipMessages` is unknown.
    pub bus: BusRates,
}

impl CounterRates {
    /// Creates the rates by calling `rate` for each counter.
    pub fn from_fn(rate: impl Fn(Counter) -> Option<f64>) -> Self {
        Self { rates: Counter::ALL.map(rate), bus: BusRates::default() }
    }

    /// The rate of a counter; `None` if the server does not count it, or it was not observed for long enough.
    pub fn get(&self, counter: Counter) -> Option<f64> {
        self.rates[counter as usize]
    }

    /// Whether the node closes client connections because their buffers are too large. The requests on these connections are lost, and no
    /// error counter shows them.
    pub(crate) fn closes_clients(&self) -> bool {
        let is_growing = |counter| self.get(counter).is_some_and(|rate| rate > 0.0);
        is_growing(Counter::EvictedClients) || is_growing(Counter::BufferDisconnections)
    }

    /// Commands per second, without those of this exporter.
    pub fn commands_of_others(&self) -> Option<f64> {
        Some((self.get(Counter::Commands)? - self.get(Counter::ExporterCommands)?).max(0.0))
    }
}
