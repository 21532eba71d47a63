//! What earlier polls contribute to the results of the current one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::bus_queues::BusQueue;
use super::connections::NewConnections;
use super::counter_rates::CounterRates;
use super::data_loss::{
    Absence, ClientWrites, DataLoss, Flushes, KeptKeys, KeyHistory, MovedLoss, OrphanedKeys,
};
use super::failover::{ChangeTotals, FailedHandovers, Failover, FailoverTraffic, HandoverRequests};
use super::forecasts::{Forecast, NodeBuffer};
use super::load::{HotSlot, NodeLoad, ShardSeries};
use super::memory::{FullestSlot, HitRate};
use super::migrations::{CallsByMigration, Reshard, SlotTransfer, TransferTotals};
use super::node_states::{NodeStates, StateFailure};
use super::node_trackers::NodeResults;
use super::replication::{FullSyncs, LagDetails, ReplicationLag};
use super::requests::{NodeRequests, OwnerRate, WritePauses};
use super::slots::{ServiceRecord, SlotConflicts};
use rce_cluster::model::address::Target;
use rce_cluster::model::clock_offset::ClockOffset;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ServiceSigns;
use rce_cluster::model::event_log::restart::Restart;
use rce_cluster::model::event_log::stall::Stall;
use rce_cluster::model::event_log::{EventLog, NodeChange};
use rce_cluster::model::migration::{MigrationStatus, OpenMigration};
use rce_cluster::model::persistence::Persistence;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;

/// What earlier polls of a cluster contribute to the results of the current one.
#[derive(Clone, Debug, Default)]
pub struct HistorySummary {
    /// The nodes that report `cluster_state:fail`.
    pub state_failures: BTreeMap<NodeId, StateFailure>,
    /// Slot conflicts: slots that two primaries claim, in this poll and earlier ones.
    pub slot_conflicts: SlotConflicts,
    /// Replication lag, by index of the member.
    pub replication_lags: Vec<Option<ReplicationLag>>,
    /// Details of each replication lag, by index of the member.
    pub lag_details: Vec<Option<LagDetails>>,
    /// Clock offset of each member, by its index; `None` if it did not report its time.
    pub clock_offsets: Vec<Option<ClockOffset>>,
    /// Number of topology changes since the exporter started.
    pub change_totals: ChangeTotals,
    /// Topology changes since the previous poll.
    pub changes: Vec<NodeChange>,
    /// The latest events, this poll included.
    pub event_log: Arc<EventLog>,
    /// When the topology last changed; `None` if no change was seen.
    pub topology_changed_at: Option<MonotonicTime>,
    /// Whether any remembered poll has shown a node that owns slots.
    pub had_slots: bool,
    /// Failovers of the last 24 hours, oldest first, at most [`HistorySummary::MAX_FAILOVERS`].
    pub failovers: Vec<Failover>,
    /// Restarts of the last 24 hours, oldest first.
    pub restarts: Arc<Vec<Restart>>,
    /// The traffic of shards that have failed over lately, if they had enough commands before the failover for a comparison.
    pub failover_traffic: Vec<FailoverTraffic>,
    /// The new primaries that get fewer commands than expected after a failover, because some clients have not found them yet.
    pub unfound_primaries: Vec<NodeId>,
    /// Whether the commands of a shard seem to be back after its failover, but further polls must confirm that.
    pub is_traffic_returning: bool,
    /// The limits that nodes will reach, the earliest first; up to a minute old.
    pub forecasts: Arc<[Forecast]>,
    /// Open migrations, with the times when they were first seen and last made progress.
    pub migrations: Vec<OpenMigration>,
    /// What `MIGRATE` has done since the slots of each open migration were opened.
    pub migrate_calls: CallsByMigration,
    /// Speed and progress of the slots that move now, by source and target.
    pub transfers: Vec<SlotTransfer>,
    /// The latest reshards, oldest first.
    pub reshards: Arc<Vec<Reshard>>,
    /// What has moved since the exporter started.
    pub transfer_totals: TransferTotals,
    /// Last known status of each atomic migration in the logs, by name, from the node that knows why it ended.
    pub migration_statuses: BTreeMap<String, MigrationStatus>,
    /// Since when a majority flags a member FAIL.
    pub failed_since: BTreeMap<NodeId, MonotonicTime>,
    /// The members in `failed_since` that were taken out of the cluster: primaries without slots, and replicas for which others have
    /// joined since.
    pub removed: BTreeSet<NodeId>,
    /// The owners of slots whose replicas have all failed, even if those were forgotten since.
    pub with_failed_replicas: BTreeSet<NodeId>,
    /// Full syncs and exceeded output buffers of the last hour, oldest first.
    pub full_syncs: Vec<FullSyncs>,
    /// Node ids of the other configured clusters, as they were when they last shared no node with this one.
    pub separate_clusters: Arc<BTreeMap<Arc<str>, Arc<BTreeSet<NodeId>>>>,
    /// What each member saves to disk, as it last reported.
    pub persistence: BTreeMap<NodeId, Persistence>,
    /// Number of keys of each member at its last reply, and before it lost most of them.
    pub key_histories: BTreeMap<NodeId, KeyHistory>,
    /// Data losses that are not restored yet, by owner of the slots.
    pub data_losses: BTreeMap<NodeId, DataLoss>,
    /// Data losses that are not restored yet, in slots that went to other shards.
    pub moved_losses: Vec<MovedLoss>,
    /// The nodes whose keys are to be counted by slot as soon as possible.
    pub nodes_to_count: BTreeSet<NodeId>,
    /// Time with and without service, and its gaps.
    pub service: ServiceRecord,
    /// Whether the host names to which clients are directed resolve.
    pub resolved_names: BTreeMap<Arc<str>, bool>,
    /// The nodes to which clients were at some time redirected by an IP address, or by a host name that resolved.
    pub followed_directions: BTreeSet<NodeId>,
    /// Since when nodes without slots have been missing in the reference table.
    pub forgotten_at: BTreeMap<NodeId, MonotonicTime>,
    /// When nodes came back that had been missing in the reference table for longer than gossip takes.
    pub returned_at: BTreeMap<NodeId, MonotonicTime>,
    /// The last poll in which nodes replied and none had ever owned slots.
    pub unformed_at: Option<MonotonicTime>,
    /// Orphaned keys: keys outside the slots of their node, from the last key count.
    pub orphaned_keys: BTreeMap<NodeId, OrphanedKeys>,
    /// Bytes per second in each node's replication stream, over the last minute; by index of the member.
    pub write_rates: Vec<Option<f64>>,
    /// Like `write_rates`, but a rate keeps its value while it changes only a little.
    pub settled_write_rates: Vec<Option<f64>>,
    /// Growth rates of each node's counters over the last minute; by index of the member.
    pub counter_rates: Vec<CounterRates>,
    /// The messages that wait on the cluster bus, for the nodes that have any.
    pub bus_queues: BTreeMap<NodeId, BusQueue>,
    /// The slots that keep busy nodes busy, by node address; only while a check reports the load of the node.
    pub hot_slots: BTreeMap<Target, Vec<HotSlot>>,
    /// Commands per second of each owner of slots when the cluster was last healthy; empty if that was not observed.
    pub healthy_rates: Arc<[OwnerRate]>,
    /// The requests of applications, by index of the member.
    pub requests: Vec<NodeRequests>,
    /// How busy and how fast the members are, by their index.
    pub loads: Vec<NodeLoad>,
    /// The recent stalls, oldest first.
    pub stalls: Vec<Stall>,
    pub flushes: Flushes,
    pub write_pauses: WritePauses,
    /// The signs that a member does not serve its clients, by its index.
    pub signs: Vec<ServiceSigns>,
    /// What the counters of nodes show about new connections; only of nodes to which a probe or the query has failed.
    pub new_connections: BTreeMap<NodeId, NewConnections>,
    /// The slot with most keys of each owner of slots, where that is known.
    pub fullest_slots: BTreeMap<NodeId, FullestSlot>,
    /// The results of the trackers that look at each node alone.
    pub node_results: NodeResults,
    /// An upper bound for the mean size of a key with a TTL, in bytes, for each node with a `volatile-*` policy where it is known.
    pub sizes_of_keys_with_ttl: BTreeMap<NodeId, f64>,
    /// Whether the polls are read from captures, so that no further poll can follow.
    pub is_from_captures: bool,
    /// The hit rate and the evictions of each shard.
    pub hit_rates: BTreeMap<Arc<str>, HitRate>,
    /// The buffer whose growth causes the forecast of a node's memory, or of the memory of its host.
    pub growing_buffers: BTreeMap<NodeId, NodeBuffer>,
    pub times: FactTimes,
    /// The load of each shard in the last half hour.
    pub shard_series: ShardSeries,
}

impl HistorySummary {
    /// Maximum number of failovers that are kept.
    pub const MAX_FAILOVERS: usize = super::failover::MAX_FAILOVERS;
}

/// The times at which the facts of a `HistorySummary` were seen, for the facts that contain no time of their own.
#[derive(Clone, Debug, Default)]
pub struct FactTimes {
    /// The last known state of each node.
    pub nodes: NodeStates,
    /// The first poll since the exporter started in which a node replied.
    pub observed_since: Option<MonotonicTime>,
    /// The requests for a handover in the last ten minutes that have changed no role, by primary.
    pub failed_handovers: BTreeMap<NodeId, FailedHandovers>,
    /// The requests for a handover in the last hour, oldest first.
    pub handover_requests: Arc<Vec<HandoverRequests>>,
    /// For each node, the time of its last topology change that makes its shard redirect clients with an older slot map.
    pub redirecting_changes: BTreeMap<NodeId, MonotonicTime>,
    /// The last poll in which a node served slots.
    pub slots_served: Option<MonotonicTime>,
    /// The last known owners of slots, each with its slots and the last poll in which it served them. Only filled while some slots are
    /// unassigned.
    pub owned_slots: BTreeMap<NodeId, (SlotSet, MonotonicTime)>,
    /// For each other cluster, the last poll in which it shared no node with this one.
    pub separate_clusters: Arc<BTreeMap<Arc<str>, MonotonicTime>>,
    /// The last poll that showed a larger replication backlog or output buffer for replicas than the poll before, by node.
    pub enlarged_buffers: BTreeMap<NodeId, MonotonicTime>,
    /// The last poll in which the cluster was healthy.
    pub healthy_rates: Option<MonotonicTime>,
    /// What has happened since a node last had the keys of its shard, for the nodes that do not have them now.
    pub absences: BTreeMap<NodeId, Absence>,
    /// The keys that nodes have kept as replicas, in slots that their primaries have lost.
    pub kept_keys: BTreeMap<NodeId, KeptKeys>,
    /// For each node, the latest range of replication offsets in which no client has written.
    pub client_writes: ClientWrites,
}
