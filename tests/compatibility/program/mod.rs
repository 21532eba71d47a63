//! Tests the promise that what somebody wrote against a released version works with this program.
//!
//! Each directory `tests/released/VERSION` shows what that version accepted, printed and served. `scripts/release` writes it, and
//! nobody changes it later: not by hand, and not by `UPDATE=1`. The tests turn such a file, and what this program does, into
//! facts: one line of text each, such as the name of a flag. They fail if a released fact is missing now. If a released result
//! was wrong, the test has a named exception for it, with the reason.
//!
//! | file | content |
//! |---|---|
//! | `alertmanager.example.yml` | the routes and inhibition rules, since 0.9.0 |
//! | `alerts.txt` | the alert of each check, with its labels |
//! | `capture/` | replies of a broken cluster, as the command `capture` writes them |
//! | `commands.json` | command lines with their exit codes and JSON reports |
//! | `config.yaml`, `environment`, `configuration.json` | all keys and all environment variables, and what they mean |
//! | `deploy.txt`, `overlay/` | paths and names in `deploy/`, and a kustomization that refers to them |
//! | `exporter.rules.yml`, `health.rules.yml` | alert rules, which work with later exporters, too |
//! | `findings.jsonl` | the JSON keys of the findings in the broken states of `tests/data/captures/`, evidence included |
//! | `help.txt` | `--help` of all commands |
//! | `http.json`, `metrics.txt` | responses of all routes; one series of each kind |
//! | `keys.resp` | a file of its `repair save`, since 0.6.0; `tests/servers/repair/files.rs` restores it |
//! | `log_messages.txt` | names of all log messages, since 0.3.0 |
//! | `notifications.tmpl` | the templates for Alertmanager, since 0.8.0 |
//! | `scripts/` | the scripts of `deploy/scripts`, since 0.5.0; `tests/servers/planned_restarts/` runs them |
//! | `settings.json` | the configurations of `tests/released/settings.yaml` that it accepted, and what they mean |
//! | `state/` | state files and their format, since 0.4.0; `tests/core/checks/released_state/` writes and reads them |
//! | `values.yaml` | all values of the Helm chart |
//! | `web.yml` | a web configuration with all keys |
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
mod settings;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value as Json;

/// The directory of each released version, oldest first.
fn released() -> Vec<PathBuf> {
    let entries = fs::read_dir(home()).unwrap().map(|entry| entry.unwrap().path());
    let mut versions: Vec<_> = entries.filter(|path| path.is_dir()).collect();
    assert!(!versions.is_empty());

    versions.sort_by_key(|version| {
        Vec::from_iter(version_number(version).split('.').map(|part| part.parse::<u32>().unwrap()))
    });
    versions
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

/// Writes the directory of this version. `scripts/release` runs it.
#[test]
#[ignore = "writes tests/released/VERSION, once for each version"]
fn write_directory_of_this_version() {
    let version = home().join(env!("CARGO_PKG_VERSION"));
    assert!(!version.exists(), "{} exists: released versions never change", version.display());

    // The directory gets the name of the version only when it is complete.
    let new = tempfile::tempdir_in(home()).unwrap();
    configuration::write(new.path());
    settings::write(new.path());
    findings::write(new.path());
    commands::write(new.path());
    http::write(new.path());
    alerts::write(new.path());
    deployment::write(new.path());
    flags::write(new.path());
    log_messages::write(new.path());

    fs::create_dir(new.path().join("scripts")).unwrap();
    for script in crate::common::tools::files("deploy/scripts") {
        let text = read(&Path::new(env!("CARGO_MANIFEST_DIR")).join(&script));
        fs::write(new.path().join(script.trim_start_matches("deploy/")), text).unwrap();
    }

    fs::rename(new.keep(), version).unwrap();
}
