//! The table of problems lists a problem as ended only if an exporter saw its end.

use serde_json::Value;

use super::evaluate::{assert_sums, find_query, series};

/// A sample every 15 seconds until minute 5.
const UNTIL_MINUTE_5: &str = "4x20 stale";

fn rank(exporter: &str, values: &str) -> Value {
    series("view_rank", &format!("instance={exporter:?}"), values)
}

fn problem(exporter: &str, values: &str) -> Value {
    let labels = format!("instance={exporter:?},check='slots_uncovered',severity='P1',position='01'");
    series("problem_start_timestamp_seconds", &labels, values)
}

fn unknown(exporter: &str, values: &str) -> Value {
    series("check_unknown", &format!("instance={exporter:?},check='slots_uncovered'"), values)
}

/// Checks the table at minute 30. It must list the problem as last seen in this minute, or not at all.
fn assert_ended(input: &[Value], minute: Option<u32>) {
    let query = find_query("cluster: What is wrong, and what to do first Until");
    let row = minute.map(|minute| ("was P1", f64::from(minute * 60_000)));
    assert_sums(&query, "severity", input, "30m", row.as_slice());
}

#[test]
fn problem_does_not_end_when_its_exporter_stops_or_can_no_longer_judge_it() {
    for others in [
        vec![rank("a", UNTIL_MINUTE_5)],
        vec![rank("a", "4x20 0x100")],
        vec![rank("a", "4x20 -1x100")],
        vec![rank("a", "4x120"), unknown("a", "0x20 1x100")],
    ] {
        assert_ended(&[vec![problem("a", UNTIL_MINUTE_5)], others].concat(), None);
    }
}

#[test]
fn exporter_that_never_saw_the_problem_does_not_end_it() {
    assert_ended(&[problem("a", UNTIL_MINUTE_5), rank("a", UNTIL_MINUTE_5), rank("b", "2x120")], None);
}

#[test]
fn earlier_end_does_not_end_a_problem_that_has_returned() {
    assert_ended(&[problem("a", "4x4 stale _x10 4x4 stale"), rank("a", UNTIL_MINUTE_5)], None);
}

#[test]
fn end_stays_listed_after_its_exporter_has_stopped_or_lost_the_cluster() {
    let ended = problem("a", UNTIL_MINUTE_5);

    assert_ended(&[ended.clone(), rank("a", "6x30 stale")], Some(5));
    assert_ended(&[ended, rank("a", "6x30 0x90"), unknown("a", "0x30 1x90")], Some(5));
}

#[test]
fn problem_ends_after_a_short_time_without_a_result() {
    assert_ended(
        &[problem("a", UNTIL_MINUTE_5), rank("a", "6x120"), unknown("a", "0x20 1x12 0x90")],
        Some(5),
    );
}

#[test]
fn second_exporter_ends_a_problem_that_it_has_taken_over() {
    let input = [
        problem("a", UNTIL_MINUTE_5),
        rank("a", UNTIL_MINUTE_5),
        problem("b", "_x24 4x16 stale"),
        rank("b", "_x24 4x96"),
    ];

    assert_ended(&input, Some(10));
}
