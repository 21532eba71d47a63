//! Compares each poll of a cluster with the earlier ones, for everything that a single poll cannot show: failovers, full
//! syncs, lost keys, rates. The submodules name the checks that report what they detect. Trackers read only views: what
//! checks find and which alerts are due has no effect on them.

pub(crate) mod addresses;
pub mod bus_counters;
pub mod bus_queues;
pub mod connections;
pub mod counter_rates;
pub mod counters;
pub mod data_loss;
pub mod earlier_states;
pub mod failover;
pub mod forecasts;
pub mod histogram;
pub mod load;
pub mod membership;
pub mod memory;
pub mod migrations;
pub mod node_states;
mod node_trackers;
mod per_node;
pub mod previous_poll;
mod recent;
pub mod replication;
pub mod requests;
mod restarts;
mod resume;
pub mod rises;
pub mod series_end;
mod service_signs;
pub mod settings;
pub mod slots;
pub mod statistics;
mod summary;
mod usage_age;
pub mod watched_keys;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use addresses::HostNameTracker;
use bus_queues::BusQueueTracker;
use connections::{ClientGroupTracker, NewConnectionTracker};
use counter_rates::CounterRateTracker;
use data_loss::{
    AbsenceTracker, ClientWrites, DataLossTracker, FlushTracker, KeptKeyTracker, KeyHistory, LossFacts,
    MoveTracker, OrphanedKeys, SpareCopyTracker, StrayKeys, update_key_histories, update_orphaned_keys,
};
use failover::{
    ClientListResult, FailedHandoverTracker, HandoverRequestTracker, LostReplicaTracker, TopologyTracker,
    TrafficTracker,
};
use forecasts::ForecastTracker;
use load::{LoadTracker, PingTimeTracker, SeriesTracker};
use membership::{ForgottenNodes, SeparateClusters};
use memory::{FullestSlotTracker, HitRateTracker, KeyPrefixTracker};
use migrations::{MigrateTracker, MigrationTracker, SlotTransferTracker, update_statuses};
use node_states::{NodeStateTracker, WorkFacts};
use node_trackers::NodeTrackers;
use per_node::PerNode;
use previous_poll::{LastReplies, PreviousPoll};
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::event_log::Event;
use rce_cluster::model::migration::MigrationStatus;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::blocked_clients::BlockedClients;
use rce_cluster::parse::slow_log::SlowLog;
use replication::{FullSyncTracker, ReplicationTracker};
use requests::{CommandTracker, Conditions, HealthyRates, PauseTracker, RequestTracker, list_idle_ends};
use restarts::RestartTracker;
pub use resume::SHORT_ABSENCE;
use rises::RiseTracker;
use settings::{Outages, SettingTracker};
use slots::{GapTracker, MemberFacts, SlotConflicts, update_conflicts};

pub use summary::HistorySummary;

/// Length of the window for rates, in seconds. It is fixed because a limit per second must not depend on the poll interval.
const RATE_WINDOW: f64 = 60.0;

/// Shortest time, in seconds, over which a rate is computed.
const MIN_RATE_WINDOW: f64 = 3.0;

/// A time between two polls counts as a pause of the exporter if it is longer than this number of poll intervals.
pub const MAX_POLL_INTERVALS: u32 = 3;

/// Everything that is tracked over time in one cluster. The fields that serde does not skip are the format of state files.
/// Totals are not stored: Prometheus expects a counter to begin at 0.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Trackers {
    topology: TopologyTracker,
    node_states: NodeStateTracker,
    key_histories: PerNode<KeyHistory>,
    orphaned_keys: PerNode<OrphanedKeys>,
    data_loss: DataLossTracker,
    moves: MoveTracker,
    migration_progress: MigrationTracker,
    migration_statuses: BTreeMap<String, MigrationStatus>,
    #[serde(default)]
    migrate_calls: MigrateTracker,
    full_syncs: FullSyncTracker,
    gaps: GapTracker,
    healthy_rates: HealthyRates,
    forgotten_nodes: ForgottenNodes,
    forecasts: ForecastTracker,
    traffic: TrafficTracker,
    #[serde(default)]
    restarts: RestartTracker,
    #[serde(default)]
    requests: RequestTracker,
    #[serde(default)]
    flushes: FlushTracker,
    #[serde(default)]
    absences: AbsenceTracker,
    #[serde(default)]
    load: LoadTracker,
    #[serde(default)]
    hit_rates: HitRateTracker,
    #[serde(default)]
    pub host_names: HostNameTracker,
    #[serde(default)]
    failed_handovers: FailedHandoverTracker,
    #[serde(default)]
    lost_replicas: LostReplicaTracker,
    #[serde(default)]
    handover_requests: HandoverRequestTracker,
    pub separate_clusters: SeparateClusters,
    #[serde(skip)]
    pub last_replies: LastReplies,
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
    bus_queues: BusQueueTracker,
    #[serde(skip)]
    new_connections: NewConnectionTracker,
    #[serde(skip)]
    kept_keys: KeptKeyTracker,
    #[serde(skip)]
    client_writes: ClientWrites,
    #[serde(skip)]
    spare_copies: SpareCopyTracker,
    #[serde(skip)]
    fullest_slots: FullestSlotTracker,
    #[serde(skip)]
    node_trackers: NodeTrackers,
    #[serde(skip)]
    replication: ReplicationTracker,
    #[serde(skip)]
    slot_transfers: SlotTransferTracker,
    #[serde(skip)]
    write_pauses: PauseTracker,
    #[serde(skip)]
    pub rises: RiseTracker,
    #[serde(skip)]
    ping_times: PingTimeTracker,
    #[serde(skip)]
    pub commands: CommandTracker,
    #[serde(skip)]
    pub client_groups: ClientGroupTracker,
    #[serde(skip)]
    pub key_prefixes: KeyPrefixTracker,
}

impl Trackers {
    /// Adds the view of a new poll to all trackers, and returns what the checks need to know about this and earlier polls. A tracker that
    /// needs the result of another one takes it as an argument, so the compiler enforces their order.
    pub fn update(
        &mut self,
        view: &ClusterView,
        previous: &PreviousPoll,
        resolved_names: &BTreeMap<Arc<str>, bool>,
        interval: Duration,
        limits: &Limits,
    ) -> HistorySummary {
        if view.is_other_cluster {
            // The topology is kept for one more comparison, which reports that the cluster was replaced.
            let topology = std::mem::take(&mut self.topology);
            let host_names = std::mem::take(&mut self.host_names);
            *self = Self { topology, host_names, ..Self::default() };
        }

        let last = previous.view.as_deref();
        let replied_at = view.has_reply().then_some(view.polled_at);
        self.observed_since = self.observed_since.or(replied_at);

        // Nodes, slots and replication.
        let topology = self.topology.update(view, last, interval);
        let changes = &topology.changes;
        let had_slots = topology.had_slots();
        let last_with_slots = if had_slots { last } else { None };
        if !had_slots {
            self.unformed_at = replied_at;
        }
        if let Some(last) = last_with_slots {
            self.forgotten_nodes.update(view, last);
        }

        let with_failed_replicas = self.lost_replicas.update(view, changes);
        let new_restarts = self.restarts.update(view, interval);
        self.settings.update(view);
        update_conflicts(&mut self.slot_conflicts, view);
        let new_connections = self.new_connections.update(view);
        let replication = self.replication.update(view);
        let handover_requests = self.handover_requests.update(view, previous);
        let full_syncs =
            self.full_syncs.update(view, last, &new_restarts, &self.restarts.all, &handover_requests);

        // Migrations, and where the keys are.
        let migrations = self.migration_progress.update(view);
        let migrate_calls = self.migrate_calls.update(view, &migrations);
        update_statuses(&mut self.migration_statuses, view);
        let transfers = self.slot_transfers.update(view, previous, &migrations);
        self.client_writes.update(view, previous);
        update_key_histories(&mut self.key_histories, view);
        let heirs_of_orphans = update_orphaned_keys(&mut self.orphaned_keys, view);
        let (moved_losses, nodes_with_moves) =
            self.moves.update(view, changes, &migrations, &self.orphaned_keys);
        let data_losses = self.data_loss.update(view, previous, changes);
        let (kept_keys, nodes_with_kept_keys) = self.kept_keys.update(view, &self.orphaned_keys);
        let (fullest_slots, full_nodes) = self.fullest_slots.update(view, limits);
        let flushes = self.flushes.update(view, limits.flush_recent_seconds);

        // The service that clients get.
        let counter_rates = self.counter_rates.update(view);
        let hit_rates = self.hit_rates.update(view, previous);
        let write_pauses = self.write_pauses.update(view);
        let loads = self.load.update(view, &replication.clock_offsets, &full_syncs, &self.requests, limits);
        let signs = service_signs::complete_signs(view, &loads, &write_pauses, limits.node_response_seconds);
        if let Some(last) = last_with_slots {
            let facts = MemberFacts { signs: &signs, loads: &loads, pauses: &write_pauses };
            self.gaps.update(view, last, &facts, interval, limits);
        }
        self.gaps.add_restarts(view, &new_restarts, interval);

        let conditions = Conditions {
            signs: &signs,
            losing: service_signs::find_losing_owners(
                view,
                &signs,
                &counter_rates,
                self.gaps.find_interrupted_owners(view),
            ),
            slow: view
                .members
                .iter()
                .zip(&loads)
                .filter_map(|(node, load)| load.slow_replies.map(|_| node.id))
                .collect(),
            pauses: &write_pauses,
            idle_migration_ends: list_idle_ends(&migrations, view),
            awaiting_clients: self.traffic.list_possibly_unfound_primaries(view.polled_at, limits),
        };

        let requests = self.requests.update(view, changes, &conditions, limits);
        self.healthy_rates.update(view, &requests);
        let failover_traffic = self.traffic.update(view, changes, &topology.failovers, &requests, limits);
        let forecasts = self.forecasts.update(view, limits, &loads, &replication.write_rates, &requests);
        let shard_series = self.shard_series.update(view, last, &requests, &loads, interval);

        self.rises.update(view, &signs);
        let outages = Outages::new(view, &flushes, !data_losses.is_empty());
        let facts =
            WorkFacts { previous, migrations: &migrations, loads: &loads, stalls: &self.load.stalls.all };
        let node_states =
            self.node_states.update(view, resolved_names, &outages, &facts, &self.client_writes);
        let facts = LossFacts {
            changes,
            data_losses: &data_losses,
            moved_losses: &moved_losses,
            flushes: &flushes,
            replicated: &node_states.replicated,
            writes: &self.client_writes,
        };
        let absences = self.absences.update(view, &facts);
        let stray = StrayKeys { absences: &absences, orphaned: &self.orphaned_keys, kept: &kept_keys };
        let spare_copies = self.spare_copies.update(view, &facts, &stray);

        HistorySummary {
            observed_since: self.observed_since,
            unformed_at: self.unformed_at,
            topology,
            node_states,
            node_results: self.node_trackers.update(view),
            restarts: Arc::clone(&self.restarts.all),
            with_failed_replicas,
            returned_at: self.forgotten_nodes.returned_at.clone(),
            resolved_names: resolved_names.clone(),
            slot_conflicts: self.slot_conflicts.clone(),
            new_connections,
            replication,
            enlarged_buffers: BTreeMap::clone(&self.settings.enlarged_buffers),
            full_syncs,
            handover_requests,
            failed_handovers: self.failed_handovers.update(view),
            migrations,
            migrate_calls,
            migration_statuses: self.migration_statuses.clone(),
            transfers,
            key_histories: BTreeMap::clone(&self.key_histories),
            orphaned_keys: BTreeMap::clone(&self.orphaned_keys),
            moved_losses,
            data_losses,
            minor_losses: self.data_loss.list_minor_losses(),
            absences,
            spare_copies,
            kept_keys,
            client_writes: self.client_writes.clone(),
            nodes_to_count: nodes_with_moves
                .into_iter()
                .chain(full_nodes)
                .chain(nodes_with_kept_keys)
                .chain(heirs_of_orphans)
                .collect(),
            fullest_slots,
            flushes,
            bus_queues: self.bus_queues.update(view, previous, &counter_rates),
            counter_rates,
            hit_rates,
            write_pauses,
            signs,
            service: self.gaps.finish_poll(),
            loads,
            stalls: self.load.stalls.all.clone(),
            ping_times: self.ping_times.update(view),
            commands: self.commands.update(view, &requests),
            clients: self.client_groups.update(view),
            key_prefixes: self.key_prefixes.update(view),
            requests,
            request_errors: self.requests.sum_errors(),
            healthy_rates: self.healthy_rates.clone(),
            failover_traffic,
            forecasts,
            shard_series,
            // `History` fills in these four fields.
            is_from_captures: false,
            event_log: Arc::default(),
            hot_slots: BTreeMap::new(),
            separate_clusters: SeparateClusters::default(),
        }
    }

    /// The nodes whose counters were reset a moment ago.
    pub fn reset_nodes(&self) -> &BTreeSet<NodeId> {
        &self.counter_rates.reset_nodes
    }

    /// Stores the clients that a previous primary redirects, for the next polls.
    pub fn add_redirected_clients(&mut self, old_primary: NodeId, clients: ClientListResult) {
        self.traffic.add_clients(old_primary, clients);
    }

    /// Stores the blocked clients of an owner of slots, for the next poll.
    pub fn add_blocked_clients(&mut self, owner: NodeId, list: Result<BlockedClients, ReadFailure>) {
        self.write_pauses.add_list(owner, list);
    }

    /// Stores the slow log of a node, for the next polls.
    pub fn add_slow_log(&mut self, node: NodeId, log: SlowLog) {
        self.load.add_slow_log(node, log);
    }

    /// Takes the new events of all trackers, except for changes of the topology.
    pub fn take_events(&mut self) -> Vec<Event> {
        let queues = [
            &mut self.settings.events,
            &mut self.hit_rates.events,
            &mut self.traffic.events,
            &mut self.flushes.events,
            &mut self.load.stalls.events,
            &mut self.restarts.events,
        ];
        queues.into_iter().flat_map(std::mem::take).collect()
    }
}
