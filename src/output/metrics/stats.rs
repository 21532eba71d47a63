//! Metrics of clients, traffic, keys, CPU time, error replies, slow log and latency monitor, from the INFO sections clients,
//! stats, cpu, errorstats and keyspace, SLOWLOG LEN and LATENCY LATEST.

use std::collections::BTreeMap;

use super::SampleSource::{Node, NodeBy};
use super::{EmitSample, Metric, SampleValue, from_info, from_info_micro, from_info_milli};
use rce_cluster::model::error_codes::{MOVED, to_public_code};
use rce_cluster::model::node_snapshot::{Database, NodeSnapshot};

pub(super) static METRICS: &[Metric] = &[
    Metric::gauge(
        "node_clients_connected",
        "Client connections, excluding replicas",
        from_info("connected_clients"),
    ),
    Metric::gauge("node_clients_max", "Configured limit of client connections", from_info("maxclients")),
    Metric::gauge(
        "node_clients_blocked",
        "Clients that wait in a blocking command",
        from_info("blocked_clients"),
    ),
    Metric::gauge(
        "node_clients_pubsub",
        "Clients in pub/sub mode, Redis 7.4, Valkey 8.0 and later",
        from_info("pubsub_clients"),
    ),
    Metric::gauge(
        "node_cluster_connections",
        "Connections of the cluster bus",
        from_info("cluster_connections"),
    ),
    Metric::counter(
        "node_connections_received_total",
        "Connections accepted",
        from_info("total_connections_received"),
    ),
    Metric::counter(
        "node_connections_rejected_total",
        "Connections rejected because of maxclients or protected mode",
        from_info("rejected_connections"),
    ),
    Metric::counter(
        "node_commands_processed_total",
        "Commands processed",
        from_info("total_commands_processed"),
    ),
    Metric::counter(
        "node_net_received_bytes_total",
        "Bytes read from the network",
        from_info("total_net_input_bytes"),
    ),
    Metric::counter(
        "node_net_sent_bytes_total",
        "Bytes written to the network",
        from_info("total_net_output_bytes"),
    ),
    Metric::counter("node_keyspace_hits_total", "Lookups of keys that exist", from_info("keyspace_hits")),
    Metric::counter(
        "node_keyspace_misses_total",
        "Lookups of keys that do not exist",
        from_info("keyspace_misses"),
    ),
    Metric::counter("node_keys_expired_total", "Keys that expired", from_info("expired_keys")),
    Metric::counter(
        "node_keys_evicted_total",
        "Keys evicted because maxmemory was reached",
        from_info("evicted_keys"),
    ),
    Metric::counter(
        "node_clients_evicted_total",
        "Clients evicted because maxmemory-clients was reached, 7.0 and later",
        from_info("evicted_clients"),
    ),
    Metric::counter(
        "node_eviction_exceeded_seconds_total",
        "Time spent above maxmemory, 7.0 and later",
        from_info_milli("total_eviction_exceeded_time"),
    ),
    Metric::counter(
        "node_client_output_buffer_disconnections_total",
        "Clients, including replicas, disconnected because of their output buffer limit, Redis 7.4, Valkey \
         8.0 and later",
        from_info("client_output_buffer_limit_disconnections"),
    ),
    Metric::counter(
        "node_client_query_buffer_disconnections_total",
        "Clients disconnected because of their query buffer limit, Redis 7.4, Valkey 8.0 and later",
        from_info("client_query_buffer_limit_disconnections"),
    ),
    Metric::counter("node_forks_total", "Forks of the server process", from_info("total_forks")),
    Metric::gauge(
        "node_last_fork_seconds",
        "Duration of the last fork, which blocks the server",
        from_info_micro("latest_fork_usec"),
    ),
    Metric::counter(
        "node_active_defrag_seconds_total",
        "Time spent in active defragmentation, 7.0 and later",
        from_info_milli("total_active_defrag_time"),
    ),
    Metric::counter(
        "node_expire_cycle_cpu_seconds_total",
        "CPU time of the expire cycle",
        from_info_milli("expire_cycle_cpu_milliseconds"),
    ),
    Metric::counter(
        "node_acl_denied_auth_total",
        "Failed authentications, 7.2 and later",
        from_info("acl_access_denied_auth"),
    ),
    Metric::counter(
        "node_acl_denied_commands_total",
        "Commands denied by ACL, 7.2 and later",
        from_info("acl_access_denied_cmd"),
    ),
    Metric::gauge("node_pubsub_channels", "Channels with subscribers", from_info("pubsub_channels")),
    Metric::gauge(
        "node_pubsub_shard_channels",
        "Shard channels with subscribers, 7.0 and later",
        from_info("pubsubshard_channels"),
    ),
    Metric::counter(
        "node_error_replies_total",
        "Error replies (INFO total_error_replies)",
        Node(count_errors),
    ),
    Metric::counter(
        "node_errors_total",
        "Error replies by error code; codes that the server itself does not use are counted as other. MOVED and ASK \
         begin at 0, and the other codes with their first error (INFO errorstat_*)",
        NodeBy(&["error"], emit_errors),
    ),
    Metric::counter("node_cpu_user_seconds_total", "User CPU time of the server", from_info("used_cpu_user")),
    Metric::counter(
        "node_cpu_system_seconds_total",
        "System CPU time of the server",
        from_info("used_cpu_sys"),
    ),
    Metric::counter(
        "node_cpu_user_main_thread_seconds_total",
        "User CPU time of the main thread",
        from_info("used_cpu_user_main_thread"),
    ),
    Metric::counter(
        "node_cpu_system_main_thread_seconds_total",
        "System CPU time of the main thread",
        from_info("used_cpu_sys_main_thread"),
    ),
    Metric::counter(
        "node_eventloop_duration_seconds_total",
        "Time that the main thread spent in its event loop without waiting, 7.2 and later. A rate near 1 \
         means that the thread is always busy",
        from_info_micro("eventloop_duration_sum"),
    ),
    Metric::gauge(
        "node_keys",
        "Keys by database (INFO keyspace)",
        NodeBy(&["db"], |snapshot, emit| emit_databases(snapshot, |database| database.keys, emit)),
    ),
    Metric::gauge(
        "node_keys_expiring",
        "Keys with an expiry, by database (INFO keyspace)",
        NodeBy(&["db"], |snapshot, emit| emit_databases(snapshot, |database| database.expiring_keys, emit)),
    ),
    Metric::gauge(
        "node_slowlog_length",
        "Entries in the slow log. The value stops growing at slowlog-max-len, so it gives no rate of slow \
         commands. For that, use rediscluster_node_slow_commands_total (SLOWLOG LEN)",
        Node(|snapshot| snapshot.slowlog_length.as_ref().ok().map(|n| SampleValue::Uint(*n))),
    ),
    Metric::gauge(
        "node_latency_event_latest_seconds",
        "Latest latency spike by event of the latency monitor (LATENCY LATEST)",
        NodeBy(&["event"], |snapshot, emit| {
            for event in snapshot.latency_events.iter().flatten() {
                emit(&[("event", &event.event)], SampleValue::Float(event.latest_ms as f64 / 1e3));
            }
        }),
    ),
    Metric::gauge(
        "node_latency_event_max_seconds",
        "Longest latency spike by event since the latency monitor was reset (LATENCY LATEST)",
        NodeBy(&["event"], |snapshot, emit| {
            for event in snapshot.latency_events.iter().flatten() {
                emit(&[("event", &event.event)], SampleValue::Float(event.max_ms as f64 / 1e3));
            }
        }),
    ),
];

fn count_errors(snapshot: &NodeSnapshot) -> Option<SampleValue> {
    let earlier = snapshot.earlier_errors.as_ref().map_or(0, |earlier| earlier.total);
    Some(snapshot.unsigned("total_error_replies")?.saturating_sub(earlier).into())
}

/// Emits the error replies by error code, if the server counts them.
fn emit_errors(snapshot: &NodeSnapshot, emit: &mut EmitSample<'_>) {
    let errors = &snapshot.error_counts;
    if !snapshot.has_stopped_counting_errors() && (errors.is_complete() || errors.iter().next().is_some()) {
        let earlier = snapshot.earlier_errors.as_ref().map(|earlier| &earlier.by_code);
        let counts = errors.iter().map(|(code, count)| {
            let before = earlier.and_then(|earlier| earlier.get(code)).unwrap_or(0);
            (to_public_code(code), count.saturating_sub(before))
        });
        emit_by_error_code(counts, &[MOVED, "ASK"], emit);
    }
}

/// Emits the sum of the counts for each error code that has occurred. The codes in `from_zero` are emitted even without an error, because
/// `rate()` misses the first errors of a series that appears with them.
pub(super) fn emit_by_error_code(
    counts: impl Iterator<Item = (&'static str, u64)>,
    from_zero: &[&'static str],
    emit: &mut EmitSample<'_>,
) {
    let mut sums = BTreeMap::new();
    for code in from_zero {
        sums.insert(*code, 0_u64);
    }
    for (code, count) in counts.filter(|(_, count)| *count > 0) {
        let sum = sums.entry(code).or_default();
        *sum = sum.saturating_add(count);
    }

    for (code, sum) in sums {
        emit(&[("error", code)], sum.into());
    }
}

fn emit_databases(snapshot: &NodeSnapshot, count: fn(&Database) -> u64, emit: &mut EmitSample<'_>) {
    for database in &snapshot.databases {
        emit(&[("db", &database.number.to_string())], count(database).into());
    }
    // INFO omits databases without keys.
    if snapshot.databases.is_empty() && snapshot.info.is_ok() {
        emit(&[("db", "0")], SampleValue::Uint(0));
    }
}
