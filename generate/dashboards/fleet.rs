//! The dashboard of all clusters.

use super::cluster_state::{FailingCommands, find_verdict, find_worst_verdict, state_if_all_is_well};
use super::panel::*;
use super::queries::*;
use super::shared_panels::*;
use super::style::*;

const SCOPE: DashboardScope = DashboardScope::Fleet;

/// The query that returns 1 for each cluster, also for an hour after its last exporter has stopped.
const KNOWN: &str = "group by (redis_cluster) (last_over_time(@up[1h]))";

/// The query that counts the exporters that are down. It does not filter by cluster, because no cluster can be selected while all
/// exporters are down.
const EXPORTERS_DOWN: &str = r#"sum(min by (instance) (up{job=~"$job"} and on (job)
(present_over_time(rediscluster_up{job=~"$job"}[1h]) or present_over_time(rediscluster_up{job=~"$job"}[1w:1h]))) == bool 0)"#;

const LAST_POLL: &str = "time() - max by (redis_cluster) (@poll_timestamp_seconds)";

pub(super) fn list_sections() -> Vec<Section> {
    vec![
        Section::open("", list_first_screen()),
        Section::open("Load", list_load()),
        Section::open("Slots, nodes and replication", list_slots()),
    ]
}

/// The query for the failovers in the time range. It adds up single minutes, because `increase` over the whole range is wrong for
/// exporters that replace each other.
fn count_failovers() -> String {
    let in_a_minute = count_events(CLUSTER, "@failovers_total").replace("$__interval", "1m");
    format!("sum_over_time({in_a_minute}[$__range:1m]) or 0 * max by (redis_cluster) (@failovers_total)")
}

fn list_first_screen() -> Vec<Panel> {
    vec![
        tile("Clusters", COUNT)
            .about("Clusters that the selected exporters monitor, or have monitored in the last hour.")
            .query(format!("count({KNOWN})"))
            .width(3),
        tile("P1: act now", COUNT.warn_from(1.0, "red"))
            .about("Clusters with at least one P1.")
            .query(sum(ALL, format!("{} >= bool {VERDICT_P1}", find_verdict(SCOPE))))
            .width(3),
        tile("P2: within the hour", COUNT.warn_from(1.0, "orange"))
            .about("Clusters whose highest priority is P2.")
            .query(sum(ALL, format!("{} == bool {VERDICT_P2}", find_verdict(SCOPE))))
            .width(3),
        tile("P3: next business day", COUNT.warn_from(1.0, "yellow"))
            .about("Clusters whose highest priority is P3.")
            .query(sum(ALL, format!("{} == bool {VERDICT_P3}", find_verdict(SCOPE))))
            .width(3),
        tile("Unknown", COUNT.warn_from(1.0, "purple"))
            .about(
                "Clusters whose verdict is *unknown* or *P1, state unknown*, or whose exporters have \
                 stopped in the last hour.",
            )
            .query(format!(
                "sum(0 * group by (redis_cluster) \
                 (@verdict != {VERDICT_UNKNOWN} != {VERDICT_P1_STATE_UNKNOWN}) or {KNOWN})"
            ))
            .runbooks(&["view_incomplete"])
            .width(3),
        tile("Exporters down", COUNT.warn_from(1.0, "orange"))
            .about(
                "Exporters that Prometheus cannot scrape. That counts as a P2. The other panels are \
                 complete as long as one exporter of each cluster works.",
            )
            .query(EXPORTERS_DOWN)
            .width(3),
        tile("Oldest poll", POLL_AGE)
            .about("Longest time since the last poll of any cluster. Above 120 s it counts as a P2.")
            .query(max(ALL, LAST_POLL))
            .width(3),
        build_cluster_table(),
        build_problem_table(),
        timeline("Verdict over time", VERDICT)
            .about("Highest priority that fired in each cluster: P1, P2, P3, unknown or ok.")
            .series(
                "{{redis_cluster}}",
                format!("{} or {VERDICT_UNKNOWN} * {KNOWN}", find_worst_verdict(SCOPE)),
            ),
    ]
}

/// The query for the p99 of the wait of a client for the slowest node of each cluster.
fn find_longest_wait(window: &str) -> String {
    max(CLUSTER, client_wait(0.99, window, "redis_cluster, redis_node"))
}

fn build_cluster_table() -> Panel {
    let gossip = max(
        CLUSTER,
        sum("redis_cluster, redis_node", present_rate("redis_cluster, redis_node, type", GOSSIP)),
    );
    let FailingCommands { requests, slots, harm_or_zero } = FailingCommands::new(SCOPE);

    table("Clusters, worst first", 8)
        .about(
            "*Failing*: the share of the requests that fail, or else whether requests are delayed or at \
             risk. *Wait p99*: how long a client has waited for the slowest shard in the last five minutes. \
             *Uncovered* and *Conflicts* count slots. *Lag*, *Fragmentation*, *Gossip* and *Memory* \
             show the worst node. *Of limit*: the gossip of that node as a share of the rate from which a \
             check fires. *Until full*: the earliest forecast of full memory. \
             *Failovers*: their number in the time range. *Unknown*: the number of checks \
             without a result. *Last poll*: its age, which is orange above 120 s.",
        )
        .column("Verdict", 135, VERDICT, format!("{} or {VERDICT_UNKNOWN} * {KNOWN}", find_verdict(SCOPE)))
        .label("Cluster", 0, CLUSTER_LINK, "redis_cluster")
        .column("Failing", 90, FAILING, format!("{requests}\nor {slots}\nor {harm_or_zero}\nor 2 * {KNOWN}"))
        .column("Wait p99", 85, SECONDS, find_longest_wait("5m"))
        .column(
            "Uncovered",
            95,
            COUNT.warn_from(1.0, "red"),
            "16384 - max by (redis_cluster) (@slots_covered)",
        )
        .column("Lag", 85, LAG, max(CLUSTER, min("redis_cluster, redis_node", "@node_replication_lag_bytes")))
        .column("Fragmentation", 120, FRAGMENTATION_RATIO, max(CLUSTER, FRAGMENTATION))
        .column("Gossip", 90, MESSAGE_RATE.decimals(0), &gossip)
        .column(
            "Of limit",
            80,
            PERCENT.decimals(0).warn_from(1.0, "yellow"),
            gossip + " / " + &max(CLUSTER, "@bus_messages_limit_per_second"),
        )
        .column("Conflicts", 85, COUNT.warn_from(1.0, "red"), max(CLUSTER, "@slots_contested"))
        .column("Nodes down", 105, COUNT.warn_from(1.0, "orange"), min(CLUSTER, "@nodes_down"))
        .column("Memory", 90, MEMORY_SHARE, find_fullest_node(CLUSTER))
        .column("Until full", 100, TIME_UNTIL_FULL, find_time_until_full(CLUSTER))
        .column("Failovers", 90, COUNT, count_failovers())
        .column("Unknown", 85, COUNT, sum(CLUSTER, min("redis_cluster, check", "@check_unknown")))
        .column("Last poll", 85, POLL_AGE, LAST_POLL)
        .sort_by(&["-Verdict", "-Failing"])
        .runbooks(&[
            "slots_uncovered",
            "split_brain",
            "replication_lag",
            "fragmentation_high",
            "gossip_rate_high",
            "memory_exhaustion",
        ])
}

fn build_problem_table() -> Panel {
    let rows =
        min("redis_cluster, check, severity, position, redis_node, headline", SCOPE.keep_best(PROBLEMS));
    let node =
        "/d/rediscluster-node?var-redis_cluster=${__data.fields.Cluster}&var-redis_node=${__value.raw}";
    start_problem_table("Findings")
        .about(
            "One row for each problem of a cluster (P1, P2, P3), without its consequences. The status \
             page has all findings.",
        )
        .label("Cluster", 130, CLUSTER_LINK, "redis_cluster")
        .label("Problem", 0, PROSE, "headline")
        .label("Node", 170, TEXT.link(node), "redis_node")
        .column("Since", 115, TIME, format!("1000 * bottomk by (redis_cluster, check) (1, {rows})"))
        .label("Runbook", 220, RUNBOOK_LINK, "check")
        .query(state_if_all_is_well(SCOPE))
        .height(9)
}

fn list_slots() -> Vec<Panel> {
    vec![
        graph("Uncovered slots", COUNT)
            .about("Slots without a live owner, by cluster. Commands on their keys fail.")
            .series("{{redis_cluster}}", format!("16384 - {}", agreed_dip(CLUSTER, "@slots_covered")))
            .runbooks(&["slots_uncovered"]),
        graph("Nodes down", COUNT)
            .about("Known nodes that did not reply in the last poll, by cluster.")
            .series("{{redis_cluster}}", agreed_peak(CLUSTER, "@nodes_down"))
            .runbooks(&["node_failed", "node_unreachable"]),
        graph("Highest replication lag", BYTES)
            .about("Highest lag of a replica, by cluster. The dashboard of a cluster shows from which lag a check fires.")
            .series(
                "{{redis_cluster}}",
                max(
                    CLUSTER,
                    min(
                        "redis_cluster, redis_node",
                        "max_over_time(@node_replication_lag_bytes[$__rate_interval])",
                    ),
                ),
            )
            .runbooks(&["replication_lag", "replication_lag_critical"]),
    ]
}

fn list_load() -> Vec<Panel> {
    let graphs = [
        graph("Requests per second", RATE)
            .about(
                "Requests of applications to all nodes of a cluster, without monitoring, logins and \
                 replication.",
            )
            .series(
                "{{redis_cluster}}",
                sum(CLUSTER, rate("redis_cluster, redis_node", "@node_requests_total")),
            ),
        graph("Client wait of the slowest shard, p99", SECONDS)
            .about(
                "How long a client waits for a fast command, measured with PINGs over two minutes or more.",
            )
            .series("{{redis_cluster}}", find_longest_wait("$__rate_interval"))
            .runbooks(&["node_slow", "node_stalled"])
            .if_empty("unknown without stall_pings"),
        graph("Busy share of the busiest node", PERCENT)
            .about("Share of the time in which the main thread works. At 100 %, requests wait in line.")
            .series("{{redis_cluster}}", peak(CLUSTER, "@node_busy_ratio"))
            .limit("busy_ratio")
            .runbooks(&["node_saturated"]),
        graph("Memory usage of the fullest node", PERCENT)
            .about(
                "Used memory as a share of maxmemory, or of the memory of the host. A cache that evicts \
                 keys is normally full.",
            )
            .series("{{redis_cluster}}", max(CLUSTER, PEAK_MEMORY_USAGE))
            .limit("memory_used_ratio"),
    ];
    graphs.map(|graph| graph.width(6)).into()
}
