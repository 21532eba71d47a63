//! No server counts a request that times out. So while requests are held up, nothing may state that none fails.

use std::sync::Arc;

use rce_cluster::model::node_snapshot::pings::Scope::{EachConnection, Node, OneConnection};
use rce_output::status::{api, check_report};
use serde_json::{Value as Json, json};

use super::workload::Work::{self, Calls, Counter, Cpu, Lost, Ping, Queued};
use super::workload::with;
use super::{HOT, USUAL, Workload};
use crate::checks::incidents::{list_incidents, to_status};
use crate::checks::timeline::failed;
use common::analyzed_replies::samples;
use common::scenario::CheckedPoll;

const FREEZE: [Work; 1] = [Ping(700, Node)];
const LOSS: [Work; 2] = [Lost(2), Ping(220, OneConnection)];

/// What holds up the requests to a node, by name.
const DELAYS: [(&str, &[Work]); 5] = [
    ("stalls", &FREEZE),
    ("light loss", &LOSS),
    ("heavy loss", &[Lost(9), Ping(220, OneConnection)]),
    ("full link", &[Ping(400, EachConnection)]),
    ("slow replies", &[Queued(150)]),
];

/// The exported share of failing requests.
fn read_share(checked: CheckedPoll) -> Option<f64> {
    samples(&Arc::new(checked.0)).find("rediscluster_impact_commands_ratio", &[("effect", "commands_fail")])
}

/// The record of the first incident.
fn find_first_record(checked: &CheckedPoll) -> Json {
    list_incidents(checked).pop().unwrap()
}

/// The share of failing requests that the status page shows for a shard.
fn read_shard_share(checked: &CheckedPoll, index: usize) -> Json {
    let load: Json = serde_json::from_str(&api::render_load(&to_status(checked))).unwrap();
    load["shards"][index].get("failed_ratio").unwrap().clone()
}

/// The shares in the chart of the first incident.
fn list_chart_points(checked: &CheckedPoll) -> Vec<Json> {
    find_first_record(checked)["chart"]["failed_ratios"].as_array().unwrap().clone()
}

#[test]
fn share_is_unknown_until_the_delays_have_ended() {
    for (name, delay) in DELAYS {
        let mut workload = Workload::new();
        assert_eq!(read_share(workload.poll(&USUAL, 1)), Some(0.0), "{name}");

        let during = workload.poll(&with(&USUAL, delay), 10);
        assert_eq!(read_share(during), None, "{name}");

        let after = workload.poll(&with(&USUAL, &[Lost(0)]), 14);
        assert_eq!(read_share(after), Some(0.0), "{name}");
    }
}

#[test]
fn share_stays_unknown_between_two_stalls() {
    let mut workload = Workload::new();
    workload.poll(&with(&USUAL, &FREEZE), 1);

    assert_eq!(read_share(workload.poll(&USUAL, 6)), None);
}

#[test]
fn single_lost_packets_leave_the_share_at_zero() {
    let mut workload = Workload::new();

    for _ in 0..4 {
        let checked = workload.poll(&with(&USUAL, &[Lost(1), Ping(220, OneConnection)]), 1);
        assert_eq!(read_share(checked), Some(0.0));
        workload.poll(&with(&USUAL, &[Lost(0)]), 7);
    }
}

#[test]
fn stalls_of_a_replica_count_only_if_it_has_readers() {
    for (reads, share) in [(0.0, Some(0.0)), (100.0, None)] {
        let work = [Calls("get", reads, 0.0), Counter("keyspace_hits", reads), Cpu(0.08)];
        let mut workload = Workload::unobserved();
        workload.nodes = vec!["r1"];
        workload.poll(&work, 4);

        let checked = workload.poll(&with(&work, &FREEZE), 3);

        assert_eq!(read_share(checked), share, "{reads} reads per second");
    }
}

#[test]
fn takeover_does_not_state_that_delayed_clients_are_served() {
    for (name, delay) in [("no delay", &[][..])].into_iter().chain(DELAYS) {
        let mut workload = Workload::new();
        workload.poll(&with(&USUAL, delay), 8);
        workload.cluster = failed(workload.cluster.clone(), "m2").promote("r2");

        let checked = workload.poll(&with(&USUAL, delay), 3);

        let summary = &checked.finding("node_failed").summary();
        assert_eq!(summary.contains("Clients are served."), delay.is_empty(), "{name}: {summary}");
    }
}

#[test]
fn record_has_no_measured_zero_while_requests_are_held_up() {
    for (name, delay) in DELAYS {
        let mut workload = Workload::new();
        workload.cluster = failed(workload.cluster.clone(), "r3");

        let record = find_first_record(&workload.poll(&with(&USUAL, delay), 30));

        assert_eq!(record["peak"], json!({ "failed_ratio": null, "basis": "unknown" }), "{name}");
        assert_eq!(record["clients_affected"]["basis"], "unknown", "{name}");
        assert_eq!(record["failed_requests"]["basis"], "unknown", "{name}");
        assert_eq!(record["failed_requests"]["at_most"], Json::Null, "{name}");
        assert_eq!(record["slots_not_served"]["basis"], "measured", "{name}");

        let summary = record["summary"].as_str().unwrap();
        assert!(summary.contains("do not show whether requests have timed out"), "{name}: {summary}");
    }
}

#[test]
fn record_keeps_its_zero_if_the_delays_begin_after_its_end() {
    let mut workload = Workload::new();
    let healthy = workload.cluster.clone();
    workload.cluster = failed(healthy.clone(), "r3");
    workload.poll(&USUAL, 30);
    workload.cluster = healthy;
    workload.poll(&USUAL, 6);

    let record = find_first_record(&workload.poll(&with(&USUAL, &LOSS), 20));

    assert_eq!(record["peak"], json!({ "failed_ratio": 0.0, "basis": "measured" }));
}

#[test]
fn counted_errors_stay_as_a_lower_limit() {
    let mut workload = Workload::new();
    let work = with(&with(&USUAL, &LOSS), &[Work::Refused("set", "OOM", 40.0)]);

    let checked = workload.poll(&work, 30);

    let report = check_report::render_text([&checked.0].into_iter());
    assert!(report.contains("of commands fail (40.0/s), and more may time out."), "{report}");

    let record = find_first_record(&checked);
    assert_eq!(record["peak"]["basis"], "estimated");
    assert_eq!(record["failed_requests"]["at_most"], Json::Null);
    assert_eq!(record["failed_requests"]["reasons_for_limits"], json!(["timeouts"]));
    assert!(record["summary"].as_str().unwrap().contains("More may have timed out."), "{record}");
    assert_eq!(read_share(checked).map(|share| (share * 100.0).round()), Some(10.0));
}

#[test]
fn only_the_shard_with_delays_has_an_unknown_share() {
    for (name, delay) in DELAYS {
        let mut workload = Workload::new();

        let during = workload.poll(&with(&USUAL, delay), 10);
        assert_eq!(read_shard_share(&during, 0), Json::Null, "{name}");
        assert_eq!(read_shard_share(&during, 1), 0.0, "{name}");

        let after = workload.poll(&with(&USUAL, &[Lost(0)]), 14);
        assert_eq!(read_shard_share(&after, 0), 0.0, "{name}");
    }
}

#[test]
fn joined_point_of_a_chart_is_zero_only_if_both_halves_are() {
    // In one of the two cases, the delays begin in the middle of a joined point.
    for quiet_polls in [30, 31] {
        let mut workload = Workload::new();
        workload.cluster = failed(workload.cluster.clone(), "r3");
        workload.poll(&USUAL, quiet_polls);
        let fine = list_chart_points(&workload.poll(&with(&USUAL, &LOSS), 6));
        assert!(fine.contains(&json!(0.0)), "{fine:?}");
        assert!(fine.contains(&Json::Null), "{fine:?}");

        // A chart has at most 120 points.
        let joined = list_chart_points(&workload.poll(&with(&USUAL, &[Lost(0)]), 100));

        for (index, halves) in fine.chunks_exact(2).enumerate() {
            let expected = if halves.contains(&Json::Null) { Json::Null } else { json!(0.0) };
            assert_eq!(joined[index], expected, "{halves:?} at {index}");
        }
    }
}

#[test]
fn end_of_an_overload_states_how_long_clients_have_waited() {
    let mut workload = Workload::new();
    assert_eq!(workload.poll(&with(&HOT, &[Queued(320)]), 34).is_due("shard_overloaded"), Some(true));

    let checked = workload.poll(&USUAL, 16);

    let sentence = "Clients waited for replies, at times for 320 ms.";
    assert!(find_first_record(&checked)["summary"].as_str().unwrap().contains(sentence));
    let alert = checked.0.alerts.iter().find(|alert| alert.check == "shard_overloaded").unwrap();
    let message = format!("{:?}", alert.message);
    assert!(message.contains(sentence), "{message}");
}
