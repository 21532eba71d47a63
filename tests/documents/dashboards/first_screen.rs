//! What the top of a dashboard shows in an incident. promtool evaluates its queries on given series.

use rce_output::metrics::all_metrics;
use serde_json::{Value, json};

use super::evaluate::{assert_sums, assert_values, find_query, series};
use super::file::{Dashboard, Panel, all_dashboards, list, text};

const PROBLEMS: &str = "cluster: What is wrong, and what to do first Since";
const ENDED_PROBLEMS: &str = "cluster: What is wrong, and what to do first Until";

pub(super) fn find_panel(location: &str) -> Panel<'static> {
    let mut panels = all_dashboards().iter().flat_map(Dashboard::data_panels);
    panels.find(|panel| panel.location() == location).expect(location)
}

/// Checks the sum of the values of the query at `location`.
fn assert_rows(location: &str, input: &[Value], rows: &[(&str, f64)]) {
    assert_sums(&find_query(location), "", input, "0m", rows);
}

/// Below Grafana's own bars, a window of 1080 pixels has room for 24 rows of the grid.
#[test]
fn first_screen_has_verdict_problems_signals_and_load() {
    let cluster = all_dashboards().iter().find(|dashboard| dashboard.name == "cluster").unwrap();
    let open = list(&cluster.json["panels"]);

    for title in [
        "Verdict",
        "What is wrong, and what to do first",
        "Uncovered slots by reason",
        "Replication lag in bytes",
        "Fragmentation in bytes",
        "Gossip messages by node",
        "Requests by command",
        "Client wait by shard",
        "Duration by command, p99",
        "Memory by shard",
    ] {
        let place = &open.iter().find(|panel| panel["title"] == title).expect(title)["gridPos"];
        assert!(place["y"].as_u64().unwrap() + place["h"].as_u64().unwrap() <= 24, "{title}");
    }

    assert!(open.iter().any(|panel| panel["title"] == "Nodes"));
}

#[test]
fn node_begins_with_its_share_of_the_four_signals() {
    let node = all_dashboards().iter().find(|dashboard| dashboard.name == "node").unwrap();
    let graphs = node
        .data_panels()
        .into_iter()
        .filter(|it| it.panel_type() == "timeseries" && it.json["gridPos"]["y"].as_u64().unwrap() <= 11);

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
        input.push(series("node_replication_lag_limit_bytes", node, 50));
    }

    assert_sums(&find_query("node: Replication lag A"), "redis_node", &input, "0m", &[("a", 70.0)]);
    assert_sums(&find_query("node: Replication lag B"), "redis_node", &input, "0m", &[("a", 50.0)]);
}

#[test]
fn problem_is_one_row_and_loses_its_step_when_it_ends() {
    let mut input = Vec::new();
    // The problem lasts from minute 0 to 5, and from minute 20 to 30.
    for exporter in ["a", "b"] {
        let labels = format!(
            "instance={exporter:?},check='node_slow',severity='P2',headline='Slow for {exporter}.',first_step='Wait.'"
        );
        input.push(series("problem_start_timestamp_seconds", &labels, "1x20 stale _x58 1200x40 stale"));
        input.push(series("view_rank", &format!("instance={exporter:?}"), "6x400"));
    }

    for (at, time, severity, step, value) in
        [(PROBLEMS, "25m", "P2", "Wait.", 1_200_000.0), (ENDED_PROBLEMS, "50m", "was P2", "", 1_800_000.0)]
    {
        assert_sums(&find_query(at), "severity", &input, time, &[(severity, value)]);
        assert_sums(&find_query(at), "first_step", &input, time, &[(step, value)]);
    }

    for (at, time) in [(ENDED_PROBLEMS, "25m"), (PROBLEMS, "50m"), (ENDED_PROBLEMS, "95m")] {
        assert_values(&input, time, &[(at, None)]);
    }
}

#[test]
fn ended_problem_has_its_last_text() {
    let mut input = vec![series("view_rank", "", "6x100")];
    for (headline, values) in [("a", "1x3 stale"), ("z", "_x4 1x3 stale"), ("m", "_x8 1x2 stale")] {
        let labels = format!("check='node_slow',severity='P2',headline={headline:?}");
        input.push(series("problem_start_timestamp_seconds", &labels, values));
    }

    assert_sums(&find_query(ENDED_PROBLEMS), "headline", &input, "20m", &[("m", 150_000.0)]);
}

#[test]
fn consequence_has_no_row_although_it_came_first() {
    let problem = |labels, values| series("problem_start_timestamp_seconds", labels, values);
    let input = [
        series("view_rank", "", "6x100"),
        problem("check='node_failed',position='01'", "1x3 stale"),
        problem("check='node_failed',position='01.01'", "_x4 1x36 stale"),
        problem("check='slots_uncovered',position='01'", "_x4 60x36 stale"),
    ];

    for at in [PROBLEMS, "fleet: Findings Since"] {
        assert_sums(&find_query(at), "check", &input, "5m", &[("slots_uncovered", 60_000.0)]);
    }
    assert_values(&input, "5m", &[(ENDED_PROBLEMS, None)]);
    assert_sums(&find_query(ENDED_PROBLEMS), "check", &input, "20m", &[("slots_uncovered", 600_000.0)]);
}

#[test]
fn no_failing_command_is_green_only_without_other_harm() {
    let states = &find_panel("cluster: Commands failing").options("mappings")[0][0]["options"];
    for (harm, shown, color) in [(0, 0, "green"), (1, 3, "orange"), (2, 4, "orange")] {
        let input = [
            series("view_rank", "", 6),
            series("impact_commands_ratio", "effect='commands_fail'", 0),
            series("uncounted_harm", "", harm),
        ];

        for at in ["cluster: Commands failing A", "fleet: Clusters, worst first Failing"] {
            assert_rows(at, &input, &[("", shown.into())]);
        }
        assert_eq!(states[shown.to_string()]["color"], color);
    }
}

#[test]
fn time_until_full_is_the_earliest_forecast_of_memory() {
    let input = [
        series("node_memory_used_bytes", "redis_node='n'", 500),
        series("node_full_in_seconds", "redis_node='n',resource='backlog'", 60),
        series("node_full_in_seconds", "redis_node='n',resource='memory'", 7200),
        series("node_full_in_seconds", "redis_node='n',resource='host_memory'", 3600),
    ];

    for at in
        ["cluster: Time until full A", "node: Time until full A", "fleet: Clusters, worst first Until full"]
    {
        assert_rows(at, &input, &[("", 3600.0)]);
        assert_rows(at, &input[..2], &[("", -1.0)]);
        assert_rows(at, &[series("up", "", 0)], &[]);
    }
}

#[test]
fn spare_votes_are_green_only_if_there_are_any() {
    let thresholds = find_panel("cluster: Spare votes").options("thresholds")[0];
    assert_eq!(thresholds["steps"][1], json!({ "color": "green", "value": 1 }));
}

#[test]
fn fleet_and_firing_checks_begin_with_p1() {
    let order = &find_panel("fleet: Clusters, worst first").json["options"]["sortBy"];
    assert_eq!(order[0], json!({ "displayName": "Verdict", "desc": true }));

    // Prometheus sorts by the label whose name comes first in the alphabet.
    let input = [series("view_rank", "", 6), series("finding", "check='split_brain',severity='P1'", 1)];
    assert_sums(&find_query("cluster: Firing checks B"), "alert", &input, "0m", &[("P1 split_brain", 6.0)]);
}

#[test]
fn only_p1_shades_the_graphs() {
    let mut input = Vec::new();
    for priority in ["P1", "P2", "P3"] {
        let labels =
            format!("alertname={priority:?},priority={priority:?},alertstate='firing',redis_cluster='c'");
        input.push(json!({ "series": format!("ALERTS{{{labels}}}"), "values": "1" }));
    }

    for dashboard in all_dashboards() {
        let at = format!("{}: annotation {}", dashboard.name, text(&dashboard.annotations()[0]["name"]));
        assert_sums(&find_query(&at), "alertname", &input, "0m", &[("P1", 1.0)]);
    }
}

#[test]
fn no_open_panel_needs_a_setting() {
    let optional = all_metrics().filter(|metric| metric.help.contains("only with"));
    let optional = Vec::from_iter(optional.map(|metric| metric.full_name() + "{"));
    assert!(optional.contains(&"rediscluster_client_connections{".to_owned()), "{optional:?}");

    for panel in all_dashboards().iter().flat_map(|dashboard| list(&dashboard.json["panels"])) {
        let queries = panel["targets"].to_string();
        assert!(!optional.iter().any(|name| queries.contains(name)), "{}", panel["title"]);
        assert!(!text(&panel["fieldConfig"]["defaults"]["noValue"]).contains("needs"), "{}", panel["title"]);
    }
}

/// A row of the grid has 38 pixels, with a gap of 8 below the panel. The title of a table takes 40 pixels, and its header and each of its
/// lines take 36.
#[test]
fn four_problems_fit_into_their_table() {
    let panel = find_panel("cluster: What is wrong, and what to do first");
    let pixels = 38 * panel.json["gridPos"]["h"].as_u64().unwrap() - 8;

    assert!(pixels >= 40 + 5 * 36, "{pixels}");
    assert!(!panel.json.to_string().contains("wrapText"));
}

#[test]
fn table_states_that_no_problem_is_open_only_if_that_is_known() {
    let rows = ["cluster: What is wrong, and what to do first C", "fleet: Findings B"];
    for (verdict, has_row) in [(0, true), (1, false), (3, false), (4, false)] {
        let input = [series("view_rank", "", 6), series("verdict", "", verdict)];
        assert_values(&input, "0m", &rows.map(|at| (at, has_row.then_some(0.0))));
    }

    let of_node = "node: Findings about this node B";
    let node = |is_up| vec![series("view_rank", "", 6), series("node_up", "redis_node='n'", is_up)];
    let finding = series("node_finding_start_timestamp_seconds", "redis_node='n'", 1);

    assert_rows(of_node, &node(1), &[("", 1.0)]);
    assert_rows(of_node, &node(0), &[]);
    assert_rows(of_node, &[node(1), vec![finding]].concat(), &[]);
}

#[test]
fn totals_count_a_pair_once_and_no_data_of_replicas() {
    let mut input = Vec::new();
    for exporter in ["a", "b"] {
        for (node, slots) in [("m1", 8192), ("m2", 8192), ("r1", 0)] {
            let labels = format!("instance={exporter:?},redis_node={node:?}");
            input.push(series("node_slots_owned", &labels, slots));
            for metric in ["node_keys", "node_memory_used_bytes", "node_clients_connected"] {
                input.push(series(metric, &labels, 10));
            }
        }
    }

    for (name, total) in [("keys", 20.0), ("memory", 20.0), ("clients", 30.0)] {
        assert_rows(&format!("cluster: Total {name} A"), &input, &[("", total)]);
    }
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
        let worst = [
            "cluster: Worst fragmentation A",
            "cluster: Fragmentation ratio A",
            "fleet: Clusters, worst first Fragmentation",
        ];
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
    let share = |metric| series(metric, "effect='commands_fail'", 0.25);
    let input = [series("view_rank", "", 6), share("impact_slots_ratio"), share("impact_commands_ratio")];

    assert_rows("cluster: Commands failing C", &input[..2], &[("", 0.25)]);
    assert_rows("fleet: Clusters, worst first Failing", &input[..2], &[("", 0.25)]);
    assert_rows("cluster: Commands failing C", &input, &[]);
}
