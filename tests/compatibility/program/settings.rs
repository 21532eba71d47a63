//! Short configurations, in all the forms that people write, have the effective settings that they had in released versions.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use rce_config::{PREFIX, Sources, load};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};

use super::configuration::{describe, find_changes};
use super::{read, released, version_number};

/// A released meaning that this program does not have.
struct Exception {
    versions: &'static [&'static str],
    /// The beginning of the names of the cases.
    cases: &'static str,
    /// The beginning of the change that is allowed. All other settings of these cases are compared.
    change: &'static str,
}

const EXCEPTIONS: [Exception; 6] = [
    // `replication_lag_backlog_ratio: 2` meant twice the backlog in 0.2.0, and 2 % in 0.3.0, where the check fired for almost any
    // lag. Values below 10 are factors again, with a warning.
    Exception {
        versions: &["0.3.0"],
        cases: "backlog_factor",
        change: ".clusters[0].limits.replication_lag_backlog_ratio",
    },
    // `tls` without a value meant off in 0.2.0 and on in 0.3.0. It now means: try TLS, warn, and fall back to plain text if
    // the server speaks none. That serves both readings, and is neither of them.
    Exception { versions: &["0.2.0", "0.3.0"], cases: "ambiguous_tls_alone", change: ".clusters[0].tls" },
    // With credentials there is no fallback, because 0.2.0 sent the password in clear. The meaning of 0.3.0 holds.
    Exception { versions: &["0.2.0"], cases: "ambiguous_tls_with_password", change: ".clusters[0].tls" },
    // A check with a threshold of many times the whole never fired. Such a number is a percentage.
    Exception { versions: &["0.2.0"], cases: "percent_without_sign", change: ".clusters[0].limits." },
    // YAML reads the password `&word` as an anchor, and 0.2.0 connected without a password.
    Exception { versions: &["0.2.0"], cases: "anchor_as_secret", change: "refused" },
    // The line end of a value from a file or a program became part of the user name.
    Exception { versions: &["0.2.0"], cases: "line_end_in_variable", change: ".clusters[0].username" },
];

/// The case whose settings are written in full. Of all others, only what differs from it is written.
const DEFAULTS: &str = "defaults";

/// A configuration, and what a version made of it.
#[derive(Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
struct Case {
    /// Texts by file name. The configuration file is the one whose name begins with `config`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    files: BTreeMap<String, String>,
    /// Variables by their name after the prefix.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    environment: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    flags: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    seeds: Vec<String>,
    settings: Json,
}

type Cases = BTreeMap<String, Case>;

/// The effective settings of a case with this program, or its errors.
fn load_case(case: &Case) -> Result<Json, String> {
    let directory = tempfile::tempdir().unwrap();
    for (name, text) in &case.files {
        fs::write(directory.path().join(name), text).unwrap();
    }

    let file = case.files.keys().find(|name| name.starts_with("config"));
    let variables = case.environment.iter().map(|(name, value)| (format!("{PREFIX}{name}"), value.clone()));
    let sources = Sources {
        file: file.map(|name| directory.path().join(name)),
        flags: case.flags.clone(),
        seeds: case.seeds.clone(),
        environment: variables.collect(),
    };
    let settings = describe(&load(&sources).map_err(|errors| errors.to_string())?);

    // Relative paths start at the directory of the file.
    let home = format!("{}/", directory.path().display());
    Ok(serde_json::from_str(&settings.to_string().replace(&home, "")).unwrap())
}

/// Leaves out the keys that have their default. Each cluster is compared with the only cluster of the defaults.
fn remove_defaults(settings: &Json, defaults: &Json) -> Json {
    match (settings, defaults) {
        (Json::Object(settings), Json::Object(_)) => {
            let own = settings.iter().filter(|(key, value)| defaults.get(key) != Some(value));
            own.map(|(key, value)| (key, remove_defaults(value, &defaults[key]))).collect()
        }
        (Json::Array(clusters), _) if defaults[0].is_object() => {
            clusters.iter().map(|cluster| remove_defaults(cluster, &defaults[0])).collect()
        }
        _ => settings.clone(),
    }
}

/// The reverse of [`remove_defaults`].
fn add_defaults(settings: &Json, defaults: &Json) -> Json {
    match (settings, defaults) {
        (Json::Object(settings), Json::Object(keys)) => {
            let mut all: Map<_, _> = keys.clone();
            for (key, value) in settings {
                all.insert(key.clone(), add_defaults(value, &defaults[key]));
            }
            all.into()
        }
        (Json::Array(clusters), _) if defaults[0].is_object() => {
            clusters.iter().map(|cluster| add_defaults(cluster, &defaults[0])).collect()
        }
        _ => settings.clone(),
    }
}

fn is_excepted(version: &str, case: &str, change: &str) -> bool {
    EXCEPTIONS.iter().any(|exception| {
        exception.versions.contains(&version)
            && case.starts_with(exception.cases)
            && change.starts_with(exception.change)
    })
}

#[test]
fn released_forms_of_settings_mean_the_same() {
    let mut failures = Vec::new();
    for version in released() {
        let cases: Cases = serde_json::from_str(&read(&version.join("settings.json"))).unwrap();
        let number = version_number(&version);
        for (name, case) in &cases {
            let mut changes = match load_case(case) {
                Ok(now) => find_changes("", &add_defaults(&case.settings, &cases[DEFAULTS].settings), &now),
                Err(errors) => vec![format!("refused: {errors}")],
            };
            changes.retain(|change| !is_excepted(number, name, change));
            failures.extend(changes.iter().map(|change| format!("{number} {name} {change}")));
        }
    }

    assert!(failures.is_empty(), "released, and different now:\n{}", failures.join("\n"));
}

pub(super) fn write(directory: &Path) {
    let cases: Cases = serde_saphyr::from_str(include_str!("../../released/settings.yaml")).unwrap();
    let defaults = load_case(&cases[DEFAULTS]).unwrap();

    let mut accepted = Cases::new();
    for (name, case) in cases {
        // What a version refused may become valid later.
        let Ok(all) = load_case(&case) else { continue };
        let settings = if name == DEFAULTS { all } else { remove_defaults(&all, &defaults) };
        accepted.insert(name, Case { settings, ..case });
    }

    let json = serde_json::to_string_pretty(&accepted).unwrap();
    fs::write(directory.join("settings.json"), json + "\n").unwrap();
}
