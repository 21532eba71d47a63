//! The settings that the exporter reads.

/// Settings that are queried with a single CONFIG GET. They are listed by name, because `*` would also return
/// passwords. Redis 6.2 replies to several names with an error, and gets one command for each.
pub const QUERIED_SETTINGS: [&str; 60] = [
    // `appendonly` must stay the first name, because captures name the file of the reply after it.
    "appendonly",
    "active-defrag-cycle-min",
    "active-defrag-ignore-bytes",
    "active-defrag-threshold-lower",
    "activedefrag",
    "auto-aof-rewrite-percentage",
    "client-output-buffer-limit",
    "client-query-buffer-limit",
    "cluster-allow-pubsubshard-when-down",
    "cluster-allow-reads-when-down",
    "cluster-allow-replica-migration",
    "cluster-announce-bus-port",
    "cluster-announce-client-ipv4",
    "cluster-announce-client-ipv6",
    "cluster-announce-client-port",
    "cluster-announce-client-tls-port",
    "cluster-announce-ip",
    "cluster-databases",
    "cluster-link-sendbuf-limit",
    "cluster-manual-failover-timeout",
    "cluster-migration-barrier",
    "cluster-node-timeout",
    "cluster-port",
    "cluster-preferred-endpoint-type",
    "cluster-replica-no-failover",
    "cluster-replica-priority",
    "cluster-replica-validity-factor",
    "cluster-require-full-coverage",
    "dual-channel-replication-enabled",
    "jemalloc-bg-thread",
    "lazyfree-lazy-expire",
    "lua-time-limit",
    "maxclients",
    "maxclients-reserved",
    "maxmemory",
    "maxmemory-clients",
    "maxmemory-policy",
    "min-replicas-max-lag",
    "min-replicas-to-write",
    "notify-keyspace-events",
    "proto-max-bulk-len",
    "replica-full-sync-buffer-limit",
    "replica-priority",
    "replica-serve-stale-data",
    "repl-backlog-size",
    "repl-diskless-sync",
    "repl-diskless-sync-delay",
    "repl-diskless-sync-max-replicas",
    "repl-ping-replica-period",
    "repl-rdb-channel",
    "repl-throttling-enabled",
    "repl-timeout",
    "save",
    "shutdown-on-sigterm",
    "slowlog-log-slower-than",
    "slowlog-max-len",
    "stop-writes-on-bgsave-error",
    "tcp-keepalive",
    "timeout",
    "tls-cluster",
];

/// `CONFIG GET` followed by the names of all queried settings.
pub(super) const CONFIG_GET: [&str; QUERIED_SETTINGS.len() + 2] = {
    let mut args = [""; QUERIED_SETTINGS.len() + 2];
    args[0] = "CONFIG";
    args[1] = "GET";
    let mut index = 0;
    while index < QUERIED_SETTINGS.len() {
        args[index + 2] = QUERIED_SETTINGS[index];
        index += 1;
    }
    args
};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queries_no_secret_settings() {
        for name in QUERIED_SETTINGS {
            assert!(!["pass", "auth", "user"].iter().any(|secret| name.contains(secret)), "{name}");
        }
    }
}
