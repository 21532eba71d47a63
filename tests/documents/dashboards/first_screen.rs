//! What the top of a dashboard shows in an incident. promtool evaluates its queries on given series.

use serde_json::{Value, json};

use super::evaluate::{assert_sums, assert_values, find_query, series};
use super::file::{all_dashboards, list};

const HEADLINE: &str = "cluster: What is wrong, and what to do first A";

const CAUSE: &str =
    "a:1 is full. First: Look at `a:1`. Step 2: Raise it. `redis-cli X` (Caution: y) Step 3: `redis-cli Z`";
const CAUSE_SHOWN: &str = "a:1 is full.\nFirst: Look at `a:1`. Step 2: Raise it. `redis-cli X` (Caution: y)  (All steps: status page)";

/// The series of a finding, with the text of each exporter for which its alert is due.
fn finding(check: &str, severity: &str, texts: &[&str]) -> Vec<Value> {
    let labels = format!("check={check:?},severity={severity:?}");
    let mut all = vec![series("check_firing", &labels, 1.0), series("finding", &labels, 1.0)];
    for (exporter, text) in texts.iter().enumerate() {
        all.push(series(
            "alert_text",
            &format!(r#"instance="{exporter}",check={check:?},text={text:?}"#),
            1.0,
        ));
    }
    all
}

/// Checks the rows of the query at `location`: the label `says`, and the sum of the values with it.
fn assert_rows(location: &str, input: &[Value], rows: &[(&str, f64)]) {
    assert_sums(&find_query(location), "says", input, "0m", rows);
}

/// Checks the current rows of the table at the top. The first of them must come first.
fn assert_problems(input: &[Value], rows: &[&str]) {
    let input = [input, &[series("check_unknown", "check='slots_uncovered'", 0)]].concat();
    let (query, rows) = (find_query(HEADLINE), Vec::from_iter(rows.iter().map(|says| (*says, 1.0))));
    assert_sums(&format!("({query}) ^ 0"), "says", &input, "0m", &rows);
    assert_sums(&format!("topk(1, {query}) ^ 0"), "says", &input, "0m", &rows[..1]);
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
fn most_urgent_cause_is_shown_once_up_to_its_first_command() {
    let consequence = format!("Writes fail. The steps are those of memory_exhaustion: {CAUSE}");
    let others = [
        finding("commands_refused", "P1", &[&consequence]),
        finding("node_slow", "P2", &["Slow. First: Wait."]),
    ]
    .concat();
    let input =
        [finding("memory_exhaustion", "P1", &[CAUSE, &CAUSE.replace('Z', "Y")]), others.clone()].concat();
    assert_problems(&input, &[CAUSE_SHOWN, "Writes fail.", "Slow."]);
    let input = [finding("memory_exhaustion", "P1", &[]), others].concat();
    assert_problems(&input, &[&format!("Writes fail. {CAUSE_SHOWN}"), "memory_exhaustion", "Slow."]);
}

#[test]
fn p1_in_its_hold_comes_before_a_p2_that_is_due() {
    let input = [finding("split_brain", "P1", &[]), finding("node_slow", "P2", &["Slow."])].concat();
    assert_problems(&input, &["split_brain", "Slow."]);
}

#[test]
fn unreachable_node_comes_after_another_cause() {
    let input =
        [finding("node_unreachable", "P2", &["No reply."]), finding("replication_lag", "P2", &["It lags."])];
    assert_problems(&input.concat(), &["It lags.", "No reply."]);
}

#[test]
fn reshard_is_one_line_unless_it_has_stalled() {
    let mut input = vec![series("migration_moved_slots", r#"source="a:1",target="b:1""#, 312.0)];
    assert_problems(&input, &["Reshard in progress from a:1 to b:1: 312 slots moved so far. Let it finish."]);
    input.extend(finding("migration_stalled", "P2", &["Stalled."]));
    assert_problems(&input, &["Stalled."]);
}

/// The query of another column of the table at the top.
fn locate_column(id: &str) -> String {
    HEADLINE.replace(" A", &format!(" {id}"))
}

/// Grafana's `merge` would join a row without this label with the times of any check.
#[test]
fn row_that_is_no_finding_has_the_label_check() {
    assert_sums(&find_query(HEADLINE), "check", &[], "0m", &[("-", 0.0)]);
}

#[test]
fn gossip_storm_is_one_row_with_the_node_that_sends_most() {
    let mut input = Vec::new();
    for (node, messages) in [("a", 300), ("b", 1500), ("c", 300)] {
        input.push(series(
            "finding",
            &format!("check='gossip_rate_high',severity='P3',redis_node={node:?}"),
            "1x240",
        ));
        input.push(series(
            "node_bus_messages_sent_total",
            &format!("redis_node={node:?}"),
            format!("0+{messages}x240"),
        ));
    }
    assert_problems(&input, &["gossip_rate_high"]);
    assert_sums(
        &format!("({}) ^ 0", find_query(&locate_column("D"))),
        "redis_node",
        &input,
        "1h",
        &[("b", 1.0)],
    );
    assert_values(
        &input,
        "1h",
        &[(&locate_column("E"), Some(2.0)), ("fleet: Clusters, worst first C", Some(100.0))],
    );
}

#[test]
fn problem_keeps_its_text_and_the_times_of_its_latest_occurrence() {
    // It lasts from minute 0 to 5, and from minute 20 to 30.
    let input = [
        series("finding", "check='node_slow',severity='P2'", "1x20 stale _x58 1x40 stale"),
        series("alert_text", "check='node_slow',text='Slow. First: Wait.'", "_x90 1x30 stale"),
        series("alert_text", "check='node_slow',text='Ended at 00:30.'", "_x121 1x30"),
    ];
    let [until, since] = ["B", "C"].map(locate_column);
    for time in ["20m", "25m"] {
        assert_values(&input, time, &[(&since, Some(1_200_000.0)), (&until, None)]);
    }
    assert_values(&input, "50m", &[(&since, Some(1_200_000.0))]);
    assert_sums(&find_query(&until), "says", &input, "50m", &[("Slow.", 1_800_000.0)]);
    // It began before the time range.
    assert_values(&input, "85m", &[(&since, Some(0.0))]);
}

#[test]
fn fragmented_node_has_one_line_and_no_ratio_from_when_it_was_empty() {
    let values = [
        ("node_up", "1x240"),
        ("node_memory_fragmentation_ratio", "5x180 2x59"),
        ("node_memory_fragmentation_bytes", "8e6x180 3e8x59"),
        ("node_memory_used_bytes", "2e6x180 3e8x59"),
    ];
    let input = values.map(|(metric, values)| series(metric, "redis_node='n'", values));
    assert_sums(&find_query("cluster: Fragmentation ratio A"), "redis_node", &input, "1h", &[("n", 2.0)]);
    // With lower limits in the configuration, the small node has a finding.
    let input = [&input[..], &[series("finding", "check='fragmentation_high',redis_node='n'", 1)]].concat();
    assert_values(
        &input,
        "0m",
        &[("cluster: Worst fragmentation A", Some(5.0)), ("fleet: Clusters, worst first B", Some(5.0))],
    );
}

#[test]
fn worst_lag_leaves_out_a_replica_that_does_not_reply() {
    let mut input = Vec::new();
    for (node, lag, is_estimated) in [("redis_node='a'", 2, 0), ("redis_node='b'", 90, 1)] {
        input.push(series("node_replication_lag_seconds", node, lag));
        input.push(series("node_replication_lag_estimated", node, is_estimated));
    }
    assert_rows("cluster: Worst lag A", &input, &[("", 2.0)]);
}

#[test]
fn timeline_has_a_row_only_for_a_broken_link() {
    let mut input = Vec::new();
    for (node, is_up) in [("redis_node='a'", 1), ("redis_node='b'", 0)] {
        input.extend([
            series("node_up", node, 1),
            series("node_replication_link_up", node, is_up),
            series("node_replication_sync_in_progress", node, 0),
        ]);
    }
    assert_sums(&find_query("cluster: Replication links B"), "redis_node", &input, "0m", &[("b", 0.0)]);
}

#[test]
fn unknown_share_of_failing_commands_sorts_above_any_other() {
    let failing = "fleet: Clusters, worst first O";
    assert_rows(failing, &[series("up", "", 0.0)], &[("", 2.0)]);
    let share = series("impact_commands_ratio", r#"effect="commands_fail""#, 0.25);
    assert_rows(failing, &[series("up", "", 1.0), share], &[("", 0.25)]);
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
fn worst_fragmentation_leaves_out_nodes_that_waste_little() {
    let node = |name: &str, ratio: f64, used: f64| {
        let values = [
            ("fragmentation_ratio", ratio),
            ("fragmentation_bytes", used * (ratio - 1.0)),
            ("used_bytes", used),
        ];
        values.map(|(metric, value)| {
            series(&format!("node_memory_{metric}"), &format!("redis_node={name:?}"), value)
        })
    };
    let (small, large) = (node("a:1", 5.0, 2e6), node("b:1", 1.75, 1e9));
    assert_rows("cluster: Worst fragmentation A", &small, &[("", 0.0)]);
    assert_rows("cluster: Worst fragmentation A", &[small, large].concat(), &[("", 1.75)]);
}

#[test]
fn split_brain_shows_its_slots_unless_requests_fail() {
    let panel = "cluster: Commands failing A";
    let slots = |share: f64| series("impact_slots_ratio", r#"effect="two_primaries""#, share);
    let failing = |share: f64| series("impact_commands_ratio", r#"effect="commands_fail""#, share);
    assert_rows(panel, &[slots(0.25)], &[("Split-brain slots", 0.25)]);
    assert_rows(panel, &[slots(0.25), failing(0.0)], &[("Split-brain slots", 0.25)]);
    assert_rows(panel, &[slots(0.25), failing(0.5)], &[("Requests", 0.5)]);
    assert_rows(panel, &[slots(0.0), failing(0.0)], &[("Requests", 0.0)]);
    assert_rows(panel, &[slots(0.0)], &[]);
}
