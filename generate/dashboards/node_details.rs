//! The sections of the dashboard of one node below its first screen.

use super::panel::*;
use super::queries::*;
use super::style::*;

const CONNECTION_USAGE: &str = "(max(max_over_time(@node_clients_connected[$__rate_interval])) \
    + (max(@node_connected_replicas) or vector(0)) + (max(@node_cluster_connections) or vector(0))) / max(@node_clients_max > 0)";

/// The CPU time of a process or a thread per second. The names of its two counters have this `ending`.
fn cpu_rate(ending: &str) -> String {
    let user = rate(ALL, &format!("@node_cpu_user_{ending}"));
    let system = rate(ALL, &format!("@node_cpu_system_{ending}"));
    format!("{user} + {system}")
}

pub(super) fn list_load() -> Vec<Panel> {
    vec![
        graph("Busy share", PERCENT)
            .about("Share of the time in which the main thread works. At 100 %, requests wait in line.")
            .series("busy", peak(ALL, "@node_busy_ratio"))
            .limit("busy_ratio")
            .runbooks(&["node_saturated"])
            .width(6),
        graph("Time by command", PERCENT)
            .about(
                "Share of the time that the main thread spends on each command. A script includes the \
                 commands that it calls. Each node reports its most expensive commands, without those of \
                 the exporter.",
            )
            .series("{{command}}", peak("command", "@node_command_time_ratio"))
            .without_last_value()
            .runbooks(&["node_saturated"])
            .width(6),
        graph("Time by activity", PERCENT)
            .about(
                "What the main thread spends its time on. Commands, expiry and fork are measured, and the \
                 other shares are estimates.",
            )
            .series("{{activity}}", peak("activity", "@node_activity_time_ratio"))
            .runbooks(&["node_saturated"])
            .width(6),
        graph("Errors by code", RATE)
            .about(
                "Failed requests and refused logins of applications per second. The errors of the \
                 exporter, redirects and other errors of normal operation are left out. A code appears with \
                 its first errors, which only *all failed requests* and the cluster dashboard show.",
            )
            .series("{{error}}", rate("error", "@node_request_errors_total"))
            .series("all failed requests", rate(ALL, "@node_requests_failed_total"))
            .runbooks(&["requests_failing"])
            .if_empty("No errors known")
            .width(6),
        graph("Requests per second", RATE)
            .about("Requests of applications. Monitoring, logins and replication are left out.")
            .series("requests", rate(ALL, "@node_requests_total")),
        graph("Connections", COUNT)
            .about("Clients, replicas and cluster bus links share the limit maxclients.")
            .series("clients", peak(ALL, "@node_clients_connected"))
            .series("blocked", peak(ALL, "@node_clients_blocked"))
            .series("bus", peak(ALL, "@node_cluster_connections"))
            .series("replicas", dip(ALL, "@node_connected_replicas")),
        graph("Connection limit usage", PERCENT)
            .about("Clients, replicas and bus links as a share of maxclients.")
            .series("used", CONNECTION_USAGE)
            .limit("clients_ratio"),
        graph("Keyspace hits and misses", RATE)
            .about("Lookups per second that found a key, and that found none.")
            .series("hits", rate(ALL, "@node_keyspace_hits_total"))
            .series("misses", rate(ALL, "@node_keyspace_misses_total"))
            .runbooks(&["eviction_pressure"]),
        graph("All error replies", RATE)
            .about(
                "Per second, by error, also to the exporter. MOVED and ASK are redirects. CLUSTERDOWN, \
                 OOM, MISCONF and NOREPLICAS are refused commands. The first errors of a code show only in *all*.",
            )
            .series("{{error}}", rate("error", "@node_errors_total"))
            .series("all", rate(ALL, "@node_error_replies_total"))
            .runbooks(&["redirect_storm", "commands_refused"]),
        graph("New connections", RATE)
            .about("Accepted and rejected connections per second.")
            .series("accepted", rate(ALL, "@node_connections_received_total"))
            .series("rejected at maxclients", rate(ALL, "@node_connections_rejected_total"))
            .runbooks(&["clients_near_limit"]),
        graph("Network traffic", BYTE_RATE)
            .about("Bytes per second, clients and replication.")
            .series("received", rate(ALL, "@node_net_received_bytes_total"))
            .series("sent", rate(ALL, "@node_net_sent_bytes_total"))
            .series("received, replication", rate(ALL, "@node_replication_received_bytes_total"))
            .series("sent, replication", rate(ALL, "@node_replication_sent_bytes_total")),
        graph("CPU usage", PERCENT)
            .about("CPU seconds per second. The node is saturated when its main thread is near 100 %.")
            .series("process", cpu_rate("seconds_total"))
            .series("main thread", cpu_rate("main_thread_seconds_total")),
        graph("Slow commands and forks", COUNT)
            .about(
                "Bars: new entries in the slow log. Before Redis 8.8, they need the permission \
                 +slowlog|get. Line: how long the last fork blocked the server (right axis).",
            )
            .series_as(Look::Bars, "slow commands", count_events(ALL, "@node_slow_commands_total"))
            .series_as(Look::Styled(SECONDS), "last fork", peak(ALL, "@node_last_fork_seconds")),
    ]
}

pub(super) fn list_memory() -> Vec<Panel> {
    vec![
        graph("Memory", BYTES)
            .about("Allocated memory and resident memory. The red line is maxmemory, if it is set.")
            .series("used", peak(ALL, "@node_memory_used_bytes"))
            .series("resident", peak(ALL, "@node_memory_rss_bytes"))
            .series_as(Look::Line("red"), "maxmemory", "max(@node_memory_max_bytes) > 0")
            .runbooks(&["memory_exhaustion"]),
        graph("Memory by purpose", BYTES)
            .about(
                "Parts of the used memory. The hash tables and the memory of an empty server have no line.",
            )
            .series("keys", peak(ALL, "@node_memory_dataset_bytes"))
            .series("clients", peak(ALL, "@node_memory_clients_bytes"))
            .series("buffers of replicas", peak(ALL, "@node_memory_replica_clients_bytes"))
            .series("backlog", peak(ALL, "@node_memory_replication_backlog_bytes"))
            .series("bus links", peak(ALL, "@node_memory_cluster_links_bytes"))
            .series("AOF buffer", peak(ALL, "@node_memory_aof_buffer_bytes"))
            .series("scripts", script_engines(ALL))
            .runbooks(&["lua_memory_high"]),
        graph("Fragmentation ratio", RATIO)
            .about(
                "Resident memory divided by allocated memory. It matters only if much memory is wasted. 3 \
                 to 5 is normal for small idle servers. Bars show when active defragmentation runs.",
            )
            .series("resident over allocated", peak(ALL, "@node_memory_fragmentation_ratio"))
            .series(
                "allocator fragmentation (reduced by activedefrag)",
                peak(ALL, "@node_memory_allocator_fragmentation_ratio"),
            )
            .series(
                "allocator reserve (freed by MEMORY PURGE)",
                peak(ALL, "@node_memory_allocator_rss_ratio"),
            )
            .series_as(Look::Bars, "defragmentation runs", peak(ALL, "@node_active_defrag_running"))
            .runbooks(&["fragmentation_high"]),
        graph("Keys", COUNT)
            .about(
                "All keys, and keys with an expiry. Each point is the lowest value since the previous \
                 point.",
            )
            .series("keys", sum(ALL, dip("db", "@node_keys")))
            .series("with an expiry", sum(ALL, dip("db", "@node_keys_expiring")))
            .lowest_first(),
        graph("Evicted and expired keys", RATE)
            .about("Per second. Evictions are normal for a cache; otherwise they lose data.")
            .series("evicted", rate(ALL, "@node_keys_evicted_total"))
            .series("expired", rate(ALL, "@node_keys_expired_total"))
            .runbooks(&["eviction_pressure"]),
    ]
}

pub(super) fn list_replication() -> Vec<Panel> {
    vec![
        graph("Replication backlog", BYTES)
            .about(
                "Size of the backlog, and the data in it. A replica that is further behind needs a full \
                 sync.",
            )
            .series("size", peak(ALL, "@node_replication_backlog_bytes"))
            .series("history", dip(ALL, "@node_replication_backlog_history_bytes")),
        graph("Full and partial syncs", COUNT)
            .about("Number within 15 minutes that replicas requested from this node.")
            .series("full", max(ALL, "increase(@node_resyncs_full_total[15m])"))
            .series("partial {{result}}", max("result", "increase(@node_resyncs_partial_total[15m])"))
            .limit("full_resyncs"),
    ]
}

pub(super) fn list_bus() -> Vec<Panel> {
    vec![
        graph("Bus messages sent", MESSAGE_RATE)
            .about("Per second, by type.")
            .series("{{type}}", rate("type", "@node_bus_messages_sent_total"))
            .runbooks(&["gossip_rate_high"]),
        graph("Bus messages received", MESSAGE_RATE)
            .about("Per second, by type.")
            .series("{{type}}", rate("type", "@node_bus_messages_received_total")),
        graph("Bus links", COUNT)
            .about("Links by direction, links that are down, and the fullest send buffer (right axis).")
            .series("{{direction}}", dip("direction", "@node_bus_links"))
            .series("down", peak(ALL, "@node_bus_links_down"))
            .series_as(
                Look::Styled(BYTES),
                "fullest buffer",
                peak(ALL, "@node_bus_send_buffer_used_max_bytes"),
            )
            .runbooks(&["node_suspected", "bus_links_saturated"]),
    ]
}

pub(super) fn list_persistence() -> Vec<Panel> {
    vec![
        timeline(
            "Last saves",
            COUNT.states(&[("0", "failed", "orange"), ("1", "ok", "green"), ("2", "unknown", "purple")]),
        )
        .about("Whether the last RDB save, AOF write and AOF rewrite succeeded.")
        .series("RDB save", dip(ALL, "@node_rdb_last_save_ok") + " or vector(2)")
        .series("AOF write", dip(ALL, "@node_aof_last_write_ok"))
        .series("AOF rewrite", dip(ALL, "@node_aof_last_rewrite_ok"))
        .runbooks(&["persistence_failing"]),
        graph("Changes since the last save", COUNT)
            .about("Without AOF, a crash would lose them.")
            .series("changes", peak(ALL, "@node_rdb_changes_since_last_save")),
        graph("Background saves", COUNT)
            .about("1 while a background process is running.")
            .series("RDB save", peak(ALL, "@node_rdb_save_in_progress"))
            .series("AOF rewrite", peak(ALL, "@node_aof_rewrite_in_progress")),
    ]
}

pub(super) fn list_exporter() -> Vec<Panel> {
    vec![
        timeline("Successful commands", YES_OR_NO)
            .about(
                "Whether the replies to the commands of the exporter could be used. A command has a row of its \
                 own while it fails, which usually means a missing permission.",
            )
            .series(
                "{{probe}}",
                dip("probe", "@node_probe_up")
                    + r#" or on () label_replace(max(@node_up == 1) or vector(2), "probe", "all", "", "")"#,
            )
            .runbooks(&["view_incomplete"]),
        graph("Clock difference", SECONDS)
            .about(
                "Clock of the server minus clock of the exporter. The check compares the nodes with each \
                 other.",
            )
            .series("highest", peak(ALL, "@node_clock_offset_seconds"))
            .series("lowest", dip(ALL, "@node_clock_offset_seconds"))
            .runbooks(&["clock_skew"]),
    ]
}
