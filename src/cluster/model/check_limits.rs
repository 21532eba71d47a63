//! What the configuration sets for checks: thresholds, and the expected size of a cluster.

pub mod risky_settings;

use std::collections::BTreeMap;
use std::time::Duration;

use itertools::Itertools;
use serde_json::{Value, json};

use super::units;

/// Expected size and load of a cluster. Keys of `expect:`; without a key nothing is expected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Deserialize, serde::Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct Expect {
    /// Primaries that own slots.
    #[serde(deserialize_with = "units::count")]
    pub primaries: Option<u32>,
    /// Connected replicas of every primary that owns slots.
    #[serde(deserialize_with = "units::count")]
    pub replicas_per_primary: Option<u32>,
    /// All nodes.
    #[serde(deserialize_with = "units::count")]
    pub nodes: Option<u32>,
    /// Least successful requests per second of the whole cluster.
    #[serde(deserialize_with = "units::count")]
    pub requests_per_second: Option<u32>,
    /// Least successful requests per second of each shard that owns slots.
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
    #[doc(hidden)]
    #[serde(deserialize_with = "units::seconds")]
    pub replication_lag_seconds: f64,
    /// `replication_lag_critical`: bytes that a replica may be behind.
    #[serde(deserialize_with = "units::bytes")]
    pub replication_lag_critical_bytes: u64,
    /// `replication_lag_critical`: lag as a share of the history in the backlog.
    #[serde(deserialize_with = "units::number")]
    pub replication_lag_backlog_ratio: f64,
    /// `replication_lag_critical`: lag as a share of the replica output-buffer limit.
    #[serde(deserialize_with = "units::number")]
    pub replication_lag_output_buffer_ratio: f64,
    /// `resync_loop`: full syncs of one shard within the window that count as a loop.
    #[serde(deserialize_with = "units::count")]
    pub full_resyncs: u32,
    /// `resync_loop`: length of the window, also for connections that are closed because of their output buffer.
    #[serde(deserialize_with = "units::seconds")]
    pub full_resyncs_window_seconds: f64,
    /// `node_slow`, `node_stalled`: time to the first reply on an open connection, and the shortest single stall that is reported.
    #[serde(deserialize_with = "units::seconds")]
    pub node_response_seconds: f64,
    /// `node_slow`: response time from which the evidence marks the finding as critical.
    #[serde(deserialize_with = "units::seconds")]
    pub node_response_critical_seconds: f64,
    /// `node_slow`, `shard_overloaded`: by how much a reply must exceed the node's usual time to be slow.
    #[serde(deserialize_with = "units::seconds")]
    pub slow_reply_seconds: f64,
    /// `node_slow`: share of the last 40 replies that must be slow.
    #[serde(deserialize_with = "units::number")]
    pub slow_replies_ratio: f64,
    /// `node_slow`: share of five minutes for which repeated stalls may block a primary.
    #[doc(hidden)]
    #[serde(deserialize_with = "units::number")]
    pub stalled_ratio: f64,
    /// `node_saturated`, `shard_overloaded`: share of the time in which the main thread is busy.
    #[serde(deserialize_with = "units::number")]
    pub busy_ratio: f64,
    /// `node_stalled`: how long a stall is reported.
    #[serde(deserialize_with = "units::seconds")]
    pub stall_recent_seconds: f64,
    /// `fragmentation_high`: memory fragmentation ratio.
    #[serde(deserialize_with = "units::number")]
    pub fragmentation_ratio: f64,
    /// `fragmentation_elevated`: memory fragmentation ratio.
    #[serde(deserialize_with = "units::number")]
    pub fragmentation_elevated_ratio: f64,
    /// Both fragmentation checks: minimum of wasted bytes, in addition to the ratio.
    #[serde(deserialize_with = "units::bytes")]
    pub fragmentation_bytes: u64,
    /// Both fragmentation checks: minimum of wasted memory as a share of the used memory, in addition to the ratio.
    #[serde(deserialize_with = "units::number")]
    pub fragmentation_used_ratio: f64,
    /// `memory_swapping`: fragmentation ratio below which memory is paged out.
    #[serde(deserialize_with = "units::number")]
    pub swapping_ratio: f64,
    /// `memory_swapping`: minimum of used memory, below which the ratio means nothing.
    #[serde(deserialize_with = "units::bytes")]
    pub swapping_used_bytes: u64,
    /// `migration_stalled`: how long a slot may be open.
    #[serde(deserialize_with = "units::seconds")]
    pub migration_stalled_seconds: f64,
    /// `migration_stalled`: how long no key may have moved in an open slot.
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
    /// `migration_unsafe`: share of its memory that the target may use.
    #[serde(deserialize_with = "units::number")]
    pub migration_target_memory_ratio: f64,
    /// `migration_unsafe`: share of the target's free memory that the migration may still need.
    #[serde(deserialize_with = "units::number")]
    pub migration_incoming_ratio: f64,
    /// `orphaned_keys`: consecutive key counts that must find the orphaned keys.
    #[serde(deserialize_with = "units::count")]
    pub orphaned_keys_confirmations: u32,
    /// `redirect_storm`: MOVED and ASK replies of one node.
    #[serde(deserialize_with = "units::number")]
    pub redirects_per_second: f64,
    /// `requests_failing`: share of a node's requests, or of its scripts, that must fail.
    #[serde(deserialize_with = "units::number")]
    pub failed_requests_ratio: f64,
    /// `requests_failing`: share of the calls of one command that must fail.
    #[serde(deserialize_with = "units::number")]
    pub failed_command_ratio: f64,
    /// `commands_refused`: share of a primary's requests that must fail. The condition of `fallen_requests_ratio` must hold, too.
    #[serde(deserialize_with = "units::number")]
    pub failed_requests_critical_ratio: f64,
    /// `commands_refused`: at most this share of a primary's usual requests may still succeed for the check to fire.
    #[serde(deserialize_with = "units::number")]
    pub fallen_requests_ratio: f64,
    /// `requests_failing`, `client_errors`: errors per second of one node below which the share of failures is ignored.
    #[serde(deserialize_with = "units::number")]
    pub errors_per_second: f64,
    /// `requests_failing`, `client_errors`: codes of errors that applications expect.
    #[serde(deserialize_with = "units::error_codes")]
    pub ignored_error_codes: Vec<String>,
    /// `requests_failing`, `client_errors`: commands whose errors applications expect, with their names in INFO commandstats.
    #[doc(hidden)]
    #[serde(deserialize_with = "units::command_names")]
    pub ignored_error_commands: Vec<String>,
    /// `clients_near_limit`: connected clients as a share of `maxclients`.
    #[serde(deserialize_with = "units::number")]
    pub clients_ratio: f64,
    /// `connections_refused`: new connections to one node that health probes and other monitoring tools may open.
    #[doc(hidden)]
    #[serde(deserialize_with = "units::number")]
    pub monitoring_connections_per_second: f64,
    /// `bus_links_saturated`: a link's send buffer as a share of its limit.
    #[serde(deserialize_with = "units::number")]
    pub bus_link_buffer_ratio: f64,
    /// `gossip_rate_high`: multiple of the upper bound that follows from cluster size and node timeout.
    #[serde(deserialize_with = "units::number")]
    pub gossip_factor: f64,
    /// `gossip_rate_high`: bus messages of one node, without those published by applications.
    #[serde(deserialize_with = "units::number")]
    pub gossip_messages_per_second: f64,
    /// `gossip_rate_high`: rate from which the evidence marks the finding as critical.
    #[serde(deserialize_with = "units::number")]
    pub gossip_messages_critical_per_second: f64,
    /// `gossip_rate_high`: bytes that one node may send over the bus for `PUBLISH`.
    #[doc(hidden)]
    #[serde(deserialize_with = "units::bytes")]
    pub publish_bytes_per_second: u64,
    /// `slots_imbalanced`: slots of the largest primary divided by the mean, minus 1.
    #[serde(deserialize_with = "units::number")]
    pub slots_imbalance_ratio: f64,
    /// `load_imbalanced`: memory, keys or commands of the primary that has most, divided by the mean, minus 1.
    #[serde(deserialize_with = "units::number")]
    pub load_imbalance_ratio: f64,
    /// `config_risky`: how many seconds of the shard's writes the backlog should hold.
    #[serde(deserialize_with = "units::seconds")]
    pub backlog_write_seconds: f64,
    /// `config_risky`: settings whose rule or note is turned off.
    #[doc(hidden)]
    #[serde(deserialize_with = "risky_settings::read_names")]
    pub ignored_risky_settings: Vec<String>,
    /// `too_few_primaries`: minimum number of voting primaries.
    #[serde(deserialize_with = "units::count")]
    pub voting_primaries: u32,
    /// `lua_memory_high`: memory used by scripts.
    #[serde(deserialize_with = "units::bytes")]
    pub lua_memory_bytes: u64,
    /// `big_keys`: size from which a key is hard to migrate.
    #[serde(deserialize_with = "units::bytes")]
    pub big_key_bytes: u64,
    /// `failover_happened`, `ghost_nodes`: how long a failover is reported, and how long a dead node is expected to
    /// return.
    #[serde(deserialize_with = "units::seconds")]
    pub failover_recent_seconds: f64,
    /// `failover_traffic_missing`: share of its usual commands at which the traffic of a shard is back.
    #[serde(deserialize_with = "units::number")]
    pub failover_traffic_ratio: f64,
    /// `failover_traffic_missing`: time over which commands are counted.
    #[serde(deserialize_with = "units::seconds")]
    pub failover_traffic_seconds: f64,
    /// `keys_flushed`: how long a flush is reported.
    #[serde(deserialize_with = "units::seconds")]
    pub flush_recent_seconds: f64,
    /// `persistence_failing`: shortest time after which a running save or rewrite is reported.
    #[doc(hidden)]
    #[serde(deserialize_with = "units::seconds")]
    pub save_duration_seconds: f64,
    /// `clock_skew`: difference between the clocks of two nodes.
    #[serde(deserialize_with = "units::seconds")]
    pub clock_skew_seconds: f64,
    /// `cert_expiring`: fires if a certificate is valid for less than this.
    #[serde(deserialize_with = "units::seconds")]
    pub certificate_remaining_seconds: f64,
}

impl Limits {
    /// The value of each key, and of the section `expect`, as the configuration takes it; empty if it is not set.
    #[doc(hidden)]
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
