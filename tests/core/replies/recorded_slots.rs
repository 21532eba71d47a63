//! Compares slot metrics of every recorded state with facts from the recording.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use common::captures::{self, State};
use rce_analysis::history::History;
use rce_analysis::poll_result::{self, AnalysisSettings};
use rce_cluster::model::slots::SlotSet;
use rce_output::metrics::{self, ExpositionFormat};

/// Samples by series, without the label of the cluster. Fails on duplicate series.
fn samples(state: &State) -> BTreeMap<String, f64> {
    let replies: Vec<_> = state.nodes().into_iter().map(|(_, replies)| replies).collect();
    let at = replies.iter().map(|replies| replies.queried_at).max().unwrap();
    let interval = Duration::from_secs(5);
    let setup = AnalysisSettings { cluster: Arc::from("c"), interval, ..AnalysisSettings::default() };

    let result =
        poll_result::analyze(&setup, &replies, &mut History::default(), at, Duration::from_millis(5));
    let text = metrics::encode(&[Arc::new(result)], at, ExpositionFormat::OpenMetrics);

    let mut samples = BTreeMap::new();
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        let (series, value) = line.rsplit_once(' ').unwrap();
        let series = series.replace("redis_cluster=\"c\",", "").replace("{redis_cluster=\"c\"}", "");
        let twice = samples.insert(series, value.parse().unwrap());
        assert_eq!(twice, None, "{state}: {line}");
    }
    samples
}

/// Parses slots in the formats of the recorder: `0-99 200` or `0-99,200`.
fn slots(text: &str) -> SlotSet {
    let words = text.split([' ', ',']).filter(|word| !word.is_empty());
    let range = words.map(|word| word.split_once('-').unwrap_or((word, word)));
    range.map(|(first, last)| (first.parse().unwrap(), last.parse().unwrap())).collect()
}

/// States in which the covered slots are not exactly those claimed by primaries that reply, with the reason.
const DIFFERING: [(&str, &str); 7] = [
    ("asm_target_killed", "the owner does not reply, but its peers have not flagged it"),
    ("busy_script", "the owner does not reply, but its peers have not flagged it"),
    ("client_pause_all", "the owner does not reply, but its peers have not flagged it"),
    ("master_hung_1s", "the owner does not reply, but its peers have not flagged it"),
    ("master_killed_1s", "the owner does not reply, but its peers have not flagged it"),
    ("partition_masters_2_1", "the owner replies, but the majority has flagged it FAIL"),
    ("partition_shard_isolated", "the owner replies, but the majority has flagged it FAIL"),
];

#[test]
fn slot_metrics_are_those_of_the_recording() {
    let mut differing = BTreeSet::new();
    let mut contested = 0;
    let mut uncovered = 0;
    let mut open = 0;

    for state in captures::states() {
        let samples = samples(&state);
        let value = |series: &str| *samples.get(series).unwrap_or_else(|| panic!("{state}: no {series}"));
        // Without the replies of a majority, 0 is not proven.
        let is_unknown = value("rediscluster_check_unknown{check=\"slots_uncovered\"}") == 1.0;
        let count =
            |series: &str| if is_unknown && !samples.contains_key(series) { 0.0 } else { value(series) };
        let observed = &state.truth["observed"];

        let claims = observed["slots_claimed_by_two_masters_in_their_own_view"].as_object();
        let mut claimed_twice = SlotSet::new();
        for (_, text) in claims.into_iter().flatten() {
            claimed_twice = claimed_twice.union(&slots(text.as_str().unwrap()));
        }
        let claims = claimed_twice.len();
        assert_eq!(count("rediscluster_slots_contested"), f64::from(claims), "{state}");
        contested += usize::from(claims > 0);

        let lines = observed["open_slots"].as_array().into_iter().flatten();
        let slot = |line: &serde_json::Value| line.as_str().unwrap().split(' ').nth(2).unwrap().to_owned();
        let slots_open = lines.map(slot).collect::<BTreeSet<_>>().len();
        assert_eq!(count("rediscluster_slots_open{mechanism=\"setslot\"}"), slots_open as f64, "{state}");
        open += usize::from(slots_open > 0);

        let unclaimed =
            observed["slots_no_answering_master_claims"].as_str().map_or(0, |text| slots(text).len());
        uncovered += usize::from(unclaimed > 0);

        let Some(covered) = samples.get("rediscluster_slots_covered").copied() else {
            assert!(is_unknown, "{state}");
            continue;
        };
        if covered != f64::from(16384 - unclaimed) {
            differing.insert(state.name.clone());
        }

        let reasons =
            samples.iter().filter(|(series, _)| series.starts_with("rediscluster_slots_uncovered{"));
        let reasons: Vec<f64> = reasons.map(|(_, slots)| *slots).collect();
        assert_eq!(reasons.len(), 6, "{state}");
        assert_eq!(covered + reasons.iter().sum::<f64>(), 16384.0, "{state}");
    }

    assert_eq!(differing, DIFFERING.iter().map(|(state, _)| (*state).to_owned()).collect());
    assert_eq!(contested, 28);
    assert_eq!(uncovered, 64);
    assert!(open > 30, "{open} states with open slots");
}
