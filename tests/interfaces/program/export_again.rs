//! `export` into a directory that has the files of an earlier one.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use rce_daemon::run::export::{MIGRATION, PROMETHEUS};
use tempfile::{TempDir, tempdir};

use super::export::export;

const RULES: &str = "rules/health.rules.yml";

/// The content of all files below a directory.
fn read_all(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for path in fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            files.extend(read_all(&path));
        } else {
            files.insert(path.clone(), fs::read(path).unwrap());
        }
    }
    files
}

fn read(directory: &Path, name: &str) -> String {
    fs::read_to_string(directory.join(name)).expect(name)
}

/// Writes the rules of an earlier export, and a record that has only their hash.
fn export_earlier_rules(directory: &Path) {
    const TEXT: &str = "earlier\n";
    const HASH: &str = "1153aedfe51b31ee4886151d45aff3b7";
    let options = serde_json::json!({ "labels": {}, "node_labels": [], "receivers": { "choices": [] } });
    let record = serde_json::json!({ "version": 1, "options": options, "hashes": { RULES: HASH } });

    fs::create_dir(directory.join("rules")).unwrap();
    fs::write(directory.join(RULES), TEXT).unwrap();
    fs::write(directory.join(".export.json"), record.to_string()).unwrap();
}

#[test]
fn renews_the_files_of_an_earlier_export_and_keeps_edited_ones() {
    let dir = tempdir().unwrap();
    let dir = dir.path();
    export_earlier_rules(dir);
    for name in ["alertmanager.yml", "config.yaml"] {
        fs::write(dir.join(name), "mine").unwrap();
    }

    let (code, output) = export(dir, ".");

    assert_eq!(code, 0, "{output}");
    assert!(output.contains(&format!("Renewed: {RULES}\n")), "{output}");
    assert_eq!(read(dir, RULES), include_str!("../../../alerts/health.rules.yml"));
    assert_eq!([read(dir, "alertmanager.yml"), read(dir, "config.yaml")], ["mine"; 2]);
    assert!(output.contains("compare it with alertmanager.yml.new"), "{output}");
    assert!(!output.contains("config.yaml.new"), "{output}");
    assert!(read(dir, "alertmanager.yml.new").contains("inhibit_rules"));

    // There is nothing new to take over, until the receivers change.
    fs::remove_file(dir.join("alertmanager.yml.new")).unwrap();
    assert!(export(dir, ".").1.contains("Kept with your changes: alertmanager.yml\n"));
    assert!(!dir.join("alertmanager.yml.new").exists());

    export(dir, ". --receiver slack");
    assert_eq!(read(dir, "alertmanager.yml"), "mine");
    assert!(read(dir, "alertmanager.yml.new").contains("slack_configs"));
}

#[test]
fn needs_no_flags_again_and_loses_no_cluster() {
    let dir = tempdir().unwrap();
    let flags = "--receiver P1=pagerduty,slack --job j --web.listen-address :7 --config.file own.yaml";
    fs::write(dir.path().join("own.yaml"), "poll: { slow_interval: 20s }").unwrap();

    let (code, output) = export(dir.path(), &format!(". 127.0.0.1:1 {flags}"));
    assert_eq!(code, 0, "{output}");
    assert_eq!(output.matches("To do: write ").count(), 2, "{output}");

    let first = read_all(dir.path());
    assert_eq!(export(dir.path(), ".").0, 0);
    assert!(read_all(dir.path()) == first);

    let config: serde_json::Value = serde_saphyr::from_str(&read(dir.path(), "alertmanager.yml")).unwrap();
    for (index, key) in [(1, "pagerduty_configs"), (2, "slack_configs"), (3, "slack_configs")] {
        let receiver = config["receivers"][index].as_object().unwrap();
        assert_eq!(receiver.len(), 2, "{receiver:?}");
        assert!(receiver.contains_key(key), "{receiver:?}");
    }
    assert_eq!(config["route"]["routes"][0]["receiver"], "planned-work");
    assert_eq!(config["receivers"][4], serde_json::json!({ "name": "planned-work" }));

    let output = export(dir.path(), ". 127.0.0.1:2 --receiver P1=teams").1;
    assert!(output.contains("Renewed: alertmanager.yml, acl.txt\n"), "{output}");
    assert!(output.contains("P2 alerts go to nobody"), "{output}");
    assert!(read(dir.path(), "config.yaml").contains(":1"));
    assert!(read(dir.path(), "config.yaml.new").contains(":2"));
}

const LABEL_FLAGS: &str = "--job j --label env=pr\"od --node-label pod --node-label host";

/// A directory that was exported with options, and has no record of them.
fn export_without_record() -> TempDir {
    let dir = tempdir().unwrap();
    fs::write(dir.path().join("own.yaml"), "poll: { slow_interval: 20s }").unwrap();
    let flags = format!("{LABEL_FLAGS} --config.file own.yaml --web.listen-address :19200");
    let (code, _) = export(dir.path(), &format!(". 127.0.0.1:1 {flags}"));
    assert_eq!(code, 0);

    fs::remove_file(dir.path().join(".export.json")).unwrap();
    dir
}

#[test]
fn keeps_the_files_and_asks_for_the_flags_without_a_record() {
    let dir = export_without_record();
    let first = read(dir.path(), MIGRATION);

    let (code, output) = export(dir.path(), ".");

    assert_eq!(code, 0, "{output}");
    assert!(output.contains("To do: the flags of an earlier export are not known"), "{output}");
    assert_eq!(read(dir.path(), MIGRATION), first);
}

#[test]
fn unedited_files_without_a_record_need_no_merge_if_the_flags_are_repeated() {
    let dir = export_without_record();

    let (code, output) = export(dir.path(), &format!(". {LABEL_FLAGS}"));

    assert_eq!(code, 0, "{output}");
    assert!(!output.contains(".new"), "{output}");
    assert!(!output.contains("earlier export"), "{output}");
}

#[test]
fn new_flags_without_a_record_keep_the_options_of_the_configuration() {
    let dir = export_without_record();

    export(dir.path(), ". 127.0.0.1:2 --label env=test");

    let migration = read(dir.path(), &format!("{MIGRATION}.new"));
    assert!(migration.contains(r#"{"env":"test"}"#));
    assert!(migration.contains("interval: 20s"));
    assert!(read(dir.path(), "config.yaml.new").contains(":19200"));
}

#[test]
fn deleted_files_get_the_options_of_the_configuration() {
    let dir = export_without_record();
    for name in [PROMETHEUS, MIGRATION] {
        fs::remove_file(dir.path().join(name)).unwrap();
    }

    export(dir.path(), ".");

    assert!(read(dir.path(), PROMETHEUS).contains("localhost:19200"));
    assert!(read(dir.path(), MIGRATION).contains("interval: 20s"));
}

#[test]
fn stored_record_is_read_and_a_newer_one_refused() {
    let dir = tempdir().unwrap();
    let dir = dir.path();
    fs::write(dir.join(".export.json"), include_str!("../../released/export-1.json")).unwrap();
    // The record has the hash of this text.
    fs::write(dir.join("acl.txt"), "earlier\n").unwrap();

    assert!(export(dir, ".").1.contains("Renewed: acl.txt\n"));
    let alertmanager = read(dir, "alertmanager.yml");
    assert!(alertmanager.contains("pagerduty_configs"));
    assert!(alertmanager.contains("auth_username: \"alerts\""));
    assert!(read(dir, "prometheus.yml").contains("localhost:7"));
    let migration = read(dir, "migration/redis-exporter.rules.yml");
    for part in ["interval: 20s", "\"job\":\"redis\"", "\"pod\""] {
        assert!(migration.contains(part), "{part}");
    }

    for (record, message) in [(r#"{"version": 2}"#, "from a newer version"), ("{", "is damaged")] {
        fs::write(dir.join(".export.json"), record).unwrap();
        let (code, output) = export(dir, ".");
        assert_eq!(code, 1, "{output}");
        assert!(output.contains(message), "{output}");
    }
}

#[test]
fn failed_write_leaves_every_file_as_it_was() {
    let dir = tempdir().unwrap();
    export_earlier_rules(dir.path());
    let before = read_all(dir.path());

    // The largest files do not fit, as on a full disk.
    let script = r#"trap '' XFSZ; ulimit -f 100; exec "$0" export ."#;
    let program = env!("CARGO_BIN_EXE_redis-cluster-exporter");
    let output = Command::new("sh").current_dir(dir.path()).args(["-c", script, program]).output().unwrap();

    let error = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{error}");
    assert!(error.contains("nothing written: cannot write"), "{error}");
    assert!(read_all(dir.path()) == before);
}
