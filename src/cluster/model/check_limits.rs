//! What the configuration sets for checks: thresholds, and the expected size of a cluster.

pub mod risky_settings;

use std::collections::BTreeMap;
use std::time::Duration;

use itertools::Itertools;
use serde_json::{Value, json};

use super::units;

/// The expected size and load of a cluster: the configuration section `expect:`. What is not set is not checked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Deserialize, serde::Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct Expect {
    /// Expected number of primaries that own slots.
    #[serde(deserialize_with = "units::count")]
    pub primaries: Option<u32>,
    /// Expected number of connected replicas of each primary that owns slots.
    #[serde(deserialize_with = "units::count")]
    pub replicas_per_primary: Option<u32>,
    /// Expected number of nodes, primaries and replicas together.
    #[serde(deserialize_with = "units::count")]
    pub nodes: Option<u32>,
    /// Minimum number of successful requests per second in the whole cluster.
    #[serde(deserialize_with = "units::count")]
    pub requests_per_second: Option<u32>,
    /// Minimum number of successful requests per second in each shard that owns slots.
    #[serde(deserialize_with = "units::count")]
    pub requests_per_second_per_shard: Option<u32>,
}

/// Thresholds of the checks. Keys of `limits:`; an absent key has the value of [`Limits::default`].
/// Keys in `_bytes` take `10MB` or `512MiB`, keys in `_seconds` take `15m`; both take plain numbers.
#[derive(Clone, Debug, PartialEq, serde::Deserialize, serde::Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct Limits {
    /// `memory_exhaustion`: fires above this share of the memory that the node can use.
    #[serde(deserialize_with = "units::number")]
    pub memory_used_ratio: f64,
    /// `memory_exhaustion`: memory that all nodes of one host can use together. Without this key: the host's memory
    /// according to INFO.
    #[serde(deserialize_with = "units::bytes")]
    pub host_memory_bytes: Option<u64>,
    /// `split_brain`: consecutive polls that must show the conflict, because a restarted old primary claims its slots
    /// for some milliseconds.
    #[serde(deserialize_with = "units::count")]
    pub split_brain_polls: u32,
    /// `failover_stalled`: how long a promotion may take, as a multiple of the node timeout. `failover_grace_seconds` is added.
    #[serde(deserialize_with = "units::number")]
    pub failover_timeout_factor: f64,
    /// `failover_stalled`: seconds that a promotion may take in addition to `failover_timeout_factor` times the node timeout.
    #[serde(deserialize_with = "units::seconds")]
    pub failover_grace_seconds: f64,
    /// `replication_lag`: bytes that a replica may be behind.
    #[serde(deserialize_with = "units::bytes")]
    pub replication_lag_bytes: u64,
    /// `replication_lag`: how long a write may be missing on a replica.
    #[serde(deserialize_with = "units::seconds")]
    pub replication_lag_seconds: f64,
    /// `replication_lag_critical`: bytes that a replica may be behind.
    #[serde(deserialize_with = "units::bytes")]
    pub replication_lag_critical_bytes: u64,
    /// `replication_lag_critical`: allowed lag of a replica, as a share of its primary's replication backlog.
    #[serde(deserialize_with = "units::number")]
    pub replication_lag_backlog_ratio: f64,
    /// `replication_lag_critical`: allowed lag of a replica, as a share of its primary's output buffer limit for replicas.
    #[serde(deserialize_with = "units::number")]
    pub replication_lag_output_buffer_ratio: f64,
    /// `resync_loop`: number of full syncs in one shard, within `full_resyncs_window_seconds`, that count as a loop.
    #[serde(deserialize_with = "units::count")]
    pub full_resyncs: u32,
    /// `resync_loop`: period in which the full syncs of a shard are counted. Connections that are closed because of their output buffer
    /// are counted in the same period.
    #[serde(deserialize_with = "units::seconds")]
    pub full_resyncs_window_seconds: f64,
    /// `node_slow`, `node_stalled`: a node is slow if its first reply on an open connection takes longer than this. A single stall is
    /// reported if it lasts longer than this.
    #[serde(deserialize_with = "units::seconds")]
    pub node_response_seconds: f64,
    /// `node_slow`: response time from which the evidence marks the finding as critical.
    #[serde(deserialize_with = "units::seconds")]
    pub node_response_critical_seconds: f64,
    /// `node_slow`, `shard_overloaded`: by how much a reply must exceed the node's usual time to be slow.
    #[serde(deserialize_with = "units::seconds")]
    pub slow_reply_seconds: f64,
    /// `node_slow`: fires when this share of a node's last 40 replies is slow.
    #[serde(deserialize_with = "units::number")]
    pub slow_replies_ratio: f64,
    /// `node_slow`: fires when repeated stalls have blocked a node for this share of five minutes. For example, 0.01 means 3 seconds.
    #[serde(deserialize_with = "units::number")]
    pub stalled_ratio: f64,
    /// `node_saturated`, `shard_overloaded`: a node is saturated when its main thread is busy for this share of the time.
    #[serde(deserialize_with = "units::number")]
    pub busy_ratio: f64,
    /// `node_stalled`: how long the check goes on reporting a stall.
    #[serde(deserialize_with = "units::seconds")]
    pub stall_recent_seconds: f64,
    /// `fragmentation_high`: memory fragmentation ratio above which the check fires.
    #[serde(deserialize_with = "units::number")]
    pub fragmentation_ratio: f64,
    /// `fragmentation_elevated`: memory fragmentation ratio above which the check fires.
    #[serde(deserialize_with = "units::number")]
    pub fragmentation_elevated_ratio: f64,
    /// Both fragmentation checks fire only if fragmentation also wastes at least this many bytes.
    #[serde(deserialize_with = "units::bytes")]
    pub fragmentation_bytes: u64,
    /// Both fragmentation checks fire only if the wasted memory is also at least this share of the used memory.
    #[serde(deserialize_with = "units::number")]
    pub fragmentation_used_ratio: f64,
    /// `memory_swapping`: a fragmentation ratio below this value means that a part of the node's memory is swapped out.
    #[serde(deserialize_with = "units::number")]
    pub swapping_ratio: f64,
    /// `memory_swapping`: fires only for a node that uses at least this much memory. On a smaller node, a low ratio does not show
    /// swapping.
    #[serde(deserialize_with = "units::bytes")]
    pub swapping_used_bytes: u64,
    /// `migration_stalled`: how long a slot may be open (migrating or importing) before its migration can count as stalled.
    #[serde(deserialize_with = "units::seconds")]
    pub migration_stalled_seconds: f64,
    /// `migration_stalled`: the migration of an open slot is stalled if no key has moved for this time. `migration_slow` reports
    /// the pause sooner.
    #[serde(deserialize_with = "units::seconds")]
    pub migration_idle_seconds: f64,
    /// `migration_stalled`: how long an atomic migration may report no progress.
    #[serde(deserialize_with = "units::seconds")]
    pub migration_silent_seconds: f64,
    /// `migration_stalled`: how long a failed atomic migration is reported if it is not started again. Its slots are
    /// still at the source, and no command removes it from the server's log.
    #[serde(deserialize_with = "units::seconds")]
    pub migration_failed_seconds: f64,
    /// `migration_slow`: how long a slot may be open while keys move.
    #[serde(deserialize_with = "units::seconds")]
    pub migration_slow_seconds: f64,
    /// `migration_unsafe`: fires when the target node of a migration uses more than this share of its memory.
    #[serde(deserialize_with = "units::number")]
    pub migration_target_memory_ratio: f64,
    /// `migration_unsafe`: fires when the keys that still have to move need more than this share of the target node's free memory.
    #[serde(deserialize_with = "units::number")]
    pub migration_incoming_ratio: f64,
    /// `orphaned_keys`: consecutive key counts that must find the orphaned keys.
    #[serde(deserialize_with = "units::count")]
    pub orphaned_keys_confirmations: u32,
    /// `redirect_storm`: number of MOVED and ASK replies that one node may send per second.
    #[serde(deserialize_with = "units::number")]
    pub redirects_per_second: f64,
    /// `requests_failing`: fires when this share of a node's requests or script calls fails. Over five minutes, its writes count, too.
    #[serde(deserialize_with = "units::number")]
    pub failed_requests_ratio: f64,
    /// `requests_failing`: fires when this share of the calls of one command fails.
    #[serde(deserialize_with = "units::number")]
    pub failed_command_ratio: f64,
    /// `commands_refused`: fires when this share of a primary's requests fails, and `fallen_requests_ratio` is reached, too.
    #[serde(deserialize_with = "units::number")]
    pub failed_requests_critical_ratio: f64,
    /// `commands_refused`: the second condition next to `failed_requests_critical_ratio`. The successful requests of the primary must
    /// have fallen to this share of their usual rate, or lower.
    #[serde(deserialize_with = "units::number")]
    pub fallen_requests_ratio: f64,
    /// `requests_failing`, `client_errors`: a node with fewer errors per second is not reported, whatever share of its requests fails.
    #[serde(deserialize_with = "units::number")]
    pub errors_per_second: f64,
    /// `requests_failing`, `client_errors`: codes of errors that applications expect.
    #[serde(deserialize_with = "units::error_codes")]
    pub ignored_error_codes: Vec<String>,
    /// `requests_failing`, `client_errors`: commands whose errors applications expect, with their names in INFO commandstats.
    #[serde(deserialize_with = "units::command_names")]
    pub ignored_error_commands: Vec<String>,
    /// `clients_near_limit`: allowed number of connected clients, as a share of `maxclients`.
    #[serde(deserialize_with = "units::number")]
    pub clients_ratio: f64,
    /// `connections_refused`: new connections per second that health probes and other monitoring tools open to one node. Only
    /// connections above this rate count as connections of applications.
    #[serde(deserialize_with = "units::number")]
    pub monitoring_connections_per_second: f64,
    /// `bus_links_saturated`: a cluster bus link counts as full when its send buffer reaches this share of the buffer limit.
    #[serde(deserialize_with = "units::number")]
    pub bus_link_buffer_ratio: f64,
    /// `gossip_rate_high`: fires when a node sends this many times the bus messages that are expected for the cluster size and node
    /// timeout.
    #[serde(deserialize_with = "units::number")]
    pub gossip_factor: f64,
    /// `gossip_rate_high`: also fires when a node sends more bus messages per second than this, and more than expected. Pub/Sub
    /// messages do not count.
    #[serde(deserialize_with = "units::number")]
    pub gossip_messages_per_second: f64,
    /// `gossip_rate_high`: bus messages per second from which the evidence marks the finding as critical.
    #[serde(deserialize_with = "units::number")]
    pub gossip_messages_critical_per_second: f64,
    /// `gossip_rate_high`: bytes per second that one node may send over the cluster bus for `PUBLISH`.
    #[serde(deserialize_with = "units::bytes")]
    pub publish_bytes_per_second: u64,
    /// `slots_imbalanced`: how far the number of slots of a primary may be above the mean of all primaries; 0.2 means 20 % above.
    #[serde(deserialize_with = "units::number")]
    pub slots_imbalance_ratio: f64,
    /// `load_imbalanced`: how far the memory, keys or commands of a shard may be above the mean of all shards; 0.2 means 20 % above.
    #[serde(deserialize_with = "units::number")]
    pub load_imbalance_ratio: f64,
    /// `config_risky`: how many seconds of the shard's writes the backlog should hold.
    #[serde(deserialize_with = "units::seconds")]
    pub backlog_write_seconds: f64,
    /// `config_risky`: names of server settings that the check does not report.
    #[serde(deserialize_with = "risky_settings::read_names")]
    pub ignored_risky_settings: Vec<String>,
    /// `too_few_primaries`: minimum number of voting primaries.
    #[serde(deserialize_with = "units::count")]
    pub voting_primaries: u32,
    /// `lua_memory_high`: memory that the scripts of one node may use.
    #[serde(deserialize_with = "units::bytes")]
    pub lua_memory_bytes: u64,
    /// `big_keys`: size from which a key is hard to migrate.
    #[serde(deserialize_with = "units::bytes")]
    pub big_key_bytes: u64,
    /// `failover_happened`, `ghost_nodes`: how long a failover is reported, and how long a dead node is expected to
    /// return.
    #[serde(deserialize_with = "units::seconds")]
    pub failover_recent_seconds: f64,
    /// `failover_traffic_missing`: after a failover, the traffic of a shard is back when it reaches this share of the usual commands
    /// per second.
    #[serde(deserialize_with = "units::number")]
    pub failover_traffic_ratio: f64,
    /// `failover_traffic_missing`: period over which the commands of a shard are counted after a failover.
    #[serde(deserialize_with = "units::seconds")]
    pub failover_traffic_seconds: f64,
    /// `keys_flushed`: how long a flush is reported.
    #[serde(deserialize_with = "units::seconds")]
    pub flush_recent_seconds: f64,
    /// `persistence_failing`: shortest time after which a running save or rewrite is reported.
    #[serde(deserialize_with = "units::seconds")]
    pub save_duration_seconds: f64,
    /// `clock_skew`: allowed difference between the clocks of two nodes.
    #[serde(deserialize_with = "units::seconds")]
    pub clock_skew_seconds: f64,
    /// `cert_expiring`: fires if a certificate is valid for less than this.
    #[serde(deserialize_with = "units::seconds")]
    pub certificate_remaining_seconds: f64,
}

impl Limits {
    /// Formats the value of each limit, and the whole section `expect`, in the syntax of the configuration file. A value that is not
    /// set is an empty text.
    pub fn format_values(&self, expect: &Expect) -> BTreeMap<String, String> {
        let mut all = json!(self);
        all["expect"] = json!(expect);
        all.as_object()
            .into_iter()
            .flatten()
            .map(|(key, value)| (key.clone(), format_value(key, value)))
            .collect()
    }
}

fn format_value(key: &str, value: &Value) -> String {
    let number = value.as_f64().unwrap_or_default();
    match value {
        Value::Null => String::new(),
        Value::Array(items) => format!("[{}]", items.iter().filter_map(Value::as_str).join(", ")),
        Value::Object(keys) => {
            let set = keys.iter().filter(|(_, value)| !value.is_null());
            let text = set.map(|(key, value)| format!("{key}: {value}")).join(", ");
            if text.is_empty() { text } else { format!("{{{text}}}") }
        }
        _ if key.contains("_bytes") => units::format_size(value.as_u64().unwrap_or_default()),
        _ if key.ends_with("_seconds") => match Duration::try_from_secs_f64(number) {
            Ok(time) if time == Duration::from_millis(time.as_millis() as u64) => {
                units::format_duration(time)
            }
            _ => number.to_string(),
        },
        _ => number.to_string(),
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            memory_used_ratio: 0.8,
            host_memory_bytes: None,
            split_brain_polls: 2,
            failover_timeout_factor: 2.0,
            failover_grace_seconds: 5.0,
            replication_lag_bytes: 10_000_000,
            replication_lag_seconds: 30.0,
            replication_lag_critical_bytes: 50_000_000,
            replication_lag_backlog_ratio: 0.5,
            replication_lag_output_buffer_ratio: 0.5,
            full_resyncs: 3,
            full_resyncs_window_seconds: 900.0,
            node_response_seconds: 1.0,
            node_response_critical_seconds: 5.0,
            slow_reply_seconds: 0.05,
            slow_replies_ratio: 0.1,
            stalled_ratio: 0.01,
            busy_ratio: 0.9,
            stall_recent_seconds: 900.0,
            fragmentation_ratio: 1.5,
            fragmentation_elevated_ratio: 1.3,
            fragmentation_bytes: 100_000_000,
            fragmentation_used_ratio: 0.1,
            swapping_ratio: 0.9,
            swapping_used_bytes: 1_000_000_000,
            migration_stalled_seconds: 900.0,
            migration_idle_seconds: 300.0,
            migration_silent_seconds: 60.0,
            migration_failed_seconds: 3600.0,
            migration_slow_seconds: 300.0,
            migration_target_memory_ratio: 0.8,
            migration_incoming_ratio: 0.25,
            orphaned_keys_confirmations: 2,
            redirects_per_second: 100.0,
            failed_requests_ratio: 0.05,
            failed_command_ratio: 0.5,
            failed_requests_critical_ratio: 0.45,
            fallen_requests_ratio: 0.7,
            errors_per_second: 0.5,
            ignored_error_codes: Vec::new(),
            ignored_error_commands: Vec::new(),
            clients_ratio: 0.8,
            monitoring_connections_per_second: 1.0,
            bus_link_buffer_ratio: 0.8,
            gossip_factor: 3.0,
            gossip_messages_per_second: 500.0,
            gossip_messages_critical_per_second: 1000.0,
            publish_bytes_per_second: 10_000_000,
            slots_imbalance_ratio: 0.2,
            load_imbalance_ratio: 0.2,
            backlog_write_seconds: 60.0,
            ignored_risky_settings: Vec::new(),
            voting_primaries: 3,
            lua_memory_bytes: 5_000_000,
            big_key_bytes: 10_000_000,
            failover_recent_seconds: 900.0,
            failover_traffic_ratio: 0.7,
            failover_traffic_seconds: 30.0,
            flush_recent_seconds: 900.0,
            save_duration_seconds: 1200.0,
            clock_skew_seconds: 1.0,
            certificate_remaining_seconds: 1_209_600.0,
        }
    }
}
