//! A storage directory, and what tests ask of the exporters that use it.

use std::fs;
use std::path::PathBuf;

use serde_json::Value;
use tempfile::TempDir;

use super::exporter::{CLUSTER, Exporter};
use super::real_servers::{Cluster, await_that};
use super::samples::Samples;

pub const SAVES: &str = "rediscluster_exporter_state_saves_total";
pub const FAILED_SAVES: &str = "rediscluster_exporter_state_saves_failed_total";

/// The beginning of the names of keys that belong to the first primary.
pub const KEY: &str = "{b}nameOfAKey";

/// A temporary storage directory.
pub struct StateDirectory(TempDir);

impl StateDirectory {
    pub fn new() -> Self {
        Self(TempDir::with_prefix("rce-state-").unwrap())
    }

    pub fn path(&self) -> &str {
        self.0.path().to_str().unwrap()
    }

    pub fn join(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// The state file of the cluster that the tests configure.
    pub fn file(&self) -> PathBuf {
        self.join(&format!("{CLUSTER}.state.json"))
    }

    /// The names of all files, sorted.
    pub fn names(&self) -> Vec<String> {
        let entries = fs::read_dir(self.path()).unwrap().map(Result::unwrap);
        let mut names = Vec::from_iter(entries.map(|entry| entry.file_name().into_string().unwrap()));
        names.sort();
        names
    }

    /// Starts an exporter that uses this directory.
    pub fn start(&self, seed: &str) -> Exporter {
        Exporter::start(&["--storage.path", self.path(), seed])
    }
}

/// Waits until a counter of all clusters together has at least this value.
pub fn await_count(exporter: &Exporter, counter: &str, count: u32) -> Samples {
    exporter.until(&format!("{counter} is {count}"), |samples| samples.sum(counter, &[]) >= f64::from(count))
}

/// Ends an exporter in order, and returns its whole log.
pub fn stop(mut exporter: Exporter) -> String {
    exporter.signal("TERM");
    await_that("the exporter ends", || !exporter.lives());

    let log = exporter.log();
    assert_eq!(count_messages(&log, "stopped"), 1, "{log}");
    log
}

/// How often a log has the message with this name.
pub fn count_messages(log: &str, event: &str) -> usize {
    log.split_whitespace().filter(|word| word.strip_prefix("event=") == Some(event)).count()
}

/// The events of a cluster, oldest first.
pub fn read_events(exporter: &Exporter, cluster: &str) -> Vec<Value> {
    let body = exporter.get(&format!("/api/v1/clusters/{cluster}/events"), "").unwrap().body;
    let json: Value = serde_json::from_str(&body).unwrap();
    json["events"].as_array().unwrap().iter().rev().cloned().collect()
}

/// Writes 1000 keys to the first primary.
pub fn write_keys(cluster: &Cluster) {
    let script = "for n = 1, 1000 do redis.call('SET', KEYS[1] .. n, 'v') end return redis.call('DBSIZE')";
    assert_eq!(cluster.cli(cluster.primary(0), &["EVAL", script, "1", KEY]), "1000");
}

/// Restarts the first primary, which saves nothing.
pub fn lose_keys(cluster: &Cluster) {
    cluster.kill(cluster.primary(0));
    cluster.start(cluster.primary(0));
}

/// Whether a scrape shows that keys were lost.
pub fn is_data_lost(samples: &Samples) -> bool {
    samples.find("rediscluster_check_firing", &[("check", "data_lost")]) == Some(1.0)
}
