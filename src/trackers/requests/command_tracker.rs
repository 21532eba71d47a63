//! Adds up the calls of each command on all nodes, for the metrics of the whole cluster.
//!
//! Only slow polls count, because they read all nodes at the same time. The primary and the replicas of a shard all run each write, so the
//! writes between two slow polls count on the node that is the primary at the second one. After a failover, the new primary thereby also
//! reports the last writes of the old one, which may be dead.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::calls::{Calls, list_calls};
use super::command_durations::{CountedCalls, NodeDurations};
use super::command_totals::CommandTotals;
use super::copied_keys::remove_lookups_of_tools;
use super::facts::NodeRequests;
use super::key_reads::remove_key_reads;
use crate::counters::{Process, Span, Totals};
use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::command_kinds::CommandName;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::command_counts::CommandCounts;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::model::watched_keys::OwnReads;
use rce_cluster::parse::latency_histogram::CommandHistogram;

/// The counters of a node in a slow poll.
#[derive(Clone, Debug)]
struct SlowReading {
    polled_at: MonotonicTime,
    counts: Arc<CommandCounts>,
    own_reads: OwnReads,
    is_primary: bool,
    imported_bytes: u64,
}

#[derive(Clone, Debug)]
struct NodeCalls {
    process: Process,
    totals: Totals,
    /// Whether the counters have begun at zero since `last`, so that all their calls are new.
    has_new_counters: bool,
    last: Option<SlowReading>,
    durations: NodeDurations,
}

#[derive(Clone, Debug, Default)]
pub struct CommandTracker {
    nodes: PerNode<NodeCalls>,
    last_slow_poll: Option<MonotonicTime>,
    totals: Arc<CommandTotals>,
}

impl CommandTracker {
    /// Adds a view, and returns the totals. `requests` has the requests of each member, by its index.
    pub(crate) fn update(&mut self, view: &ClusterView, requests: &[NodeRequests]) -> Arc<CommandTotals> {
        self.nodes.forget_departed(view);
        for node in view.replying_nodes() {
            let state = self.nodes.entry(node.member.id);
            state.or_insert_with(|| NodeCalls::new(node.snapshot, self.last_slow_poll)).follow(node.snapshot);
        }

        if !view.skips_slow_commands {
            self.add_slow_poll(view, requests);
            self.last_slow_poll = Some(view.polled_at);
        }
        Arc::clone(&self.totals)
    }

    fn add_slow_poll(&mut self, view: &ClusterView, requests: &[NodeRequests]) {
        let now = view.polled_at;
        let mut sums = BTreeMap::<CommandName, (u64, f64)>::new();
        for node in view.replying_nodes() {
            let Some(state) = self.nodes.get_mut(&node.member.id) else { continue };
            state.durations.unread = state.count_calls(node, &requests[node.index], now, self.last_slow_poll);

            for counted in state.durations.unread.iter().filter(|counted| counted.calls > 0) {
                let (calls, seconds) = sums.entry(counted.command.clone()).or_default();
                *calls = calls.saturating_add(counted.calls);
                *seconds += counted.seconds;
            }
        }

        // The most expensive commands come first, because there may be no place for all.
        let mut sums = Vec::from_iter(sums);
        sums.sort_by(|(_, (_, one)), (_, (_, other))| other.total_cmp(one));
        let period = now.duration_since(self.last_slow_poll.unwrap_or(now));
        let totals = Arc::make_mut(&mut self.totals);
        totals.start_period();
        for (command, (calls, seconds)) in sums {
            totals.add_calls(&command, calls, seconds, now, period);
        }
    }

    /// The commands whose histograms are to be read from a node now, the most expensive first.
    pub fn list_unread(&self, node: NodeId) -> Vec<CommandName> {
        let unread = self.nodes.get(&node).into_iter().flat_map(|state| &state.durations.unread);
        unread.map(|counted| counted.command.clone()).collect()
    }

    /// Adds the histograms of the commands in [`Self::list_unread`]. The durations of a command without one are not counted.
    pub fn add_histograms(&mut self, node: NodeId, histograms: &[CommandHistogram]) {
        let Some(state) = self.nodes.get_mut(&node) else { return };
        state.durations.add_histograms(histograms, |command, durations| {
            Arc::make_mut(&mut self.totals).add_durations(command, durations);
        });
    }
}

impl NodeCalls {
    /// Begins to follow a node. Its earlier calls count only if it has started since the last slow poll.
    fn new(snapshot: &NodeSnapshot, last_slow_poll: Option<MonotonicTime>) -> Self {
        let has_new_counters = match (snapshot.uptime_seconds(), last_slow_poll) {
            (Some(uptime), Some(polled_at)) => uptime as f64 <= snapshot.queried_at.seconds_since(polled_at),
            _ => false,
        };

        Self {
            process: Process::from_snapshot(snapshot),
            totals: Totals::from_snapshot(snapshot),
            has_new_counters,
            last: None,
            durations: NodeDurations::default(),
        }
    }

    /// Notices a restart or `CONFIG RESETSTAT`. That needs each poll, because the counters may have passed their old values by the next
    /// slow one.
    fn follow(&mut self, snapshot: &NodeSnapshot) {
        let is_same_process = self.process.follow(snapshot);
        let earlier = std::mem::replace(&mut self.totals, Totals::from_snapshot(snapshot));
        if !is_same_process || self.totals.were_reset_since(earlier) {
            self.has_new_counters = true;
            self.durations = NodeDurations::default();
        }
    }

    /// Counts the requests since the node's last reading, the most expensive first. At the first reading, each command has 0 calls.
    fn count_calls(
        &mut self,
        node: Node<'_>,
        requests: &NodeRequests,
        now: MonotonicTime,
        last_slow_poll: Option<MonotonicTime>,
    ) -> Vec<CountedCalls> {
        let Some(reading) = SlowReading::from_node(node, now) else { return Vec::new() };
        let last = self.last.replace(reading.clone());
        let has_new_counters = std::mem::take(&mut self.has_new_counters);
        let is_first = last.is_none() && !has_new_counters;
        let earlier = last.as_ref().unwrap_or(&reading);

        let span =
            Span { seconds: now.seconds_since(earlier.polled_at), was_reset: has_new_counters || is_first };
        let mut commands = list_calls(&reading.counts, &earlier.counts, span);
        if node.snapshot.own_reads.is_some() {
            remove_key_reads(&mut commands, reading.own_reads, earlier.own_reads);
        }
        remove_lookups_of_tools(&mut commands);
        if earlier.is_primary && reading.imported_bytes > earlier.imported_bytes {
            remove_imported_writes(&mut commands, requests, span);
        }

        // If a replica has missed the last slow poll, its primary has reported some of its writes already.
        let has_missed_poll = last.is_some() && Some(earlier.polled_at) != last_slow_poll;
        let counts_writes = reading.is_primary && (earlier.is_primary || !has_missed_poll);
        commands.retain(|calls| calls.name.is_request() && (counts_writes || !calls.name.is_replicated()));
        commands.retain(|calls| calls.executed > 0.0);
        commands.sort_by(|one, other| measure_seconds(other).total_cmp(&measure_seconds(one)));

        let count = |calls: &Calls<'_>| CountedCalls {
            command: calls.name.clone(),
            calls: if is_first { 0 } else { calls.executed.round() as u64 },
            seconds: measure_seconds(calls),
            lifetime_calls: calls.lifetime_calls,
        };
        commands.iter().map(count).collect()
    }
}

impl SlowReading {
    /// Reads the counters of a node; `None` if it has not replied to INFO commandstats in this poll.
    fn from_node(node: Node<'_>, polled_at: MonotonicTime) -> Option<Self> {
        let snapshot = node.snapshot;
        if snapshot.command_stats_at != Some(snapshot.queried_at) {
            return None;
        }

        Some(Self {
            polled_at,
            counts: snapshot.command_counts.clone()?,
            own_reads: snapshot.own_reads.unwrap_or_default(),
            is_primary: node.member.is_primary(),
            imported_bytes: snapshot.count_imported_bytes().unwrap_or(0),
        })
    }
}

fn measure_seconds(calls: &Calls<'_>) -> f64 {
    calls.executed * calls.mean_micros / 1e6
}

/// Removes the writes that a primary has received by an atomic migration. It keeps as many as the node's requests show, which are without
/// these writes.
fn remove_imported_writes(commands: &mut [Calls<'_>], requests: &NodeRequests, span: Span) {
    let Some(rates) = &requests.recent else { return };
    for calls in commands.iter_mut().filter(|calls| calls.name.is_replicated()) {
        let rate = rates.commands.iter().find(|rate| rate.name == *calls.name);
        let requested = rate.map_or(0.0, |rate| rate.successful * span.seconds);
        calls.executed = calls.executed.min(requested + calls.failed);
    }
}
