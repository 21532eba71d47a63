//! The dashboard of one node: its sections, and its first screen.

use super::node_details as details;
use super::panel::*;
use super::queries::*;
use super::shared_panels::*;
use super::style::*;

const SCOPE: DashboardScope = DashboardScope::Node;

pub(super) fn list_sections() -> Vec<Section> {
    vec![
        Section::open("", list_first_screen()),
        Section::open("State", list_state()),
        Section::open("Load", details::list_load()),
        Section::open("Memory and keys", details::list_memory()),
        Section::open("Replication", details::list_replication()),
        Section::closed("Bus", details::list_bus()),
        Section::closed("Persistence", details::list_persistence()),
        Section::closed("Exporter queries", details::list_exporter()),
    ]
}

/// Keeps the series of this node and of its replicas.
const OF_NODE_OR_REPLICAS: &str =
    r#" and on (redis_node) (@node_name_info or @node_name_info{primary="$redis_node"})"#;

const ROLE: &str = r#"topk(1, max by (role) (@node_name_info * on (job, instance) group_left () @view_rank))
or on () label_replace(vector(0), "role", "unknown", "", "")"#;

fn list_first_screen() -> Vec<Panel> {
    vec![
        tile("Reachable", YES_OR_NO)
            .about(
                "Whether the node replied to all required commands in the last poll. It is unknown if no \
                 exporter sees the cluster.",
            )
            .query("max(@node_up and on (instance) @view_rank > 0)")
            .runbooks(&["node_failed", "node_unreachable"])
            .width(3),
        tile("Role", COUNT)
            .about("Role according to the node, or to its peers while it does not reply.")
            .series_as(Look::Legend, "{{role}}", ROLE)
            .width(3),
        tile("Cluster state", CLUSTER_STATE)
            .about("State of the cluster according to this node. Others may see another one.")
            .query("min(@node_cluster_state_ok)")
            .runbooks(&["slots_uncovered", "quorum_lost"])
            .width(3),
        tile("Flagged by", COUNT.warn_from(1.0, "orange"))
            .about("Number of peers that flag the node as failing (`fail?` or `fail`).")
            .query("max(@node_suspected_by)")
            .runbooks(&["node_suspected", "node_failed"])
            .width(3),
        build_memory_tile("Memory usage").width(3),
        build_time_until_full().width(3),
        tile("Response time", RESPONSE_TIME)
            .about(
                "Time until the reply to the commands of a poll. A single command of a client is faster. A \
                 reply that takes longer than `poll.timeout` is not shown.",
            )
            .query("max(@node_response_seconds)")
            .runbooks(&["node_slow"])
            .width(3),
        tile("Uptime", UPTIME)
            .about("Time since the server process started.")
            .query("min(@node_uptime_seconds)")
            .width(3),
        build_finding_table(),
        graph("Slots", COUNT)
            .about(
                "Slots that the node owns according to itself, and the slots of the cluster without a \
                 live owner.",
            )
            .series("owned", dip(ALL, "@node_slots_owned"))
            .series(
                "uncovered in the cluster",
                "16384 - max(min_over_time(@slots_covered[$__rate_interval]))",
            )
            .runbooks(&["slots_uncovered"])
            .width(6),
        finish_lag(
            graph("Replication lag", BYTES)
                .about(
                    "Bytes that this node is behind its primary, or that its replicas are behind this \
                     node. The lag is unknown during a full sync. The orange line is the lag from which a \
                     check fires.",
                )
                .series(
                    "{{redis_node}}",
                    agreed_peak(NODE, r#"@node_replication_lag_bytes{redis_node!=""}"#) + OF_NODE_OR_REPLICAS,
                ),
            min(NODE, r#"@node_replication_lag_limit_bytes{redis_node!=""}"#) + OF_NODE_OR_REPLICAS,
        ),
        finish_fragmentation(
            graph("Fragmentation in bytes", BYTES)
                .series("total", peak(ALL, "@node_memory_fragmentation_bytes"))
                .series("in the allocator", peak(ALL, "@node_memory_allocator_fragmentation_bytes"))
                .series("outside the allocator", peak(ALL, "@node_memory_rss_overhead_bytes")),
        ),
        finish_gossip(graph("Gossip messages", MESSAGE_RATE).series("sent", sum(ALL, rate("type", GOSSIP)))),
    ]
}

fn build_finding_table() -> Panel {
    let findings = SCOPE.keep_best("@node_finding_start_timestamp_seconds");
    let has_none = format!("max(@node_up and on (instance) @view_rank > 0) == 1 unless on () ({findings})");
    let rows = min("check, severity, position, headline", findings);

    start_problem_table("Findings about this node")
        .about(
            "Current problems of this node, highest priority first (P1, P2, P3). Problems of the whole \
             cluster are on the dashboard of the cluster.",
        )
        .label("Problem", 0, PROSE, "headline")
        .column("Since", 115, TIME, format!("1000 * bottomk by (check) (1, {rows})"))
        .label("Runbook", 220, RUNBOOK_LINK, "check")
        .query(state_in_row("No finding is about this node.", &has_none))
        .if_empty("No finding about this node is known. The dashboard of the cluster has all problems.")
}

const ATTRIBUTES: &str = "topk(1, max by (redis_node, redis_shard, node_id, server, version, availability_zone) \
    (@node_info or on () last_over_time(@node_info[$__range])))";

fn list_state() -> Vec<Panel> {
    vec![
        table("Node details", 4)
            .about(
                "Attributes of the node. If the node does not reply, the table has the error and the last \
                 known attributes.",
            )
            .query(ATTRIBUTES)
            .query("topk(1, max by (redis_node, error) (@node_ask_error unless on () @node_up == 1))")
            .label("Node", 0, TEXT, "redis_node")
            .label("Error", 100, TEXT, "error")
            .label("Server", 100, TEXT, "server")
            .label("Version", 100, TEXT, "version")
            .label("Zone", 120, TEXT, "availability_zone")
            .label("Node id", 360, TEXT, "node_id")
            .label("Shard", 360, TEXT, "redis_shard"),
        timeline("State over time", YES_OR_NO)
            .about("Whether the node replies, how it sees the cluster, and its connection to its primary.")
            .series("reachable", agreed_dip(ALL, "@node_up") + " or vector(2)")
            .series("cluster ok", dip(ALL, "@node_cluster_state_ok"))
            .series("replication link", dip(ALL, "@node_replication_link_up"))
            .series("dataset loaded", peak(ALL, "@node_loading") + " == bool 0")
            .series("not flagged by peers", peak(ALL, "@node_suspected_by") + " == bool 0")
            .runbooks(&["node_unreachable", "replica_link_down", "node_suspected"]),
        graph("Client wait and stalls", SECONDS)
            .about(
                "*p50* and *p99*: how long a client waits for a fast command, measured with PINGs over two \
                 minutes or more. A replica without readers gets no PINGs. *Poll*: time until the reply to \
                 all commands of a poll, if it is below `poll.timeout`. Dots: mean length of the stalls \
                 around that time.",
            )
            .series("p99", client_wait(0.99, "$__rate_interval", ALL))
            .series("p50", client_wait(0.5, "$__rate_interval", ALL))
            .series_as(Look::Thin, "poll", peak(ALL, "@node_response_seconds"))
            .series_as(Look::Dots, "stall", stall_length(ALL))
            .runbooks(&["node_slow", "node_stalled"]),
    ]
}
