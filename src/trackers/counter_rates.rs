//! Computes the rates of the nodes' counters over about the last minute, whatever the poll interval. Over half a second
//! between two polls, a single election or `CLUSTER MEET` would look like a storm of messages. Reported by
//! `gossip_rate_high`, `load_imbalanced` and
//! `redirect_storm`.

use std::collections::{BTreeMap, VecDeque};

use super::{MIN_RATE_WINDOW, RATE_WINDOW};
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::ClusterView;
use crate::model::node_snapshot::{ClusterInfo, NodeSnapshot};
use crate::model::time::MonotonicTime;

/// Shortest time between two samples that are kept, in seconds. It limits them to fewer than 20 per node, whatever the poll
/// interval.
const SAMPLE_INTERVAL: f64 = RATE_WINDOW / 12.0;

/// Cluster bus messages that are sent during failovers and configuration changes.
const TOPOLOGY_MESSAGES: [&str; 4] = [
    "cluster_stats_messages_auth-ack_sent",
    "cluster_stats_messages_auth-req_sent",
    "cluster_stats_messages_fail_sent",
    "cluster_stats_messages_update_sent",
];

#[derive(Clone, Copy, Debug)]
struct CounterSample {
    at: MonotonicTime,
    counts: [Option<u64>; Counter::ALL.len()],
}

/// Counters of one process of a node, oldest first.
#[derive(Clone, Debug, Default)]
struct CounterSeries {
    run_id: String,
    samples: VecDeque<CounterSample>,
}

/// Counters of all nodes of a cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct CounterRateTracker {
    counters: BTreeMap<NodeId, CounterSeries>,
}

impl CounterRateTracker {
    /// Adds a view and returns the rates of each member, by its index. A node that does not reply has none.
    pub(super) fn update(&mut self, view: &ClusterView) -> Vec<CounterRates> {
        if self.counters.len() > view.members.len() {
            self.counters.retain(|id, _| view.member(*id).is_some());
        }
        let rates = view.members.iter().map(|member| {
            let snapshot = member.snapshot.as_deref()?;
            let track = self.counters.entry(member.id).or_default();
            let counts = Counter::ALL.map(|counter| read_counter(snapshot, counter));
            track.push(
                snapshot.run_id().unwrap_or_default(),
                CounterSample { at: snapshot.queried_at, counts },
            );
            Some(track.rates())
        });
        rates.map(Option::unwrap_or_default).collect()
    }
}

impl CounterSeries {
    /// Adds a sample. After a restart, or a reset of the counters, earlier samples are dropped.
    fn push(&mut self, run_id: &str, sample: CounterSample) {
        let is_reset =
            self.samples.back().is_some_and(|last| last.counts.iter().zip(sample.counts).any(has_decreased));
        if self.run_id != run_id || is_reset {
            self.samples.clear();
            run_id.clone_into(&mut self.run_id);
        }
        let last_but_one = self.samples.len().checked_sub(2).map(|index| self.samples[index].at);
        if last_but_one.is_some_and(|at| sample.at.seconds_since(at) < SAMPLE_INTERVAL) {
            self.samples.pop_back();
        }
        self.samples.push_back(sample);
        // Keep one sample that is as old as the window, so that the rate covers all of it.
        while self.samples.len() > 2 && sample.at.seconds_since(self.samples[1].at) >= RATE_WINDOW {
            self.samples.pop_front();
        }
    }

    fn rates(&self) -> CounterRates {
        let (Some(first), Some(last)) = (self.samples.front(), self.samples.back()) else {
            return CounterRates::default();
        };
        let span = last.at.seconds_since(first.at);
        if span < MIN_RATE_WINDOW {
            return CounterRates::default();
        }
        CounterRates::from_fn(|counter| {
            let index = counter as usize;
            let increase = last.counts[index]?.checked_sub(first.counts[index]?)?;
            Some(increase as f64 / span)
        })
    }
}

fn has_decreased((before, now): (&Option<u64>, Option<u64>)) -> bool {
    matches!((before, now), (Some(before), Some(now)) if now < *before)
}

fn read_counter(snapshot: &NodeSnapshot, counter: Counter) -> Option<u64> {
    let cluster_info = snapshot.cluster_info.as_ref().ok();
    match counter {
        Counter::GossipMessages => cluster_info?.gossip_messages_sent(),
        Counter::PublishedMessages => Some(cluster_info?.sum_lines(&ClusterInfo::PUBLISHED_MESSAGES)),
        Counter::TopologyMessages => Some(cluster_info?.sum_lines(&TOPOLOGY_MESSAGES)),
        Counter::Commands => snapshot.unsigned("total_commands_processed"),
        Counter::ExporterCommands => Some(snapshot.exporter_commands),
        Counter::MovedReplies => snapshot.count_error_replies("errorstat_MOVED"),
        Counter::MasterDownReplies => snapshot.count_error_replies("errorstat_MASTERDOWN"),
        // Servers before 7.0 evict no clients.
        Counter::EvictedClients => {
            Some(snapshot.info.as_ref().ok()?.unsigned("evicted_clients").unwrap_or(0))
        }
        // Servers before 7.2 do not count them.
        Counter::BufferDisconnections => {
            let fields =
                ["client_output_buffer_limit_disconnections", "client_query_buffer_limit_disconnections"];
            Some(fields.into_iter().filter_map(|field| snapshot.unsigned(field)).fold(0, u64::saturating_add))
        }
        Counter::AskReplies => snapshot.count_error_replies("errorstat_ASK"),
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
pub struct CounterRates([Option<f64>; Counter::ALL.len()]);

impl CounterRates {
    /// Calls `rate` for each counter.
    pub fn from_fn(rate: impl Fn(Counter) -> Option<f64>) -> Self {
        Self(Counter::ALL.map(rate))
    }

    /// The rate of a counter; `None` if the server does not count it, or it was not observed for long enough.
    pub fn get(&self, counter: Counter) -> Option<f64> {
        self.0[counter as usize]
    }

    /// Whether the node closes connections for their buffers. It counts no error for the requests that are lost with them.
    pub(crate) fn closes_clients(&self) -> bool {
        [Counter::EvictedClients, Counter::BufferDisconnections].iter().any(|it| self.get(*it) > Some(0.0))
    }

    /// Commands per second, without those of this exporter.
    pub fn commands_of_others(&self) -> Option<f64> {
        Some((self.get(Counter::Commands)? - self.get(Counter::ExporterCommands)?).max(0.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn track(samples: &[(f64, u64)]) -> CounterSeries {
        let mut track = CounterSeries::default();
        for (seconds, count) in samples {
            let at = MonotonicTime::from_seconds(1000.0 + seconds);
            track.push("a", CounterSample { at, counts: [Some(*count); Counter::ALL.len()] });
        }
        track
    }

    fn rate(samples: &[(f64, u64)]) -> Option<f64> {
        track(samples).rates().get(Counter::GossipMessages)
    }

    #[test]
    fn rate_does_not_depend_on_poll_interval() {
        assert_eq!(rate(&[(0.0, 0), (0.5, 500)]), None, "half a second is too short for a rate");
        let burst = |at: u64| if at >= 30 { 600 } else { 0 };
        let polls = |step: u64| (0..=60).step_by(step as usize).map(|at| (at as f64, burst(at))).collect();
        let every_second: Vec<_> = polls(1);
        let every_five_seconds: Vec<_> = polls(5);
        assert_eq!(rate(&every_second), Some(10.0));
        assert_eq!(rate(&every_second), rate(&every_five_seconds));
    }

    #[test]
    fn drops_samples_older_than_the_window() {
        let samples: Vec<_> = (0..=300).map(|at| (f64::from(at), if at < 200 { 0 } else { 600 })).collect();
        let track = track(&samples);
        assert!(track.samples.len() < 20, "{}", track.samples.len());
        assert_eq!(track.rates().get(Counter::GossipMessages), Some(0.0));
    }

    #[test]
    fn computes_rate_of_polls_further_apart_than_the_window() {
        assert_eq!(rate(&[(0.0, 0), (300.0, 600), (600.0, 900)]), Some(1.0));
    }

    #[test]
    fn drops_samples_when_a_counter_decreases() {
        assert_eq!(rate(&[(0.0, 900), (5.0, 0)]), None);
        assert_eq!(rate(&[(0.0, 900), (5.0, 0), (10.0, 50)]), Some(10.0));
    }
}
