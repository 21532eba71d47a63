//! The closed sections of the dashboard of one cluster.

use super::panel::*;
use super::queries::*;
use super::style::*;

/// The number of slots that an exporter has observed, averaged over five minutes: 16384 if it has seen the whole cluster all the
/// time. The queries add up one such window for each minute.
///
/// `offset -5m` makes each window cover the five minutes after its point. So the newest minute is counted in five windows, like all
/// earlier minutes. With windows that look back, it would be counted in only one.
const OBSERVED: &str = "rate(@slots_observed_seconds_total[5m] offset -5m)";

/// The query for the share of slot time that was not served in 30 days. It adds up short windows, because `increase` over 30 days is
/// wrong if one exporter has replaced another. In each window it prefers an exporter that has observed the whole window, because an
/// exporter that has just returned can count the same outage a second time.
fn measure_unserved_share() -> String {
    let unserved = "sum by (job, instance) (rate(@slots_unserved_seconds_total[5m] offset -5m))";
    let once =
        format!("max({unserved} and on (instance) abs({OBSERVED} / 16384 - 1) < 0.05 or on () {unserved})");
    format!("sum_over_time({once}[30d:1m])\n/ (sum_over_time(max({OBSERVED})[30d:1m]) > 0)")
}

pub(super) fn list_slots() -> Vec<Panel> {
    vec![
        tile("Service, 30 days", PERCENT.decimals(3))
            .about(
                "*Served*: the share of the observed time in which the slots were served, as an average \
                 of all slots. *Time observed*: how much of the 30 days an exporter has observed. Nothing \
                 is known about the other time. Time that two exporters have observed counts once.",
            )
            .series("served", format!("clamp_min(1 - {}, 0)", measure_unserved_share()))
            .series_as(
                Look::Styled(SECONDS.decimals(0)),
                "time observed",
                format!("sum_over_time(max({OBSERVED})[30d:1m]) * 60 / 16384"),
            )
            .runbooks(&["slots_interrupted"]),
        tile(
            "Error budget left",
            PERCENT.decimals(0).warn_below(0.0, "orange").states(&[("0", "used up", "orange")]),
        )
        .about(
            "Share of the allowed downtime that is left. The objective at the top of this dashboard sets \
             that downtime. Only the observed time of the last 30 days counts.",
        )
        .query(format!("clamp_min(1 - {} / (1 - $objective / 100), 0)", measure_unserved_share()))
        .runbooks(&["slots_interrupted"]),
        tile("Failures survived", COUNT.warn_below(1.0, "orange"))
            .about("Failures of nodes, one after the other, that the weakest shard survives now.")
            .query(min(ALL, max("redis_shard", "@shard_failures_survived")))
            .runbooks(&["failover_not_ready"]),
        tile("Slot conflicts", COUNT.warn_from(1.0, "red"))
            .about(
                "Slots that two or more primaries claim: a split brain. Both sides may accept writes. The \
                 writes of one side will be lost.",
            )
            .query("max(@slots_contested)")
            .runbooks(&["split_brain"]),
        tile("Spare votes", COUNT.warn_below(1.0, "red").states(&[("0", "0", "orange")]))
            .about(
                "Voting primaries that reach each other, minus the votes that a failover needs. Below 0, \
                 no failover can happen. At 0, one more failed primary prevents all failovers.",
            )
            .query("max(@voting_primaries_reachable - @quorum_size)")
            .runbooks(&["quorum_lost", "node_failed"]),
        graph("Unserved slots by reason", COUNT)
            .about(
                "Average number of slots without service, also between two scrapes. An outage that is \
                 proven only afterwards is drawn at that later time.",
            )
            .series(
                "{{reason}}",
                format!("clamp_max({}, 16384){IF_SEEN}", rate("reason", "@slots_unserved_seconds_total")),
            )
            .runbooks(&["slots_flapping"]),
        graph("Slots by primary", COUNT)
            .about("Slots that each node owns according to itself. In a split brain, both owners have them.")
            .nodes(peak(NODE, "@node_slots_owned") + " > 0")
            .runbooks(&["slots_imbalanced"]),
    ]
}

pub(super) fn list_topology() -> Vec<Panel> {
    let panels = [
        graph("Nodes by role", COUNT)
            .about("Known nodes, primaries and replicas.")
            .series("known", peak(ALL, "@nodes_known"))
            .series("primaries", peak(ALL, "@primaries"))
            .series("replicas", dip(ALL, "@replicas"))
            .runbooks(&["nodes_unexpected"]),
        graph("Slot maps and partitions", COUNT)
            .about(
                "Distinct slot maps, and groups of nodes that reach each other. Both are 1 in a healthy \
                 cluster.",
            )
            .series("distinct slot maps", peak(ALL, "@slot_maps"))
            .series("groups of nodes", peak(ALL, "@partitions"))
            .runbooks(&["slot_maps_disagree", "partitioned"]),
        graph("Nodes flagged by peers", COUNT)
            .about(
                "Number of peers that flag a node as failing (`fail?` or `fail`). If it replies to the \
                 exporter nevertheless, its cluster bus port is blocked or there is a network partition.",
            )
            .nodes(peak(NODE, "@node_suspected_by"))
            .runbooks(&["node_suspected"]),
        graph("Failovers and topology changes", COUNT)
            .about("Bars are failovers, and dots are changes of the topology.")
            .series_as(Look::Bars, "failovers", count_events(ALL, "@failovers_total") + IF_SEEN)
            .series_as(Look::Dots, "{{kind}}", count_events("kind", "@topology_changes_total") + " > 0")
            .runbooks(&["failover_happened"]),
    ];
    panels.map(|panel| panel.width(6)).into()
}

const LINK_STATE: Style = COUNT.states(&[
    ("0", "down", "orange"),
    ("1", "full sync", "blue"),
    ("2", "up", "green"),
    ("3", "unknown", "purple"),
]);

fn find_link_states() -> String {
    format!(
        "2 * ({} == 1) or {}",
        dip(NODE, "@node_replication_link_up"),
        peak(NODE, "@node_replication_sync_in_progress")
    )
}

pub(super) fn list_replication() -> Vec<Panel> {
    let panels = [
        graph("Replication lag in seconds", SECONDS)
            .about(
                "How old the data of each replica is: the writes of this time would be lost in a \
                 failover.",
            )
            .nodes(agreed_peak(NODE, "@node_replication_lag_seconds"))
            .limit("replication_lag_seconds"),
        graph("Lag: not received, or not applied", BYTES)
            .about(
                "*Not received*: the link is slow, or the replica is too busy to read. *Not applied*: the \
                 writes wait in the memory of the replica, because it is paused, or one large write is \
                 still arriving.",
            )
            .series("{{redis_node}} not received", peak(NODE, "@node_replication_lag_unreceived_bytes"))
            .series("{{redis_node}} not applied", peak(NODE, "@node_replication_lag_unapplied_bytes"))
            .runbooks(&["replication_lag"]),
        timeline("Replication links", LINK_STATE)
            .about(
                "The worst connection of a replica to its primary, and each connection that was not up in \
                 the time range.",
            )
            .series("worst link", min(ALL, find_link_states()) + " or vector(3)")
            .nodes(format!("({}) < 2", find_link_states()))
            .runbooks(&["replica_link_down"]),
        graph("Full and partial syncs", COUNT)
            .about("Full syncs within 15 minutes by primary, and partial syncs of all nodes.")
            .nodes(max(NODE, "increase(@node_resyncs_full_total[15m])"))
            .series(
                "partial {{result}}",
                sum("result", max("redis_node, result", "increase(@node_resyncs_partial_total[15m])")),
            )
            .limit("full_resyncs"),
    ];
    panels.map(|panel| panel.width(6)).into()
}

/// Adds the label `host` to series of nodes.
fn add_host(series: &str) -> String {
    format!(r#"label_replace({series}, "host", "$1", "redis_node", "(.*):[0-9]+")"#)
}

pub(super) fn list_memory() -> Vec<Panel> {
    vec![
        graph("Memory usage", PERCENT)
            .about(
                "Used memory as a share of maxmemory, or of the memory of the host. A cache that evicts \
                 keys is normally full. For a host, it is the resident memory of all its nodes.",
            )
            .nodes(max(NODE, PEAK_MEMORY_USAGE))
            .series(
                "all of {{host}}",
                sum("host", add_host(&peak(NODE, "@node_memory_rss_bytes")))
                    + " / "
                    + &max("host", add_host("@node_memory_system_bytes")),
            )
            .limit("memory_used_ratio"),
        graph("Fragmentation ratio", RATIO.states(&[("0", "low", "")]))
            .about(
                "Resident memory divided by allocated memory. *Low*: the node wastes so little that its \
                 ratio means nothing. 3 to 5 is normal for small idle servers.",
            )
            .nodes(format!("max_over_time({}{HALF_MINUTES})", max(NODE, FRAGMENTATION)))
            .limit("fragmentation_elevated_ratio")
            .limit("fragmentation_ratio"),
        graph("Script memory", BYTES)
            .about("Memory of script engines and cached scripts.")
            .nodes(format!("({}) + {}", script_engines(NODE), peak(NODE, "@node_memory_scripts_bytes")))
            .limit("lua_memory_bytes"),
    ]
}

pub(super) fn list_bus() -> Vec<Panel> {
    vec![
        graph("Bus messages by type", MESSAGE_RATE)
            .about(
                "Sent per second, all nodes. Many messages of the types fail, update and auth mean that \
                 the cluster keeps changing. publish comes from applications and goes to every node.",
            )
            .series("{{type}}", sum("type", rate("redis_node, type", "@node_bus_messages_sent_total"))),
        graph("Failed bus links", COUNT)
            .about(
                "Bus links of all nodes. *Down*: links that are down. *Closed*: links that were closed \
                 within 5 minutes, because their send buffer exceeded `cluster-link-sendbuf-limit`.",
            )
            .series("down", sum(ALL, peak(NODE, "@node_bus_links_down")))
            .series("closed", sum(ALL, max(NODE, "increase(@node_bus_links_closed_total[5m])")))
            .runbooks(&["node_suspected", "bus_links_saturated"]),
    ]
}

pub(super) fn list_migrations() -> Vec<Panel> {
    vec![
        graph("Slots in migration", COUNT)
            .about("By mechanism: `setslot` for MIGRATING and IMPORTING, `atomic` for atomic slot migration.")
            .series("{{mechanism}}", peak("mechanism", "@slots_open"))
            .runbooks(&["migration_stalled", "migration_unsafe"]),
        graph("Age of the oldest migration", SECONDS)
            .about("0 without a migration.")
            .series(
                "oldest",
                format!(
                    "max_over_time((time() - min(@migration_oldest_start_timestamp_seconds)){HALF_MINUTES})"
                ) + " or 0 * max(@slots_open)",
            )
            .limit("migration_slow_seconds")
            .limit("migration_stalled_seconds"),
        graph("Keys left to migrate", COUNT)
            .about(
                "Keys in open slots that are still at the source. If the number does not fall, the \
                 migration is stalled.",
            )
            .series("keys", peak(ALL, "@migration_keys_remaining"))
            .runbooks(&["migration_stalled"]),
        graph("Redirects", RATE)
            .about(
                "MOVED and ASK replies per second, by node. Many of them without a change of the topology \
                 come from clients that do not refresh their slot map.",
            )
            .nodes(sum(NODE, rate("redis_node, error", r#"@node_errors_total{error=~"MOVED|ASK"}"#)))
            .limit("redirects_per_second"),
        graph("Speed of migrations", BYTE_RATE)
            .about("Bytes that migrations move to other nodes, per second.")
            .series("moved", rate(ALL, "@migration_moved_bytes_total") + IF_SEEN)
            .runbooks(&["migration_stalled"]),
        graph("Time left", SECONDS)
            .about("Until the slots that are open now have moved, at the speed of the last minute.")
            .series("{{source}} to {{target}}", peak("source, target", "@migration_remaining_seconds"))
            .runbooks(&["migration_stalled"])
            .if_empty("No migration known"),
    ]
}

const UNKNOWN_CHECKS: &str = "min by (check) (max_over_time(@check_unknown[$__rate_interval]))";

pub(super) fn list_exporter() -> Vec<Panel> {
    vec![
        tile("Last poll", POLL_AGE)
            .about("Age of the last poll, and of everything on this page. Above 120 s it counts as a P2.")
            .query("time() - max(@poll_timestamp_seconds)")
            .width(8)
            .height(9),
        graph("Poll duration", SECONDS)
            .about("Duration of the last poll of this cluster, by exporter: at most twice `poll.timeout`.")
            .series("{{instance}}", peak("instance", "@poll_duration_seconds")),
        graph("Failed queries", RATE)
            .about("Failed queries of nodes per second, by error.")
            .series("{{error}}", rate("error", "@exporter_ask_errors_total"))
            .runbooks(&["node_unreachable", "view_incomplete"]),
        graph("Checks with unknown result", COUNT)
            .about("Checks that are neither firing nor clear in any exporter, because replies are missing.")
            .series("in all", sum(ALL, UNKNOWN_CHECKS))
            .series("{{check}}", format!("{UNKNOWN_CHECKS} > 0"))
            .runbooks(&["view_incomplete"]),
        graph("Exporter CPU", PERCENT)
            .about("CPU seconds per second, for all clusters of the exporter.")
            .series(
                "{{instance}}",
                rate("instance", r#"process_cpu_seconds_total{job=~"$job"}"#) + " and on (instance) @up",
            ),
        graph("Exporter memory", BYTES).about("Resident memory, for all clusters of the exporter.").series(
            "{{instance}}",
            peak("instance", r#"process_resident_memory_bytes{job=~"$job"}"#) + " and on (instance) @up",
        ),
    ]
}
