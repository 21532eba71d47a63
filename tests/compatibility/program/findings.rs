//! Findings about broken states have the JSON keys that they had in the previous version, with the same types.
//!
//! Whether a check fires is not compared here, because a wrong result may be corrected. If it fires, its findings keep their keys.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use itertools::Itertools;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use super::commands::program;
use super::{previous_release, read, type_name};
use common::captures;

/// One line of `findings.jsonl`.
#[derive(Deserialize, Serialize)]
struct Finding {
    state: String,
    check: String,
    /// The nodes and slots, which tell the finding from other findings of the check.
    subject: String,
    /// The finding, with the name of its type in place of each value.
    keys: Json,
}

/// The arguments of `check` for each state, by its name.
fn list_states() -> BTreeMap<String, Vec<PathBuf>> {
    let from = |capture: &PathBuf| ["--from".into(), capture.clone()];
    let mut states = BTreeMap::new();
    for state in captures::states() {
        // Some findings need two polls.
        states.insert(state.to_string(), [from(&state.dir), from(&state.dir)].concat());
    }

    for (name, directory, polls) in captures::simulated_states() {
        let file = ["--config.file".into(), directory.join("config.yaml")];
        states.insert(format!("simulated/{name}"), polls.iter().flat_map(from).chain(file).collect());
    }
    states
}

/// The findings of this program about a state.
fn check_state(state: &str, arguments: &[PathBuf]) -> Vec<Finding> {
    let output = program().args(["check", "--format", "json"]).args(arguments).output().unwrap();
    let report: Json = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|_| panic!("{state}: {}", String::from_utf8_lossy(&output.stderr)));

    let mut findings = Vec::new();
    for finding in report["clusters"][0]["findings"].as_array().unwrap() {
        let subject = &finding["subject"];
        let nodes = subject["nodes"].as_array().into_iter().flatten();
        findings.push(Finding {
            state: state.to_owned(),
            check: finding["check"].as_str().unwrap().to_owned(),
            subject: nodes.chain(subject.get("slots")).filter_map(Json::as_str).join(" "),
            keys: replace_values_by_types(finding),
        });
    }
    findings
}

/// Replaces each value by the name of its type. Of the items of a list, only those with different keys or types are kept.
fn replace_values_by_types(value: &Json) -> Json {
    match value {
        Json::Null => Json::Null,
        Json::Object(keys) => keys.iter().map(|(key, value)| (key, replace_values_by_types(value))).collect(),
        Json::Array(items) => {
            items.iter().map(replace_values_by_types).sorted_by_key(Json::to_string).dedup().collect()
        }
        _ => json!(type_name(value)),
    }
}

/// Finds the keys that are missing now or have another type. Outside of the evidence, `null` stands for any type, and a subject has
/// only the keys that apply.
fn find_lost_keys(path: &str, released: &Json, now: &Json) -> Vec<String> {
    let mut lost = Vec::new();
    match (released, now) {
        (Json::Object(released), Json::Object(now)) => {
            for (key, value) in released {
                match now.get(key) {
                    Some(now) => lost.extend(find_lost_keys(&format!("{path}.{key}"), value, now)),
                    None if path == ".subject" => {}
                    None => lost.push(format!("{path}.{key} is missing")),
                }
            }
        }
        (Json::Array(released), Json::Array(now)) => {
            for item in released {
                let candidates = now.iter().map(|now| find_lost_keys(&format!("{path}[]"), item, now));
                lost.extend(candidates.min_by_key(Vec::len).unwrap_or_default());
            }
        }
        (Json::Null, _) => {}
        (_, Json::Null) if !path.starts_with(".evidence") => {}
        _ if released == now => {}
        _ => lost.push(format!("{path} was {released} and is {now}")),
    }
    lost
}

/// Compares a released finding with the most similar one of its check: about the same subject, if there is one.
fn compare(released: &Finding, now: &[Finding]) -> Vec<String> {
    let of_check = now.iter().filter(|finding| finding.check == released.check);
    let candidates = of_check.min_set_by_key(|finding| finding.subject != released.subject);
    let lost = candidates.iter().map(|finding| find_lost_keys("", &released.keys, &finding.keys));
    lost.min_by_key(Vec::len).unwrap_or_default()
}

/// Each name of evidence, with its check.
fn list_evidence<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for Finding { check, keys, .. } in findings {
        names.extend(keys["evidence"].as_object().unwrap().keys().map(|name| format!("{check} {name}")));
    }
    names
}

#[test]
fn findings_of_released_states_keep_their_json_keys() {
    let states = list_states();
    let mut now = BTreeMap::new();
    let mut failures = Vec::new();

    let lines = read(&previous_release().join("findings.jsonl"));
    let findings: Vec<Finding> = lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert!(!findings.is_empty(), "no findings");

    for released in &findings {
        let Finding { state, check, .. } = released;
        let now = now.entry(state.clone()).or_insert_with(|| check_state(state, &states[state]));
        let lost = compare(released, now).into_iter();
        failures.extend(lost.map(|lost| format!("{state}: {check} {lost}")));
    }

    // A check that no longer fires anywhere would otherwise pass.
    for name in list_evidence(&findings).difference(&list_evidence(now.values().flatten())) {
        failures.push(format!("no state has the evidence {name}"));
    }

    assert!(failures.is_empty(), "released, and different now:\n{}", failures.iter().dedup().join("\n"));
}

pub(super) fn write(directory: &Path) {
    let mut text = String::new();
    let mut known = BTreeSet::new();

    for (state, arguments) in list_states() {
        let findings = check_state(&state, &arguments);
        // A state was recorded with many servers. One of them is enough for the same findings.
        let (_, name) = state.split_once('/').unwrap();
        let is_new = known.insert((name.to_owned(), list_evidence(&findings)));
        if is_new {
            text.extend(findings.iter().map(|finding| serde_json::to_string(finding).unwrap() + "\n"));
        }
    }

    fs::write(directory.join("findings.jsonl"), text).unwrap();
}
