//! The table of commands that the exporter sends to nodes. It determines the pipeline, the ACL rules, the fake nodes in
//! tests, the file names in captures, and the metrics about commands.
//!
//! Versions of servers are not compared: a server that does not have an optional command replies with an error, which
//! is remembered until the connection ends.

mod command_id;
mod queried_settings;
mod replies;
mod reply_format;

pub use command_id::CommandId;
use queried_settings::CONFIG_GET;
pub use queried_settings::QUERIED_SETTINGS;
pub use replies::{CommandReply, Replies};
pub use reply_format::ReplyFormat;

/// The warning that the permission for CONFIG GET also allows reading passwords. No ACL rule limits that command to some settings.
pub const CONFIG_GET_WARNING: &str =
    "+config|get also lets the user read the servers' passwords (requirepass, masterauth)";

/// Whether a node counts as up if the command fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// If the command fails, `rediscluster_node_up` is 0.
    Required,
    /// If the command fails, only its data is missing.
    Optional,
}

/// How often the command is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Frequency {
    /// In every poll.
    EveryPoll,
    /// Every `poll.slow_interval`. The polls in between reuse the last reply.
    SlowInterval,
    /// To a few nodes per poll, in turn. Each node gets it at most once per `poll.slow_interval`, unless the result may
    /// have changed.
    RoundRobin,
    /// Every `poll.slow_interval`, if the configuration enables it.
    OptIn,
    /// Only if a poll needs it: to count keys, or to name clients.
    OnDemand,
}

/// A command that the exporter sends.
#[derive(Debug)]
pub struct Command {
    /// The name of the command in metrics, as the value of the label `probe`. A name is never reused for another command.
    pub name: &'static str,
    /// The command with its arguments.
    pub args: &'static [&'static str],
    /// Whether a node counts as up if the command fails.
    pub need: Need,
    /// The first server versions that have the command. The text is only shown to people, and never compared with a server's version.
    pub since: &'static str,
    /// How often the command is sent.
    pub frequency: Frequency,
    /// Expected format of the reply.
    pub reply_format: ReplyFormat,
    /// ACL rule that permits the command: `+command` or `+command|subcommand`.
    pub acl_rule: &'static str,
    /// What is missing if the ACL user may not run the command. The text names all checks that then have no result.
    pub if_denied: &'static str,
}

impl Command {
    /// Name of the command's file in a capture, without extension.
    pub fn file_stem(&self) -> String {
        self.args.iter().take(3).copied().collect::<Vec<_>>().join("_")
    }
}

/// The defaults for the rows of the table: a command is optional, all servers have it, and its reply is an array.
const DEFAULTS: Command = Command {
    name: "",
    args: &[],
    need: Need::Optional,
    since: "all",
    frequency: Frequency::EveryPoll,
    reply_format: ReplyFormat::Array,
    acl_rule: "",
    if_denied: "",
};

/// All commands, in the order in which they are sent.
pub static COMMANDS: [Command; 22] = [
    Command {
        name: "ping",
        args: &["PING"],
        frequency: Frequency::EveryPoll,
        reply_format: ReplyFormat::Pong,
        acl_rule: "+ping",
        if_denied: "the exporter is less likely to notice a reply that belongs to another command",
        ..DEFAULTS
    },
    Command {
        name: "info",
        args: &["INFO"],
        need: Need::Required,
        frequency: Frequency::EveryPoll,
        reply_format: ReplyFormat::InfoSections,
        acl_rule: "+info",
        if_denied: "the node counts as down",
        ..DEFAULTS
    },
    Command {
        name: "cluster_info",
        args: &["CLUSTER", "INFO"],
        need: Need::Required,
        frequency: Frequency::EveryPoll,
        reply_format: ReplyFormat::ClusterInfo,
        acl_rule: "+cluster|info",
        if_denied: "the node counts as down",
        ..DEFAULTS
    },
    Command {
        name: "cluster_nodes",
        args: &["CLUSTER", "NODES"],
        need: Need::Required,
        frequency: Frequency::EveryPoll,
        reply_format: ReplyFormat::NodeRows,
        acl_rule: "+cluster|nodes",
        if_denied: "the node counts as down",
        ..DEFAULTS
    },
    Command {
        name: "cluster_myshardid",
        args: &["CLUSTER", "MYSHARDID"],
        since: "Redis 7.2, Valkey 7.2",
        frequency: Frequency::SlowInterval,
        reply_format: ReplyFormat::Id,
        acl_rule: "+cluster|myshardid",
        if_denied: "a shard is named after its smallest node id, so its name can change when a node is replaced",
        ..DEFAULTS
    },
    Command {
        name: "cluster_getslotmigrations",
        args: &["CLUSTER", "GETSLOTMIGRATIONS"],
        since: "Valkey 9.0",
        frequency: Frequency::EveryPoll,
        acl_rule: "+cluster|getslotmigrations",
        if_denied: "the exporter does not see which slots an atomic migration moves, or why it failed; migration_slow is \
                    unknown during such a migration",
        ..DEFAULTS
    },
    Command {
        name: "cluster_migration_status",
        args: &["CLUSTER", "MIGRATION", "STATUS", "ALL"],
        since: "Redis 8.4",
        frequency: Frequency::EveryPoll,
        // The permission also allows IMPORT and CANCEL, so the recommended ACL rules do not contain it. If the user has
        // it anyway, the reply is used; otherwise CLUSTER INFO and INFO show whether a migration makes progress.
        acl_rule: "",
        if_denied: "the exporter does not see which slots an atomic migration moves; migration_slow is unknown during such a \
                    migration",
        ..DEFAULTS
    },
    Command {
        name: "cluster_links",
        args: &["CLUSTER", "LINKS"],
        since: "Redis 7.0, Valkey 7.2",
        frequency: Frequency::RoundRobin,
        acl_rule: "+cluster|links",
        if_denied: "bus_links_saturated is unknown for nodes that limit the send buffers of their bus links",
        ..DEFAULTS
    },
    Command {
        name: "config_get",
        args: &CONFIG_GET,
        frequency: Frequency::SlowInterval,
        acl_rule: "+config|get",
        if_denied: "address_lost, bus_links_saturated, config_drift, config_risky and nodes_differ are unknown unless other \
                    replies show a problem; gossip_rate_high and hostname_unresolved can be unknown",
        ..DEFAULTS
    },
    Command {
        name: "lastsave",
        args: &["LASTSAVE"],
        frequency: Frequency::SlowInterval,
        reply_format: ReplyFormat::Integer,
        acl_rule: "+lastsave",
        if_denied: "split_brain does not show when each side was last saved",
        ..DEFAULTS
    },
    Command {
        name: "time",
        args: &["TIME"],
        frequency: Frequency::SlowInterval,
        acl_rule: "+time",
        if_denied: "clock_skew is less precise",
        ..DEFAULTS
    },
    Command {
        name: "slowlog_len",
        args: &["SLOWLOG", "LEN"],
        frequency: Frequency::SlowInterval,
        reply_format: ReplyFormat::Integer,
        acl_rule: "+slowlog|len",
        if_denied: "rediscluster_node_slowlog_length is missing",
        ..DEFAULTS
    },
    Command {
        name: "latency_latest",
        args: &["LATENCY", "LATEST"],
        frequency: Frequency::SlowInterval,
        acl_rule: "+latency|latest",
        if_denied: "rediscluster_node_latency_event_latest_seconds is missing",
        ..DEFAULTS
    },
    Command {
        name: "info_commandstats",
        args: &["INFO", "commandstats"],
        frequency: Frequency::SlowInterval,
        reply_format: ReplyFormat::InfoSections,
        acl_rule: "+info",
        if_denied: "keys_flushed and node_stalled are unknown, and metrics by command are missing; client_errors and requests_failing are unknown while there are errors",
        ..DEFAULTS
    },
    Command {
        name: "info_latencystats",
        args: &["INFO", "latencystats"],
        since: "Redis 7.0, Valkey 7.2",
        frequency: Frequency::OptIn,
        reply_format: ReplyFormat::InfoSections,
        acl_rule: "+info",
        if_denied: "latency percentiles by command are missing",
        ..DEFAULTS
    },
    Command {
        name: "cluster_slot_stats",
        args: &["CLUSTER", "SLOT-STATS", "ORDERBY", "key-count", "LIMIT", "10"],
        since: "Redis 8.2, Valkey 8.0",
        frequency: Frequency::SlowInterval,
        acl_rule: "+cluster|slot-stats",
        if_denied: "load_imbalanced does not show the hottest slots, and `plan rebalance` has to count the keys of each slot",
        ..DEFAULTS
    },
    Command {
        name: "hotkeys_get",
        args: &["HOTKEYS", "GET"],
        since: "Redis 8.6, Valkey 9.2",
        frequency: Frequency::OptIn,
        reply_format: ReplyFormat::ArrayOrNil,
        acl_rule: "+hotkeys|get",
        if_denied: "load_imbalanced does not show the hottest keys",
        ..DEFAULTS
    },
    Command {
        name: "cluster_countkeysinslot",
        args: &["CLUSTER", "COUNTKEYSINSLOT"],
        frequency: Frequency::OnDemand,
        reply_format: ReplyFormat::Integer,
        acl_rule: "+cluster|countkeysinslot",
        if_denied: "orphaned_keys is unknown, and migrations do not show how many keys are left",
        ..DEFAULTS
    },
    Command {
        name: "dbsize",
        args: &["DBSIZE"],
        frequency: Frequency::OnDemand,
        reply_format: ReplyFormat::Integer,
        acl_rule: "+dbsize",
        if_denied: "orphaned_keys is unknown",
        ..DEFAULTS
    },
    Command {
        name: "client_list",
        args: &["CLIENT", "LIST", "TYPE", "normal"],
        frequency: Frequency::OnDemand,
        reply_format: ReplyFormat::ClientRows,
        acl_rule: "+client|list",
        if_denied: "failover_traffic_missing does not name the clients, and commands_refused finds paused writes only on \
                    Valkey 8.1 and later",
        ..DEFAULTS
    },
    Command {
        name: "acl_users",
        args: &["ACL", "USERS"],
        frequency: Frequency::SlowInterval,
        // The recommended ACL rules do not contain `+acl|users`. Add that rule to have the users of the nodes compared.
        acl_rule: "",
        if_denied: "nodes_differ does not compare the names of users",
        ..DEFAULTS
    },
    Command {
        name: "slowlog_get",
        args: &["SLOWLOG", "GET", "32"],
        frequency: Frequency::OnDemand,
        // The recommended ACL rules do not contain `+slowlog|get`, because the reply has keys and values.
        acl_rule: "",
        if_denied: "findings about busy, slow or blocked nodes do not name the clients, and \
                    rediscluster_node_slowlog_last_duration_seconds is missing, and before Redis 8.8 also rediscluster_node_slow_commands_total",
        ..DEFAULTS
    },
];
