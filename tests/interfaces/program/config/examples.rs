//! The example configuration and the examples in the documents agree with the code.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use rce_cluster::model::service::{SERVICES, Service};

use super::{bad, from_file, from_seeds, good, without_file_name};

fn example() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("config.example.yaml")
}

#[test]
fn example_contains_the_defaults() {
    let example = without_file_name(good(&from_file(example())));
    let defaults = good(&from_seeds(&["127.0.0.1:6379"]));
    assert_eq!(format!("{example:#?}"), format!("{defaults:#?}"));
}

/// The keys of a section, from the error about an unknown one.
fn keys_of(section: &str) -> BTreeSet<String> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("c.yaml");
    let parts: Vec<&str> = section.split('.').filter(|part| !part.is_empty()).collect();
    let mut text: String = parts.iter().map(|part| format!("{{ {part}: ")).collect();
    text += "{ no_such_key_at_all: 1 }";
    text += &"}".repeat(parts.len());
    std::fs::write(&file, text).unwrap();

    let message = bad(&from_file(file));
    let (_, known) = message.split_once("known are ").unwrap_or_else(|| panic!("{section}: {message}"));
    known.lines().next().unwrap().split(", ").map(str::to_owned).collect()
}

#[test]
fn example_contains_every_key() {
    // A key after a # without a space has no default.
    let text = std::fs::read_to_string(example()).unwrap();
    let bare = |line: &str| match line.split_once('#') {
        Some((indent, rest)) if indent.trim().is_empty() && !rest.starts_with(' ') => {
            format!("{indent}{rest}\n")
        }
        _ => format!("{line}\n"),
    };
    let text: String = text.lines().map(bare).collect();
    let tree: serde_json::Value = serde_saphyr::from_str(&text).unwrap();

    let sections = [
        "",
        "poll",
        "defaults",
        "defaults.tls",
        "defaults.expect",
        "defaults.limits",
        "defaults.checks.config_risky",
        "shard",
        "storage",
        "web",
        "log",
    ];
    for section in sections {
        let pointer: String =
            section.split('.').filter(|part| !part.is_empty()).map(|part| format!("/{part}")).collect();
        let shown =
            tree.pointer(&pointer).and_then(|value| value.as_object()).unwrap_or_else(|| panic!("{section}"));
        let shown: BTreeSet<String> = shown.keys().cloned().collect();

        let mut wanted = keys_of(section);
        if section == "defaults" {
            wanted.retain(|key| key != "name" && key != "seeds");
        }
        assert_eq!(shown, wanted, "section {section:?} of the example, against the code");
    }
}

#[test]
fn documented_examples_for_managed_services_are_valid_and_recognised() {
    let page = include_str!("../../../../docs/managed-services.md");

    let mut shown = BTreeSet::new();
    for block in page.split("```yaml\n").skip(1) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("config.yaml");
        std::fs::write(&path, block.split("```").next().unwrap()).unwrap();
        for cluster in &good(&from_file(path)).clusters {
            let service = &cluster.service;
            let recognised = service.seed_hosts.iter().find_map(|host| Service::find_by_host(host));
            shown.extend(service.service.or(recognised).map(|service| service.name));
        }
    }

    for service in SERVICES {
        let name = service.name;
        let row = format!("| `{name}` |");
        assert!(name == "self_hosted" || page.contains(&row), "{name} is not in the table");
        assert!(["self_hosted", "dragonfly"].contains(&name) || shown.contains(name), "{name}: {shown:?}");
    }
}
