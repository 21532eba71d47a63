//! The panels that several dashboards have. Each dashboard adds its own queries.

use super::panel::*;
use super::queries::{ALL, MEMORY_USAGE, max, min};
use super::style::*;
use rce_cluster::model::check_limits::Limits;

/// The query for the firing checks that no other check explains. It leaves out consequences, whose label `position` contains a dot.
pub(super) const PROBLEMS: &str = r#"@problem_start_timestamp_seconds{position!~".*[.].*"}"#;

/// A table of problems, with its first column. It has room for four rows.
pub(super) fn start_problem_table(title: &'static str) -> Panel {
    table(title, 6)
        .label("Severity", 95, PRIORITY, "severity")
        .sort_by(&["Severity"])
        .if_empty("No exporter reports a problem. If the tiles above are unknown, problems can go unnoticed.")
}

/// The query for a row that has only this `text`, while the `condition` has a result.
pub(super) fn state_in_row(text: &str, condition: &str) -> String {
    format!(r#"label_replace({condition}, "headline", "{text}", "", "")"#)
}

/// The query for the fullest node, for the style `MEMORY_SHARE`. A full node that evicts keys is normal, so it gets a code without a colour,
/// and does not hide a full node that refuses writes.
pub(super) fn find_fullest_node(by: &str) -> String {
    let limit = Limits::default().memory_used_ratio;
    let evicting = "@node_memory_evicting * @node_memory_max_bytes > 0";
    let refusing = max(by, format!("{MEMORY_USAGE} >= {limit} unless {evicting}"));
    let fullest = max(by, MEMORY_USAGE);
    format!("{refusing}\nor {fullest} < {limit}\nor -1 * ({fullest} > bool 0)")
}

pub(super) fn build_memory_tile(title: &'static str) -> Panel {
    tile(title, MEMORY_SHARE)
        .about(
            "Used memory as a share of maxmemory, or of the memory of the host. *Full, evicts*: the node \
             makes room by evicting keys, which is normal for a cache.",
        )
        .query(find_fullest_node(ALL))
        .runbooks(&["memory_exhaustion"])
}

/// The query for the earliest forecast of full memory, for the style `TIME_UNTIL_FULL`. It has no result if no node reports its memory.
pub(super) fn find_time_until_full(by: &str) -> String {
    let forecast = min(by, r#"@node_full_in_seconds{resource=~"memory|host_memory"}"#);
    let has_memory = max(by, "@node_memory_used_bytes > bool 0");
    format!("{forecast}\nor -1 * {has_memory}")
}

pub(super) fn build_time_until_full() -> Panel {
    tile("Time until full", TIME_UNTIL_FULL)
        .about(
            "Time until memory reaches maxmemory, or the memory of the host, if the present growth \
             continues. *No forecast*: the growth is not steady, the limit is far away, \
             or the exporter has too little history.",
        )
        .query(find_time_until_full(ALL))
        .runbooks(&["full_within_hours", "full_within_days", "memory_exhaustion"])
}

/// Completes a panel of the replication lag: draws each replica's limit from the query `limits`, and links to the runbooks.
pub(super) fn finish_lag(panel: Panel, limits: String) -> Panel {
    panel
        .series_as(Look::Line("orange"), "limit of {{redis_node}}", limits)
        .runbooks(&["replication_lag", "replication_lag_critical"])
        .width(6)
}

pub(super) fn finish_gossip(panel: Panel) -> Panel {
    panel
        .about(
            "Cluster bus messages sent per second, without the messages that applications publish. The \
             lower dashed line is the most that a healthy node sends at this cluster size and node \
             timeout. The yellow line is the rate from which the check fires.",
        )
        .series_as(Look::Line("text"), "expected", "max(@bus_messages_expected_per_second)")
        .series_as(Look::Line("yellow"), "limit", "max(@bus_messages_limit_per_second)")
        .runbooks(&["gossip_rate_high"])
        .width(6)
}

pub(super) fn finish_fragmentation(panel: Panel) -> Panel {
    panel
        .about(
            "Resident memory minus allocated memory. Below the yellow line, a high fragmentation \
             ratio is no problem.",
        )
        .series_as(Look::Line("yellow"), "limit", "min(@node_memory_fragmentation_limit_bytes)")
        .runbooks(&["fragmentation_high", "fragmentation_elevated"])
        .width(6)
}
