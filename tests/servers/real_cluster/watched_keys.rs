//! The metrics of `watched_keys`. The slots of `orders` and `celery` belong to the first shard, and those of `jobs` and `queue` to
//! the second and the third.

mod contents;
mod own_reads;
mod permissions;
mod queues;
mod topology;

use serde_json::{Value, json};

use super::denied_settings::run;
use common::exporter::{CLUSTER, Exporter};
use common::real_servers::Cluster;
use common::samples::Samples;

const LENGTH: &str = "rediscluster_key_length";
const PENDING: &str = "rediscluster_stream_group_pending_entries";

fn write_config(seed: &str, keys: &[&str]) -> String {
    json!({"clusters": [{"name": CLUSTER, "seeds": [seed], "watched_keys": keys}]}).to_string()
}

fn set_slow_interval(config: &str, interval: &str) -> String {
    let mut config: Value = serde_json::from_str(config).unwrap();
    config["poll"] = json!({"slow_interval": interval});
    config.to_string()
}

fn start_exporter(cluster: &Cluster, keys: &[&str]) -> Exporter {
    let exporter = Exporter::with_file(&write_config(cluster.primary(0), keys));
    exporter.until("all keys have a length", |samples| samples.all(LENGTH, &[]).count() == keys.len());
    exporter
}

fn find_length(samples: &Samples, key: &str) -> Option<f64> {
    samples.find(LENGTH, &[("key", key)])
}

/// Runs a command of the exporter with this configuration, and returns its exit code and output.
fn run_with_config(config: &str, arguments: &[&str]) -> (Option<i32>, String) {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, config).unwrap();

    run(&[arguments, &["--config.file", file.path().to_str().unwrap()]].concat())
}

/// The notes of `check` about watched keys that lack metrics.
fn list_notes(config: &str) -> Vec<Value> {
    const ABOUT_CONTENTS: [&str; 3] =
        ["watched_keys_never_seen", "stream_groups_at_oldest_entry", "stream_lag_unknown"];

    let mut notes = list_all_notes(config);
    notes.retain(|note| !ABOUT_CONTENTS.contains(&note["note"].as_str().unwrap()));
    notes
}

/// The notes of `check` about watched keys. The keys must cause no finding.
fn list_all_notes(config: &str) -> Vec<Value> {
    let (_, text) = run_with_config(config, &["check", "--format", "json", "--poll.interval", "2s"]);
    let report: Value = serde_json::from_str(&text).unwrap();
    let findings = report["clusters"][0]["findings"].as_array().unwrap();
    assert!(findings.iter().all(|finding| finding["check"] == "too_few_primaries"), "{findings:#?}");

    let notes = report["clusters"][0]["notes"].as_array().unwrap().iter();
    notes.filter(|note| !note["evidence"]["keys"].is_null()).cloned().collect()
}
