//! What redis_exporter's metrics and alerts are called here. The recording rules and the tables of the migration guide are
//! generated from this.

/// A metric of redis_exporter.
pub struct Metric {
    /// Its name.
    pub name: &'static str,
    /// The same value from the metrics of this exporter: PromQL with the labels `redis_cluster` and, for values of nodes,
    /// `redis_node`.
    pub query: &'static str,
    /// The labels by which the metric is divided.
    pub labels: &'static [Label],
    /// Further labels, which have the same name here.
    pub kept_labels: &'static [&'static str],
    /// The labels that only redis_exporter has.
    pub missing_labels: &'static [&'static str],
}

impl Metric {
    const fn keeping(self, kept_labels: &'static [&'static str]) -> Self {
        Self { kept_labels, ..self }
    }

    const fn lacking(self, missing_labels: &'static [&'static str]) -> Self {
        Self { missing_labels, ..self }
    }
}

/// How a label of redis_exporter is made, as `label_replace` takes it: name, value, label here, pattern for its value.
type Label = [&'static str; 4];

const COMMAND_NAME: Label = ["cmd", "$1", "command", "(.+)"];
const COMMAND: &[Label] = &[COMMAND_NAME];
const PERCENTILE: &[Label] = &[COMMAND_NAME, ["quantile", "$1", "percentile", "(.+)"]];
const ERROR: &[Label] = &[["err", "$1", "error", "(.+)"]];
const EVENT: &[Label] = &[["event_name", "$1", "event", "(.+)"]];
const DATABASE: &[Label] = &[["db", "db$1", "db", "(.+)"]];
const DATABASE_0: Label = ["db", "db0", "key", "(?s).+"];
const STREAM_NAME: Label = ["stream", "$1", "key", "(?s)(.+)"];
const KEY: &[Label] = &[DATABASE_0];
const STREAM: &[Label] = &[DATABASE_0, STREAM_NAME];
const INSTANCE: &[Label] = &[
    ["role", "master", "role", "primary"],
    ["role", "slave", "role", "replica"],
    ["redis_version", "$1", "version", "(.+)"],
    ["redis_mode", "cluster", "redis_node", ".+"],
    ["tcp_port", "$1", "redis_node", ".+:([0-9]+)"],
];

const OF_PRIMARY: &[&str] = &["master_host", "master_port"];
const OF_PROCESS: &[&str] = &[
    "availability_zone",
    "master_replid",
    "maxmemory_policy",
    "os",
    "process_id",
    "redis_build_id",
    "run_id",
    "valkey_release_stage",
    "valkey_version",
];

/// Prometheus 3 stores the quantile 99 of redis_exporter as `99.0`, and Prometheus 2 as `99`. A rule cannot tell the two apart, so the query
/// has both forms.
const LATENCY_PERCENTILES: &str = "(rediscluster_node_command_latency_seconds \
    or label_replace(rediscluster_node_command_latency_seconds, \"percentile\", \"$1.0\", \"percentile\", \"([0-9]+)\")) * 1e6";

const fn metric(name: &'static str, query: &'static str) -> Metric {
    divided(name, query, &[])
}

const fn divided(name: &'static str, query: &'static str, labels: &'static [Label]) -> Metric {
    Metric { name, query, labels, kept_labels: &[], missing_labels: &[] }
}

/// The metrics of redis_exporter whose values this exporter has, too.
pub const METRICS: [Metric; 134] = [
    metric("redis_up", "rediscluster_node_up"),
    metric("redis_uptime_in_seconds", "rediscluster_node_uptime_seconds"),
    metric("redis_cluster_state", "rediscluster_node_cluster_state_ok"),
    metric("redis_cluster_known_nodes", "rediscluster_node_known_nodes"),
    metric("redis_cluster_size", "rediscluster_shards"),
    metric("redis_cluster_current_epoch", "rediscluster_current_epoch"),
    metric("redis_cluster_my_epoch", "rediscluster_node_config_epoch"),
    metric("redis_cluster_slots_assigned", "16384 - rediscluster_slots_uncovered{reason=\"unassigned\"}"),
    metric("redis_cluster_slots_ok", "rediscluster_slots_covered"),
    metric("redis_cluster_slots_fail", "rediscluster_slots_uncovered{reason=\"owner_failed\"}"),
    metric(
        "redis_cluster_messages_sent_total",
        "sum without (type) (rediscluster_node_bus_messages_sent_total)",
    ),
    metric(
        "redis_cluster_messages_received_total",
        "sum without (type) (rediscluster_node_bus_messages_received_total)",
    ),
    metric("redis_connected_slaves", "rediscluster_node_connected_replicas"),
    metric("redis_master_link_up", "rediscluster_node_replication_link_up").lacking(OF_PRIMARY),
    metric("redis_master_last_io_seconds_ago", "rediscluster_node_replication_last_io_seconds")
        .lacking(OF_PRIMARY),
    metric("redis_master_sync_in_progress", "rediscluster_node_replication_sync_in_progress")
        .lacking(OF_PRIMARY),
    metric("redis_connected_clients", "rediscluster_node_clients_connected"),
    metric("redis_blocked_clients", "rediscluster_node_clients_blocked"),
    metric("redis_rejected_connections_total", "rediscluster_node_connections_rejected_total"),
    metric("redis_memory_used_bytes", "rediscluster_node_memory_used_bytes"),
    metric("redis_memory_used_rss_bytes", "rediscluster_node_memory_rss_bytes"),
    metric("redis_memory_max_bytes", "rediscluster_node_memory_max_bytes"),
    metric("redis_memory_fragmentation_ratio", "rediscluster_node_memory_fragmentation_ratio"),
    metric("redis_total_system_memory_bytes", "rediscluster_node_memory_system_bytes"),
    metric("redis_commands_processed_total", "rediscluster_node_commands_processed_total"),
    divided("redis_commands_total", "rediscluster_node_command_calls_total", COMMAND),
    divided(
        "redis_commands_duration_seconds_total",
        "rediscluster_node_command_duration_seconds_total",
        COMMAND,
    ),
    metric("redis_keyspace_hits_total", "rediscluster_node_keyspace_hits_total"),
    metric("redis_keyspace_misses_total", "rediscluster_node_keyspace_misses_total"),
    divided("redis_db_keys", "rediscluster_node_keys", DATABASE),
    divided("redis_db_keys_expiring", "rediscluster_node_keys_expiring", DATABASE),
    metric("redis_expired_keys_total", "rediscluster_node_keys_expired_total"),
    metric("redis_evicted_keys_total", "rediscluster_node_keys_evicted_total"),
    metric("redis_net_input_bytes_total", "rediscluster_node_net_received_bytes_total"),
    metric("redis_net_output_bytes_total", "rediscluster_node_net_sent_bytes_total"),
    metric("redis_rdb_changes_since_last_save", "rediscluster_node_rdb_changes_since_last_save"),
    metric("redis_rdb_last_save_timestamp_seconds", "rediscluster_node_last_save_timestamp_seconds"),
    metric("redis_rdb_last_bgsave_status", "rediscluster_node_rdb_last_save_ok"),
    metric("redis_config_maxclients", "rediscluster_node_clients_max"),
    metric("redis_config_maxmemory", "rediscluster_node_memory_max_bytes"),
    metric("redis_cpu_sys_seconds_total", "rediscluster_node_cpu_system_seconds_total"),
    metric("redis_cpu_user_seconds_total", "rediscluster_node_cpu_user_seconds_total"),
    metric(
        "redis_cpu_sys_main_thread_seconds_total",
        "rediscluster_node_cpu_system_main_thread_seconds_total",
    ),
    metric(
        "redis_cpu_user_main_thread_seconds_total",
        "rediscluster_node_cpu_user_main_thread_seconds_total",
    ),
    metric("redis_mem_fragmentation_ratio", "rediscluster_node_memory_fragmentation_ratio"),
    metric("redis_mem_fragmentation_bytes", "rediscluster_node_memory_fragmentation_bytes"),
    metric("redis_memory_used_lua_bytes", "rediscluster_node_memory_lua_bytes"),
    metric("redis_memory_used_peak_bytes", "rediscluster_node_memory_peak_bytes"),
    metric("redis_master_repl_offset", "rediscluster_node_replication_offset_bytes"),
    metric("redis_replica_resyncs_full", "rediscluster_node_resyncs_full_total"),
    metric("redis_replication_backlog_bytes", "rediscluster_node_replication_backlog_bytes"),
    metric("redis_cluster_connections", "rediscluster_node_cluster_connections"),
    metric("redis_loading_dump_file", "rediscluster_node_loading"),
    metric("redis_rdb_bgsave_in_progress", "rediscluster_node_rdb_save_in_progress"),
    metric("redis_aof_enabled", "rediscluster_node_aof_enabled"),
    metric("redis_aof_rewrite_in_progress", "rediscluster_node_aof_rewrite_in_progress"),
    metric("redis_aof_last_bgrewrite_status", "rediscluster_node_aof_last_rewrite_ok"),
    metric("redis_aof_last_write_status", "rediscluster_node_aof_last_write_ok"),
    metric("redis_latest_fork_seconds", "rediscluster_node_last_fork_seconds"),
    metric("redis_pubsub_channels", "rediscluster_node_pubsub_channels"),
    metric("redis_slowlog_length", "rediscluster_node_slowlog_length"),
    metric("redis_connections_received_total", "rediscluster_node_connections_received_total"),
    metric(
        "redis_slave_repl_offset",
        "rediscluster_node_replication_offset_bytes and rediscluster_node_replication_link_up",
    )
    .lacking(OF_PRIMARY),
    divided("redis_commands_failed_calls_total", "rediscluster_node_command_failed_total", COMMAND),
    divided("redis_commands_rejected_calls_total", "rediscluster_node_command_rejected_total", COMMAND),
    divided("redis_instance_info", "rediscluster_node_info", INSTANCE).lacking(OF_PROCESS),
    divided("redis_key_size", "rediscluster_key_length", KEY).keeping(&["key"]),
    divided("redis_stream_length", "rediscluster_key_length and rediscluster_stream_groups", STREAM),
    divided("redis_stream_groups", "rediscluster_stream_groups", STREAM),
    divided("redis_stream_group_lag", "rediscluster_stream_group_lag_entries", STREAM).keeping(&["group"]),
    divided("redis_stream_group_messages_pending", "rediscluster_stream_group_pending_entries", STREAM)
        .keeping(&["group"]),
    divided("redis_stream_group_consumers", "rediscluster_stream_group_consumers", STREAM)
        .keeping(&["group"]),
    metric("redis_allocator_active_bytes", "rediscluster_node_memory_allocator_active_bytes"),
    metric("redis_allocator_allocated_bytes", "rediscluster_node_memory_allocator_allocated_bytes"),
    metric("redis_allocator_resident_bytes", "rediscluster_node_memory_allocator_resident_bytes"),
    metric("redis_allocator_frag_ratio", "rediscluster_node_memory_allocator_fragmentation_ratio"),
    metric("redis_allocator_frag_bytes", "rediscluster_node_memory_allocator_fragmentation_bytes"),
    metric("redis_allocator_rss_ratio", "rediscluster_node_memory_allocator_rss_ratio"),
    metric("redis_allocator_rss_bytes", "rediscluster_node_memory_allocator_rss_bytes"),
    metric("redis_memory_used_dataset_bytes", "rediscluster_node_memory_dataset_bytes"),
    metric("redis_memory_used_overhead_bytes", "rediscluster_node_memory_overhead_bytes"),
    metric("redis_memory_used_startup_bytes", "rediscluster_node_memory_startup_bytes"),
    metric("redis_memory_used_scripts_bytes", "rediscluster_node_memory_scripts_bytes"),
    metric("redis_memory_used_functions_bytes", "rediscluster_node_memory_functions_bytes"),
    metric("redis_memory_used_vm_total", "rediscluster_node_memory_script_engines_bytes"),
    metric("redis_mem_clients_normal", "rediscluster_node_memory_clients_bytes"),
    metric("redis_mem_clients_slaves", "rediscluster_node_memory_replica_clients_bytes"),
    metric("redis_mem_cluster_links_bytes", "rediscluster_node_memory_cluster_links_bytes"),
    metric("redis_mem_aof_buffer_bytes", "rediscluster_node_memory_aof_buffer_bytes"),
    metric("redis_mem_replication_backlog_bytes", "rediscluster_node_memory_replication_backlog_bytes"),
    metric("redis_mem_total_replication_buffers_bytes", "rediscluster_node_memory_replication_buffers_bytes"),
    metric(
        "redis_mem_not_counted_for_eviction_bytes",
        "rediscluster_node_memory_not_counted_for_evict_bytes",
    ),
    metric("redis_active_defrag_running", "rediscluster_node_active_defrag_running"),
    metric("redis_lazyfree_pending_objects", "rediscluster_node_lazyfree_pending_objects"),
    metric("redis_rdb_saves_total", "rediscluster_node_rdb_saves_total"),
    metric("redis_rdb_last_bgsave_duration_sec", "rediscluster_node_rdb_last_save_duration_seconds"),
    metric("redis_rdb_last_cow_size_bytes", "rediscluster_node_rdb_last_copy_on_write_bytes"),
    metric("redis_aof_current_size_bytes", "rediscluster_node_aof_current_size_bytes"),
    metric("redis_aof_base_size_bytes", "rediscluster_node_aof_base_size_bytes"),
    metric("redis_max_clients", "rediscluster_node_clients_max"),
    metric("redis_pubsub_clients", "rediscluster_node_clients_pubsub"),
    metric("redis_pubsubshard_channels", "rediscluster_node_pubsub_shard_channels"),
    metric("redis_evicted_clients_total", "rediscluster_node_clients_evicted_total"),
    metric(
        "redis_client_output_buffer_limit_disconnections_total",
        "rediscluster_node_client_output_buffer_disconnections_total",
    ),
    metric(
        "redis_client_query_buffer_limit_disconnections_total",
        "rediscluster_node_client_query_buffer_disconnections_total",
    ),
    metric("redis_acl_access_denied_auth_total", "rediscluster_node_acl_denied_auth_total"),
    metric("redis_acl_access_denied_cmd_total", "rediscluster_node_acl_denied_commands_total"),
    metric("redis_total_error_replies", "rediscluster_node_error_replies_total"),
    metric(
        "redis_eviction_exceeded_time_ms_total",
        "rediscluster_node_eviction_exceeded_seconds_total * 1e3",
    ),
    metric("redis_expire_cycle_cpu_time_ms_total", "rediscluster_node_expire_cycle_cpu_seconds_total * 1e3"),
    metric(
        "redis_eventloop_duration_sum_usec_total",
        "rediscluster_node_eventloop_duration_seconds_total * 1e6",
    ),
    metric("redis_net_repl_input_bytes_total", "rediscluster_node_replication_received_bytes_total"),
    metric("redis_net_repl_output_bytes_total", "rediscluster_node_replication_sent_bytes_total"),
    metric("redis_repl_backlog_is_active", "rediscluster_node_replication_backlog_active"),
    metric("redis_repl_backlog_history_bytes", "rediscluster_node_replication_backlog_history_bytes"),
    metric("redis_slave_priority", "rediscluster_node_replica_priority"),
    metric("redis_replica_partial_resync_accepted", "rediscluster_node_resyncs_partial_total{result=\"ok\"}"),
    metric("redis_replica_partial_resync_denied", "rediscluster_node_resyncs_partial_total{result=\"err\"}"),
    metric("redis_last_slow_execution_duration_seconds", "rediscluster_node_slowlog_last_duration_seconds"),
    metric("redis_config_repl_backlog_size", "rediscluster_node_replication_backlog_bytes"),
    metric("redis_cluster_slot_migration_active_tasks", "rediscluster_node_migrations_active"),
    metric(
        "redis_cluster_stats_messages_meet_sent",
        "rediscluster_node_bus_messages_sent_total{type=\"meet\"}",
    ),
    metric(
        "redis_cluster_stats_messages_meet_received",
        "rediscluster_node_bus_messages_received_total{type=\"meet\"}",
    ),
    metric(
        "redis_cluster_stats_messages_ping_sent",
        "rediscluster_node_bus_messages_sent_total{type=\"ping\"}",
    ),
    metric(
        "redis_cluster_stats_messages_ping_received",
        "rediscluster_node_bus_messages_received_total{type=\"ping\"}",
    ),
    metric(
        "redis_cluster_stats_messages_pong_sent",
        "rediscluster_node_bus_messages_sent_total{type=\"pong\"}",
    ),
    metric(
        "redis_cluster_stats_messages_pong_received",
        "rediscluster_node_bus_messages_received_total{type=\"pong\"}",
    ),
    metric(
        "redis_cluster_stats_messages_publish_sent",
        "rediscluster_node_bus_messages_sent_total{type=\"publish\"}",
    ),
    metric(
        "redis_cluster_stats_messages_publish_received",
        "rediscluster_node_bus_messages_received_total{type=\"publish\"}",
    ),
    metric("redis_cluster_enabled", "rediscluster_node_known_nodes > bool 0"),
    // redis_exporter has only the error codes that have occurred.
    divided("redis_errors_total", "rediscluster_node_errors_total > 0", ERROR),
    divided("redis_latency_percentiles_usec", LATENCY_PERCENTILES, PERCENTILE),
    divided("redis_latency_spike_duration_seconds", "rediscluster_node_latency_event_latest_seconds", EVENT),
    // A node that hangs does not report its slots, so they are what remains after those of all other nodes.
    metric(
        "redis_cluster_slots_pfail",
        "clamp_min(16384 - sum without (reason) (rediscluster_slots_uncovered{reason=~\"unassigned|owner_failed\"}) \
         - sum without (redis_node) (last_over_time(rediscluster_node_slots_owned[1h]) * (rediscluster_node_suspected_by == bool 0)), 0) \
         * (max without (redis_node) (rediscluster_node_suspected_by) > bool 0)",
    ),
];

/// Metrics without a recording rule, because their labels or meaning differ: name, PromQL here, difference.
pub const OTHER_METRICS: [(&str, &str, &str); 3] = [
    (
        "redis_commands_latencies_usec",
        "rediscluster_command_duration_seconds",
        "The old histogram is for each node, in microseconds, and lacks its empty buckets. The new one is for the whole \
         cluster, in seconds.",
    ),
    (
        "redis_connected_slave_offset_bytes",
        "rediscluster_node_replication_lag_bytes",
        "The old metric is the offset of the replica. The new metric is the number of bytes by which the \
         replica is behind its primary. It also exists while the replica is disconnected.",
    ),
    (
        "redis_connected_slave_lag_seconds",
        "rediscluster_node_replication_lag_seconds",
        "The old metric is the time since the replica last confirmed its offset. The new metric is the age \
         of the replica's data. It also exists while the replica is disconnected.",
    ),
];

/// Alerts for redis_exporter in common use: name, condition, checks whose alerts replace it, difference.
pub(super) const ALERTS: [(&str, &str, &[&str], &str); 13] = [
    (
        "RedisDown",
        "redis_up == 0",
        &["node_unreachable", "node_failed", "cluster_unreachable"],
        "The new alerts also fire if a node hangs: it accepts connections, but does not reply.",
    ),
    (
        "RedisClusterStateNotOk",
        "redis_cluster_state == 0",
        &["slots_uncovered", "quorum_lost", "commands_refused"],
        "The old alert fires once for each node. The new alerts name the cause, and are not repeated for \
         each node.",
    ),
    (
        "RedisClusterSlotFail",
        "redis_cluster_slots_fail > 0",
        &["slots_uncovered", "failover_stalled"],
        "The new alerts name the primary that owns the failed slots.",
    ),
    (
        "RedisClusterSlotPfail",
        "redis_cluster_slots_pfail > 0",
        &["node_suspected", "partitioned"],
        "The new alerts name the nodes that cannot reach each other.",
    ),
    (
        "RedisOutOfMemory",
        "redis_memory_used_bytes / redis_total_system_memory_bytes > 0.9",
        &["memory_exhaustion"],
        "The new alert compares the memory of a primary with its `maxmemory`. It also compares the memory of \
         all nodes on a host with the memory of that host.",
    ),
    (
        "RedisOutOfConfiguredMaxmemory",
        "redis_memory_used_bytes / redis_memory_max_bytes > 0.9",
        &["memory_exhaustion", "eviction_pressure"],
        "The new alerts do not fire only because a cache is full. They fire if a node cannot evict enough \
         keys, or if evictions lower its hit rate.",
    ),
    (
        "RedisTooManyConnections",
        "redis_connected_clients > 100",
        &["clients_near_limit"],
        "The threshold of the new alert is a share of `maxclients`, by default 80 %. It is not a fixed \
         number of connections.",
    ),
    (
        "RedisRejectedConnections",
        "increase(redis_rejected_connections_total[1m]) > 0",
        &["clients_near_limit"],
        "The new alert fires when a node rejects connections, and also earlier, when the node is close to \
         `maxclients`.",
    ),
    (
        "RedisMissingMaster",
        "count(redis_instance_info{role=\"master\"}) < 1",
        &["slots_uncovered"],
        "The new alert fires if any shard has no working primary, even if the other shards have their \
         primaries.",
    ),
    (
        "RedisTooManyMasters",
        "count(redis_instance_info{role=\"master\"}) > 1",
        &["split_brain"],
        "A cluster normally has several primaries. So the new alert fires only if two primaries claim the \
         same slots.",
    ),
    (
        "RedisReplicationBroken",
        "delta(redis_connected_slaves[1m]) < 0",
        &["replica_link_down", "replicas_missing"],
        "The new alerts fire only if the problem lasts for some minutes. So a quick restart of a replica \
         fires no alert.",
    ),
    (
        "RedisClusterFlapping",
        "changes(redis_connected_slaves[1m]) > 1",
        &["resync_loop"],
        "The new alert does not count how often replicas connect. It counts full syncs, in which a replica \
         copies the whole dataset.",
    ),
    (
        "RedisMissingBackup",
        "time() - redis_rdb_last_save_timestamp_seconds > 86400",
        &["persistence_failing"],
        "The new alert fires if an RDB save or a write to the append-only file fails. It does not check the \
         age of the last save.",
    ),
];
