//! Panels use the exporters that reach the most nodes, and show no value if no exporter sees the cluster.

use rce_output::metrics::SeriesSet;
use serde_json::Value;

use super::evaluate::{assert_sums, assert_values, find_query, series};

const VERDICTS: [&str; 4] = [
    "cluster: Verdict A",
    "cluster: Firing checks A",
    "fleet: Clusters, worst first Verdict",
    "fleet: Verdict over time A",
];
const NODES_DOWN: [&str; 3] =
    ["cluster: Nodes down A", "fleet: Clusters, worst first Nodes down", "fleet: Nodes down A"];
const UNCOVERED: [&str; 3] =
    ["cluster: Uncovered slots A", "fleet: Clusters, worst first Uncovered", "fleet: Uncovered slots A"];
const FINDINGS: [&str; 3] = [
    "cluster: What is wrong, and what to do first Since",
    "fleet: Findings Since",
    "node: Findings about this node Since",
];

/// An hour of an exporter that reaches so many of six nodes. If it misses any, it misses `n`, and has a P1.
fn exporter(name: &str, reachable: u32, covered: Option<u32>) -> Vec<Value> {
    let is_complete = reachable == 6;
    let check = if reachable == 0 { "cluster_unreachable" } else { "quorum_lost" };
    let check = format!("check={check:?},severity='P1'");
    let finding = format!("{check},redis_node='n',position='01'");
    let is_blind = reachable == 0 && covered.is_none();
    let rank = if covered == Some(0) { 0.5 } else { reachable.into() };

    let mut values = vec![
        ("up", "", reachable.min(1)),
        ("quorum_size", "", 2),
        ("node_up", "redis_node='n'", is_complete.into()),
        ("node_name_info", "redis_node='n'", 1),
        ("node_replication_lag_bytes", "redis_node='n'", if is_complete { 0 } else { 900 }),
        ("verdict", "", if is_complete { 0 } else { 4 + u32::from(is_blind) }),
    ];
    if !is_blind {
        values.push(("nodes_down", "", 6 - reachable));
    }
    if reachable > 0 {
        values.push(("voting_primaries_reachable", "", reachable / 2));
    }
    if let Some(slots) = covered {
        values.push(("slots_covered", "", slots));
    }
    if !is_complete {
        values.extend([("finding", &*finding, 1), ("problem_start_timestamp_seconds", &*finding, 1)]);
        values.push(("node_finding_start_timestamp_seconds", &*finding, 1));
    }

    let labelled = values.iter().map(|(metric, labels, value)| {
        series(metric, &format!("instance={name:?},{labels}"), format!("{value}x240"))
    });
    labelled.chain([series("view_rank", &format!("instance={name:?}"), format!("{rank}x240"))]).collect()
}

/// An exporter whose last poll is too old.
fn stale_exporter() -> Vec<Value> {
    vec![
        series("up", "instance='s'", "1x240"),
        series("verdict", "instance='s'", "3x240"),
        series("view_rank", "instance='s'", "-1x240"),
    ]
}

fn assert_state(input: &[Value], verdict: f64, down: Option<f64>, uncovered: Option<f64>) {
    let mut expected = VERDICTS.map(|at| (at, Some(verdict))).to_vec();
    expected.extend(NODES_DOWN.map(|at| (at, down)));
    expected.extend(UNCOVERED.map(|at| (at, uncovered)));
    assert_values(input, "1h", &expected);
}

#[test]
fn healthy_cluster_is_healthy_next_to_an_exporter_that_sees_less() {
    for other in
        [exporter("b", 0, None), exporter("b", 0, Some(0)), exporter("b", 2, Some(5461)), stale_exporter()]
    {
        let input = [exporter("a", 6, Some(16384)), other].concat();
        assert_state(&input, 0.0, Some(0.0), Some(0.0));

        let expected = [
            ("cluster: Spare votes A", Some(1.0)),
            ("cluster: Node availability A", Some(1.0)),
            ("cluster: Node availability B", None),
            ("cluster: Firing checks B", None),
            ("cluster: Replication lag in bytes A", Some(0.0)),
            ("cluster: Worst lag B", Some(0.0)),
            (FINDINGS[0], None),
            ("cluster: What is wrong, and what to do first Until", None),
            ("cluster: Nodes Reachable", Some(1.0)),
            ("cluster: Nodes D", None),
            ("fleet: Unknown A", Some(0.0)),
            ("node: Reachable A", Some(1.0)),
            ("node: State over time A", Some(1.0)),
            (FINDINGS[1], None),
            (FINDINGS[2], None),
        ];
        assert_values(&input, "1h", &expected);
    }
}

#[test]
fn outage_is_shown_next_to_a_blind_or_stale_exporter() {
    for other in [exporter("b", 0, None), stale_exporter()] {
        let input = [exporter("a", 2, Some(5461)), other].concat();
        assert_state(&input, 4.0, Some(4.0), Some(10923.0));
    }

    for other in [exporter("b", 0, None), stale_exporter()] {
        assert_state(&[exporter("a", 0, Some(0)), other].concat(), 4.0, Some(6.0), Some(16384.0));
    }
}

#[test]
fn state_is_unknown_if_no_exporter_sees_the_cluster() {
    let blind = [exporter("a", 0, None), exporter("b", 0, None)].concat();
    for (input, verdict) in [(blind, 5.0), (stale_exporter(), 3.0)] {
        assert_state(&input, verdict, None, None);

        let expected = [
            ("cluster: Spare votes A", None),
            ("cluster: Nodes Reachable", None),
            ("cluster: Node availability A", Some(2.0)),
            ("fleet: Unknown A", Some(1.0)),
            ("node: Reachable A", None),
        ];
        assert_values(&input, "1h", &expected);
    }
}

#[test]
fn fleet_keeps_a_cluster_whose_exporter_has_stopped() {
    let expected = [(VERDICTS[2], Some(3.0)), ("fleet: Unknown A", Some(1.0)), (UNCOVERED[1], None)];
    assert_values(&exporter("a", 6, Some(16384)), "90m", &expected);
}

#[test]
fn verdict_needs_only_the_series_of_the_rules() {
    let mut input = [exporter("a", 6, Some(16384)), exporter("b", 0, None)].concat();
    input.retain(|series| {
        SeriesSet::Rules.contains(series["series"].as_str().unwrap().split('{').next().unwrap())
    });

    assert_values(&input, "1h", &VERDICTS.map(|at| (at, Some(0.0))));
}

#[test]
fn one_step_keeps_the_outage_of_a_replaced_exporter_and_no_blindness_in_turns() {
    let history = |instance: &str, values: &str| {
        let labels = format!("instance={instance:?}");
        [
            series("view_rank", &labels, values.replace('A', "6").replace('B', "2")),
            series("slots_covered", &labels, values.replace('A', "16384").replace('B', "16000")),
        ]
    };

    let replaced = [history("a", "Ax140 B Ax20 stale"), history("b", "_x170 Ax70")];
    assert_values(&replaced.concat(), "1h", &[(UNCOVERED[2], Some(384.0))]);

    let in_turns = [history("a", "Ax140 B Ax100"), history("b", "Ax180 B Ax60")];
    assert_values(&in_turns.concat(), "1h", &[(UNCOVERED[2], Some(0.0))]);
}

#[test]
fn availability_counts_only_observed_time_and_a_late_proof_once() {
    const STEP: u64 = 16384 * 15;
    let counters = |instance: &str, observed: &str, reason: &str, unserved: &str| {
        vec![
            series("slots_observed_seconds_total", &format!("instance={instance:?}"), observed),
            series(
                "slots_unserved_seconds_total",
                &format!("instance={instance:?},reason={reason:?}"),
                unserved,
            ),
        ]
    };

    let service = "cluster: Service, 30 days A";
    let budget = "cluster: Error budget left A";

    let blind = counters("blind", "0x480", "no_owner", "0x480");
    assert_values(&blind, "2h", &[(service, None), (budget, None)]);

    // An outage of 10 minutes in 2 hours is 8 % of the time, and 83 % of the budget for an objective of 90 %.
    let outage = 40 * STEP;
    let live = counters("a", &format!("0+{STEP}x480"), "no_owner", &format!("0x99 0+{STEP}x40 {outage}x339"));
    let observed = format!("0+{STEP}x100 {}x38 {}+{STEP}x340", 100 * STEP, 140 * STEP);
    let late = counters("b", &observed, "cluster_down", &format!("0x139 {outage}x340"));

    for input in [[&live[..], &blind].concat(), [&live[..], &late].concat(), late] {
        for (panel, percent) in [(service, 92.0), (budget, 17.0)] {
            let error = format!(
                "abs(100 * ({}) - {percent}) > bool (100 - {percent}) / 10",
                find_query(panel).replace("99.9", "90")
            );
            assert_sums(&error, "", &input, "2h", &[("", 0.0)]);
        }
    }
}

/// One sample of an exporter that reaches six nodes, with its shares of failing slots and requests, and its other harm.
fn report_failing(name: &str, slots: f64, requests: Option<f64>, harm: u32) -> Vec<Value> {
    let instance = format!("instance={name:?}");
    let failing = format!("{instance},effect='commands_fail'");

    let mut input = vec![
        series("view_rank", &instance, 6),
        series("uncounted_harm", &instance, harm),
        series("impact_slots_ratio", &failing, slots),
    ];
    input.extend(requests.map(|share| series("impact_commands_ratio", &failing, share)));
    input
}

#[test]
fn failing_share_is_shown_next_to_an_exporter_that_knows_of_no_failure() {
    let requests = "cluster: Commands failing A";
    let slots = "cluster: Commands failing C";
    let fleet = "fleet: Clusters, worst first Failing";

    for harm in [0, 1, 2] {
        let other = report_failing("b", 0.0, Some(0.0), harm);

        let input = [report_failing("a", 0.0, Some(0.3), 0), other.clone()].concat();
        assert_values(&input, "0m", &[(requests, Some(0.3)), (slots, None), (fleet, Some(0.3))]);

        let input = [report_failing("a", 0.25, None, 0), other].concat();
        assert_values(&input, "0m", &[(requests, None), (slots, Some(0.25)), (fleet, Some(0.25))]);
    }
}

#[test]
fn verdict_is_shown_next_to_an_exporter_that_reaches_as_many_nodes_and_cannot_judge() {
    let input = [
        series("view_rank", "instance='a'", "3x240"),
        series("verdict", "instance='a'", "2x240"),
        series("view_rank", "instance='b'", "3x240"),
        series("verdict", "instance='b'", "3x240"),
    ];

    assert_values(&input, "1h", &VERDICTS.map(|at| (at, Some(2.0))));
    assert_values(&input, "1h", &[("fleet: P2: within the hour A", Some(1.0))]);
}

#[test]
fn node_has_the_most_urgent_finding_of_all_exporters() {
    let finding = |labels: &str, start| {
        series(
            "node_finding_start_timestamp_seconds",
            &format!("redis_node='n',position='01',{labels}"),
            start,
        )
    };
    let input = [
        series("view_rank", "instance='a'", 6),
        series("view_rank", "instance='b'", 6),
        finding("instance='a',check='commands_refused',severity='P1'", 100),
        finding("instance='b',check='config_risky',severity='P3'", 200),
    ];

    assert_sums(&find_query("cluster: Nodes D"), "check", &input, "0m", &[("commands_refused", 100.0)]);
}
