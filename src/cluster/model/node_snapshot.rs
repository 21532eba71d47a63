//! [`NodeSnapshot`]: all parsed replies of one node in one poll. Where a result is missing, the reason is stored.

mod alternative_sources;
pub mod command_counts;
pub mod error_counts;
pub mod new_connections;
pub mod pings;
mod replication;
pub(crate) mod setting_index;
mod values;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::address::Target;
use super::clock_offset::ClockReading;
use super::cluster_nodes::{ClusterNodes, DoubtfulLink, NodeId};
use super::errors::{CommandResult, ErrorCause, QueryError};
use super::info::Info;
use super::migration::MigrationLogEntry;
use super::slots::SlotSet;
use super::time::{MonotonicTime, WallTime};
use super::watched_keys::OwnReads;
use command_counts::CommandCounts;
use error_counts::{EarlierErrors, ErrorCounts};
use new_connections::ConnectionProbe;
use pings::Pings;
pub use replication::{ConnectedReplica, PrimaryLink, Replication};
use setting_index::SettingIndex;

/// All parsed replies of one node in one poll.
#[derive(Clone, Debug)]
pub struct NodeSnapshot {
    /// Where the exporter connected.
    pub target: Target,
    /// When the pipeline was sent.
    pub queried_at: MonotonicTime,
    /// Time to the first byte of a reply on an open connection; `None` without a reply. A server runs the whole pipeline before it replies.
    pub response_time: Option<Duration>,
    /// Time to the last reply.
    pub duration: Duration,
    /// `Ok` if every required command succeeded.
    pub query_result: Result<(), QueryError>,
    /// The cause of the error in `query_result`.
    pub error_cause: Option<ErrorCause>,
    /// `INFO`
    pub info: CommandResult<Arc<Info>>,
    /// The databases that have keys (keyspace section of `INFO`)
    pub databases: Vec<Database>,
    /// Errorstats section of `INFO`
    pub error_counts: ErrorCounts,
    /// Replication section of `INFO`
    pub replication: CommandResult<Replication>,
    /// `CLUSTER INFO`
    pub cluster_info: CommandResult<ClusterInfo>,
    /// `CLUSTER NODES`
    pub cluster_nodes: CommandResult<ClusterNodes>,
    /// Whether the node table in `cluster_nodes` has probably changed, and the poll had no time to read it again.
    pub is_table_outdated: bool,
    /// The `last_pongs` of `cluster_nodes`, after `share_pongs` has moved them here so that several polls can share one copy.
    pub shared_pongs: Option<Arc<[(NodeId, WallTime)]>>,
    /// The bus links whose ping and pong times suggest that they do not work, ascending by peer id; `None` if there are none.
    pub doubtful_links: Option<Arc<[DoubtfulLink]>>,
    /// `CLUSTER MYSHARDID` (Redis 7.2, Valkey 7.2 and later)
    pub shard_id: CommandResult<Arc<str>>,
    /// `CLUSTER LINKS` (7.0 and later)
    pub bus_links: CommandResult<BusLinks>,
    /// `CONFIG GET` of selected settings
    pub settings: CommandResult<Arc<Settings>>,
    /// An index that lets [`Self::setting`] find the settings faster. It is ignored if `settings` was replaced.
    pub setting_index: Option<Arc<SettingIndex>>,
    /// `CLUSTER GETSLOTMIGRATIONS` (Valkey 9) or `CLUSTER MIGRATION STATUS ALL` (Redis 8.4 and later)
    pub migration_log: CommandResult<Vec<MigrationLogEntry>>,
    /// `LASTSAVE`, by the server's clock
    pub last_save: CommandResult<WallTime>,
    /// `TIME`; not queried with every poll
    pub clock_reading: CommandResult<ClockReading>,
    /// `SLOWLOG LEN`
    pub slowlog_length: CommandResult<u64>,
    /// `LATENCY LATEST`
    pub latency_events: CommandResult<Vec<LatencyEvent>>,
    /// `INFO commandstats`; not queried with every poll
    pub command_stats: CommandResult<Arc<Info>>,
    /// The parsed counters of `command_stats`; `None` without that reply.
    pub command_counts: Option<Arc<CommandCounts>>,
    /// `queried_at` of the poll that read `command_stats`; `None` without that reply.
    pub command_stats_at: Option<MonotonicTime>,
    /// `INFO latencystats` (opt-in; 7.0 and later)
    pub latency_stats: CommandResult<Arc<Info>>,
    /// `CLUSTER COUNTKEYSINSLOT` of slots that were migrating or unassigned in the previous poll: slot and keys
    pub slot_key_counts: Vec<(u16, u64)>,
    /// Complete key count of the node, if one was finished since the previous poll
    pub full_key_count: CommandResult<KeyCount>,
    /// `CLUSTER SLOT-STATS ORDERBY key-count`: the slots with the most keys (Redis 8.2, Valkey 8.0 and later)
    pub slot_stats: CommandResult<Vec<SlotStat>>,
    /// `HOTKEYS GET` (opt-in; Redis 8.6, Valkey 9.2 and later)
    pub hot_keys: CommandResult<Vec<HotKey>>,
    /// `ACL USERS`. A missing permission is reported as `Unsupported`, too.
    pub user_names: CommandResult<Arc<BTreeSet<String>>>,
    /// When the certificates of the newest TLS handshake with the node expire.
    pub certificate_expiry: CertificateExpiry,
    /// Number of commands from this exporter that the node has replied to since the first connection, this poll
    /// included. They are part of the commands that the node has processed.
    pub exporter_commands: u64,
    /// Number of connections that this exporter has opened to the node, those that it rejected included.
    pub exporter_connections: u64,
    /// Number of connections of this exporter whose login the node has refused, or from which it demanded one.
    pub exporter_failed_logins: u64,
    /// Number of commands of this exporter to which the node has replied with `NOPERM`.
    pub exporter_denials: u64,
    /// The reads of watched keys that this exporter has sent before this reply; `None` if it watches no keys. The hits, misses and errors
    /// in `info` and `error_counts` are without these reads.
    pub own_reads: Option<OwnReads>,
    /// The errors that the node had counted before the exporter first saw it, which the metrics subtract; `None` if the exporter
    /// watches no keys.
    pub earlier_errors: Option<EarlierErrors>,
    /// The result of the newest probe with a new connection.
    pub connection_probe: ConnectionProbe,
    /// The results of the PINGs that the exporter sends between polls to detect stalls.
    pub pings: Pings,
    /// Whether the replies were pasted, so that sections of INFO may be missing.
    pub is_excerpt: bool,
    /// Success and duration of each command that was sent.
    pub executed_commands: Vec<CommandExecution>,
    /// Commands that the exporter's ACL user may not run (`NOPERM`).
    pub denied_commands: Vec<DeniedCommand>,
}

/// The keys in one database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Database {
    /// Number of the database.
    pub number: u32,
    /// Number of keys.
    pub keys: u64,
    /// Number of keys with a time to live.
    pub expiring_keys: u64,
    /// Average time to live of the keys that have one, in milliseconds.
    pub average_ttl_ms: u64,
}

/// Expiry of the certificates presented in the TLS handshake; `None` without TLS or without a certificate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CertificateExpiry {
    /// Certificate of the server.
    pub server: Option<WallTime>,
    /// Certificate of the exporter: the first one in `tls.cert_file`.
    pub exporter: Option<WallTime>,
}

/// A complete key count of one node, slot by slot. It takes many requests, and keys can change in between.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyCount {
    /// The smallest `DBSIZE` during the count. Each request queries it before and after its slots.
    pub total_keys: u64,
    /// The counted slots: those that the node owned or imported when the count began, or all.
    pub slots: SlotSet,
    /// Keys by slot (`CLUSTER COUNTKEYSINSLOT`); slots without keys may be missing.
    pub keys_by_slot: Vec<(u16, u64)>,
}

/// One slot in the reply to `CLUSTER SLOT-STATS`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SlotStat {
    /// The slot.
    pub slot: u16,
    /// `key-count`
    pub keys: u64,
    /// `cpu-usec`; `None` if the server does not measure it.
    pub cpu_micros: Option<u64>,
    /// `network-bytes-in` plus `network-bytes-out`; `None` if the server does not measure it.
    pub network_bytes: Option<u64>,
    /// `memory-bytes` (Redis 8.2 and later); `None` if the server does not measure it.
    pub memory_bytes: Option<u64>,
}

/// Whether one command has worked on one node.
#[derive(Clone, Debug, PartialEq)]
pub struct CommandExecution {
    /// Name of the command in the command table: value of the label `probe`.
    pub command: &'static str,
    /// Whether the reply could be parsed. `None` if the server does not have the command.
    pub succeeded: Option<bool>,
}

/// A command that the exporter's ACL user may not run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeniedCommand {
    /// Name of the command in the command table.
    pub command: &'static str,
    /// The error reply, `NOPERM …`. Since Redis 7.2 it contains the user name.
    pub text: String,
}

/// Parsed reply to `CLUSTER INFO`.
#[derive(Clone, Debug, PartialEq)]
pub struct ClusterInfo {
    /// Whether `cluster_state` is `ok`. Other nodes can report another state.
    pub state_ok: bool,
    /// `cluster_known_nodes`
    pub known_nodes: u64,
    /// `cluster_size`: primaries with slots.
    pub size: u64,
    /// `cluster_current_epoch`
    pub current_epoch: u64,
    /// `cluster_my_epoch`: the configuration epoch of the node, or of its primary.
    pub my_epoch: u64,
    /// `cluster_slot_migration_active_tasks` (Redis 8.4 and later)
    pub active_migrations: Option<u64>,
    /// All lines.
    pub lines: Info,
}

impl ClusterInfo {
    /// Number of bus messages by type and direction. Types that never occurred have no line.
    pub fn bus_messages(&self) -> impl Iterator<Item = (&str, BusDirection, u64)> {
        self.lines.with_prefix("cluster_stats_messages_").filter_map(|(key, count)| {
            let (kind, direction) = key.rsplit_once('_')?;
            let direction = match direction {
                "sent" => BusDirection::Sent,
                "received" => BusDirection::Received,
                _ => return None,
            };
            Some((kind, direction, count.parse().ok()?))
        })
    }

    /// The fields of `CLUSTER INFO` that count the Pub/Sub messages which the node has sent over the bus.
    pub const PUBLISHED_MESSAGES: [&str; 2] =
        ["cluster_stats_messages_publish_sent", "cluster_stats_messages_publishshard_sent"];

    /// Adds up these fields of `CLUSTER INFO`. A missing field counts as 0, because servers leave out message counters that are zero.
    pub fn sum_lines(&self, lines: &[&str]) -> u64 {
        lines.iter().filter_map(|line| self.lines.unsigned(line)).fold(0, u64::saturating_add)
    }

    /// Number of manual failovers that the node has requested from its primary. `FORCE` and `TAKEOVER` send no request.
    pub fn count_handover_requests(&self) -> u64 {
        self.sum_lines(&["cluster_stats_messages_mfstart_sent"])
    }

    /// Number of manual failovers that the node's replicas have requested from it.
    pub fn count_received_handover_requests(&self) -> u64 {
        self.sum_lines(&["cluster_stats_messages_mfstart_received"])
    }

    /// Bus messages sent since the server started, without those published by applications.
    pub fn gossip_messages_sent(&self) -> Option<u64> {
        Some(
            self.lines
                .unsigned("cluster_stats_messages_sent")?
                .saturating_sub(self.sum_lines(&Self::PUBLISHED_MESSAGES)),
        )
    }
}

/// Direction of a bus message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BusDirection {
    /// Counted when queued.
    Sent,
    /// Counted when processed.
    Received,
}

/// Sums over the reply to `CLUSTER LINKS`. A node has two links to each peer, one per direction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BusLinks {
    /// Links in direction `to`.
    pub outbound: u64,
    /// Links in direction `from`.
    pub inbound: u64,
    /// Sum of `send-buffer-allocated`, bytes.
    pub buffer_allocated: u64,
    /// Sum of `send-buffer-used`, bytes.
    pub buffer_used: u64,
    /// Largest `send-buffer-used` of one link, bytes.
    pub buffer_used_max: u64,
    /// The peer of the link with the largest used send buffer; `None` if all buffers are empty.
    pub slowest_peer: Option<NodeId>,
}

/// Settings in the reply to `CONFIG GET`. Settings that the server does not have are missing.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Settings(pub Vec<(String, String)>);

impl Settings {
    /// The value of a setting.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// The value as an unsigned integer.
    pub fn unsigned(&self, name: &str) -> Option<u64> {
        self.get(name)?.parse().ok()
    }
}

/// One event in the reply to `LATENCY LATEST`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LatencyEvent {
    /// Event name: `command`, `fork`, `aof-write`, …
    pub event: String,
    /// When it last happened, by the server's clock.
    pub happened_at: WallTime,
    /// Duration of the latest event, milliseconds.
    pub latest_ms: u64,
    /// Longest duration since the last reset, milliseconds.
    pub max_ms: u64,
}

/// A key that keeps its node busy, as found by the server.
#[derive(Clone, Debug, PartialEq)]
pub struct HotKey {
    /// The name of the key, without control characters.
    pub name: String,
    /// How busy the key is.
    pub load: KeyLoad,
}

/// How busy a key is. Servers measure it in different ways.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum KeyLoad {
    /// Share of the CPU time of all commands (Redis).
    CpuRatio(f64),
    /// Accesses per second (Valkey).
    PerSecond(f64),
}
