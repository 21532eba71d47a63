//! What earlier polls contribute to the results of the current one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::bus_queues::BusQueue;
use super::connections::{Clients, NewConnections};
use super::counter_rates::CounterRates;
use super::data_loss::{
    Absence, ClientWrites, DataLoss, Flushes, KeptKeys, KeyHistory, MinorLoss, MovedLoss, OrphanedKeys,
};
use super::failover::{FailedHandovers, HandoverRequests, Topology, TrafficAfterFailovers};
use super::forecasts::Forecasts;
use super::load::{HotSlot, NodeLoad, PingTimes, ShardSeries};
use super::membership::SeparateClusters;
use super::memory::{FullestSlot, HitRate, KeyPrefixes};
use super::migrations::{CallsByMigration, Transfers};
use super::node_states::NodeStates;
use super::node_trackers::NodeResults;
use super::replication::{FullSyncs, ReplicationResults};
use super::requests::{CommandTotals, HealthyRates, NodeRequests, WritePauses};
use super::slots::{ServiceRecord, SlotConflicts};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ServiceSigns;
use rce_cluster::model::event_log::EventLog;
use rce_cluster::model::event_log::restart::Restart;
use rce_cluster::model::event_log::stall::Stall;
use rce_cluster::model::migration::{MigrationStatus, OpenMigration};
use rce_cluster::model::time::MonotonicTime;

/// What earlier polls of a cluster contribute to the results of the current one.
#[derive(Clone, Debug, Default)]
pub struct HistorySummary {
    /// The first poll since the exporter started in which a node replied.
    pub observed_since: Option<MonotonicTime>,
    /// The last poll in which nodes replied and none had ever owned slots.
    pub unformed_at: Option<MonotonicTime>,
    pub topology: Topology,
    pub node_states: NodeStates,
    /// The results of the trackers that look at each node alone.
    pub node_results: NodeResults,
    /// Restarts of the last 24 hours, oldest first.
    pub restarts: Arc<Vec<Restart>>,
    /// The owners of slots whose replicas have all failed, even if those were forgotten since.
    pub with_failed_replicas: BTreeSet<NodeId>,
    /// When nodes came back that had been missing in the reference table for longer than gossip takes.
    pub returned_at: BTreeMap<NodeId, MonotonicTime>,
    /// Whether the host names to which clients are directed resolve.
    pub resolved_names: BTreeMap<Arc<str>, bool>,
    /// Slot conflicts: slots that two primaries claim, in this poll and earlier ones.
    pub slot_conflicts: SlotConflicts,
    /// What the counters of nodes show about new connections; only of nodes to which a probe or the query has failed.
    pub new_connections: BTreeMap<NodeId, NewConnections>,
    pub replication: ReplicationResults,
    /// The last poll that showed a larger replication backlog or output buffer for replicas than the poll before, by node.
    pub enlarged_buffers: BTreeMap<NodeId, MonotonicTime>,
    /// Full syncs and exceeded output buffers of the last hour, oldest first.
    pub full_syncs: Vec<FullSyncs>,
    /// The requests for a handover in the last hour, oldest first.
    pub handover_requests: Arc<Vec<HandoverRequests>>,
    /// The requests for a handover in the last ten minutes that have changed no role, by primary.
    pub failed_handovers: BTreeMap<NodeId, FailedHandovers>,
    /// Open migrations, with the times when they were first seen and last made progress.
    pub migrations: Vec<OpenMigration>,
    /// What `MIGRATE` has done since the slots of each open migration were opened.
    pub migrate_calls: CallsByMigration,
    /// Last known status of each atomic migration in the logs, by name, from the node that knows why it ended.
    pub migration_statuses: BTreeMap<String, MigrationStatus>,
    pub transfers: Transfers,
    /// Number of keys of each member at its last reply, and before it lost most of them.
    pub key_histories: BTreeMap<NodeId, KeyHistory>,
    /// Orphaned keys: keys outside the slots of their node, from the last key count.
    pub orphaned_keys: BTreeMap<NodeId, OrphanedKeys>,
    /// Data losses that are not restored yet, in slots that went to other shards.
    pub moved_losses: Vec<MovedLoss>,
    /// Data losses that are not restored yet, by owner of the slots.
    pub data_losses: BTreeMap<NodeId, DataLoss>,
    /// The last time that most keys were missing without a data loss, by owner of the slots.
    pub minor_losses: BTreeMap<NodeId, MinorLoss>,
    /// What has happened since a node last had the keys of its shard, for the nodes that do not have them now.
    pub absences: BTreeMap<NodeId, Absence>,
    /// The nodes that are away or have just come back, and whose shard has all writes that they have had since this time.
    pub spare_copies: BTreeMap<NodeId, MonotonicTime>,
    /// The keys that nodes have kept as replicas, in slots that their primaries have lost.
    pub kept_keys: BTreeMap<NodeId, KeptKeys>,
    /// For each node, the latest range of replication offsets in which no client has written.
    pub client_writes: ClientWrites,
    /// The nodes whose keys are to be counted by slot as soon as possible.
    pub nodes_to_count: BTreeSet<NodeId>,
    /// The slot with most keys of each owner of slots, where that is known.
    pub fullest_slots: BTreeMap<NodeId, FullestSlot>,
    pub flushes: Flushes,
    /// The messages that wait on the cluster bus, for the nodes that have any.
    pub bus_queues: BTreeMap<NodeId, BusQueue>,
    /// Growth rates of each node's counters over the last minute; by index of the member.
    pub counter_rates: Vec<CounterRates>,
    /// The hit rate and the evictions of each shard.
    pub hit_rates: BTreeMap<Arc<str>, HitRate>,
    pub write_pauses: WritePauses,
    /// The signs that a member does not serve its clients, by its index.
    pub signs: Vec<ServiceSigns>,
    /// Time with and without service, and its gaps.
    pub service: ServiceRecord,
    /// How busy and how fast the members are, by their index.
    pub loads: Vec<NodeLoad>,
    /// The recent stalls, oldest first.
    pub stalls: Vec<Stall>,
    /// How long the PINGs have waited, for the nodes that get any.
    pub ping_times: BTreeMap<NodeId, PingTimes>,
    /// The calls and durations of each command in the whole cluster.
    pub commands: Arc<CommandTotals>,
    /// The connections of the whole cluster by user and name; empty without `client_stats`.
    pub clients: Clients,
    /// The keys of the whole cluster by prefix; empty without `key_prefixes`.
    pub key_prefixes: Arc<KeyPrefixes>,
    /// The requests of applications, by index of the member.
    pub requests: Vec<NodeRequests>,
    /// The failed requests and refused logins of all nodes since the exporter started, by error code. Nodes that have left still count.
    pub request_errors: BTreeMap<&'static str, u64>,
    pub healthy_rates: HealthyRates,
    pub failover_traffic: TrafficAfterFailovers,
    pub forecasts: Forecasts,
    /// The load of each shard in the last half hour.
    pub shard_series: ShardSeries,
    /// Whether the polls are read from captures, so that no further poll can follow.
    pub is_from_captures: bool,
    /// The latest events, this poll included.
    pub event_log: Arc<EventLog>,
    /// The slots that keep busy nodes busy, by node address; only while a check reports the load of the node.
    pub hot_slots: BTreeMap<Target, Vec<HotSlot>>,
    pub separate_clusters: SeparateClusters,
}
