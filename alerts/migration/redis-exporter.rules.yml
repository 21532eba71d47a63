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
      - record: redis_allocator_active_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_allocator_active_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_allocator_allocated_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_allocator_allocated_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_allocator_resident_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_allocator_resident_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_allocator_frag_ratio
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_allocator_fragmentation_ratio), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_allocator_frag_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_allocator_fragmentation_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_allocator_rss_ratio
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_allocator_rss_ratio), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_allocator_rss_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_allocator_rss_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_memory_used_dataset_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_dataset_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_memory_used_overhead_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_overhead_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_memory_used_startup_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_startup_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_memory_used_scripts_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_scripts_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_memory_used_functions_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_functions_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_memory_used_vm_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_script_engines_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_mem_clients_normal
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_clients_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_mem_clients_slaves
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_replica_clients_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_mem_cluster_links_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_cluster_links_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_mem_aof_buffer_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_aof_buffer_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_mem_replication_backlog_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_replication_backlog_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_mem_total_replication_buffers_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_replication_buffers_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_mem_not_counted_for_eviction_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_memory_not_counted_for_evict_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_active_defrag_running
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_active_defrag_running), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_lazyfree_pending_objects
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_lazyfree_pending_objects), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_rdb_saves_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_rdb_saves_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_rdb_last_bgsave_duration_sec
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_rdb_last_save_duration_seconds), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_rdb_last_cow_size_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_rdb_last_copy_on_write_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_aof_current_size_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_aof_current_size_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_aof_base_size_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_aof_base_size_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_max_clients
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_clients_max), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_pubsub_clients
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_clients_pubsub), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_pubsubshard_channels
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_pubsub_shard_channels), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_evicted_clients_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_clients_evicted_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_client_output_buffer_limit_disconnections_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_client_output_buffer_disconnections_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_client_query_buffer_limit_disconnections_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_client_query_buffer_disconnections_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_acl_access_denied_auth_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_acl_denied_auth_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_acl_access_denied_cmd_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_acl_denied_commands_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_total_error_replies
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_error_replies_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_eviction_exceeded_time_ms_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_eviction_exceeded_seconds_total * 1e3), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_expire_cycle_cpu_time_ms_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_expire_cycle_cpu_seconds_total * 1e3), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_eventloop_duration_sum_usec_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_eventloop_duration_seconds_total * 1e6), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_net_repl_input_bytes_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_replication_received_bytes_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_net_repl_output_bytes_total
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_replication_sent_bytes_total), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_repl_backlog_is_active
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_replication_backlog_active), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_repl_backlog_history_bytes
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_replication_backlog_history_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_slave_priority
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_replica_priority), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_replica_partial_resync_accepted
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_resyncs_partial_total{result="ok"}), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_replica_partial_resync_denied
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_resyncs_partial_total{result="err"}), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_last_slow_execution_duration_seconds
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_slowlog_last_duration_seconds), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_config_repl_backlog_size
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_replication_backlog_bytes), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_slot_migration_active_tasks
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_migrations_active), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_stats_messages_meet_sent
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_bus_messages_sent_total{type="meet"}), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_stats_messages_meet_received
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_bus_messages_received_total{type="meet"}), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_stats_messages_ping_sent
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_bus_messages_sent_total{type="ping"}), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_stats_messages_ping_received
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_bus_messages_received_total{type="ping"}), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_stats_messages_pong_sent
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_bus_messages_sent_total{type="pong"}), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_stats_messages_pong_received
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_bus_messages_received_total{type="pong"}), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_stats_messages_publish_sent
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_bus_messages_sent_total{type="publish"}), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_stats_messages_publish_received
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_bus_messages_received_total{type="publish"}), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_cluster_enabled
        expr: max by (redis_cluster, instance) (label_replace(max without (instance) (rediscluster_node_known_nodes > bool 0), "instance", "$1", "redis_node", "(.+)"))
      - record: redis_errors_total
        expr: max by (redis_cluster, instance, err) (label_replace(label_replace(max without (instance) (rediscluster_node_errors_total > 0), "instance", "$1", "redis_node", "(.+)"), "err", "$1", "error", "(.+)"))
      - record: redis_latency_spike_duration_seconds
        expr: max by (redis_cluster, instance, event_name) (label_replace(label_replace(max without (instance) (rediscluster_node_latency_event_latest_seconds), "instance", "$1", "redis_node", "(.+)"), "event_name", "$1", "event", "(.+)"))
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
      - record: redis_latency_percentiles_usec
        expr: max by (redis_cluster, instance, cmd, quantile) (label_replace(label_replace(label_replace(max without (instance) ((rediscluster_node_command_latency_seconds or label_replace(rediscluster_node_command_latency_seconds, "percentile", "$1.0", "percentile", "([0-9]+)")) * 1e6), "instance", "$1", "redis_node", "(.+)"), "cmd", "$1", "command", "(.+)"), "quantile", "$1", "percentile", "(.+)"))
