//! Polls a simulated cluster at regular times.

use std::time::Duration;

use rce_cluster::model::cluster_nodes::FailureFlag;

use common::scenario::{Analyzer, CheckedPoll};
use common::simulated_cluster::{Cluster, START};

/// Polls states of a cluster, five seconds apart.
pub(super) struct Timeline {
    pub(super) analyzer: Analyzer,
    pub(super) seconds: u64,
}

impl Timeline {
    pub(super) fn new() -> Self {
        Self { analyzer: Analyzer::new(), seconds: 0 }
    }

    /// The cluster at the time of the next poll.
    pub(super) fn advance(&mut self, cluster: &Cluster) -> Cluster {
        self.seconds += 5;
        cluster.clone().later(Duration::from_secs(self.seconds))
    }

    /// Polls `polls` times, and returns the last result.
    pub(super) fn poll(&mut self, cluster: &Cluster, polls: usize) -> CheckedPoll {
        let cluster_now = self.advance(cluster);
        let checked = self.analyzer.poll(&cluster_now);
        if polls > 1 { self.poll(cluster, polls - 1) } else { checked }
    }

    /// Restarts the exporter with its state file, after it was away for `seconds`.
    pub(super) fn restart(&mut self, seconds: u64) {
        self.seconds += seconds;
        self.analyzer.restart(START.plus(Duration::from_secs(self.seconds)));
    }
}

/// Sets the number of keys of some nodes.
pub(super) fn with_keys(mut cluster: Cluster, names: &[&str], keys: u64) -> Cluster {
    let keyspace = format!("keys={keys},expires=0,avg_ttl=0");
    for name in names {
        cluster = cluster.info(name, "db0", &keyspace);
    }
    cluster
}

/// Makes a node a new process that has `keys` keys.
pub(super) fn restarted(cluster: Cluster, name: &str, keys: u64) -> Cluster {
    // Fewer than a hundred keys stand for the writes since an empty start.
    let is_empty_start = keys < 100;
    let loaded = if is_empty_start { 0 } else { keys };
    let aof_bytes = if is_empty_start { "0" } else { "89" };

    let cluster = cluster.info(name, "rdb_last_load_keys_loaded", &loaded.to_string());
    let cluster = cluster.info(name, "aof_base_size", aof_bytes);
    with_keys(cluster, &[name], keys).info(name, "run_id", "restarted").info(name, "uptime_in_seconds", "2")
}

/// A node that is dead, and that all peers flag as FAIL.
pub(super) fn failed(cluster: Cluster, name: &str) -> Cluster {
    cluster.kill(name).seen_by_all(name, FailureFlag::Fail)
}
