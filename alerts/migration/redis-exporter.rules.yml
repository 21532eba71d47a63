# Records metrics of redis-cluster-exporter under the names of redis_exporter, so that existing dashboards and alerts go on
# working. `make docs` generates this file. Load it when Prometheus no longer scrapes redis_exporter for these clusters;
# otherwise sums would count each node twice.
#
# The label `instance` is the address of the node. Values of the whole cluster have none.
# `redis-cluster-exporter export DIR --job NAME` writes this file with the labels that your queries select by.
groups:
  - name: redis-exporter-names
    interval: 15s
    rules:
      - record: redis_up
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_up), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_uptime_in_seconds
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_uptime_seconds), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_state
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_cluster_state_ok), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_known_nodes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_known_nodes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_size
        expr: max by (redis_cluster) (rediscluster_shards)
      - record: redis_cluster_current_epoch
        expr: max by (redis_cluster) (rediscluster_current_epoch)
      - record: redis_cluster_my_epoch
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_config_epoch), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_slots_assigned
        expr: max by (redis_cluster) (16384 - rediscluster_slots_uncovered{reason="unassigned"})
      - record: redis_cluster_slots_ok
        expr: max by (redis_cluster) (rediscluster_slots_covered)
      - record: redis_cluster_slots_fail
        expr: max by (redis_cluster) (rediscluster_slots_uncovered{reason="owner_failed"})
      - record: redis_cluster_messages_sent_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (sum without (type) (rediscluster_node_bus_messages_sent_total)), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_messages_received_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (sum without (type) (rediscluster_node_bus_messages_received_total)), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_connected_slaves
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_connected_replicas), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_master_link_up
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_replication_link_up), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_master_last_io_seconds_ago
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_replication_last_io_seconds), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_master_sync_in_progress
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_replication_sync_in_progress), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_connected_clients
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_clients_connected), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_blocked_clients
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_clients_blocked), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_rejected_connections_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_connections_rejected_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_memory_used_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_used_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_memory_used_rss_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_rss_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_memory_max_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_max_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_memory_fragmentation_ratio
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_fragmentation_ratio), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_total_system_memory_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_system_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_commands_processed_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_commands_processed_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_keyspace_hits_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_keyspace_hits_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_keyspace_misses_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_keyspace_misses_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_db_keys
        expr: max by (redis_cluster, instance, db) (label_replace(label_replace(max without (instance) (rediscluster_node_keys), "instance", "$1", "redis_node", "(.+)"), "db", "db$1", "db", "(.+)"))
      - record: redis_db_keys_expiring
        expr: max by (redis_cluster, instance, db) (label_replace(label_replace(max without (instance) (rediscluster_node_keys_expiring), "instance", "$1", "redis_node", "(.+)"), "db", "db$1", "db", "(.+)"))
      - record: redis_expired_keys_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_keys_expired_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_evicted_keys_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_keys_evicted_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_net_input_bytes_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_net_received_bytes_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_net_output_bytes_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_net_sent_bytes_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_rdb_changes_since_last_save
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_rdb_changes_since_last_save), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_rdb_last_save_timestamp_seconds
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_last_save_timestamp_seconds), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_rdb_last_bgsave_status
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_rdb_last_save_ok), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_config_maxclients
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_clients_max), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_config_maxmemory
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_max_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cpu_sys_seconds_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_cpu_system_seconds_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cpu_user_seconds_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_cpu_user_seconds_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cpu_sys_main_thread_seconds_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_cpu_system_main_thread_seconds_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cpu_user_main_thread_seconds_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_cpu_user_main_thread_seconds_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_mem_fragmentation_ratio
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_fragmentation_ratio), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_mem_fragmentation_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_fragmentation_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_memory_used_lua_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_lua_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_memory_used_peak_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_peak_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_master_repl_offset
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_replication_offset_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_replica_resyncs_full
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_resyncs_full_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_replication_backlog_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_replication_backlog_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_connections
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_cluster_connections), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_loading_dump_file
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_loading), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_rdb_bgsave_in_progress
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_rdb_save_in_progress), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_aof_enabled
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_aof_enabled), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_aof_rewrite_in_progress
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_aof_rewrite_in_progress), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_aof_last_bgrewrite_status
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_aof_last_rewrite_ok), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_aof_last_write_status
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_aof_last_write_ok), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_latest_fork_seconds
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_last_fork_seconds), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_pubsub_channels
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_pubsub_channels), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_slowlog_length
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_slowlog_length), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_connections_received_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_connections_received_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_slave_repl_offset
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_replication_offset_bytes and rediscluster_node_replication_link_up), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_instance_info
        expr: max by (redis_cluster, instance, role, redis_version, redis_mode, tcp_port) (label_replace(label_replace(label_replace(label_replace(label_replace(label_replace(max without (instance) (rediscluster_node_info), "instance", "$1", "redis_node", "(.+)"), "role", "master", "role", "primary"), "role", "slave", "role", "replica"), "redis_version", "$1", "version", "(.+)"), "redis_mode", "cluster", "redis_node", ".+"), "tcp_port", "$1", "redis_node", ".+:([0-9]+)"))
      - record: redis_key_size
        expr: max by (redis_cluster, db, key) (label_replace(rediscluster_key_length, "db", "db0", "key", "(?s).+"))
      - record: redis_stream_length
        expr: max by (redis_cluster, db, stream) (label_replace(label_replace(rediscluster_key_length and rediscluster_stream_groups, "db", "db0", "key", "(?s).+"), "stream", "$1", "key", "(?s)(.+)"))
      - record: redis_stream_groups
        expr: max by (redis_cluster, db, stream) (label_replace(label_replace(rediscluster_stream_groups, "db", "db0", "key", "(?s).+"), "stream", "$1", "key", "(?s)(.+)"))
      - record: redis_stream_group_lag
        expr: max by (redis_cluster, db, stream, group) (label_replace(label_replace(rediscluster_stream_group_lag_entries, "db", "db0", "key", "(?s).+"), "stream", "$1", "key", "(?s)(.+)"))
      - record: redis_stream_group_messages_pending
        expr: max by (redis_cluster, db, stream, group) (label_replace(label_replace(rediscluster_stream_group_pending_entries, "db", "db0", "key", "(?s).+"), "stream", "$1", "key", "(?s)(.+)"))
      - record: redis_stream_group_consumers
        expr: max by (redis_cluster, db, stream, group) (label_replace(label_replace(rediscluster_stream_group_consumers, "db", "db0", "key", "(?s).+"), "stream", "$1", "key", "(?s)(.+)"))
      - record: redis_cluster_slots_pfail
        expr: max by (redis_cluster) (clamp_min(16384 - sum without (reason) (rediscluster_slots_uncovered{reason=~"unassigned|owner_failed"}) - sum without (redis_node) (last_over_time(rediscluster_node_slots_owned[1h]) * (rediscluster_node_suspected_by == bool 0)), 0) * (max without (redis_node) (rediscluster_node_suspected_by) > bool 0))
  # As often as the exporter reads them (poll.slow_interval): irate() of a value that is recorded twice is 0.
  - name: redis-exporter-names-of-commands
    interval: 30s
    rules:
      - record: redis_commands_total
        expr: max by (redis_cluster, instance, cmd) (label_replace(label_replace(max without (instance) (rediscluster_node_command_calls_total), "instance", "$1", "redis_node", "(.+)"), "cmd", "$1", "command", "(.+)"))
      - record: redis_commands_duration_seconds_total
        expr: max by (redis_cluster, instance, cmd) (label_replace(label_replace(max without (instance) (rediscluster_node_command_duration_seconds_total), "instance", "$1", "redis_node", "(.+)"), "cmd", "$1", "command", "(.+)"))
      - record: redis_commands_failed_calls_total
        expr: max by (redis_cluster, instance, cmd) (label_replace(label_replace(max without (instance) (rediscluster_node_command_failed_total), "instance", "$1", "redis_node", "(.+)"), "cmd", "$1", "command", "(.+)"))
      - record: redis_commands_rejected_calls_total
        expr: max by (redis_cluster, instance, cmd) (label_replace(label_replace(max without (instance) (rediscluster_node_command_rejected_total), "instance", "$1", "redis_node", "(.+)"), "cmd", "$1", "command", "(.+)"))
