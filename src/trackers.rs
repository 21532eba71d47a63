//! Compares each poll of a cluster with the earlier ones, for everything that a single poll cannot show: failovers, full
//! syncs, lost keys, rates. The submodules name the checks that report what they detect. Trackers read only views: what
//! checks find and which alerts are due has no effect on them.

pub(crate) mod addresses;
pub(crate) mod connections;
pub(crate) mod counter_rates;
pub(crate) mod data_loss;
pub(crate) mod failover;
pub(crate) mod forecasts;
pub(crate) mod load;
pub(crate) mod membership;
pub(crate) mod memory;
pub(crate) mod migrations;
pub(crate) mod node_states;
pub(crate) mod previous_poll;
pub(crate) mod replication;
pub(crate) mod requests;
pub(crate) mod settings;
pub(crate) mod slots;
pub(crate) mod statistics;
mod summary;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::model::check_limits::Limits;
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::ClusterView;
use crate::model::event_log::Event;
use crate::model::migration::MigrationStatus;
use crate::model::time::MonotonicTime;
use crate::parse::blocked_clients::{BlockedClients, ListFailure};
use crate::parse::slow_log::SlowLog;
use addresses::HostNameTracker;
use connections::NewConnectionTracker;
use counter_rates::CounterRateTracker;
use data_loss::{
    DataLossTracker, FlushTracker, KeyHistory, MoveTracker, OrphanedKeys, update_key_histories,
    update_orphaned_keys,
};
use failover::{ClientListResult, TopologyTracker, TrafficTracker};
use forecasts::ForecastTracker;
use load::{LoadTracker, SeriesTracker};
use membership::{ForgottenNodes, SeparateClusters};
use memory::FullestSlotTracker;
use migrations::{MigrationTracker, SlotTransferTracker, update_statuses};
use node_states::NodeStateTracker;
use previous_poll::PreviousPoll;
use replication::{FullSyncTracker, ReplicationTracker};
use requests::{HealthyRates, PauseTracker, RequestTracker};
use settings::SettingTracker;
use slots::{GapTracker, SlotConflicts, update_conflicts};

pub use summary::HistorySummary;

/// Length of the window for rates, in seconds. It is fixed because a limit per second must not depend on the poll interval.
const RATE_WINDOW: f64 = 60.0;

/// Shortest time, in seconds, over which a rate is computed.
const MIN_RATE_WINDOW: f64 = 3.0;

/// Longest absence of the exporter after which migrations, gaps and traffic count as going on.
pub(crate) const SHORT_ABSENCE: Duration = Duration::from_secs(600);

/// Longest absence of the exporter after which the keys of a new process are compared with the stored ones. After a longer one,
/// clients may have deleted them.
const MAX_COMPARED_ABSENCE: Duration = Duration::from_secs(6 * 3600);

/// Everything that is tracked over time in one cluster. The fields that serde does not skip are the format of state files.
/// Totals are not stored: Prometheus expects a counter to begin at 0.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Trackers {
    topology: TopologyTracker,
    node_states: NodeStateTracker,
    key_histories: BTreeMap<NodeId, KeyHistory>,
    orphaned_keys: BTreeMap<NodeId, OrphanedKeys>,
    data_loss: DataLossTracker,
    moves: MoveTracker,
    migration_progress: MigrationTracker,
    migration_statuses: BTreeMap<String, MigrationStatus>,
    full_syncs: FullSyncTracker,
    gaps: GapTracker,
    healthy_rates: HealthyRates,
    forgotten_nodes: ForgottenNodes,
    forecasts: ForecastTracker,
    traffic: TrafficTracker,
    #[serde(default)]
    requests: RequestTracker,
    #[serde(default)]
    flushes: FlushTracker,
    #[serde(default)]
    load: LoadTracker,
    #[serde(default)]
    pub(crate) host_names: HostNameTracker,
    pub(crate) separate_clusters: SeparateClusters,
    #[serde(skip)]
    observed_since: Option<MonotonicTime>,
    #[serde(skip)]
    unformed_at: Option<MonotonicTime>,
    #[serde(skip)]
    settings: SettingTracker,
    #[serde(skip)]
    shard_series: SeriesTracker,
    #[serde(skip)]
    slot_conflicts: SlotConflicts,
    #[serde(skip)]
    counter_rates: CounterRateTracker,
    #[serde(skip)]
    new_connections: NewConnectionTracker,
    #[serde(skip)]
    fullest_slots: FullestSlotTracker,
    #[serde(skip)]
    replication: ReplicationTracker,
    #[serde(skip)]
    slot_transfers: SlotTransferTracker,
    #[serde(skip)]
    write_pauses: PauseTracker,
}

impl Trackers {
    /// Adds the view of a new poll, and returns what the checks need to know of all earlier ones.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        previous: &PreviousPoll,
        resolved_names: &BTreeMap<Arc<str>, bool>,
        interval: Duration,
        limits: &Limits,
    ) -> HistorySummary {
        if view.is_other_cluster {
            // The topology is kept for one more comparison, which reports that the cluster was replaced.
            let (topology, host_names) =
                (std::mem::take(&mut self.topology), std::mem::take(&mut self.host_names));
            *self = Self { topology, host_names, ..Self::default() };
        }
        let mut summary =
            HistorySummary { resolved_names: resolved_names.clone(), ..HistorySummary::default() };
        self.track_nodes(view, previous.view.as_deref(), &mut summary);
        self.track_keys(view, previous, &mut summary);
        self.fullest_slots.update(view, limits, &mut summary);
        summary.flushes = self.flushes.update(view, limits.flush_recent_seconds);
        self.track_service(view, previous, interval, limits, &mut summary);
        summary.forecasts = self.forecasts.update(view, limits, &summary);
        summary.growing_buffers.clone_from(&self.forecasts.growing_buffers);
        summary.separate_clusters = Arc::clone(&self.separate_clusters.ids);
        summary.times.separate_clusters = Arc::clone(&self.separate_clusters.seen_at);
        self.settings.update(view);
        summary.times.enlarged_buffers.clone_from(&self.settings.enlarged_buffers);
        summary.shard_series = self.shard_series.update(view, previous.view.as_deref(), &summary, interval);
        summary
    }

    /// Tracks the topology, the states of the nodes, replication and migrations.
    fn track_nodes(&mut self, view: &ClusterView, last: Option<&ClusterView>, summary: &mut HistorySummary) {
        self.observed_since = self.observed_since.or(view.has_reply().then_some(view.polled_at));
        summary.times.observed_since = self.observed_since;
        summary.changes = self.topology.update(view);
        self.topology.fill_summary(view, summary);
        if !summary.had_slots {
            self.unformed_at = view.has_reply().then_some(view.polled_at);
        } else if let Some(last) = last {
            self.forgotten_nodes.update(view, last);
        }
        summary.unformed_at = self.unformed_at;
        summary.forgotten_at.clone_from(&self.forgotten_nodes.forgotten_at);
        summary.returned_at.clone_from(&self.forgotten_nodes.returned_at);
        self.node_states.update(view, &summary.resolved_names);
        self.node_states.fill_summary(summary);
        summary.new_connections = self.new_connections.update(view);
        update_conflicts(&mut self.slot_conflicts, view);
        summary.slot_conflicts = self.slot_conflicts.clone();

        summary.replication_lags = self.replication.update(view);
        summary.clock_offsets = self.replication.clocks(view);
        summary.write_rates = self.replication.write_rates(view);
        summary.full_syncs = self.full_syncs.update(view, last);

        summary.migrations = self.migration_progress.update(view);
        update_statuses(&mut self.migration_statuses, view);
        summary.migration_statuses.clone_from(&self.migration_statuses);
        summary.transfers = self.slot_transfers.update(view, last, &summary.migrations);
        summary.reshards = Arc::clone(&self.slot_transfers.reshards);
        summary.transfer_totals = self.slot_transfers.totals;
    }

    /// Tracks where the keys are. It reads the topology changes in `summary`.
    fn track_keys(&mut self, view: &ClusterView, previous: &PreviousPoll, summary: &mut HistorySummary) {
        update_key_histories(&mut self.key_histories, view);
        summary.key_histories.clone_from(&self.key_histories);
        update_orphaned_keys(&mut self.orphaned_keys, view);
        summary.orphaned_keys.clone_from(&self.orphaned_keys);
        self.moves.update(view, summary);
        summary.data_losses = self.data_loss.update(view, previous, &summary.changes);
    }

    /// Tracks the commands of clients, and the times in which slots were not served.
    fn track_service(
        &mut self,
        view: &ClusterView,
        previous: &PreviousPoll,
        interval: Duration,
        limits: &Limits,
        summary: &mut HistorySummary,
    ) {
        summary.counter_rates = self.counter_rates.update(view);
        summary.write_pauses = self.write_pauses.update(view, previous);
        let last = previous.view.as_deref().filter(|_| summary.had_slots);
        let blocked =
            last.map(|last| self.gaps.update(view, last, summary, interval, limits.node_response_seconds));
        summary.loads = self.load.update(view, &summary.clock_offsets, &blocked.unwrap_or_default(), limits);
        summary.stalls.clone_from(&self.load.stalls.all);
        summary.service = self.gaps.record.clone();
        let impaired = self.find_impaired_owners(view, summary);
        summary.requests = self.requests.update(view, &summary.changes, &impaired, limits);
        self.healthy_rates.update(view, &summary.requests);
        summary.healthy_rates = Arc::clone(&self.healthy_rates.owners);
        summary.times.healthy_rates = self.healthy_rates.seen_at;
        summary.failover_traffic = self.traffic.update(view, &summary.changes, &summary.requests, limits);
    }

    /// The owners of slots whose requests hang or do not arrive, by this poll or by the earlier ones.
    fn find_impaired_owners(&self, view: &ClusterView, summary: &HistorySummary) -> BTreeSet<NodeId> {
        let mut impaired = view.find_impaired_owners();
        impaired.extend(summary.write_pauses.paused.keys());
        impaired.extend(self.gaps.find_interrupted_owners(view));
        for (member, load, rates) in itertools::izip!(&view.members, &summary.loads, &summary.counter_rates) {
            if member.owns_slots() && (load.slow_replies.is_some() || rates.closes_clients()) {
                impaired.insert(member.id);
            }
        }
        impaired
    }

    /// Prepares stored trackers for the first poll after an absence of the exporter: forgets what is too old to judge by.
    pub(crate) fn resume(&mut self, absence: Duration) {
        if absence > SHORT_ABSENCE {
            self.topology.is_outdated = true;
            self.orphaned_keys.clear();
            self.migration_progress = MigrationTracker::default();
            self.traffic = TrafficTracker::default();
            self.gaps.forget_open_gaps();
            self.requests.forget_levels();
        }
        if absence > MAX_COMPARED_ABSENCE {
            self.key_histories.clear();
            self.data_loss.forget_keys();
            self.moves.forget_keys();
            self.flushes.forget_keys();
        }
    }

    /// Stores the clients that a previous primary redirects, for the next polls.
    pub(crate) fn add_redirected_clients(&mut self, old_primary: NodeId, clients: ClientListResult) {
        self.traffic.add_clients(old_primary, clients);
    }

    /// Stores the blocked clients of an owner of slots, for the next poll.
    pub(crate) fn add_blocked_clients(&mut self, owner: NodeId, list: Result<BlockedClients, ListFailure>) {
        self.write_pauses.add_list(owner, list);
    }

    /// Stores the slow log of a node, for the next polls.
    pub(crate) fn add_slow_log(&mut self, node: NodeId, log: SlowLog) {
        self.load.add_slow_log(node, log);
    }

    /// Takes the events that are no changes of the topology.
    pub(crate) fn take_events(&mut self) -> Vec<Event> {
        let events = self.settings.events.drain(..).chain(self.traffic.events.drain(..));
        events.chain(self.flushes.events.drain(..)).chain(self.load.stalls.events.drain(..)).collect()
    }
}
