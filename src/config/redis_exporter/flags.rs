//! The flags of redis_exporter, and their counterparts in this exporter.

use Counterpart::{Converted, Missing, Unneeded};

/// What this exporter has in place of a flag of redis_exporter.
pub(super) enum Counterpart {
    /// The flag is converted to a configuration key.
    Converted,
    /// The flag has no counterpart, and needs none.
    Unneeded,
    /// The flag has no counterpart. The text explains why, or what to use.
    Missing(&'static str),
}

pub(super) struct Flag {
    /// The name, without the leading dashes.
    pub(super) name: &'static str,
    /// Whether the flag is on or off, and takes a value only after `=`.
    pub(super) is_switch: bool,
    pub(super) counterpart: Counterpart,
}

const fn text(name: &'static str, counterpart: Counterpart) -> Flag {
    Flag { name, is_switch: false, counterpart }
}

const fn switch(name: &'static str, counterpart: Counterpart) -> Flag {
    Flag { name, is_switch: true, counterpart }
}

const PATTERNS: Counterpart = Missing(
    "patterns are not supported; list the name of each key in `watched_keys`, or keep redis_exporter for that",
);
const WEB: Counterpart = Missing(
    "TLS and passwords of the exporter's own port are set in the file that `web.config_file` names, in the format of all \
     Prometheus exporters",
);
const SCRIPTS: Counterpart = Missing("this exporter runs no scripts; keep redis_exporter for that");
const NO_CLUSTER: Counterpart = Missing("not part of Redis Cluster; keep redis_exporter for that");

/// All flags of redis_exporter 1.101.
pub(super) const FLAGS: [Flag; 64] = [
    text("redis.addr", Converted),
    text("redis.user", Converted),
    text("redis.password", Converted),
    text("redis.password-file", Converted),
    text("tls-client-key-file", Converted),
    text("tls-client-cert-file", Converted),
    text("tls-ca-cert-file", Converted),
    text("tls-server-name", Converted),
    switch("skip-tls-verification", Converted),
    switch("cluster-discover-hostnames", Converted),
    switch("debug", Converted),
    text("log-level", Converted),
    text("log-format", Converted),
    switch("is-cluster", Unneeded),
    switch("ping-on-connect", Unneeded),
    switch("set-client-name", Unneeded),
    switch("redis-only-metrics", Unneeded),
    switch("redact-config-metrics", Unneeded),
    switch("exclude-latency-histogram-metrics", Unneeded),
    switch("exclude-slowlog-metrics", Unneeded),
    switch("exclude-commandlog-metrics", Unneeded),
    switch("include-system-metrics", Unneeded),
    switch("include-metrics-for-empty-databases", Unneeded),
    switch("append-instance-role-label", Missing("the role is a label of `rediscluster_node_info`")),
    text("web.listen-address", Missing("port 19121 stays, so that both exporters can run at the same time")),
    text("web.telemetry-path", Missing("the metrics are at /metrics")),
    text(
        "connection-timeout",
        Missing("`poll.timeout` limits the time for a whole node; 2s unless it is set"),
    ),
    text("namespace", Missing("all metrics begin with `rediscluster_`")),
    text("config-command", Missing("settings that the server does not show are left out")),
    switch("include-config-metrics", Missing("the check `config_drift` compares the settings of all nodes")),
    switch("include-modules-metrics", NO_CLUSTER),
    switch("include-go-runtime-metrics", Missing("this exporter is not written in Go")),
    switch(
        "include-rdb-file-size-metric",
        Missing(
            "the exporter does not read the disks of the servers; `rediscluster_node_rdb_last_save_ok` is there",
        ),
    ),
    switch(
        "disable-scrape-endpoint",
        Missing("there is no /scrape: the exporter connects to its clusters only"),
    ),
    text("tls-server-key-file", WEB),
    text("tls-server-cert-file", WEB),
    text("tls-server-ca-cert-file", WEB),
    text("tls-server-min-version", WEB),
    text("basic-auth-username", WEB),
    text("basic-auth-password", WEB),
    text("basic-auth-hash-password", WEB),
    text("script", SCRIPTS),
    switch("lua-script-read-only", SCRIPTS),
    switch("export-client-list", Converted),
    switch("export-client-port", Missing("`client_stats` has no series for single connections")),
    text("export-client-idle-threshold", Missing("`client_stats` counts idle connections like all others")),
    switch(
        "include-cluster-slot-stats",
        Missing("there are no series for slots; the check `load_imbalanced` names the busiest ones"),
    ),
    switch(
        "include-keysizes-metrics",
        Missing("`key_prefixes` shows which keys take the memory, and the check `big_keys` reports big ones"),
    ),
    switch("is-tile38", NO_CLUSTER),
    switch("include-sentinel-peer-info", NO_CLUSTER),
    switch("include-search-indexes-metrics", NO_CLUSTER),
    text("check-search-indexes", NO_CLUSTER),
    text("check-keys", PATTERNS),
    text("check-single-keys", Converted),
    text("check-key-groups", Converted),
    text("check-keys-batch-size", Unneeded),
    text("max-distinct-key-groups", Missing("`key_prefixes` has a fixed limit of labels")),
    text("count-keys", PATTERNS),
    text("check-streams", PATTERNS),
    text("check-single-streams", Converted),
    switch("streams-exclude-consumer-metrics", Unneeded),
    switch("disable-exporting-key-values", Unneeded),
    switch(
        "skip-checkkeys-for-role-master",
        Missing("each watched key is read from the primary that owns it"),
    ),
    switch("version", Unneeded),
];

impl Flag {
    /// The environment variable that sets the same as this flag.
    pub(super) fn variable(&self) -> String {
        let name = self.name.replace(['.', '-'], "_").to_uppercase();
        match name.strip_prefix("REDIS_") {
            Some(_) if self.name.starts_with("redis.") => name,
            _ if self.name == "include-go-runtime-metrics" => format!("REDIS_EXPORTER_{name}"),
            _ => format!("REDIS_EXPORTER_{}", name.replace("INCLUDE_", "INCL_")),
        }
    }
}
