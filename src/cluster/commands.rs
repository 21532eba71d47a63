//! The table of commands that the exporter sends to nodes. It determines the pipeline, the ACL rules, the fake nodes in
//! tests, the file names in captures, and the metrics about commands.
//!
//! Versions of servers are not compared: a server that does not have an optional command replies with an error, which
//! is remembered until the connection ends.

mod queried_settings;
mod replies;
mod reply_format;
pub(crate) mod reuse;
mod row;

use queried_settings::CONFIG_GET;
pub use queried_settings::QUERIED_SETTINGS;
pub use replies::{CommandReply, Replies};
pub use reply_format::ReplyFormat;
pub use row::{Command, Frequency, Need, OptIns, ReplySize};
use row::{DEFAULTS, define_commands};

/// The warning that the permission for CONFIG GET also allows reading passwords. No ACL rule limits that command to some settings.
pub const CONFIG_GET_WARNING: &str =
    "+config|get also lets the user read the servers' passwords (requirepass, masterauth)";

/// The ACL rules for the commands of key samples. Servers without read patterns have only the commands that all versions have.
pub fn list_key_sample_rules(has_read_patterns: bool) -> Vec<String> {
    let opt_ins = OptIns { key_prefixes: true, ..OptIns::default() };
    let commands =
        COMMANDS.iter().filter(|row| row.enabled_by.is_some_and(|is_enabled| is_enabled(&opt_ins)));
    let commands = commands.filter(|row| has_read_patterns || row.since == DEFAULTS.since);
    commands.map(|row| row.acl_rule.to_owned()).collect()
}

const TO_COUNT_KEYS: &str = "for open slots, and to count all keys of a primary";
const WITHOUT_KEY_SAMPLES: &str = "the metrics of key prefixes are missing";

// The commands are sent in this order. `row.rs` describes the fields and their defaults.
define_commands! {
    /// Response time.
    Ping {
        name: "ping",
        args: &["PING"],
        frequency: Frequency::EveryPoll,
        reply_format: ReplyFormat::Pong,
        acl_rule: "+ping",
        if_denied: "the exporter is less likely to notice a reply that belongs to another command",
    }

    /// Statistics, memory, replication and persistence of the server.
    Info {
        name: "info",
        args: &["INFO"],
        need: Need::Required,
        frequency: Frequency::EveryPoll,
        reply_format: ReplyFormat::InfoSections,
        other_file_stem: Some("INFO_everything"),
        acl_rule: "+info",
        if_denied: "the node counts as down",
    }

    /// Cluster state, epochs and bus messages.
    ClusterInfo {
        name: "cluster_info",
        args: &["CLUSTER", "INFO"],
        need: Need::Required,
        frequency: Frequency::EveryPoll,
        reply_format: ReplyFormat::ClusterInfo,
        acl_rule: "+cluster|info",
        if_denied: "the node counts as down",
    }

    /// Node table.
    ClusterNodes {
        name: "cluster_nodes",
        args: &["CLUSTER", "NODES"],
        need: Need::Required,
        frequency: Frequency::EveryPoll,
        reply_format: ReplyFormat::NodeRows,
        reply_size: ReplySize::GrowsWithCluster,
        reuse_parsed: Some(reuse::reuse_node_table),
        acl_rule: "+cluster|nodes",
        if_denied: "the node counts as down",
    }

    /// Shard id.
    ShardId {
        name: "cluster_myshardid",
        args: &["CLUSTER", "MYSHARDID"],
        since: "Redis 7.2, Valkey 7.2",
        frequency: Frequency::SlowInterval,
        reply_format: ReplyFormat::Id,
        acl_rule: "+cluster|myshardid",
        if_denied: "a shard is named after its smallest node id, so its name can change when a node is replaced",
    }

    /// Atomic slot migrations (Valkey).
    SlotMigrations {
        name: "cluster_getslotmigrations",
        args: &["CLUSTER", "GETSLOTMIGRATIONS"],
        since: "Valkey 9.0",
        frequency: Frequency::EveryPoll,
        reply_size: ReplySize::GrowsWithUse,
        acl_rule: "+cluster|getslotmigrations",
        if_denied: "the exporter does not see which slots an atomic migration moves, or why it failed; migration_slow is \
                    unknown during such a migration",
    }

    /// Atomic slot migrations (Redis).
    MigrationStatus {
        name: "cluster_migration_status",
        args: &["CLUSTER", "MIGRATION", "STATUS", "ALL"],
        since: "Redis 8.4",
        frequency: Frequency::EveryPoll,
        reply_size: ReplySize::GrowsWithUse,
        other_file_stem: Some("CLUSTER_MIGRATION_STATUS_ALL"),
        // The permission also allows IMPORT and CANCEL, so the recommended ACL rules do not contain it. If the user has
        // it anyway, the reply is used; otherwise CLUSTER INFO and INFO show whether a migration makes progress.
        acl_rule: "",
        if_denied: "the exporter does not see which slots an atomic migration moves; migration_slow is unknown during such a \
                    migration",
    }

    /// Cluster bus links.
    ClusterLinks {
        name: "cluster_links",
        args: &["CLUSTER", "LINKS"],
        since: "Redis 7.0, Valkey 7.2",
        frequency: Frequency::RoundRobin,
        reply_size: ReplySize::GrowsWithCluster,
        reuse_parsed: Some(reuse::reuse_bus_links),
        acl_rule: "+cluster|links",
        if_denied: "bus_links_saturated is unknown for nodes that limit the send buffers of their bus links",
    }

    /// Settings.
    ConfigGet {
        name: "config_get",
        args: &CONFIG_GET,
        frequency: Frequency::SlowInterval,
        reuse_parsed: Some(reuse::reuse_settings),
        other_file_stem: Some("CONFIG_GET_all"),
        acl_rule: "+config|get",
        if_denied: "address_lost, bus_links_saturated, config_drift, config_risky and nodes_differ are unknown unless other \
                    replies show a problem; gossip_rate_high and hostname_unresolved can be unknown",
    }

    /// Time of the last successful save.
    LastSave {
        name: "lastsave",
        args: &["LASTSAVE"],
        frequency: Frequency::SlowInterval,
        reply_format: ReplyFormat::Integer,
        acl_rule: "+lastsave",
        if_denied: "split_brain does not show when each side was last saved",
    }

    /// Server time.
    Time {
        name: "time",
        args: &["TIME"],
        frequency: Frequency::SlowInterval,
        acl_rule: "+time",
        if_denied: "clock_skew is less precise",
    }

    /// Length of the slow log.
    SlowlogLen {
        name: "slowlog_len",
        args: &["SLOWLOG", "LEN"],
        frequency: Frequency::SlowInterval,
        reply_format: ReplyFormat::Integer,
        acl_rule: "+slowlog|len",
        if_denied: "rediscluster_node_slowlog_length is missing",
    }

    /// Latest events of the latency monitor.
    LatencyLatest {
        name: "latency_latest",
        args: &["LATENCY", "LATEST"],
        frequency: Frequency::SlowInterval,
        acl_rule: "+latency|latest",
        if_denied: "rediscluster_node_latency_event_latest_seconds is missing",
    }

    /// Statistics by command.
    CommandStats {
        name: "info_commandstats",
        args: &["INFO", "commandstats"],
        frequency: Frequency::SlowInterval,
        reply_format: ReplyFormat::InfoSections,
        reuse_parsed: Some(reuse::reuse_command_stats),
        acl_rule: "+info",
        if_denied: "keys_flushed and node_stalled are unknown, and metrics by command are missing; client_errors and requests_failing are unknown while there are errors",
    }

    /// Latency percentiles by command.
    LatencyStats {
        name: "info_latencystats",
        args: &["INFO", "latencystats"],
        since: "Redis 7.0, Valkey 7.2",
        frequency: Frequency::SlowInterval,
        enabled_by: Some(|opt_ins| opt_ins.latency_stats),
        reply_format: ReplyFormat::InfoSections,
        acl_rule: "+info",
        if_denied: "latency percentiles by command are missing",
    }

    /// Durations by command. The names of the commands follow as arguments.
    LatencyHistogram {
        name: "latency_histogram",
        args: &["LATENCY", "HISTOGRAM"],
        since: "Redis 7.0, Valkey 7.2",
        frequency: Frequency::OnDemand { when: "each `poll.slow_interval`, for the commands that applications have sent since" },
        acl_rule: "+latency|histogram",
        if_denied: "rediscluster_command_duration_seconds is missing",
    }

    /// Slots with the most keys.
    SlotStats {
        name: "cluster_slot_stats",
        args: &["CLUSTER", "SLOT-STATS", "ORDERBY", "key-count", "LIMIT", "10"],
        since: "Redis 8.2, Valkey 8.0",
        frequency: Frequency::SlowInterval,
        other_file_stem: Some("CLUSTER_SLOT-STATS_key-count"),
        acl_rule: "+cluster|slot-stats",
        if_denied: "load_imbalanced does not show the hottest slots, and `plan rebalance` has to count the keys of each slot",
    }

    /// Keys that are used most.
    HotKeys {
        name: "hotkeys_get",
        args: &["HOTKEYS", "GET"],
        since: "Redis 8.6, Valkey 9.2",
        frequency: Frequency::SlowInterval,
        enabled_by: Some(|opt_ins| opt_ins.hot_keys),
        reply_format: ReplyFormat::ArrayOrNil,
        reply_size: ReplySize::GrowsWithUse,
        has_key_names: true,
        acl_rule: "+hotkeys|get",
        if_denied: "the status page and load_imbalanced do not show the hottest keys",
    }

    /// Number of keys in a slot.
    CountKeysInSlot {
        name: "cluster_countkeysinslot",
        args: &["CLUSTER", "COUNTKEYSINSLOT"],
        frequency: Frequency::OnDemand { when: TO_COUNT_KEYS },
        reply_format: ReplyFormat::Integer,
        acl_rule: "+cluster|countkeysinslot",
        if_denied: "orphaned_keys is unknown, and migrations do not show how many keys are left",
    }

    /// Number of keys of the node.
    DbSize {
        name: "dbsize",
        args: &["DBSIZE"],
        frequency: Frequency::OnDemand { when: TO_COUNT_KEYS },
        reply_format: ReplyFormat::Integer,
        acl_rule: "+dbsize",
        if_denied: "orphaned_keys is unknown",
    }

    /// Connections of clients.
    ClientList {
        name: "client_list",
        args: &["CLIENT", "LIST", "TYPE", "normal"],
        frequency: Frequency::OnDemand {
            when: "only to name clients: those that still use an old primary, and those that wait for paused writes",
        },
        reply_format: ReplyFormat::ClientRows,
        acl_rule: "+client|list",
        if_denied: "failover_traffic_missing does not name the clients, and commands_refused finds paused writes only on \
                    Valkey 8.1 and later",
    }

    /// All connections, also those of subscribers.
    AllClients {
        name: "client_list_all",
        args: &["CLIENT", "LIST"],
        frequency: Frequency::OnDemand { when: "with `client_stats`, at most each `poll.slow_interval`" },
        enabled_by: Some(|opt_ins| opt_ins.client_stats),
        reply_format: ReplyFormat::ClientRows,
        acl_rule: "+client|list",
        if_denied: "the metrics of clients are missing",
    }

    /// Names of some keys in a slot.
    KeysInSlot {
        name: "cluster_getkeysinslot",
        args: &["CLUSTER", "GETKEYSINSLOT"],
        frequency: Frequency::OnDemand { when: "with `key_prefixes`, from Redis 7.4 and Valkey 8.0 on" },
        enabled_by: Some(|opt_ins| opt_ins.key_prefixes),
        has_key_names: true,
        acl_rule: "+cluster|getkeysinslot",
        if_denied: WITHOUT_KEY_SAMPLES,
    }

    /// Names of some keys of the node.
    Scan {
        name: "scan",
        args: &["SCAN"],
        frequency: Frequency::OnDemand { when: "with `key_prefixes`, on older servers" },
        enabled_by: Some(|opt_ins| opt_ins.key_prefixes),
        has_key_names: true,
        acl_rule: "+scan",
        if_denied: WITHOUT_KEY_SAMPLES,
    }

    /// Bytes of a key and its value.
    MemoryUsage {
        name: "memory_usage",
        args: &["MEMORY", "USAGE"],
        frequency: Frequency::OnDemand { when: "with `key_prefixes`, for some keys of a sample" },
        enabled_by: Some(|opt_ins| opt_ins.key_prefixes),
        reply_format: ReplyFormat::IntegerOrNil,
        acl_rule: "+memory|usage",
        if_denied: WITHOUT_KEY_SAMPLES,
    }

    /// When a key expires. Applications rarely use it, unlike `PTTL`, so its calls can be counted as those of exporters.
    ExpiryTime {
        name: "pexpiretime",
        args: &["PEXPIRETIME"],
        since: "Redis 7.0, Valkey 7.2",
        frequency: Frequency::OnDemand { when: "with `key_prefixes`, for some keys of a sample" },
        enabled_by: Some(|opt_ins| opt_ins.key_prefixes),
        reply_format: ReplyFormat::Integer,
        acl_rule: "+pexpiretime",
        if_denied: "rediscluster_key_prefix_memory_without_ttl_bytes is missing",
    }

    /// Names of the users.
    AclUsers {
        name: "acl_users",
        args: &["ACL", "USERS"],
        frequency: Frequency::SlowInterval,
        reply_size: ReplySize::GrowsWithUse,
        reuse_parsed: Some(|new, previous| reuse::reuse_result(&mut new.user_names, &previous.user_names)),
        // The recommended ACL rules do not contain `+acl|users`. Add that rule to have the users of the nodes compared.
        acl_rule: "",
        if_denied: "nodes_differ does not compare the names of users",
    }

    /// Newest entries of the slow log.
    SlowlogGet {
        name: "slowlog_get",
        args: &["SLOWLOG", "GET", "32"],
        frequency: Frequency::OnDemand {
            when: "if a node is saturated, replies slowly or was blocked; where it is allowed, also for new entries",
        },
        has_key_names: true,
        // The recommended ACL rules do not contain `+slowlog|get`, because the reply has keys and values.
        acl_rule: "",
        if_denied: "findings about busy, slow or blocked nodes do not name the clients, and \
                    rediscluster_node_slowlog_last_duration_seconds is missing, and before Redis 8.8 also rediscluster_node_slow_commands_total",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_unique() {
        let mut names: Vec<_> = COMMANDS.iter().map(|command| command.name).collect();

        names.sort_unstable();
        names.dedup();

        assert_eq!(names.len(), COMMANDS.len());
    }
}
