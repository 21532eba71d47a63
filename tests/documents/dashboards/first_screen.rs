//! What the top of a dashboard shows in an incident. promtool evaluates its queries on given series.

use serde_json::{Value, json};

use super::evaluate::{assert_sums, assert_values, find_query, series};
use super::file::{Panel, all_dashboards, list};

const PROBLEMS: &str = "cluster: What is wrong, and what to do first A";

/// Checks the sum of the values of the query at `location`.
fn assert_rows(location: &str, input: &[Value], rows: &[(&str, f64)]) {
    assert_sums(&find_query(location), "", input, "0m", rows);
}

/// Below Grafana's own bars, a window of 900 pixels has room for 20 rows of the grid.
#[test]
fn first_screen_has_verdict_problems_and_four_signals() {
    let cluster = all_dashboards().iter().find(|dashboard| dashboard.name == "cluster").unwrap();
    let open = list(&cluster.json["panels"]);
    for title in [
        "Verdict",
        "What is wrong, and what to do first",
        "Uncovered slots by reason",
        "Replication lag in bytes",
        "Fragmentation in bytes",
        "Gossip messages by node",
    ] {
        let place = &open.iter().find(|panel| panel["title"] == title).expect(title)["gridPos"];
        assert!(place["y"].as_u64().unwrap() + place["h"].as_u64().unwrap() <= 20, "{title}");
    }
    assert!(open.iter().any(|panel| panel["title"] == "Nodes"));
}

#[test]
fn node_begins_with_its_share_of_the_four_signals() {
    let node = all_dashboards().iter().find(|dashboard| dashboard.name == "node").unwrap();
    let graphs = node
        .data_panels()
        .into_iter()
        .filter(|it| it.panel_type() == "timeseries" && it.json["gridPos"]["y"].as_u64() <= Some(11));
    assert_eq!(
        Vec::from_iter(graphs.map(Panel::title)),
        ["Slots", "Replication lag", "Fragmentation in bytes", "Gossip messages"]
    );
}

#[test]
fn primary_shows_the_lag_of_its_own_replicas() {
    let mut input = Vec::new();
    for (node, primary) in [("redis_node='a'", "n"), ("redis_node='b'", "m")] {
        input.push(series("node_name_info", &format!("{node},primary={primary:?}"), 1));
        input.push(series("node_replication_lag_bytes", node, 70));
    }
    assert_sums(&find_query("node: Replication lag A"), "redis_node", &input, "0m", &[("a", 70.0)]);
}

#[test]
fn problem_is_one_row_and_loses_its_step_when_it_ends() {
    let mut input = Vec::new();
    // It lasts from minute 0 to 5, and from minute 20 to 30.
    for exporter in ["a", "b"] {
        let labels = format!(
            "instance={exporter:?},check='node_slow',severity='P2',headline='Slow for {exporter}.',first_step='Wait.'"
        );
        input.push(series("problem_start_timestamp_seconds", &labels, "1x20 stale _x58 1200x40 stale"));
        input.push(series("view_rank", &format!("instance={exporter:?}"), "6x400"));
    }
    for (time, severity, step) in [("25m", "P2", "Wait."), ("50m", "was P2", "")] {
        assert_sums(&find_query(PROBLEMS), "severity", &input, time, &[(severity, 1_200_000.0)]);
        assert_sums(&find_query(PROBLEMS), "first_step", &input, time, &[(step, 1_200_000.0)]);
    }
    assert_values(&input, "95m", &[(PROBLEMS, None)]);
}

#[test]
fn fragmented_node_has_no_ratio_from_when_it_was_empty() {
    let values = [
        ("node_name_info", "1x240"),
        ("node_memory_fragmentation_ratio", "5x180 2x59"),
        ("node_memory_fragmentation_bytes", "8e6x180 3e8x59"),
        ("node_memory_fragmentation_limit_bytes", "1e8x240"),
    ];
    let input = values.map(|(metric, values)| series(metric, "redis_node='n'", values));
    assert_sums(&find_query("cluster: Fragmentation ratio A"), "redis_node", &input, "1h", &[("n", 2.0)]);
    for (time, ratio) in [("0m", 0.0), ("1h", 2.0)] {
        let worst = ["cluster: Worst fragmentation A", "fleet: Clusters, worst first Fragmentation"];
        assert_values(&input, time, &worst.map(|at| (at, Some(ratio))));
    }
}

#[test]
fn worst_lag_includes_a_replica_that_does_not_reply() {
    let mut input = vec![series("view_rank", "", 5)];
    for (node, lag, is_estimated) in [("redis_node='a'", 2, 0), ("redis_node='b'", 90, 1)] {
        input.push(series("node_replication_lag_seconds", node, lag));
        input.push(series("node_replication_lag_estimated", node, is_estimated));
    }
    assert_rows("cluster: Worst lag A", &input, &[("", 90.0)]);
}

#[test]
fn timeline_has_a_row_only_for_a_broken_link() {
    let mut input = Vec::new();
    for (node, is_up) in [("redis_node='a'", 1), ("redis_node='b'", 0)] {
        input.extend([
            series("node_name_info", node, 1),
            series("node_replication_link_up", node, is_up),
            series("node_replication_sync_in_progress", node, 0),
        ]);
    }
    assert_sums(&find_query("cluster: Replication links B"), "redis_node", &input, "0m", &[("b", 0.0)]);
}

#[test]
fn unknown_share_of_failing_commands_sorts_above_any_other() {
    let failing = "fleet: Clusters, worst first Failing";
    assert_rows(failing, &[series("up", "", 0.0)], &[("", 2.0)]);
    let share = series("impact_commands_ratio", r#"effect="commands_fail""#, 0.25);
    assert_rows(failing, &[series("up", "", 1.0), series("view_rank", "", 6), share], &[("", 0.25)]);
}

#[test]
fn exporters_down_leaves_out_the_targets_of_other_programs() {
    let target = |job: &str, host: &str, value: &str| json!({"series": format!("up{{job={job:?},instance={host:?}}}"), "values": value});
    let mut input =
        vec![series("up", r#"instance="a""#, 1.0), target("j", "a", "1"), target("node", "b", "0")];
    assert_rows("fleet: Exporters down A", &input, &[("", 0.0)]);
    input.push(target("j", "c", "0"));
    assert_rows("fleet: Exporters down A", &input, &[("", 1.0)]);
}

#[test]
fn slots_with_two_primaries_are_shown_only_in_a_split_brain() {
    let slots = |share: f64| [series("impact_slots_ratio", r#"effect="two_primaries""#, share)];
    assert_rows("cluster: Commands failing B", &slots(0.25), &[("", 0.25)]);
    assert_rows("cluster: Commands failing B", &slots(0.0), &[]);
}

#[test]
fn check_is_unknown_only_if_no_exporter_knows_its_result() {
    let unknown = |exporter: &str, value| {
        series("check_unknown", &format!("instance={exporter:?},check='node_slow'"), value)
    };
    assert_rows("cluster: Checks with unknown result B", &[unknown("a", 1), unknown("b", 1)], &[("", 1.0)]);
    assert_rows("cluster: Checks with unknown result B", &[unknown("a", 1), unknown("b", 0)], &[]);
}

#[test]
fn share_of_the_slots_stands_in_for_an_unknown_share_of_the_requests() {
    let input =
        ["slots", "commands"].map(|it| series(&format!("impact_{it}_ratio"), "effect='commands_fail'", 0.25));
    assert_rows("cluster: Commands failing C", &input[..1], &[("", 0.25)]);
    assert_rows("fleet: Clusters, worst first Failing", &input[..1], &[("", 0.25)]);
    assert_rows("cluster: Commands failing C", &input, &[]);
}
