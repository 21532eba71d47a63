//! Tests that the stored data of every released version opens, and that the interfaces of the previous one stay.
//!
//! `scripts/release` writes the stored data into `tests/released/VERSION.tar.xz`, and the interfaces into the directory
//! `tests/released/VERSION`. Nobody edits these files later: not by hand, and not by `UPDATE=1`.
//!
//! The tests turn such a file, and what this program does, into facts: one line of text each, such as the name of a flag.
//! They fail if a released fact is missing now. If a released result was wrong, the test has a named exception for it, with the reason.
//!
//! | stored data, of every version | content |
//! |---|---|
//! | `capture/` | replies of a broken cluster, as the command `capture` writes them |
//! | `config.yaml`, `environment`, `configuration.json` | all keys and all environment variables, and what they mean |
//! | `keys.resp` | a file of its `repair save`, since 0.6.0; `tests/servers/repair/files.rs` restores it |
//! | `settings.json` | the configurations of `tests/released/settings.yaml` that it accepted, and what they mean |
//! | `state/` | state files and their format, since 0.4.0; `tests/core/checks/released_state/` writes and reads them |
//! | `values.yaml` | all values of the Helm chart |
//! | `web.yml` | a web configuration with all keys |
//!
//! | interfaces, of the previous version | content |
//! |---|---|
//! | `alerts.txt` | the alert of each check, with its labels |
//! | `commands.json` | command lines with their exit codes and JSON reports |
//! | `deploy.txt`, `overlay/` | paths and names in `deploy/`, and a kustomization that refers to them |
//! | `exporter.rules.yml`, `health.rules.yml` | alert rules, which work with the next exporter, too |
//! | `findings.jsonl` | the JSON keys of the findings in the broken states of `tests/data/captures/`, evidence included |
//! | `help.txt` | `--help` of all commands |
//! | `http.json`, `metrics.txt` | responses of all routes; one series of each kind |
//! | `log_messages.txt` | names of all log messages |
//! | `scripts/` | the scripts of `deploy/scripts`; `tests/servers/planned_restarts/` runs them |
//!
//! `state-N.json` is a state file of format N. `tests/core/checks/released_state.rs` writes and reads it. `keys-N*.resp` are
//! files of `repair save` in format N.

mod alerts;
mod cluster;
mod commands;
mod configuration;
mod deployment;
mod findings;
mod flags;
mod http;
mod log_messages;
mod saved_keys;
mod settings;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value as Json;

use common::released::{list_releases, unpack_release};

/// The directory with the stored data of each released version, oldest first.
fn released() -> Vec<PathBuf> {
    list_releases().iter().map(|version| unpack_release(version)).collect()
}

/// The directory with the interfaces of the newest released version.
fn previous_release() -> PathBuf {
    home().join(list_releases().pop().unwrap())
}

fn home() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released")
}

/// The number of a version, such as `0.2.0`.
fn version_number(version: &Path) -> &str {
    version.file_name().unwrap().to_str().unwrap()
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn read_json(path: &Path) -> Json {
    serde_json::from_str(&read(path)).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Fails if this program lacks a released fact.
fn assert_kept(file: &Path, released: &BTreeSet<String>, now: &BTreeSet<String>) {
    assert!(!released.is_empty(), "{}: no facts", file.display());
    let missing: Vec<_> = released.difference(now).collect();
    assert!(missing.is_empty(), "released in {}, and missing now: {missing:#?}", file.display());
}

/// One fact for each key of a JSON value: its path, and with it what `describe` returns for its value, unless that is `null`.
fn json_facts(path: &str, value: &Json, describe: fn(&Json) -> String) -> BTreeSet<String> {
    let mut facts = BTreeSet::from([path.to_owned()]);
    match value {
        Json::Null => {}
        Json::Object(keys) => {
            for (key, value) in keys {
                facts.extend(json_facts(&format!("{path}.{key}"), value, describe));
            }
        }
        Json::Array(items) => {
            for item in items {
                facts.extend(json_facts(&format!("{path}[]"), item, describe));
            }
        }
        _ => {
            facts.insert(format!("{path}: {}", describe(value)));
        }
    }
    facts
}

/// The type of a value that is neither an object nor an array.
fn type_name(value: &Json) -> String {
    let name = match value {
        Json::Bool(_) => "boolean",
        Json::Number(_) => "number",
        _ => "string",
    };
    name.to_owned()
}

/// Writes the directory of this version, and removes that of the previous one. `scripts/release` runs it, and then packs the
/// folder `stored`.
#[test]
#[ignore = "writes tests/released/VERSION, once for each version"]
fn write_directory_of_this_version() {
    let number = env!("CARGO_PKG_VERSION");
    let is_released = list_releases().iter().any(|released| released == number);
    assert!(!is_released, "{number} is released: released versions never change");
    let version = home().join(number);
    assert!(!version.exists(), "{} is left from a release that failed", version.display());

    let previous = previous_release();

    // The directory gets the name of the version only when it is complete.
    let new = tempfile::tempdir_in(home()).unwrap();
    let stored = new.path().join("stored");
    fs::create_dir(&stored).unwrap();

    configuration::write(&stored);
    settings::write(&stored);
    saved_keys::write(&stored);
    findings::write(new.path());
    commands::write(new.path(), &stored);
    http::write(new.path());
    alerts::write(new.path());
    deployment::write(new.path(), &stored);
    flags::write(new.path());
    log_messages::write(new.path());

    fs::create_dir(new.path().join("scripts")).unwrap();
    for script in common::tools::files("deploy/scripts") {
        let text = read(&Path::new(env!("CARGO_MANIFEST_DIR")).join(&script));
        fs::write(new.path().join(script.trim_start_matches("deploy/")), text).unwrap();
    }

    fs::rename(new.keep(), version).unwrap();
    fs::remove_dir_all(previous).unwrap();
}
