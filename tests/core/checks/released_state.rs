//! State files of every released format open, whole. `tests/released/state-VERSION.json` is a sample of each, which never changes.

mod format;
mod samples;
mod versions;

use std::collections::BTreeSet;
use std::time::Duration;

use rce_analysis::history::{History, SavedState};
use rce_cluster::model::address::Target;
use rce_cluster::model::node_snapshot::KeyCount;
use rce_cluster::model::time::WallClock;
use serde_json::Value as Json;

use super::timeline::{Timeline, failed, restarted, with_keys};
use common::released::unpack_release;
use common::scenario::{CheckedPoll, evidence};
use common::simulated_cluster::{Cluster, START, Server};

fn sample_path(version: impl std::fmt::Display) -> String {
    format!("{}/tests/released/state-{version}.json", env!("CARGO_MANIFEST_DIR"))
}

fn read_sample(version: u32) -> (Vec<u8>, SavedState) {
    let file = std::fs::read(sample_path(version)).unwrap();
    let state = SavedState::from_bytes(&file, WallClock::default()).unwrap();
    (file, state)
}

/// The minute at which the sample was saved.
const LAST_MINUTE: u64 = 36;

/// A cluster in which as much as possible has happened by this minute.
fn cluster_at(minute: u64) -> Cluster {
    let mut cluster =
        Cluster::healthy(4, 1).server(Server::Valkey9).join_replica("x", "m4").join_replica("y", "m4");
    for name in cluster.names() {
        cluster = cluster.info(&name, "total_commands_processed", &(minute * 60_000).to_string());
        cluster = cluster.offset(&name, 1_000_000 + minute * 6000);
    }

    cluster = cluster.info("m4", "maxmemory", "1000000000").info("m4", "maxmemory_policy", "noeviction");
    cluster = cluster.info("m4", "used_memory", &((602 + 5 * minute) * 1_000_000).to_string());

    if minute >= 28 {
        cluster = cluster.kill("m2").promote("r2").info("m3", "sync_full", "9").open_slot(9000, "m3", "m4");
        cluster =
            cluster.atomic("m3", "m4", 9001..=9002, "failed").info("r4", "rdb_last_bgsave_status", "err");
    }
    if minute >= 30 {
        cluster = with_keys(restarted(cluster, "m1", 0), &["r1"], 0);
        cluster = with_keys(cluster.assign("m4", 8192..=8192), &["m3", "r3"], 6000);
    }
    if minute >= 31 {
        cluster = cluster.setting("m1", "save", "");
    }

    for (removed, minutes) in [("x", 32..=32), ("y", LAST_MINUTE..=u64::MAX)] {
        if minutes.contains(&minute) {
            for name in cluster.names() {
                cluster = cluster.forget(&name, removed);
            }
            cluster = cluster.kill(removed);
        }
    }

    if minute >= LAST_MINUTE {
        cluster = cluster.assign("r2", 16_001..=16_001);
    }
    if minute == 33 || minute >= 35 {
        cluster = failed(cluster, "m3");
    }
    cluster
}

/// Polls once a minute. The third primary has most of its keys in one slot, which moves without them.
fn poll_minute(timeline: &mut Timeline, minute: u64) -> CheckedPoll {
    timeline.analyzer.setup.interval = Duration::from_secs(60);
    let cluster = cluster_at(minute).later(Duration::from_secs(60 * minute));
    let mut replies = cluster.replies();

    for (name, replies) in
        cluster.names().iter().zip(&mut replies).filter(|(_, replies)| replies.error.is_none())
    {
        let slots = cluster.seen(name, name).slots.clone();
        let keys_by_slot = match (name.as_str(), minute) {
            ("m3", ..30) => vec![(8192, 10_727), (8193, 6000)],
            ("m3", _) => vec![(8193, 6000)],
            ("m4", _) => vec![(16_000, 16_727)],
            _ => continue,
        };
        let total_keys = keys_by_slot.iter().map(|(_, keys)| keys).sum();
        replies.full_key_count = Ok(KeyCount { total_keys, slots, keys_by_slot });
    }

    // A replay with one more poll would see a restart and a move of slots at one instant, which this sample joins for brevity.
    CheckedPoll(timeline.analyzer.analyze_without_replays(&replies))
}

fn seeds() -> [Target; 1] {
    [Target::Tcp(cluster_at(0).address("m1"))]
}

/// Adds each value of a document to `values`, with its path.
fn list_values(path: &str, json: &Json, values: &mut BTreeSet<String>) {
    match json {
        Json::Object(fields) => {
            for (key, field) in fields {
                list_values(&format!("{path}.{key}"), field, values);
            }
        }
        Json::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                list_values(&format!("{path}[{index}]"), item, values);
            }
        }
        value => {
            values.insert(format!("{path}: {value}"));
        }
    }
}

/// The fields of released files that this version ignores, each as a part of the path before it, and its name.
const IGNORED_FIELDS: [(&str, &str); 7] = [
    (".node_states.nodes", ".keys"),
    (".baseline", ".old_errors"),
    (".baseline.levels", ".slot_lookups"),
    (".trackers", ".key_sizes"),
    (".requests.roles", ".lockout"),
    (".requests.roles", ".early_lockout"),
    (".traffic.nodes", ".commands"),
];

/// Whether a line that begins with the path of a value is about one of the `IGNORED_FIELDS`.
fn is_ignored(line: &str) -> bool {
    IGNORED_FIELDS
        .iter()
        .any(|(parent, name)| line.split_once(parent).is_some_and(|(_, rest)| rest.contains(name)))
}

/// Fails unless a file still has all its values after it was read and written again.
pub(super) fn assert_every_value_is_read(file: &[u8]) {
    let state = SavedState::from_bytes(file, WallClock::default()).unwrap();

    let [released, now] = [file.to_vec(), state.to_bytes().unwrap()].map(|file| {
        let mut values = BTreeSet::new();
        list_values("", &serde_json::from_slice::<Json>(&file).unwrap()["state"], &mut values);
        values
    });

    assert!(released.len() > 100);
    assert_eq!(Vec::from_iter(released.difference(&now).filter(|line| !is_ignored(line)).take(10)), [""; 0]);
}

#[test]
fn every_value_of_format_1_is_read() {
    assert_every_value_is_read(&read_sample(1).0);
}

#[test]
fn exporter_goes_on_with_a_file_of_format_1() {
    assert_goes_on_after_incidents(read_sample(1).1);
}

#[test]
fn exporter_goes_on_with_a_file_of_version_0_4_0() {
    let file = unpack_release("0.4.0").join("state/incidents.json");
    let state = SavedState::from_bytes(&std::fs::read(file).unwrap(), WallClock::default()).unwrap();

    assert_goes_on_after_incidents(state);
}

fn assert_goes_on_after_incidents(state: SavedState) {
    let mut timeline = Timeline::new();
    timeline.analyzer.history =
        History::from_state(state, &seeds(), START.plus(Duration::from_secs(60 * LAST_MINUTE)));

    poll_minute(&mut timeline, LAST_MINUTE + 1);
    let checked = poll_minute(&mut timeline, LAST_MINUTE + 2);

    let lost =
        Vec::from_iter(checked.findings("data_lost").iter().map(|finding| evidence(finding, "keys_before")));
    assert_eq!(lost, ["16727", "10727"]);

    for code in ["data_lost", "failover_happened", "full_within_hours", "resync_loop"] {
        assert!(checked.firing().contains(&code), "{code}");
    }
    assert_eq!(checked.is_due("slots_uncovered"), Some(true));
    let events = checked.0.history.event_log.newest_first();
    assert!(events.iter().any(|logged| logged.event.kind() == "failover"));
}

#[test]
#[ignore = "writes tests/released/state-VERSION.json, once for each version of the format"]
fn write_sample_of_this_format() {
    let timeline = samples::watch_incidents();
    let file = timeline.analyzer.history.to_state(&seeds()).unwrap().to_bytes().unwrap();

    let path = sample_path(&serde_json::from_slice::<Json>(&file).unwrap()["version"]);
    assert!(!std::fs::exists(&path).unwrap(), "{path} exists: a released format never changes");
    std::fs::write(path, file).unwrap();
}
