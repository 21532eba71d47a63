//! Compares the successful requests of a shard after a failover with those before. Reported by `failover_traffic_missing`.
//!
//! All rates cover a window of `failover_traffic_seconds`. A node's rates of the last minute cannot be used, because until its promotion
//! a replica counts the writes of its primary as commands.

pub(super) mod facts;
mod reading;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::topology::Failover;
use crate::counters::{Readings, Window};
use crate::per_node::PerNode;
use crate::requests::NodeRequests;
use crate::statistics::lower_median;
use facts::{ClientListResult, FailoverTraffic, TrafficAfterFailovers};
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::event_log::{Event, NodeChange, TopologyChange};
use rce_cluster::model::time::MonotonicTime;
use reading::{Rates, TrafficReading};

/// Commands per second that a shard must have had before a failover for its traffic to be compared. Fewer commands may come from health
/// checks and monitors.
const MIN_COMMANDS: f64 = 20.0;

/// The traffic counts as back only after this many windows with enough commands. One window is too few, because a single burst can fill
/// it, such as the key count of a second exporter.
const CONFIRMING_WINDOWS: f64 = 2.0;

/// The traffic of the shard is compared with that of the other shards only after this many windows since the failover.
const COMPARED_WINDOWS: f64 = 3.0;

/// Seconds after which the rate before a failover is outdated, unless the previous primary still redirects clients.
const MAX_AGE: f64 = 3600.0;

/// The traffic of a node, window by window.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct NodeTraffic {
    #[serde(skip)]
    readings: Readings<TrafficReading>,
    latest: Rates,
}

/// A failover whose traffic is measured.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct WatchedFailover {
    traffic: FailoverTraffic,
    /// Since when the new primary has had at least `failover_traffic_ratio` of the earlier commands without a break.
    enough_since: Option<MonotonicTime>,
    has_returned: bool,
    /// Whether the previous primary has handed over, or has served its clients until the failover.
    #[serde(default)]
    is_without_outage: bool,
    /// Whether the previous primary still redirected clients when it last replied. Commands then count as missing even after a
    /// handover.
    #[serde(default)]
    has_kept_clients: bool,
    /// Whether commands were missing, and further polls must show whether they are back.
    #[serde(skip)]
    is_returning: bool,
    slots: u32,
    /// Keys per second that clients read from the replicas of the shard before the failover.
    replica_lookups: f64,
    /// Commands per second of the other shards before the failover.
    other_commands: f64,
    /// The readings of the last window, of each node of the shard.
    #[serde(skip)]
    readings: BTreeMap<NodeId, Readings<TrafficReading>>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct TrafficTracker {
    sampled_at: Option<MonotonicTime>,
    nodes: PerNode<NodeTraffic>,
    /// The failovers, by their new primary.
    failovers: BTreeMap<NodeId, WatchedFailover>,
    /// Events that are not in the log yet.
    #[serde(skip)]
    pub(crate) events: Vec<Event>,
}

impl TrafficTracker {
    /// Adds a view, and returns the traffic of the shards that have failed over lately.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        changes: &[NodeChange],
        seen: &[Failover],
        requests: &[NodeRequests],
        limits: &Limits,
    ) -> TrafficAfterFailovers {
        for change in changes {
            if let Some(failover) = self.start_watching(view, change, requests) {
                self.failovers.insert(change.id, failover);
            }
        }

        if self
            .sampled_at
            .is_none_or(|at| view.polled_at.seconds_since(at) >= limits.failover_traffic_seconds)
        {
            self.sample_nodes(view, requests);
        }

        for (id, mut failover) in std::mem::take(&mut self.failovers) {
            // If the number of the new primary's slots has changed, the traffic of the shard cannot be compared with that before the
            // failover.
            let is_comparable = |new: &&Member| new.slots.len() == failover.slots || !new.is_up();
            let Some(new) = view.member(id).filter(is_comparable) else { continue };

            // A handover is often confirmed one poll after the failover.
            if let Some(seen) = seen
                .iter()
                .rfind(|it| it.seen_at == failover.traffic.promoted_at && it.new_primary == new.label)
            {
                failover.is_without_outage = seen.uncovered_seconds <= 0.0 || seen.awaited_node.is_some();
            }

            failover.measure(view, requests, limits.failover_traffic_seconds);
            self.events.extend(failover.detect_return(new, limits));

            let age = view.polled_at.seconds_since(failover.traffic.promoted_at);
            let was_missing = failover.traffic.is_missing || failover.is_returning;
            let may_be_enough = failover.enough_since.is_some() || (new.info().is_none() && !new.is_failed);
            failover.is_returning = was_missing && may_be_enough && !failover.has_returned;
            failover.traffic.is_missing = failover.is_missing(age, self.sum_other_shards(view, id), limits);

            let max_age = if failover.has_returned { limits.failover_recent_seconds } else { MAX_AGE };
            if age <= max_age || (failover.traffic.is_missing && failover.traffic.is_redirected()) {
                self.failovers.insert(id, failover);
            }
        }

        let unfound = self.failovers.iter().filter(|(_, failover)| failover.awaits_clients());
        TrafficAfterFailovers {
            shards: self.failovers.values().map(|failover| failover.traffic.clone()).collect(),
            unfound_primaries: unfound.map(|(id, _)| *id).collect(),
            is_returning: self.failovers.values().any(|failover| failover.is_returning),
        }
    }

    /// Lists the new primaries that clients have not found yet, and those for which it is too early to tell.
    pub(crate) fn list_possibly_unfound_primaries(&self, now: MonotonicTime, limits: &Limits) -> Vec<NodeId> {
        let is_undecided = |failover: &WatchedFailover| {
            let age = now.seconds_since(failover.traffic.promoted_at);
            let has_enough = failover.has_returned || failover.enough_since.is_some();
            !has_enough
                && !failover.is_without_outage
                && age <= (COMPARED_WINDOWS + 1.0) * limits.failover_traffic_seconds
        };
        let awaiting = self.failovers.iter().filter(|(_, it)| it.awaits_clients() || is_undecided(it));
        awaiting.map(|(id, _)| *id).collect()
    }

    /// Stores the clients that a previous primary redirects.
    pub(crate) fn add_clients(&mut self, old_primary: NodeId, clients: ClientListResult) {
        if let Some(failover) = self.failovers.values_mut().find(|it| it.traffic.old_primary == old_primary) {
            failover.traffic.clients = Some(clients);
        }
    }

    fn sample_nodes(&mut self, view: &ClusterView, requests: &[NodeRequests]) {
        self.sampled_at = Some(view.polled_at);
        self.nodes.forget_departed(view);

        for (member, requests) in view.members.iter().zip(requests) {
            let node = self.nodes.entry(member.id).or_default();
            let Some((snapshot, now)) =
                member.snapshot_with_info().zip(TrafficReading::from_member(member, requests))
            else {
                // The time of an outage is no usual traffic.
                node.readings.clear();
                continue;
            };

            let step = node.readings.add(snapshot, now.at, now, Window::PREVIOUS);
            let Some(rates) = step.and_then(|(span, earlier)| now.rates_since(&earlier, span)) else {
                continue;
            };

            node.latest = rates;
        }
    }

    /// Begins to measure the traffic after a failover. Returns `None` if the change is no failover, or the shard had too few commands
    /// to tell.
    fn start_watching(
        &mut self,
        view: &ClusterView,
        change: &NodeChange,
        requests: &[NodeRequests],
    ) -> Option<WatchedFailover> {
        let TopologyChange::Failover { before: old_label, before_id, .. } = &change.change else {
            return None;
        };
        self.failovers.remove(before_id);
        self.nodes.remove(before_id)?;
        let (usual, _) = requests.get(view.index_of(change.id)?)?.usual?;
        if usual < MIN_COMMANDS {
            return None;
        }

        let traffic = FailoverTraffic {
            promoted_at: view.polled_at,
            new_primary: change.id,
            old_primary: *before_id,
            old_label: old_label.clone(),
            before: usual,
            now: None,
            redirects: None,
            is_missing: false,
            clients: None,
        };

        let replicas = nodes_of_shard(view, &traffic).filter_map(|member| self.nodes.get(&member.id));
        Some(WatchedFailover {
            enough_since: None,
            has_returned: false,
            is_without_outage: false,
            has_kept_clients: false,
            is_returning: false,
            slots: view.member(change.id)?.slots.len(),
            replica_lookups: replicas.map(|node| node.latest.lookups).sum(),
            other_commands: self.sum_other_shards(view, change.id),
            readings: BTreeMap::new(),
            traffic,
        })
    }

    /// Adds up the commands per second of all owners except `primary`, in the last window.
    fn sum_other_shards(&self, view: &ClusterView, primary: NodeId) -> f64 {
        let others = view.owners().filter(|owner| owner.id != primary);
        others.filter_map(|owner| Some(self.nodes.get(&owner.id)?.latest.commands)).sum()
    }
}

/// Lists the old and the new primary of a failover, and the replicas of either.
fn nodes_of_shard<'a>(
    view: &'a ClusterView,
    traffic: &FailoverTraffic,
) -> impl Iterator<Item = &'a Member> + use<'a> {
    let primaries = [traffic.new_primary, traffic.old_primary];
    view.members
        .iter()
        .filter(move |node| primaries.iter().any(|id| node.id == *id || node.primary == Some(*id)))
}

impl WatchedFailover {
    /// Whether clients are assumed not to have found the new primary yet. That is so if its traffic is missing. Before the first window
    /// is measured, it is also so after an outage, or while the previous primary redirects clients.
    fn awaits_clients(&self) -> bool {
        let traffic = &self.traffic;
        traffic.is_missing || (traffic.now.is_none() && (!self.is_without_outage || traffic.is_redirected()))
    }

    /// Adds the readings of a poll, and computes the rates of the last `window` seconds.
    fn measure(&mut self, view: &ClusterView, requests: &[NodeRequests], window: f64) {
        let mut commands = None;
        let mut replica_lookups = 0.0;
        let mut old = Rates::default();
        let mut earlier = std::mem::take(&mut self.readings);
        self.traffic.redirects = None;

        for member in nodes_of_shard(view, &self.traffic) {
            let readings =
                self.readings.entry(member.id).or_insert(earlier.remove(&member.id).unwrap_or_default());
            let requests = view.index_of(member.id).and_then(|index| requests.get(index));
            let now = requests.and_then(|requests| TrafficReading::from_member(member, requests));
            let Some((snapshot, now)) = member.snapshot_with_info().zip(now) else { continue };

            if readings.last().is_some_and(|last| last.slots != now.slots) {
                readings.clear();
            }
            readings.add(snapshot, now.at, now, Window { seconds: window, spacing: 0.0 });

            let Some((span, first)) = readings.since_first() else { continue };
            let Some(rates) = now.rates_since(first, span) else { continue };
            if member.id == self.traffic.old_primary {
                old = rates;
                self.traffic.redirects = rates.redirects;
                self.has_kept_clients = self.traffic.is_redirected();
            }
            if !member.is_primary() {
                replica_lookups += rates.lookups;
            } else if member.id == self.traffic.new_primary && now.slots > 0 {
                commands = (span.seconds >= window).then_some(rates.commands);
            }
        }

        if self.traffic.is_redirected() {
            commands = commands.zip(self.median_commands()).map(|(mean, median)| f64::min(mean, median));
        }

        // Extra reads on replicas and PUBLISH on the previous primary count as served traffic. Clients with READONLY may go on reading
        // from the previous primary, and commands without keys work there, too.
        let reads = (replica_lookups - self.replica_lookups).max(0.0);
        // The commands of the previous primary include the writes that it replicates, so only those beyond the new primary's commands
        // count. None count while it redirects clients, because they may send it any command while they retry.
        let beyond_writes = match commands {
            Some(new) if !self.traffic.is_redirected() => old.commands - new,
            _ => 0.0,
        };
        self.traffic.now = commands.map(|commands| commands + (reads + old.published).max(beyond_writes));
    }

    /// Commands per second of the new primary: the median of the polls in the window. A mean would be too high, because somebody who
    /// runs `check` during the incident adds thousands of commands to one poll.
    fn median_commands(&self) -> Option<f64> {
        let polls = self.readings.get(&self.traffic.new_primary)?.list_steps();
        lower_median(
            polls.filter_map(|(span, poll, last)| Some(poll.rates_since(last, span)?.commands)).collect(),
        )
    }

    /// Returns the event that the traffic is back, once the new primary has had enough commands for [`CONFIRMING_WINDOWS`] windows.
    fn detect_return(&mut self, new: &Member, limits: &Limits) -> Option<Event> {
        let enough = self.traffic.before * limits.failover_traffic_ratio;
        let known = self.enough_since.take();
        if self.has_returned || self.traffic.now? < enough {
            return None;
        }

        let readings = self.readings.get(&new.id)?;
        let now = readings.last()?.at;
        let first = readings
            .list_steps()
            .find(|(span, poll, last)| poll.rates_since(last, *span).is_some_and(|it| it.commands >= enough));
        let since = known.or(first.map(|(_, poll, _)| poll.at)).unwrap_or(now);
        self.enough_since = Some(since);

        self.has_returned = now.seconds_since(since) >= CONFIRMING_WINDOWS * limits.failover_traffic_seconds;
        let seconds = since.seconds_since(self.traffic.promoted_at);
        self.has_returned.then(|| Event::TrafficReturned { node: new.label.clone(), id: new.id, seconds })
    }

    /// Whether the new primary lacks commands because of the failover. Fewer commands alone prove nothing, because a job may have
    /// ended. So the previous primary must still redirect clients, or the fall must have begun when it failed.
    ///
    /// If the previous primary is back and nobody uses it, only the fall beyond that of the other shards counts. For example, with a
    /// `failover_traffic_ratio` of 0.5, if the other shards have 60 % of their earlier commands, this shard must have less than 30 %. In
    /// all other cases the other shards prove nothing, because clients that wait for one node send less to all nodes.
    ///
    /// If the load falls in the half minute before a failover, that can look like clients that have not found the new primary.
    fn is_missing(&self, age: f64, other_commands: f64, limits: &Limits) -> bool {
        if self.has_returned || self.enough_since.is_some() {
            return false;
        }
        let Some(ratio) = self.traffic.ratio() else { return false };

        if self.traffic.is_redirected() {
            return true;
        }
        if self.is_without_outage && !self.has_kept_clients {
            return false;
        }
        if self.traffic.redirects.is_none() {
            return true;
        }

        let are_others_measured = age >= COMPARED_WINDOWS * limits.failover_traffic_seconds;
        are_others_measured
            && self.other_commands >= MIN_COMMANDS
            && ratio < limits.failover_traffic_ratio * other_commands / self.other_commands
    }
}
