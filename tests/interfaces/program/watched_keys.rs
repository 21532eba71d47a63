//! The key `watched_keys` in the configuration, and in the files of `export`.

use std::fs;
use std::process::Command;

use rce_cluster::model::control_characters::escape_in_json;
use rce_config::{Config, Sources, load};
use serde_json::{Value, json};
use tempfile::tempdir;

fn write_config(keys: &Value) -> String {
    let config = json!({"clusters": [{"name": "shop", "seeds": ["127.0.0.1:1"], "watched_keys": keys}]});
    escape_in_json(&config.to_string())
}

fn load_keys(keys: &Value) -> Result<Config, String> {
    load_text(&write_config(keys))
}

fn load_yaml_keys(keys: &str) -> Result<Config, String> {
    load_text(&format!("clusters:\n  - name: shop\n    seeds: [127.0.0.1:1]\n    watched_keys: {keys}\n"))
}

fn load_text(text: &str) -> Result<Config, String> {
    let directory = tempdir().unwrap();
    let file = directory.path().join("config.yaml");
    fs::write(&file, text).unwrap();
    load(&Sources { file: Some(file), ..Sources::default() }).map_err(|errors| errors.to_string())
}

fn list_keys(config: &Config) -> Vec<&str> {
    config.clusters[0].watched_keys.iter().map(|key| &**key).collect()
}

#[test]
fn names_stay_as_they_are_written_and_count_once() {
    let config = load_keys(&json!(["a,b", " c ", "007", "a,b"])).unwrap();
    assert_eq!(list_keys(&config), ["a,b", " c ", "007"]);
    assert!(config.warnings.is_empty());

    assert_eq!(list_keys(&load_keys(&json!("celery, orders")).unwrap()), ["celery", "orders"]);
    assert!(load_keys(&json!(["bull:*"])).unwrap().warnings[0].contains("never a pattern"));
}

#[test]
fn names_past_the_limits_are_refused() {
    let numbered = |count| json!(Vec::from_iter((0..count).map(|number| format!("key:{number}"))));
    assert!(load_keys(&numbered(1000)).is_ok());
    assert!(load_keys(&json!(["x".repeat(255)])).is_ok());

    for (keys, message) in [
        (numbered(1001), "found 1001 keys, wanted at most 1000"),
        (json!(["a", "x".repeat(256)]), "watched_keys[1]: found 256 bytes, wanted 1 to 255"),
        (json!([""]), "found 0 bytes"),
        (json!([7]), "quote it"),
    ] {
        let error = load_keys(&keys).unwrap_err();
        assert!(error.contains(message), "{error}");
    }
}

#[test]
fn export_writes_the_keys_and_their_permissions() {
    let keys = ["bull:{mail}:wait", "a* \u{6}\u{7f}\u{85}\u{2028}"];
    let directory = tempdir().unwrap();
    fs::write(directory.path().join("own.yaml"), write_config(&json!(keys))).unwrap();

    let mut export = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    export.args(["export", "out", "--config.file", "own.yaml"]).current_dir(&directory);
    assert!(export.output().unwrap().status.success());

    let out = directory.path().join("out");
    let exported = load(&Sources { file: Some(out.join("config.yaml")), ..Sources::default() }).unwrap();
    assert_eq!(list_keys(&exported), keys);

    let acl = fs::read_to_string(out.join("acl.txt")).unwrap();
    assert!(acl.contains("\n  '%R~bull:{mail}:wait' '%R~a\\*????????'\n"), "{acl}");
}

#[test]
fn hash_tag_without_quotes_is_an_error_that_asks_for_them() {
    for keys in [
        "\n      - a\n      - {tag}key",
        "\n      - {tag}",
        "\n      - {tag}:key",
        "[a, bull:{q}:wait]",
        "{tag}key",
    ] {
        let error = load_yaml_keys(keys).unwrap_err();
        assert!(error.contains("in quotes"), "{keys}: {error}");
    }

    assert_eq!(list_keys(&load_yaml_keys("\n      - bull:{q}:wait").unwrap()), ["bull:{q}:wait"]);
    let other_mistake = load_yaml_keys("['{tag}key']\n   hot_keys: {a: b}").unwrap_err();
    assert!(other_mistake.contains("indentation"), "{other_mistake}");
}

#[test]
fn name_that_looks_like_syntax_is_a_warning() {
    for (keys, cause) in
        [("[db0=celery]", "database"), ("\n      -a\n      -b", "dash"), ("'[a, b]'", "bracket")]
    {
        let warnings = load_yaml_keys(keys).unwrap().warnings;
        assert!(warnings[0].contains(cause), "{keys}: {warnings:?}");
    }

    assert!(load_keys(&json!(["tenant=7", "jobs[1]"])).unwrap().warnings.is_empty());
}

fn print_access(seed: &str, keys: &str) -> String {
    let directory = tempdir().unwrap();
    let config = format!("clusters: [{{name: shop, seeds: ['{seed}'], watched_keys: [jobs], {keys}}}]");
    fs::write(directory.path().join("own.yaml"), config).unwrap();

    let mut access = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    access.args(["access", "--config.file", "own.yaml"]).current_dir(&directory);
    String::from_utf8(access.output().unwrap().stdout).unwrap()
}

#[test]
fn access_names_the_configured_user_and_never_changes_the_default_one() {
    let named = print_access("127.0.0.1:1", "username: watcher, password: secret, tls: true, hot_keys: true");
    let unnamed = print_access("127.0.0.1:1", "password: secret");

    let start =
        "\nredis-cli --tls --cluster call 127.0.0.1:1 ACL SETUSER watcher on \">${MONITOR_PASSWORD:?}\" ";
    for part in [start, "'%R~jobs'", "'+hotkeys|get'"] {
        assert!(named.contains(part), "{part}: {named}");
    }
    assert!(!named.contains("reset") && named.split_whitespace().count() < 200, "{named}");
    assert!(unnamed.contains("SETUSER monitor on") && !unnamed.contains("default"), "{unnamed}");
}

#[test]
fn access_prints_no_user_name_that_may_be_a_password() {
    let in_seed = print_access("redis://hunter2@127.0.0.1:1", "password: secret");
    let same = print_access("127.0.0.1:1", "username: hunter2, password: hunter2");

    for page in [in_seed, same] {
        assert!(page.contains("may be a password"), "{page}");
        assert!(!page.contains("hunter2"), "{page}");
    }
}
