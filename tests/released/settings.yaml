# Configurations in the forms that people write. `make release` copies those that the version accepts into its settings.json, with
# their effective settings. Names of variables lack the prefix REDIS_CLUSTER_EXPORTER_.

defaults:
  files:
    config.yaml: |
      clusters: [{ name: a, seeds: [h] }]

# TLS
ambiguous_tls_alone_null:
  files:
    config.yaml: |
      defaults:
        tls: null
      clusters: [{ name: a, seeds: [h] }]
ambiguous_tls_alone_tilde:
  files:
    config.yaml: |
      defaults:
        tls: ~
      clusters: [{ name: a, seeds: [h] }]
ambiguous_tls_alone_empty_section:
  files:
    config.yaml: |
      defaults:
        tls:
          # ca_file: ca.pem
      clusters: [{ name: a, seeds: [h] }]
ambiguous_tls_alone_below_cluster:
  files:
    config.yaml: |
      clusters: [{ name: a, seeds: [h], tls: null }]
ambiguous_tls_alone_variable_of_defaults:
  environment:
    DEFAULTS__TLS: ""
  seeds: ["h"]
ambiguous_tls_alone_variable_of_cluster:
  environment:
    CLUSTER__TLS: ""
  seeds: ["h"]
ambiguous_tls_with_password_null:
  files:
    config.yaml: |
      defaults: { tls: null, password: secret }
      clusters: [{ name: a, seeds: [h] }]
ambiguous_tls_with_password_variable:
  environment:
    DEFAULTS__TLS: ""
    DEFAULTS__PASSWORD: "secret"
  seeds: ["h"]
tls_as_empty_map:
  files:
    config.yaml: |
      defaults: { tls: {} }
      clusters: [{ name: a, seeds: [h] }]
tls_off:
  files:
    config.yaml: |
      defaults: { tls: false }
      clusters: [{ name: a, seeds: [h] }]
tls_on:
  files:
    config.yaml: |
      defaults: { tls: true }
      clusters: [{ name: a, seeds: [h] }]
tls_by_scheme:
  seeds: ["rediss://h"]
tls_by_variable_of_a_key:
  environment:
    DEFAULTS__TLS__SERVER_NAME: "redis.example"
  seeds: ["h"]
tls_taken_back_by_cluster:
  files:
    config.yaml: |
      defaults: { tls: { ca_file: ca.pem } }
      clusters: [{ name: a, seeds: [h], tls: null }, { name: b, seeds: [i] }]
tls_of_file_with_empty_variable:
  files:
    config.yaml: |
      defaults: { tls: { ca_file: ca.pem } }
      clusters: [{ name: a, seeds: [h] }]
  environment:
    DEFAULTS__TLS: ""
tls_merged_over_defaults:
  files:
    config.yaml: |
      defaults: { tls: { ca_file: ca.pem } }
      clusters: [{ name: a, seeds: [h], tls: { server_name: redis.example } }]

# Ratios
backlog_factor_in_defaults:
  files:
    config.yaml: |
      defaults:
        limits: { replication_lag_backlog_ratio: 2 }
      clusters: [{ name: a, seeds: [h] }]
backlog_factor_below_cluster:
  files:
    config.yaml: |
      clusters: [{ name: a, seeds: [h], limits: { replication_lag_backlog_ratio: 9.5 } }]
backlog_factor_as_text:
  files:
    config.yaml: |
      defaults: { limits: { replication_lag_backlog_ratio: "3" } }
      clusters: [{ name: a, seeds: [h] }]
backlog_factor_in_toml:
  files:
    config.toml: |
      [[clusters]]
      name = "a"
      seeds = ["h"]
      limits.replication_lag_backlog_ratio = 2
backlog_factor_in_variable:
  environment:
    DEFAULTS__LIMITS__REPLICATION_LAG_BACKLOG_RATIO: "2"
  seeds: ["h"]
backlog_below_two:
  files:
    config.yaml: |
      defaults: { limits: { replication_lag_backlog_ratio: 1.5 } }
      clusters: [{ name: a, seeds: [h] }]
backlog_percent:
  files:
    config.yaml: |
      defaults: { limits: { replication_lag_backlog_ratio: 2% } }
      clusters: [{ name: a, seeds: [h] }]
backlog_percent_in_toml:
  files:
    config.toml: |
      [[clusters]]
      name = "a"
      seeds = ["h"]
      limits.replication_lag_backlog_ratio = "200%"
backlog_percent_in_variable:
  environment:
    DEFAULTS__LIMITS__REPLICATION_LAG_BACKLOG_RATIO: "5%"
  seeds: ["h"]
percent_without_sign_of_backlog:
  files:
    config.yaml: |
      defaults: { limits: { replication_lag_backlog_ratio: 10 } }
      clusters: [{ name: a, seeds: [h] }]
percent_without_sign_of_shares:
  files:
    config.yaml: |
      defaults: { limits: { memory_used_ratio: 80, replication_lag_output_buffer_ratio: 2 } }
      clusters: [{ name: a, seeds: [h] }]
percent_with_sign:
  files:
    config.yaml: |
      defaults: { limits: { memory_used_ratio: 70%, fragmentation_ratio: 250% } }
      clusters: [{ name: a, seeds: [h] }]
factors:
  files:
    config.yaml: |
      defaults: { limits: { fragmentation_ratio: 3, load_imbalance_ratio: 2, slots_imbalance_ratio: 20, gossip_factor: 5 } }
      clusters: [{ name: a, seeds: [h] }]
shares_that_are_never_reached:
  files:
    config.yaml: |
      defaults: { limits: { clients_ratio: 1.5, memory_used_ratio: 1000 } }
      clusters: [{ name: a, seeds: [h] }]

# Anchors and keys without a value
anchor_on_empty_section:
  files:
    config.yaml: |
      defaults:
        limits: &usual
          # clients_ratio: 0.9
      clusters: [{ name: a, seeds: [h] }]
anchor_on_empty_section_with_alias:
  files:
    config.yaml: |
      defaults: &nothing
      clusters: [{ name: a, seeds: [h], expect: *nothing }]
anchor_on_empty_path_and_command:
  files:
    config.yaml: |
      defaults:
        password_file: &file
        password_command: &command
          # - /usr/bin/print-token
      clusters: [{ name: a, seeds: [h] }]
anchor_on_empty_section_of_web_file:
  files:
    config.yaml: |
      web: { config_file: web.yml }
      clusters: [{ name: a, seeds: [h] }]
    web.yml: |
      http_server_config:
        headers: &headers
      rate_limit: { interval: 1s, burst: 5 }
anchor_as_secret_password:
  files:
    config.yaml: |
      defaults:
        password: &word
      clusters: [{ name: a, seeds: [h] }]
anchor_as_secret_username:
  files:
    config.yaml: |
      defaults:
        username: &word
      clusters: [{ name: a, seeds: [h] }]
anchor_on_password:
  files:
    config.yaml: |
      clusters: [{ name: a, seeds: [h], password: &same secret }, { name: b, seeds: [i], password: *same }]
merge_key:
  files:
    config.yaml: |
      clusters:
        - &first { name: a, seeds: [h], expect: { nodes: 6 } }
        - { <<: *first, name: b }
empty_sections:
  files:
    config.yaml: |
      poll:
      web:
      log:
      shard:
      defaults:
        limits:
        checks:
        password: # none
      clusters: [{ name: a, seeds: [h] }]
empty_value_takes_back_a_default:
  files:
    config.yaml: |
      defaults: { password: secret, hot_keys: true, limits: { clients_ratio: 0.5 } }
      clusters: [{ name: a, seeds: [h], password: null, hot_keys: null, limits: null }]

# Units and types
sizes:
  files:
    config.yaml: |
      defaults: { limits: { big_key_bytes: 5MB, lua_memory_bytes: 2MiB, host_memory_bytes: 1.5GB, replication_lag_bytes: 1000 } }
      clusters: [{ name: a, seeds: [h] }]
seconds:
  files:
    config.yaml: |
      defaults: { limits: { clock_skew_seconds: 500ms, migration_slow_seconds: 1h30m, node_response_seconds: 2.5 } }
      clusters: [{ name: a, seeds: [h] }]
short_interval:
  files:
    config.yaml: |
      poll: { interval: 1s }
      clusters: [{ name: a, seeds: [h] }]
long_interval:
  files:
    config.yaml: |
      poll: { interval: 10m }
      clusters: [{ name: a, seeds: [h] }]
numbers_as_text:
  files:
    config.yaml: |
      clusters: [{ name: "1", seeds: [h], password: "0123", hot_keys: "true", expect: { nodes: "6" } }]
checks:
  files:
    config.yaml: |
      defaults: { checks: { big_keys: { enabled: false }, node_slow: { severity: P1 } } }
      clusters: [{ name: a, seeds: [h] }]
toml:
  files:
    config.toml: |
      [poll]
      interval = "10s"
      [defaults]
      password_file = "password"
      [[clusters]]
      name = "a"
      seeds = ["h"]
      tls = {}
      address_map = { "10.0.0.1:6379" = "h:7000" }

# Seeds and credentials
seeds:
  seeds: ["h:7000", "[::1]:7001", "10.0.0.1", "unix:///run/redis.sock"]
seeds_as_one_text:
  files:
    config.yaml: |
      clusters: [{ name: a, seeds: "h:1, i:2" }]
login_in_seed:
  seeds: ["redis://monitor:p%40ss/word@h:7000/0"]
login_of_cluster_replaces_defaults:
  files:
    config.yaml: |
      defaults: { username: monitor, password_file: password }
      clusters: [{ name: a, seeds: [h], password: own }, { name: b, seeds: ["valkey://other:own@i"] }]
password_with_spaces:
  environment:
    CLUSTER__PASSWORD: " 0123 \n"
  seeds: ["h"]
password_command:
  environment:
    CLUSTER__PASSWORD_COMMAND: "/usr/bin/print-token,--user,monitor"
  seeds: ["h"]

# File, environment and flags together
flag_over_variable_over_file:
  files:
    config.yaml: |
      poll: { interval: 10s, timeout: 3s, concurrency: 8 }
      clusters: [{ name: a, seeds: [h] }]
  environment:
    POLL__INTERVAL: "20s"
    POLL__TIMEOUT: "4s"
  flags:
    --poll.interval: "30s"
seeds_replace_clusters_of_file:
  files:
    config.yaml: |
      defaults: { command_stats: true }
      clusters: [{ name: a, seeds: [h] }]
  seeds: ["i"]
empty_variables_set_nothing:
  files:
    config.yaml: |
      poll: { interval: 10s }
      defaults: { password: secret }
      clusters: [{ name: a, seeds: [h] }]
  environment:
    POLL__INTERVAL: ""
    DEFAULTS__PASSWORD: ""
variables_of_a_kubernetes_service:
  files:
    config.yaml: |
      clusters: [{ name: a, seeds: [h] }]
  environment:
    PORT: "tcp://10.0.0.1:19121"
    SERVICE_HOST: "10.0.0.1"
line_end_in_variable:
  environment:
    CLUSTER__USERNAME: "monitor\n"
    CLUSTER__PASSWORD: "secret"
  seeds: ["h"]
listen_addresses:
  files:
    config.yaml: |
      clusters: [{ name: a, seeds: [h] }]
  flags:
    --web.listen-address: ":9000,127.0.0.1:9001"
share_of_clusters:
  files:
    config.yaml: |
      shard: { index: 1, count: 2 }
      clusters: [{ name: a, seeds: [h] }, { name: b, seeds: [i] }, { name: c, seeds: [j] }, { name: d, seeds: [k] }]
web_file:
  files:
    config.yaml: |
      web: { config_file: web.yml }
      clusters: [{ name: a, seeds: [h] }]
    web.yml: |
      basic_auth_users:
        alice: $2y$10$X0h1gDsPszWURQaxFh.zoubFi6DXncSjhoQNJgRrnGs7EsimhC7zG
      http_server_config:
        headers: { X-Frame-Options: deny }
      rate_limit: { interval: 50ms, burst: 40 }
