//! The panels of the dashboard of one cluster that show its requests, its latency and its capacity.

use super::panel::*;
use super::queries::*;
use super::style::*;

/// The last line of the first screen.
pub(super) fn list_overview() -> Vec<Panel> {
    let graphs = [
        graph("Requests by command", RATE)
            .about(
                "Calls of applications per second on all nodes, without monitoring and replication. They \
                 are counted once per `poll.slow_interval`, so a change shows later than in other graphs.",
            )
            .series("{{command}}", stepped_rate("command", "@command_calls_total") + IF_SEEN)
            .if_empty("No requests known"),
        graph("Client wait by shard", SECONDS)
            .about(
                "The p99 of the wait for a fast command, measured with PINGs over two minutes or more. \
                 A shard has the name of its primary, and a replica with readers has its own line. If a \
                 line rises together with *Duration by command*, that command blocks this shard. If it \
                 rises alone, look at the busy share, the host and the network. If all lines stay flat \
                 while an application is slow, it does not wait for a blocked server.",
            )
            .series("{{name}}", add_names(client_wait(0.99, "$__rate_interval", NODE)))
            .runbooks(&["node_slow", "node_stalled"])
            .if_empty("unknown without stall_pings"),
        graph("Duration by command, p99", SECONDS)
            .about(
                "How long the servers run a call, without any wait. A p99 is only as exact as its \
                 bucket: calls of 0.2 s appear as 0.27 s. The graph has the mean if that is higher than \
                 the p99, as for calls of more than half a second. It is empty on Redis 6.2, and \
                 without the permission +latency|histogram.",
            )
            .series("{{command}}", find_command_durations())
            .runbooks(&["node_stalled"])
            .without_last_value()
            .if_empty("No durations known"),
        graph("Memory by shard", BYTES)
            .about("Memory that each primary has allocated. The red line is the lowest maxmemory, if any is set.")
            .nodes(peak(NODE, "@node_memory_used_bytes") + OF_PRIMARIES)
            .series_as(Look::Line("red"), "maxmemory", "min(@node_memory_max_bytes > 0)")
            .runbooks(&["memory_exhaustion"]),
    ];
    graphs.map(|graph| graph.width(6).height(8)).into()
}

/// The query for the p99 of each command, or for its mean if that is higher. A quantile never exceeds the last bound of its histogram, so
/// alone it would show a call of 5 s as 0.54 s.
fn find_command_durations() -> String {
    let read = |part| read_slow_rate(&format!("@command_duration_seconds_{part}"));
    let p99 = format!("histogram_quantile(0.99, {})", read("bucket"));
    let mean = format!(r#"label_replace({} / {}, "le", "mean", "", "")"#, read("sum"), read("count"));
    max("command", format!("{p99}\nor {mean}")) + " >= 0"
}

/// The query for the share of the lookups that found their key, from a function for the `lookups` of a counter. It has no result without
/// lookups.
fn find_hit_rate(lookups: impl Fn(&str) -> String) -> String {
    format!(
        "1 / (1 + {} / {}) >= 0",
        lookups("@node_keyspace_misses_total"),
        lookups("@node_keyspace_hits_total")
    )
}

/// The panels that explain a change on the first screen. One line is about busy shards, and one about the cache.
pub(super) fn list_causes() -> Vec<Panel> {
    let costliest = format!("topk by (redis_node) (1, {})", peak("redis_node, command", COMMAND_TIME));

    vec![
        graph("Costliest command by node", PERCENT)
            .about("The command on which each node spends the most time: 100 % is its main thread.")
            .series("{{command}} on {{name}}", add_names(costliest))
            .without_last_value()
            .runbooks(&["node_saturated"])
            .if_empty("No requests known"),
        graph("Busy share by node", PERCENT)
            .about("Share of the time in which the main thread works. At 100 %, requests wait in line.")
            .nodes(peak(NODE, "@node_busy_ratio"))
            .limit("busy_ratio")
            .runbooks(&["node_saturated"]),
        build_peak_table(),
        graph("Hit rate", PERCENT)
            .about(
                "Share of the lookups on all nodes that found their key. If it falls, the next two graphs \
                 show whether keys were evicted, have expired or were lost. If they are flat, \
                 applications ask for other keys.",
            )
            .series("cluster", find_hit_rate(|counter| sum(ALL, max(NODE, read_slow_rate(counter)))))
            .if_empty("No lookups known")
            .lowest_first(),
        graph("Evicted and expired keys", RATE)
            .about("Per second, all nodes. Evictions are normal for a cache; otherwise they lose data.")
            .series("evicted", sum(ALL, rate(NODE, "@node_keys_evicted_total")))
            .series("expired", sum(ALL, rate(NODE, "@node_keys_expired_total")))
            .runbooks(&["eviction_pressure"]),
        graph("Keys by primary", COUNT)
            .about(
                "Keys in all databases of each primary with slots. Each point is the lowest value since \
                 the previous point.",
            )
            .nodes(sum(NODE, dip("redis_node, db", "@node_keys")) + OF_PRIMARIES),
    ]
}

const COMMAND_TIME: &str = "@node_command_time_ratio";

/// A table of the highest values in the time range. It groups the nodes by the id of their shard, so that a failover or a new address
/// does not hide an earlier peak.
fn build_peak_table() -> Panel {
    let shards = "topk by (redis_node) (1, last_over_time(@node_info[$__range]))";
    let by_shard = |peaks: &str| {
        max(
            "redis_shard",
            format!("{} * on (redis_node) group_left (redis_shard) {shards}", max(NODE, peaks)),
        )
    };
    let memory = "max_over_time(@node_memory_used_bytes[$__range])";
    let limit = "last_over_time(@node_memory_limit_bytes[$__range])";

    let primary = r#"@node_info{role="primary"}"#;
    let last_primary = format!("{primary} or on (redis_shard) last_over_time({primary}[$__range])");

    table("Peaks by shard: can we shrink?", 9)
        .about(
            "The highest values of any node of each shard in the time range. Choose a range with your \
             busiest day. *Of limit*: the share of maxmemory, or of the memory of the host. With one of N \
             shards fewer, the others get N / (N - 1) times their load: 45 % on 4 shards become 60 % on 3.",
        )
        .query(format!("topk by (redis_shard) (1, {})", max("redis_shard, redis_node", last_primary)))
        .label("Primary", 0, NODE_LINK, "redis_node")
        .column("Memory", 100, BYTES, by_shard(memory))
        .column("Of limit", 100, PERCENT.decimals(0), by_shard(&format!("{memory} / ({limit} > 0)")))
        .column("Busy", 100, PERCENT.decimals(0), by_shard("max_over_time(@node_busy_ratio[$__range])"))
        .sort_by(&["-Of limit"])
        .width(8)
}

/// The query for the share of the waits up to a bound of their histogram, in seconds.
fn find_share_within(bound: &str) -> String {
    let count = |series: &str| sum(ALL, max(NODE, read_slow_rate(series)));
    let within = count(&format!(r#"@node_ping_seconds_bucket{{le="{bound}"}}"#));
    format!("{within} / {} >= 0", count("@node_ping_seconds_count"))
}

pub(super) fn list_details() -> Vec<Panel> {
    vec![
        graph("Requests by node", RATE)
            .about("Requests of applications per second. Commands inside scripts are included.")
            .nodes(rate(NODE, "@node_requests_total")),
        graph("Failed requests", RATE)
            .about(
                "Requests of applications that got an error, per second and node. Redirects and other \
                 errors of normal operation are left out.",
            )
            .nodes(rate(NODE, "@node_requests_failed_total"))
            .runbooks(&["commands_refused"]),
        graph("Errors by code", RATE)
            .about(
                "Failed requests and refused logins of applications per second. The errors of the \
                 exporter, redirects and other errors of normal operation are left out.",
            )
            .series("{{error}}", rate("error", "@request_errors_total") + IF_SEEN)
            .runbooks(&["requests_failing"])
            .if_empty("No errors known"),
        graph("Response time and stalls", SECONDS)
            .about(
                "Lines: time until the reply to the commands of a poll, if it is below `poll.timeout`. \
                 Dots: mean length of the stalls around that time, also between polls.",
            )
            .nodes(peak(NODE, "@node_response_seconds"))
            .series_as(Look::Dots, "{{redis_node}} stall", stall_length(NODE))
            .runbooks(&["node_slow"]),
        graph("Waits within an objective", PERCENT)
            .about(
                "Share of the PINGs to all nodes that got their reply within each time. For an objective such \
                 as 99 % within 10 ms, that line should stay above 99 %. A dead node adds no waits.",
            )
            .series("1 ms", find_share_within("0.001"))
            .series("10 ms", find_share_within("0.01"))
            .series("100 ms", find_share_within("0.1"))
            .if_empty("unknown without stall_pings")
            .lowest_first(),
        graph("Connections by node", COUNT)
            .about("Connections of clients. Those of replicas and of the cluster bus do not count.")
            .nodes(peak(NODE, "@node_clients_connected")),
        graph("Time by command", PERCENT)
            .about(
                "Time that all nodes spend on each command: 100 % is one main thread. A script includes \
                 the commands that it calls. Each node reports its most expensive commands, without those \
                 of the exporter.",
            )
            .series("{{command}}", sum("command", peak("redis_node, command", COMMAND_TIME)))
            .without_last_value()
            .runbooks(&["node_saturated"]),
        graph("Time by activity", PERCENT)
            .about(
                "What the main threads of all nodes spend their time on: 100 % is one main thread. \
                 Commands, expiry and fork are measured, and the other shares are estimates.",
            )
            .series(
                "{{activity}}",
                sum("activity", peak("redis_node, activity", "@node_activity_time_ratio")),
            )
            .runbooks(&["node_saturated"]),
        graph("Network traffic", BYTE_RATE)
            .about(
                "Bytes per second on the client ports of all nodes, including replication. The cluster \
                 bus does not count.",
            )
            .series("received", sum(ALL, rate(NODE, "@node_net_received_bytes_total")))
            .series("sent", sum(ALL, rate(NODE, "@node_net_sent_bytes_total"))),
    ]
}

const CLIENT: &str = "user, client_name";
const CLIENT_LEGEND: &str = "{{client_name}} ({{user}})";
const WITHOUT_EXPORTERS: &str = r#"{client_name!="redis-cluster-exporter"}"#;
const NO_PREFIX: &str = "unknown: needs key_prefixes";

pub(super) fn list_usage() -> Vec<Panel> {
    let graphs = [
        graph("Connections by client", COUNT)
            .about("Connections to all nodes by client name and user, with * in the place of ids. Those of the exporter are left out.")
            .series(CLIENT_LEGEND, peak(CLIENT, &format!("@client_connections{WITHOUT_EXPORTERS}")))
            .runbooks(&["clients_near_limit"])
            .if_empty("unknown: needs client_stats"),
        graph("Commands by client", RATE)
            .about("Commands per second, without those of connections that end between two lists of clients.")
            .series(CLIENT_LEGEND, stepped_rate(CLIENT, &format!("@client_commands_total{WITHOUT_EXPORTERS}")) + IF_SEEN)
            .if_empty("unknown: needs client_stats, and servers that report tot-cmds"),
        graph("Memory by key prefix", BYTES)
            .about(
                "Memory of the keys on all primaries, estimated from samples. *Not explained*: what the \
                 samples miss, such as rare big keys.",
            )
            .series("{{prefix}}", peak("prefix", "@key_prefix_memory_bytes"))
            .series_as(Look::Thin, "not explained", peak(ALL, "@key_prefix_unexplained_memory_bytes"))
            .if_empty(NO_PREFIX),
        graph("Memory without a TTL by key prefix", BYTES)
            .about("Memory of the keys that never expire, estimated from samples. A line that only grows is a leak.")
            .series("{{prefix}}", peak("prefix", "@key_prefix_memory_without_ttl_bytes"))
            .if_empty(NO_PREFIX),
    ];
    graphs.map(|graph| graph.width(6)).into()
}
