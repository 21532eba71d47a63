poll: { interval: 10s, timeout: 1s500ms, slow_interval: 1m, sweep_interval: 10m, concurrency: 8 }
defaults:
  username: monitor
  password_file: passwords/shared
  tls: { ca_file: tls/ca.pem }
  limits: { fragmentation_ratio: 1.7, clock_skew_seconds: 2m }
  checks: { config_risky: { enabled: false } }
clusters:
  - name: orders
    seeds: [10.0.0.1:6379, orders-headless.redis.svc]
    password: "0123"
    tls: { cert_file: /etc/client.pem, key_file: tls/client.key, server_name: orders.example.com }
    address_map: { "172.18.0.2:6379": "127.0.0.1:7001", "[fd00::2]:6379": "unix:///run/r.sock" }
    prefer_hostnames: true
    expect: { primaries: 3, replicas_per_primary: 1, nodes: 6 }
    limits: { fragmentation_ratio: 2, replication_lag_bytes: 64MiB }
    checks: { gossip_rate_high: { severity: P2 } }
    command_stats: true
    hot_keys: true
  - name: cache
    seeds: ["rediss://bob:s%40crat@[::1]:7000"]
    latency_stats: true
web: { listen_address: ["127.0.0.1:9000", ":9001"], enable_lifecycle: true, max_connections: 10, header_timeout: 1s }
log: { level: debug, format: json }
