//! The panels that several dashboards have. Each dashboard adds its own queries.

use super::panel::*;
use super::style::*;

/// The query for the firing checks that no other check explains. It leaves out consequences, whose label `position` contains a dot.
pub(super) const PROBLEMS: &str = r#"@problem_start_timestamp_seconds{position!~".*[.].*"}"#;

/// A table of problems, with its first column.
pub(super) fn start_problem_table(title: &'static str, height: usize) -> Panel {
    table(title, height)
        .label("Severity", 95, PRIORITY, "severity")
        .sort_by(&["Severity"])
        .if_empty("No exporter reports a problem. If the tiles above are unknown, problems can go unnoticed.")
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

pub(super) fn start_response_time() -> Panel {
    graph("Response time and stalls", SECONDS)
        .about(
            "Lines: time until the first reply of a poll. Dots: mean length of the stalls around that \
             time, also between polls. A reply that takes longer than `poll.timeout` has no line.",
        )
        .runbooks(&["node_slow"])
}
