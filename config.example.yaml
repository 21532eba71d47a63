# Configuration of redis-cluster-exporter. This file has every key with its default value. A key that is commented out, such as
# #username, has no default: its value here is an example. docs/reference/configuration.md lists the flags and environment variables.
#
# Write durations like 500ms, 5s or 1m30s. Write sizes like 1000 (bytes), 10MB (powers of 1000) or 512MiB (powers of 1024).
# Relative paths start at the directory of this file. An unknown key is an error. `redis-cluster-exporter config check` lists
# the errors.

poll:
  # Time between two polls, at least 100ms. In a poll, the exporter queries all nodes of a cluster.
  interval: 5s
  # Timeout for querying one node, from connecting to the last reply; it must be less than poll.interval. Default: 2s. With an
  # interval below 2.5s, the default is 80 % of the interval.
  timeout: 2s
  # Time between two queries for data that rarely changes or is expensive, such as settings and cluster bus links; it must be
  # at least poll.interval. In between, the exporter reads the settings of one node, three times as often. If these settings
  # have changed, the exporter reads the settings of all nodes in the next poll.
  slow_interval: 30s
  # Time between two counts of the keys in each slot of a primary; it must be at least poll.interval. The count finds keys on
  # a node that does not own their slot. One count consists of about twenty requests, with pauses between them.
  sweep_interval: 5m
  # Maximum number of nodes of one cluster that are queried at the same time.
  concurrency: 64

# Settings for all clusters. A cluster can set each of these keys again. A key without a value in a cluster removes the
# default for that cluster.
defaults:
  # The team that gets the alerts of the cluster. Its alerts have this text as the label redis_owner. See docs/reference/notifications.md.
  #owner: payments
  # The environment of the cluster. Its alerts have this text as the label redis_environment.
  #environment: production
  # Name of the ACL user. Without a name, the exporter logs in as the user `default`.
  #username: monitor
  # File that contains the user name; the exporter reads it again for every new connection.
  #username_file: username
  # Password of the user. Quote it if it is a number or begins with a character such as & or #.
  #password: "secret"
  # File that contains the password; the exporter reads it again for every new connection. So a new password needs no restart.
  # If systemd sets $CREDENTIALS_DIRECTORY, a relative path starts in that directory.
  #password_file: /run/secrets/redis
  # A program that prints the password, as a list with its arguments; use it for tokens that expire. No shell interprets the
  # arguments. The program runs when the exporter opens a connection. The exporter reuses the output for 10 minutes, or until
  # a server refuses it. The program may take 30 s. But a node counts as not replying while its query waits longer than
  # poll.timeout for the password. Under the systemd unit, the program has the same restrictions as the exporter: it cannot
  # read home directories, and most of the file system is read-only.
  #password_command: [/usr/local/bin/print-token, --user, monitor]
  # How the person on call runs the commands that findings print. See docs/production.md.
  #operator:
    # The ACL user whose password that person puts into REDISCLI_AUTH. Printed commands name this user. Without a name, they
    # log in as the user `default`.
    #username: admin
    # The words that start redis-cli, in the commands that people read. If they end with `--`, the name of the program follows.
    #redis_cli: kubectl exec -it -n shop redis-0 --
    # The words that start the exporter, in the same way. Neither key changes the commands in JSON.
    #exporter: kubectl exec -it -n monitoring deploy/redis-cluster-exporter --
  # Whether connections to the servers use TLS: true, false, or the keys below. `tls: true` is enough if the system trusts the
  # certificate authority of the servers. Seeds with rediss:// or valkeys:// turn TLS on, too. If the key has no value, the
  # exporter warns and tries TLS. It then uses plain text only if the servers do not use TLS and no user or password is
  # configured.
  #tls:
    # File with the certificate authorities to trust (PEM), instead of the system's authorities.
    #ca_file: ca.pem
    # File with the client certificate (PEM), if the servers require a client certificate.
    #cert_file: client.pem
    # File with the private key of the client certificate (PEM).
    #key_file: client.key
    # Name that the servers' certificates must contain, if it is not the host name that the exporter connects to. Without this
    # key, a node that announces only an IP address may also have a certificate for the host name of a seed.
    #server_name: redis.example.com
    # Accept any certificate of a server. An attacker in the network can then read the password.
    #insecure_skip_verify: false
  # For NAT and forwarded ports: maps an address that a node announces to the address that the exporter connects to and shows.
  # The second address can also be unix:///path.
  #address_map:
    #"172.18.0.2:6379": "127.0.0.1:7001"
  # If nodes announce host names, connect to these names and show them instead of the IP addresses.
  prefer_hostnames: false
  # The managed service that runs the cluster: self_hosted, elasticache, elasticache_serverless, memorydb, memorystore,
  # azure_cache, azure_managed, redis_enterprise, aiven, tair, dragonfly. With auto, the exporter recognises the service by
  # host names and replies. See docs/managed-services.md.
  service: auto
  # Overrides what the exporter assumes about the service. A key that you leave out keeps the built-in value for the service.
  #service_facts:
    # Whether you can give the ACL user the permission for a command that the service refuses with NOPERM.
    #can_grant_rights: true
    # Whether an announced address identifies a machine, so that only nodes with the same address share a machine.
    #addresses_are_hosts: true
    # Whether the nodes detect failures of each other over the cluster bus. If they do not, the slots of a primary count as
    # uncovered when the primary does not reply in two polls.
    #has_gossip: true
    # Whether CLUSTER NODES lists the replicas. If it does not, the exporter does not report a replica that a primary lists in
    # INFO and CLUSTER NODES lacks.
    #shows_replicas: true
    # maxmemory divided by the total memory of a node; used if INFO does not report the total memory.
    #maxmemory_ratio: 0.75
    # The value of cluster-node-timeout; used if the exporter cannot read that setting from the nodes.
    #node_timeout_seconds: 15s
  # nodes_unexpected, replicas_missing, requests_failing: the size and load that you expect the cluster to have.
  #expect:
    # Expected number of primaries that own slots.
    #primaries: 3
    # Expected number of connected replicas of every primary.
    #replicas_per_primary: 1
    # Expected number of nodes.
    #nodes: 6
    # Minimum number of successful requests per second in the whole cluster. Without this key, traffic that stops is only
    # shown as a note and fires no alert.
    #requests_per_second: 100
    # Minimum number of successful requests per second in each shard that owns slots.
    #requests_per_second_per_shard: 10
  # Export statistics for each command and node: four series for each. Those of the whole cluster are always exported.
  command_stats: false
  # Export latency percentiles for each command: three series for each node and command.
  latency_stats: false
  # Export the connections and commands of each user and client name. These names become labels. CLIENT LIST then takes about
  # 0.02 % of the time of each node. See docs/reference/latency-and-usage.md.
  client_stats: false
  # Export the keys and the memory of each key prefix, from samples. Prefixes that many keys have become labels. The command
  # `access` prints the permissions for them. See docs/reference/latency-and-usage.md.
  key_prefixes: false
  # A further text that ends a word in the name of a key. Each character that is no letter or digit does so anyway.
  key_prefix_separator: ":"
  # Also send HOTKEYS GET, so that the check load_imbalanced can name the most used keys of a busy shard. The status page, the
  # JSON API and `check` show the names of these keys. Metrics and logs never contain them. First turn on the detection of hot
  # keys on the servers: see docs/how-it-decides.md.
  hot_keys: false
  # Names of queues and streams whose lengths and consumer groups are exported, at most 1000. A name is never a pattern. The
  # command `access` prints the permissions for them. See docs/reference/watched-keys.md.
  watched_keys: []
  # Names of sorted sets whose scores are the times at which jobs are due. They are watched keys, too, and the number of their
  # overdue jobs is exported.
  watched_schedules: []
  # Once per poll.slow_interval, open an extra connection to each node, to test that new clients can connect. The exporter
  # logs in, sends PING and closes the connection. A late reply opens further connections, unless both this key and
  # stall_pings are false. Turn both off where new connections are limited or cost money. See docs/how-it-decides.md.
  connection_probes: true
  # Send PING to each node with clients between the polls, up to about five times a second, to measure stalls and the wait of a
  # client. The PINGs use the connection of the polls, and up to three further connections while a reply is late. They are always
  # off on ElastiCache Serverless, which charges for each request.
  stall_pings: true
  # Look up the name of the pod or host of each node in DNS, to show it next to the address. A node that announces a host name
  # needs no lookup.
  name_lookups: true
  # Turns single checks off or changes their priority or hold; the keys below it are names of checks.
  #checks:
    #config_risky:
      # `false` turns the check off.
      #enabled: true
      # Priority of the check and its alert: P1, P2 or P3, or the same as critical, warning or info.
      #severity: P2
      # How long a finding must last before its alert fires, from 0s to 30d.
      #hold: 30m
  # Thresholds of the checks. A key that ends in _seconds takes a number or a duration such as 15m. A key that ends in _bytes
  # takes a number or a size such as 10MB. A key that ends in _ratio takes 0.8 or 80%.
  limits:
    # memory_exhaustion: fires when a node uses more than this share of the memory that it can use.
    memory_used_ratio: 0.8
    # memory_exhaustion: memory that all nodes of one host can use together. Default: the memory of the host according to
    # INFO. In a container, that value is wrong.
    #host_memory_bytes: 64GiB
    # split_brain: number of consecutive polls in which two primaries must claim the same slots. One poll is not enough,
    # because an old primary claims its former slots for some milliseconds after a restart.
    split_brain_polls: 2
    # failover_stalled: a failover may take this multiple of cluster-node-timeout, plus failover_grace_seconds.
    failover_timeout_factor: 2
    # failover_stalled: time that a failover may take in addition to failover_timeout_factor times cluster-node-timeout.
    failover_grace_seconds: 5s
    # replication_lag: number of bytes that a replica may be behind its primary.
    replication_lag_bytes: 10MB
    # replication_lag: how long a write may be missing on a replica, however few bytes are missing.
    replication_lag_seconds: 30s
    # replication_lag_critical: number of bytes that a replica may be behind its primary.
    replication_lag_critical_bytes: 50MB
    # replication_lag_critical: allowed lag of a replica, as a share of the size of its primary's replication backlog.
    replication_lag_backlog_ratio: 0.5
    # replication_lag_critical: allowed lag of a replica, as a share of its primary's output buffer limit for replicas.
    replication_lag_output_buffer_ratio: 0.5
    # resync_loop: number of full syncs in one shard, within full_resyncs_window_seconds, that count as a loop.
    full_resyncs: 3
    # resync_loop: period in which the full syncs of a shard are counted.
    full_resyncs_window_seconds: 15m
    # node_slow, node_stalled: a node is slow if its first reply in a poll takes longer than this, and a single stall is
    # reported if it is longer. Above the default, shorter stalls do not count as repeated stalls either.
    node_response_seconds: 1s
    # node_slow: a slower reply is marked as critical in the finding, which is possible only if you raise poll.timeout above
    # this value. With the default timeout of 2s, a node that needs longer than 2s counts as not replying. The mark does not
    # change the priority of the alert.
    node_response_critical_seconds: 5s
    # node_slow, shard_overloaded: a reply counts as slow if it takes this much longer than the node's usual response time.
    slow_reply_seconds: 50ms
    # node_slow: fires when this share of a node's last 40 replies is slow.
    slow_replies_ratio: 0.1
    # node_slow: fires when at least five stalls have blocked a node for this share of five minutes.
    stalled_ratio: 0.01
    # node_saturated, shard_overloaded: a node is saturated when its main thread is busy for this share of the time.
    busy_ratio: 0.9
    # node_stalled: how long the check goes on reporting a stall (seconds in which a node served no client).
    stall_recent_seconds: 15m
    # fragmentation_high: memory fragmentation ratio above which the check fires.
    fragmentation_ratio: 1.5
    # fragmentation_elevated: memory fragmentation ratio above which the check fires.
    fragmentation_elevated_ratio: 1.3
    # fragmentation_high, fragmentation_elevated: the checks fire only if fragmentation also wastes at least this much memory.
    fragmentation_bytes: 100MB
    # fragmentation_high, fragmentation_elevated: the checks fire only if the wasted memory is also at least this share of the
    # used memory.
    fragmentation_used_ratio: 0.1
    # memory_swapping: a fragmentation ratio below this value means that a part of the node's memory is swapped out.
    swapping_ratio: 0.9
    # memory_swapping: the check fires only for a node that uses at least this much memory. On a smaller node, a low ratio
    # does not show swapping.
    swapping_used_bytes: 1GB
    # migration_stalled: how long a slot may be open (migrating or importing) before its migration can count as stalled.
    migration_stalled_seconds: 15m
    # migration_stalled, migration_slow: the migration of such an open slot is stalled if no key has moved for this time.
    # The second check reports the pause after 75 seconds, or after a quarter of this time if that is longer.
    migration_idle_seconds: 5m
    # migration_stalled: how long an atomic slot migration may run without reporting progress.
    migration_silent_seconds: 1m
    # migration_stalled: how long the check goes on reporting a failed atomic slot migration that nobody starts again.
    migration_failed_seconds: 1h
    # migration_slow: how long a slot may be open (migrating or importing) while its keys are still moving.
    migration_slow_seconds: 5m
    # migration_unsafe: fires when the target node of a migration uses more than this share of its memory.
    migration_target_memory_ratio: 0.8
    # migration_unsafe: fires when the keys that still have to move need more than this share of the target node's free
    # memory.
    migration_incoming_ratio: 0.25
    # orphaned_keys: number of consecutive key counts (see poll.sweep_interval) that must find keys in slots that the node
    # does not own.
    orphaned_keys_confirmations: 2
    # redirect_storm: number of MOVED and ASK replies that one node may send per second.
    redirects_per_second: 100
    # requests_failing: fires when this share of a node's requests or script calls fails. Over five minutes, its writes count, too.
    failed_requests_ratio: 0.05
    # requests_failing: fires when this share of the calls of one command fails, if the command worked before.
    failed_command_ratio: 0.5
    # commands_refused: fires when this share of a primary's requests fails with any error, and fallen_requests_ratio is
    # reached, too.
    failed_requests_critical_ratio: 0.45
    # commands_refused: second condition next to failed_requests_critical_ratio: a primary's successful requests have fallen
    # to this share of their usual rate, or lower.
    fallen_requests_ratio: 0.7
    # requests_failing, client_errors: a node with fewer errors per second is not reported, whatever share of its requests
    # fails.
    errors_per_second: 0.5
    # requests_failing, client_errors: error codes that your applications expect and the checks ignore, such as WRONGTYPE. The
    # code `other` stands for all codes of scripts and modules.
    ignored_error_codes: []
    # requests_failing, client_errors: commands whose errors your applications expect and the checks ignore, such as RENAME.
    # Refusals such as NOPERM or OOM still count.
    ignored_error_commands: []
    # clients_near_limit: allowed number of connected clients, as a share of maxclients.
    clients_ratio: 0.8
    # connections_refused: number of new connections per second that health probes and other monitoring tools open to one
    # node. Only connections above this rate count as connections of applications.
    monitoring_connections_per_second: 1
    # bus_links_saturated: a cluster bus link counts as full when its send buffer reaches this share of the buffer limit.
    bus_link_buffer_ratio: 0.8
    # gossip_rate_high: fires when a node sends this many times the cluster bus messages that are expected for the cluster
    # size and node timeout.
    gossip_factor: 3
    # gossip_rate_high: also fires when a node sends more cluster bus messages per second than this, and more than expected.
    # Pub/Sub messages of applications do not count.
    gossip_messages_per_second: 500
    # gossip_rate_high: number of cluster bus messages per second above which the finding is marked as critical.
    gossip_messages_critical_per_second: 1000
    # gossip_rate_high: also fires when a node sends more bytes per second than this over the cluster bus for PUBLISH.
    publish_bytes_per_second: 10MB
    # slots_imbalanced: how far the number of slots of a primary may be above the mean of all primaries; 0.2 means 20 % above.
    slots_imbalance_ratio: 0.2
    # load_imbalanced: how far the memory, keys or commands of a shard may be above the mean of all shards; 0.2 means 20 %
    # above.
    load_imbalance_ratio: 0.2
    # config_risky: the replication backlog should be large enough for the writes of this period.
    backlog_write_seconds: 1m
    # config_risky: names of Redis settings that the check does not report, such as cluster-node-timeout. docs/reference/alerts.md lists
    # the settings that it checks.
    ignored_risky_settings: []
    # too_few_primaries: minimum number of primaries that own slots, and so can vote in a failover.
    voting_primaries: 3
    # lua_memory_high: memory that the scripts of one node may use.
    lua_memory_bytes: 5MB
    # big_keys: size above which a key is reported, because it is hard to migrate.
    big_key_bytes: 10MB
    # failover_happened, ghost_nodes: how long a failover is reported, and how long a dead node is expected to return before
    # it counts as a ghost node.
    failover_recent_seconds: 15m
    # failover_traffic_missing: after a failover, the traffic of a shard is back when it reaches this share of the usual
    # commands per second.
    failover_traffic_ratio: 0.7
    # failover_traffic_missing: period over which the commands of a shard are counted after a failover.
    failover_traffic_seconds: 30s
    # keys_flushed: how long the check goes on reporting a FLUSHALL or FLUSHDB.
    flush_recent_seconds: 15m
    # persistence_failing: a running save or AOF rewrite is reported after this time, if that is far longer than usual.
    save_duration_seconds: 20m
    # clock_skew: allowed difference between the clocks of two nodes.
    clock_skew_seconds: 1s
    # cert_expiring: fires when a certificate expires in less than this time.
    certificate_remaining_seconds: 14d

clusters:
    # Name of the cluster: the value of the label redis_cluster. Clusters that the same Prometheus monitors need different
    # names.
  - name: default
    # Addresses of one or more nodes, from which the exporter finds all other nodes. A host name stands for all of its
    # addresses. Forms: host[:port], redis://[user[:password]@]host[:port], rediss:// (TLS), valkey://, valkeys:// (TLS) or
    # unix:///path.
    seeds: ["127.0.0.1:6379"]
    # Every key of `defaults` can be set here, too.

# Divides the clusters among several exporters. All exporters have the same file, and each exporter monitors its part of the
# clusters. This has nothing to do with the shards of a Redis Cluster.
shard:
  # Index of this exporter: a number from 0, or a pod name that ends in such a number, like exporter-2.
  index: 0
  # Number of exporters that share the clusters.
  count: 1

#storage:
  # Directory for the state files, which keep the history over a restart; the default is $STATE_DIRECTORY, which systemd sets.
  # If neither is set, or if the path is "", the exporter stores nothing. If systemd sets $STATE_DIRECTORY, a relative path in
  # this file starts in that directory. See docs/reference/state-files.md.
  #path: /var/lib/redis-cluster-exporter

web:
  # Address to listen on, or a list of addresses. An address without a host means all IPv4 and IPv6 addresses.
  listen_address: ":19121"
  # File that enables TLS or authentication for the exporter's own port, in the format of other Prometheus exporters. Changes
  # in that file apply at once. A change of this key needs a restart. See docs/reference/http.md.
  #config_file: web.yml
  # Allow reloading the configuration with the HTTP request POST /-/reload. A change of this key needs a restart.
  enable_lifecycle: false
  # Maximum number of open HTTP connections. At the limit, the exporter closes idle connections to accept new clients.
  max_connections: 512
  # Time in which a new client must complete the TLS handshake and send its first request.
  header_timeout: 5s

log:
  # Lowest level of messages that are logged: error, warn, info, debug or trace.
  level: info
  # Output format: logfmt or json.
  format: logfmt
