//! This program reads the state files of all released versions.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use rce_analysis::history::{History, SavedState};
use rce_cluster::model::event_log::TopologyChange;
use rce_cluster::model::time::{MonotonicTime, WallClock};
use serde_json::Value as Json;

use super::format::list_format;
use super::samples::save_samples;
use super::{assert_every_value_is_read, is_ignored, seeds};
use common::released::{list_releases, unpack_release};

const FORMAT: &str = "format.txt";

/// The directory `state` of each released version that writes state files.
fn list_directories() -> Vec<PathBuf> {
    let directories = list_releases().into_iter().map(|version| unpack_release(&version).join("state"));
    let directories = Vec::from_iter(directories.filter(|directory| directory.exists()));
    assert!(!directories.is_empty());
    directories
}

fn read_samples(directory: &Path) -> Vec<Vec<u8>> {
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    paths.filter(|path| !path.ends_with(FORMAT)).map(|path| fs::read(path).unwrap()).collect()
}

fn parse(file: &[u8]) -> Json {
    serde_json::from_slice(file).unwrap()
}

/// Whether a value contains anything but empty lists, empty objects and `null`.
fn is_filled(value: &Json) -> bool {
    match value {
        Json::Null => false,
        Json::Array(items) => items.iter().any(is_filled),
        Json::Object(fields) => fields.values().any(is_filled),
        _ => true,
    }
}

/// The history that an exporter has if it starts with a file at the time of its last poll.
fn restore(file: &[u8]) -> (History, MonotonicTime) {
    let polled_at = MonotonicTime(parse(file)["state"]["polled_at"]["micros"].as_u64().unwrap());
    let state = SavedState::from_bytes(file, WallClock::default()).unwrap();
    (History::from_state(state, &seeds(), polled_at), polled_at)
}

#[test]
fn every_value_of_released_files_is_read() {
    for file in list_directories().iter().flat_map(|directory| read_samples(directory)) {
        assert_every_value_is_read(&file);
    }
}

#[test]
fn released_files_fill_every_tracker_and_have_every_kind_of_event() {
    for directory in list_directories() {
        let mut trackers = BTreeSet::new();
        let mut filled = BTreeSet::new();
        let mut kinds = BTreeSet::new();

        for file in read_samples(&directory) {
            for (name, tracker) in parse(&file)["state"]["trackers"].as_object().unwrap() {
                trackers.insert(name.clone());
                if is_filled(tracker) {
                    filled.insert(name.clone());
                }
            }

            let (mut history, polled_at) = restore(&file);
            let log = history.record_findings(&mut Default::default(), &Default::default(), polled_at);
            kinds.extend(log.newest_first().iter().map(|logged| logged.event.kind()));
        }

        assert_eq!(filled, trackers);
        let others = ["failover", "traffic_returned", "keys_flushed", "node_stalled", "setting_changed"];
        for kind in
            TopologyChange::KINDS.into_iter().chain(others).chain(["finding_opened", "finding_closed"])
        {
            assert!(kinds.contains(kind), "{}: {kind}", directory.display());
        }
    }
}

#[test]
fn restarts_in_the_second_list_of_events_are_restored() {
    let mut files = read_samples(&unpack_release("0.13.0").join("state"));
    files.retain(|file| is_filled(&parse(file)["state"]["added_events"]));

    let mut kinds = BTreeSet::new();
    for file in files {
        let (mut history, polled_at) = restore(&file);
        let log = history.record_findings(&mut Default::default(), &Default::default(), polled_at);
        kinds.extend(log.newest_first().iter().map(|logged| logged.event.kind()));
    }

    assert!(kinds.contains("node_restarted"), "{kinds:?}");
}

#[test]
fn samples_for_the_next_release_hold_incidents() {
    let samples = save_samples();
    assert!(is_filled(&parse(&samples["incident_records"])["state"]["incidents"]));
}

/// The samples lack some optional values, so the formats are compared, too. A new field needs `#[serde(default)]`.
#[test]
fn every_released_format_is_read() {
    for directory in list_directories() {
        let released =
            fs::read_to_string(directory.join(FORMAT)).unwrap().lines().map(str::to_owned).collect();

        let now = list_format(Some(&released));

        // An enum may get more variants. Each released variant also has a line of its own.
        let lost = released.difference(&now).filter(|line| !is_ignored(line) && !line.contains(": one of "));
        assert_eq!(Vec::from_iter(lost), [""; 0], "{}", directory.display());
    }
}

/// Adds the samples and the format to the stored data of this version. `scripts/release` runs it before it packs that data.
#[test]
#[ignore = "writes tests/released/VERSION/stored/state, once for each version"]
fn write_states_of_this_version() {
    let version =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(env!("CARGO_PKG_VERSION"));
    let directory = version.join("stored/state");
    let samples = save_samples();
    let format = list_format(None);

    fs::create_dir(&directory).expect("the directory is new: released versions never change");
    for (name, file) in samples {
        fs::write(directory.join(format!("{name}.json")), file).unwrap();
    }
    fs::write(directory.join(FORMAT), String::from_iter(format.into_iter().map(|line| line + "\n"))).unwrap();
}
