poll:
  interval: 6s
  timeout: 3s
  slow_interval: 31s
  sweep_interval: 6m
  concurrency: 65
defaults:
  owner: payments
  environment: production
  username: monitor
  password: "secret"
  operator:
    username: admin
    redis_cli: kubectl exec -it -n shop redis-0 --
    exporter: kubectl exec -it -n monitoring deploy/redis-cluster-exporter --
  tls:
    ca_file: ca.pem
    cert_file: client.pem
    key_file: client.key
    server_name: redis.example.com
    insecure_skip_verify: false
  address_map:
    "172.18.0.2:6379": "127.0.0.1:7001"
  prefer_hostnames: true
  service: memorystore
  service_facts:
    can_grant_rights: true
    addresses_are_hosts: true
    has_gossip: true
    shows_replicas: true
    maxmemory_ratio: 0.75
    node_timeout_seconds: 15s
  expect:
    primaries: 3
    replicas_per_primary: 1
    nodes: 6
    requests_per_second: 100
    requests_per_second_per_shard: 10
  command_stats: true
  latency_stats: true
  hot_keys: true
  watched_keys: []
  watched_schedules: []
  connection_probes: false
  stall_pings: false
  name_lookups: false
  checks:
    config_risky:
      enabled: true
      severity: P2
      hold: 30m
  limits:
    memory_used_ratio: 0.9
    host_memory_bytes: 64GiB
    split_brain_polls: 3
    failover_timeout_factor: 3
    failover_grace_seconds: 6s
    replication_lag_bytes: 11MB
    replication_lag_seconds: 31s
    replication_lag_critical_bytes: 51MB
    replication_lag_backlog_ratio: 0.6
    replication_lag_output_buffer_ratio: 0.6
    full_resyncs: 4
    full_resyncs_window_seconds: 16m
    node_response_seconds: 2s
    node_response_critical_seconds: 6s
    slow_reply_seconds: 51ms
    slow_replies_ratio: 0.2
    stalled_ratio: 0.02
    busy_ratio: 0.8
    stall_recent_seconds: 16m
    fragmentation_ratio: 1.6
    fragmentation_elevated_ratio: 1.4
    fragmentation_bytes: 101MB
    fragmentation_used_ratio: 0.2
    swapping_ratio: 0.8
    swapping_used_bytes: 2GB
    migration_stalled_seconds: 16m
    migration_idle_seconds: 6m
    migration_silent_seconds: 2m
    migration_failed_seconds: 2h
    migration_slow_seconds: 6m
    migration_target_memory_ratio: 0.9
    migration_incoming_ratio: 0.26
    orphaned_keys_confirmations: 3
    redirects_per_second: 101
    failed_requests_ratio: 0.06
    failed_command_ratio: 0.6
    failed_requests_critical_ratio: 0.46
    fallen_requests_ratio: 0.8
    errors_per_second: 0.6
    ignored_error_codes: []
    ignored_error_commands: []
    clients_ratio: 0.9
    monitoring_connections_per_second: 2
    bus_link_buffer_ratio: 0.9
    gossip_factor: 4
    gossip_messages_per_second: 501
    gossip_messages_critical_per_second: 1001
    publish_bytes_per_second: 11MB
    slots_imbalance_ratio: 0.3
    load_imbalance_ratio: 0.3
    backlog_write_seconds: 2m
    ignored_risky_settings: []
    voting_primaries: 4
    lua_memory_bytes: 6MB
    big_key_bytes: 11MB
    failover_recent_seconds: 16m
    failover_traffic_ratio: 0.8
    failover_traffic_seconds: 31s
    flush_recent_seconds: 16m
    save_duration_seconds: 21m
    clock_skew_seconds: 2s
    certificate_remaining_seconds: 15d
clusters:
  - name: default
    seeds: ["127.0.0.1:6378"]
  - name: username_file
    seeds: [10.0.0.1]
    username_file: username
    password_file: /run/secrets/redis
  - name: password_command
    seeds: [10.0.0.1]
    password_command: [/usr/local/bin/print-token, --user, monitor]
shard:
  index: 0
  count: 1
storage:
  path: /var/lib/redis-cluster-exporter
web:
  listen_address: ":19122"
  config_file: web.yml
  enable_lifecycle: true
  max_connections: 513
  header_timeout: 6s
log:
  level: debug
  format: json
