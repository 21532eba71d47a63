//! The dashboard of one cluster: its sections, and the panels about its state.

use super::cluster_details as details;
use super::cluster_load as load;
use super::cluster_state::{FailingCommands, find_verdict, find_worst_verdict, state_if_all_is_well};
use super::panel::*;
use super::queries::*;
use super::shared_panels::*;
use super::style::*;
use super::watched_keys::list_watched_keys;
use rce_cluster::model::finding::Severity;

const SCOPE: DashboardScope = DashboardScope::Cluster;

pub(super) fn list_sections() -> Vec<Section> {
    vec![
        Section::open("", list_verdict()),
        Section::open("", list_signals()),
        Section::open("", load::list_overview()),
        Section::open("", list_totals()),
        Section::open("", load::list_causes()),
        Section::open("", vec![build_node_table()]),
        Section::closed("Checks and nodes over time", list_history()),
        Section::closed("Load", load::list_details()),
        Section::closed("Clients and key prefixes (client_stats, key_prefixes)", load::list_usage()),
        Section::closed("Queues and streams", list_watched_keys()),
        Section::closed("Slots", details::list_slots()),
        Section::closed("Topology", details::list_topology()),
        Section::closed("Replication", details::list_replication()),
        Section::closed("Memory", details::list_memory()),
        Section::closed("Bus", details::list_bus()),
        Section::closed("Migrations", details::list_migrations()),
        Section::closed("Exporter", details::list_exporter()),
    ]
}

fn list_verdict() -> Vec<Panel> {
    let FailingCommands { requests, slots, harm_or_zero } = FailingCommands::new(SCOPE);

    vec![
        tile("Verdict", VERDICT)
            .about(
                "Highest priority that fires: P1 act now, P2 within the hour, P3 next business day. \
                 *Unknown*: no exporter gets enough replies to judge the cluster. Only the exporters that \
                 reach the most nodes count.",
            )
            .query(find_verdict(SCOPE)),
        tile("Commands failing", FAILING)
            .about(
                "Share of the requests of applications that fail now. The share is unknown if requests \
                 may time out, or may fail before they reach a server. For slots without service, it is \
                 estimated from the requests before the fault. *Slots*: the share of the slots without \
                 service, if there is no such estimate. *Split brain*: the share of the slots that have \
                 two primaries. *Delayed*: no request is known to fail, but a node is slow, or a primary \
                 has stalled in the last minute. *At risk*: no request is known to fail, but a check \
                 reports harm to clients.",
            )
            .series("Requests", format!("{requests}\nor {harm_or_zero}\nunless {slots}"))
            .series("Split brain", r#"max(@impact_slots_ratio{effect="two_primaries"}) > 0"#)
            .series("Slots", format!("{slots}\nunless {requests}"))
            .runbooks(&["slots_uncovered", "commands_refused", "node_slow"]),
        tile("Nodes down", COUNT.warn_from(1.0, "orange"))
            .about(
                "Known nodes that did not reply in the last poll. It is unknown if no exporter sees the \
                 cluster.",
            )
            .query("min(@nodes_down)")
            .runbooks(&["node_failed", "node_unreachable"]),
        tile("Uncovered slots", COUNT.warn_from(1.0, "red"))
            .about(
                "Slots without a live owner, of 16384. Commands on their keys fail. Nodes can report the \
                 cluster as ok nevertheless.",
            )
            .query("16384 - max(@slots_covered)")
            .runbooks(&["slots_uncovered"]),
        tile("Worst lag", SECONDS.limits(&["replication_lag_seconds"]))
            .about(
                "Highest lag of a replica, as the age of its data and in bytes. The lag of a replica that \
                 does not reply is an estimate. A replica has no known lag during a full sync.",
            )
            .query(max(ALL, min(NODE, "@node_replication_lag_seconds")))
            .series_as(Look::Styled(LAG), "", max(ALL, min(NODE, "@node_replication_lag_bytes")))
            .runbooks(&["replication_lag"]),
        tile("Worst fragmentation", FRAGMENTATION_RATIO)
            .about(
                "Highest ratio of resident to allocated memory. *Low*: every node wastes so little that \
                 its ratio means nothing.",
            )
            .query(max(ALL, FRAGMENTATION))
            .runbooks(&["fragmentation_high", "fragmentation_elevated"]),
        build_problem_table(),
    ]
}

fn list_signals() -> Vec<Panel> {
    let signals = [
        graph("Uncovered slots by reason", COUNT)
            .about(
                "*unassigned*: no owner. *owner_gone*: the address of the owner is lost, or another node \
                 replies there. *owner_failed*: a majority flags the owner as failed. \
                 *owner_unreachable*: nobody reaches it. *owner_unresponsive*: it accepts connections and \
                 does not reply. *owner_loading*: it loads its data.",
            )
            .series("{{reason}}", agreed_peak("reason", "@slots_uncovered"))
            .runbooks(&["slots_uncovered"])
            .width(6),
        finish_lag(
            graph("Replication lag in bytes", BYTES)
                .about(
                    "Difference between the offsets of a replica and its primary at the same moment. The \
                     lag of a replica that does not reply is an estimate. Each replica has an orange line \
                     at the lag from which a check fires. That lag depends on the buffers of its primary.",
                )
                .nodes(agreed_peak(NODE, "@node_replication_lag_bytes")),
            min(NODE, "@node_replication_lag_limit_bytes"),
        ),
        finish_fragmentation(
            graph("Fragmentation in bytes", BYTES).nodes(peak(NODE, "@node_memory_fragmentation_bytes")),
        ),
        finish_gossip(
            graph("Gossip messages by node", MESSAGE_RATE).nodes(sum(NODE, rate("redis_node, type", GOSSIP))),
        ),
    ];
    signals.map(|graph| graph.height(7)).into()
}

fn build_problem_table() -> Panel {
    let open = min("check, severity, position, redis_node, headline, first_step", SCOPE.keep_best(PROBLEMS));

    start_problem_table("What is wrong, and what to do first")
        .about(
            "One row for each open problem (P1, P2, P3), without its consequences. Problems that have \
             ended in the time range follow, with the time at which they were last seen. A problem is \
             listed as ended only if an exporter saw its end. *Inspect* on a cell shows its whole \
             text. The status page has all nodes and all steps.",
        )
        .label("Problem", 640, PROSE, "headline")
        .label("First step", 0, PROSE, "first_step")
        .label("Node", 160, NODE_LINK, "redis_node")
        .column("Since", 115, TIME, format!("1000 * bottomk by (check) (1, {open})"))
        .column("Until", 115, TIME, find_ended_problems())
        .label("Runbook", 190, RUNBOOK_LINK, "check")
        .query(state_if_all_is_well(SCOPE))
}

/// The query for the problems that have ended. It returns the last text of each check whose end an exporter has seen, and the
/// time at which that text was last seen. A check that has ended as a consequence is left out.
fn find_ended_problems() -> String {
    let texts = "@problem_start_timestamp_seconds";
    let last_seen =
        format!("max_over_time(({})[$__range:30s])", SCOPE.keep_best(&format!("timestamp({texts})")));
    let last_text = format!("topk by (check) (1, {last_seen})");

    // A problem also vanishes if its exporter stops, or can no longer judge it. So an exporter must have reported the problem, and then
    // found the check clear. Up to ten minutes can lie between the two, which is enough for a restart.
    let reported = format!("group by (instance, check) (last_over_time({texts}[10m]))");
    let not_clear = format!("({texts} or @check_unknown == 1)");
    let clear =
        format!("{reported} unless on (instance, check) {not_clear}\nand on (instance) @view_rank > 0");
    let last_clear =
        format!("max_over_time((time() * group by (check) ({}))[$__range:30s])", SCOPE.keep_best(&clear));

    let ended = format!(
        "{last_text}\n< on (check) group_left () {last_clear}\nand last_over_time({PROBLEMS}[$__range]) unless on (check) {texts}"
    );
    let rows = max("check, severity, redis_node, headline", ended);
    format!(r#"1000 * label_replace({rows}, "severity", "was $1", "severity", "(.*)")"#)
}

fn list_totals() -> Vec<Panel> {
    let count_keys = |keys| sum(ALL, max("redis_node, db", format!("{keys}{OF_PRIMARIES}")));

    vec![
        tile("Total keys", TOTAL)
            .about("Keys of all primaries that own slots and reply, and those of them that never expire.")
            .series("All", count_keys("@node_keys"))
            .series("Without TTL", count_keys("(@node_keys - @node_keys_expiring)")),
        tile("Total memory", BYTES)
            .about("Used memory of all primaries that own slots and reply.")
            .query(sum(ALL, max(NODE, format!("@node_memory_used_bytes{OF_PRIMARIES}")))),
        tile("Total clients", TOTAL)
            .about("Connections of clients to all nodes that reply.")
            .query(sum(ALL, max(NODE, "@node_clients_connected"))),
        tile("Requests per second", RATE)
            .about("Requests of applications to all nodes, without monitoring, logins and replication.")
            .query(sum(ALL, present_rate(NODE, "@node_requests_total"))),
        build_memory_tile("Memory, fullest node"),
        build_time_until_full(),
    ]
}

fn build_node_table() -> Panel {
    let pick =
        |labels, series: &str| format!("topk by (redis_node) (1, max by (redis_node, {labels}) ({series}))");
    let last_info =
        "@node_info or on (redis_node) last_over_time(@node_info[$__range]) and on (redis_node) @node_up";

    // Exporters can disagree on the most urgent finding of a node, for example if one has just started. So each severity is queried
    // separately, and `or` takes the worst.
    let most_urgent = Severity::ALL.map(|severity| {
        let findings = format!(
            r#"@node_finding_start_timestamp_seconds{{position="01",severity="{}"}}"#,
            severity.as_str()
        );
        pick("severity, check", &SCOPE.keep_best(&findings))
    });

    table("Nodes", 12)
        .about(
            "All known nodes, those with a problem first. *Shard of*: the primary of the node's shard. \
             *Finding*: the most urgent check that fires for the node (P1, P2, P3). *State*: the state of \
             the cluster according to this node. *Memory*: used memory as a share of maxmemory, or of the \
             memory of the host. Zone and version are the last known ones.",
        )
        .query(pick("role, primary", "@node_name_info and on (instance) topk(1, @view_rank)"))
        .query(pick("availability_zone, version", last_info))
        .query(pick("error", "@node_ask_error unless on (redis_node) @node_up == 1"))
        .query(most_urgent.join("\nor on (redis_node) "))
        .label("Node", 0, NODE_LINK, "redis_node")
        .label("Role", 85, TEXT, "role")
        .label("Zone", 90, TEXT, "availability_zone")
        .label("Shard of", 145, TEXT, "primary")
        .column("Reachable", 100, YES_OR_NO, max(NODE, "@node_up and on (instance) @view_rank > 0"))
        .label("Error", 80, TEXT, "error")
        .label("P", 50, PRIORITY, "severity")
        .label("Finding", 175, TEXT, "check")
        .column("State", 60, CLUSTER_STATE, max(NODE, "@node_cluster_state_ok"))
        .column("Flagged by", 95, COUNT.warn_from(1.0, "orange"), max(NODE, "@node_suspected_by"))
        .column("Slots", 60, COUNT, max(NODE, "@node_slots_owned"))
        .column("Memory", 90, MEMORY_SHARE, find_fullest_node(NODE))
        .column("Lag", 80, LAG, min(NODE, "@node_replication_lag_bytes"))
        .column("Response", 85, RESPONSE_TIME, max(NODE, "@node_response_seconds"))
        .column("Clients", 70, COUNT, max(NODE, "@node_clients_connected"))
        .column("Uptime", 95, UPTIME, min(NODE, "@node_uptime_seconds"))
        .label("Version", 85, TEXT, "version")
        .sort_by(&["Reachable", "-Finding", "Shard of", "Role"])
        .runbooks(&[
            "node_failed",
            "node_unreachable",
            "node_suspected",
            "slots_uncovered",
            "memory_exhaustion",
        ])
}

const AVAILABILITY: Style =
    COUNT.states(&[("0", "down", "orange"), ("1", "up", "green"), ("2", "unknown", "purple")]);

/// The query for the firing checks in a timeline. Prometheus sorts series alphabetically by their labels, so the added label
/// `alert`, which begins with the severity, puts P1 first.
fn find_firing_checks() -> String {
    let firing = SCOPE.best_peak("severity, check", "@finding");
    format!(r#"{CHECK_FIRES} * label_join({firing}, "alert", " ", "severity", "check")"#)
}

fn list_history() -> Vec<Panel> {
    vec![
        timeline("Firing checks", VERDICT)
            .about(
                "The verdict, and all checks that fired in the time range: P1, P2, P3. The earliest check \
                 is often the cause.",
            )
            .series("verdict", format!("{} or vector({VERDICT_UNKNOWN})", find_worst_verdict(SCOPE)))
            .series("{{alert}}", find_firing_checks()),
        timeline("Node availability", AVAILABILITY)
            .about(
                "The state of the worst node, and each node that did not reply at some time in the time \
                 range.",
            )
            .series("worst node", format!("({} == bool 0) or vector(2)", agreed_peak(ALL, "@nodes_down")))
            .nodes(agreed_dip(NODE, "@node_up") + " == 0")
            .runbooks(&["node_unreachable", "node_failed", "node_suspected"]),
    ]
}
