//! Runs the poll loop of the exporter on a cluster and records the findings of every poll. Limits are numbers of polls,
//! so that a slow machine makes the test slow but not fail.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{JoinHandle, sleep, spawn};
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::finding::Finding;
use rce_cluster::model::time::MonotonicTime;
use rce_config::{Config, Sources, load};
use rce_polling::poll::{Poller, PollerContext};
use rce_polling::system_clock::now;
use tokio::sync::watch;

use super::measurement::Measurement;
use super::results::Results;
use super::server_state::{ServerState, last_problem};
use common::real_servers::Cluster;

/// For how many seconds [`LIMITS`] reports a failover.
pub(crate) const FAILOVER_RECENT: u64 = 6;
/// For how many seconds [`LIMITS`] counts full syncs.
pub(crate) const RESYNCS_WINDOW: u64 = 8;
/// After how many seconds without progress [`LIMITS`] counts an open slot as stalled.
pub(crate) const STALLED_AFTER: u64 = 4;
/// After how many seconds [`LIMITS`] counts a migration as slow.
pub(crate) const MIGRATION_SLOW: u64 = 2;
/// After how many seconds without a sign of life, or of retries, [`LIMITS`] counts an atomic migration as stalled.
pub(crate) const MIGRATION_SILENT: u64 = 5;
/// For how many seconds [`LIMITS`] reports a failed atomic migration.
pub(crate) const MIGRATION_FAILED: u64 = 6;

/// `flush_recent_seconds` in [`LIMITS`].
pub(crate) const FLUSH_RECENT: u64 = 3;
pub(crate) const STALL_RECENT: u64 = 3;

/// Short limits, so that slow faults are reported and past events disappear within a scenario.
pub(crate) const LIMITS: &str = "{ failover_recent_seconds: 6s, full_resyncs_window_seconds: 8s, \
     migration_stalled_seconds: 4s, migration_idle_seconds: 2s, migration_slow_seconds: 2s, \
     migration_silent_seconds: 5s, migration_failed_seconds: 6s, flush_recent_seconds: 3s, \
     stall_recent_seconds: 3s }";

/// Default limits, except that a failover is reported for seconds and not for a quarter of an hour.
pub(crate) const DEFAULTS: &str = "{ failover_recent_seconds: 6s }";

/// Checks that the scenarios would set off: they play one fault after the other, and add nodes before these get work.
const DISABLED: &str = "{ slots_flapping: { enabled: false }, slots_interrupted: { enabled: false }, \
     nodes_misplaced: { enabled: false } }";

/// Time limit of every step; reached only when something hangs.
const TIMEOUT: Duration = Duration::from_secs(90);

/// The configuration of an exporter for clusters with these names and seeds. The keys of three primaries are counted
/// every three seconds; slow commands are sent with every poll.
pub(crate) fn exporter_config(clusters: &[(&str, &str)], limits: &str) -> String {
    let mut text =
        "poll: { interval: 500ms, timeout: 400ms, slow_interval: 500ms, sweep_interval: 3s }\nclusters:\n"
            .to_owned();
    for (name, seed) in clusters {
        text +=
            &format!("  - {{ name: {name}, seeds: [\"{seed}\"], limits: {limits}, checks: {DISABLED} }}\n");
    }
    text
}

/// Reads a configuration.
pub(crate) fn load_config(yaml: &str) -> Config {
    let dir = tempfile::TempDir::with_prefix("rce-stage-").expect("temporary directory");
    let path = dir.path().join("config.yaml");
    std::fs::write(&path, yaml).expect("configuration");
    let sources = Sources { file: Some(path), ..Sources::default() };
    load(&sources).unwrap_or_else(|errors| panic!("{errors}"))
}

/// Identity of a finding: code, and the labels `redis_cluster`, `redis_shard` and `redis_node`.
pub(crate) type FindingKey = (&'static str, [String; 3]);

/// The findings of one poll of one cluster.
pub(crate) struct PollFindings {
    /// Name of the cluster.
    pub(crate) cluster: String,
    /// Start of the poll.
    pub(crate) at: MonotonicTime,
    /// All findings.
    pub(crate) findings: BTreeMap<FindingKey, Finding>,
}

impl PollFindings {
    fn of(result: &PollResult) -> Self {
        let mut findings = BTreeMap::new();
        for check_result in result.problems.check_results() {
            for finding in check_result.state.findings() {
                let subject = &finding.subject;
                let node = if let [node] = &subject.nodes[..] { node.to_string() } else { String::new() };
                let shard = subject.shard.as_deref().unwrap_or_default().to_owned();
                let key = (check_result.check.code, [result.cluster.to_string(), shard, node]);
                findings.insert(key, finding.clone());
            }
        }
        Self { cluster: result.cluster.to_string(), at: result.view.polled_at, findings }
    }
}

/// One or several watched clusters.
pub(crate) struct WatchedClusters<'t> {
    polls: Arc<Mutex<Vec<PollFindings>>>,
    names: Vec<String>,
    end: watch::Sender<bool>,
    watcher: Option<JoinHandle<()>>,
    pub(crate) table: &'t Results,
}

impl<'t> WatchedClusters<'t> {
    /// Watches a healthy cluster; fails if a check fires.
    pub(crate) fn watch_healthy(cluster: &Cluster, table: &'t Results) -> Self {
        Self::with_config(cluster, &exporter_config(&[("e2e", cluster.primary(0))], LIMITS), table)
    }

    /// Like [`Self::watch_healthy`], with the configuration `yaml`.
    pub(crate) fn with_config(cluster: &Cluster, yaml: &str, table: &'t Results) -> Self {
        let truth = ServerState::of(&[cluster]);
        wait_until("the cluster is healthy at the start", || truth.is_healthy());
        let stage = Self::watch(yaml, table);

        // Checks that compare two polls have a result from the second poll on.
        stage.wait_for_polls(now(), 2);
        let firing = stage.firing();
        assert!(firing.is_empty(), "findings about a healthy cluster: {firing:#?}");
        stage
    }

    /// Watches the clusters of a configuration.
    pub(crate) fn watch(yaml: &str, table: &'t Results) -> Self {
        let config = load_config(yaml);
        let names = config.clusters.iter().map(|cluster| cluster.name.to_string()).collect();

        let notes = Arc::<Mutex<Vec<PollFindings>>>::default();
        let (end, ended) = watch::channel(false);
        let watcher = {
            let notes = Arc::clone(&notes);
            spawn(move || run_poll_loops(&config, &notes, &ended))
        };

        Self { polls: notes, names, end, watcher: Some(watcher), table }
    }

    /// Starts to measure a fault or an operation.
    pub(crate) fn measure(&self, what: &str) -> Measurement<'_> {
        Measurement::new(self, what)
    }

    /// The findings of all polls so far.
    pub(crate) fn polls(&self) -> MutexGuard<'_, Vec<PollFindings>> {
        self.polls.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The findings of the latest poll of each cluster.
    pub(crate) fn firing(&self) -> BTreeMap<FindingKey, Finding> {
        let notes = self.polls();
        let last = self.names.iter().filter_map(|name| notes.iter().rev().find(|note| note.cluster == *name));
        last.flat_map(|note| note.findings.clone()).collect()
    }

    /// Start of the `polls`-th poll that began at `since` or later; the latest of all clusters. `None` if a cluster has
    /// had fewer polls.
    pub(crate) fn nth_poll_since(&self, since: MonotonicTime, polls: usize) -> Option<MonotonicTime> {
        let notes = self.polls();
        let nth = |name: &String| {
            let theirs = notes.iter().filter(|note| note.cluster == *name && note.at >= since);
            theirs.map(|note| note.at).nth(polls.checked_sub(1)?)
        };
        self.names.iter().map(nth).collect::<Option<Vec<_>>>()?.into_iter().max()
    }

    /// Waits for this number of polls of every cluster that begin at `since` or later; returns the start of the last one.
    pub(crate) fn wait_for_polls(&self, since: MonotonicTime, polls: usize) -> MonotonicTime {
        self.wait_for_polls_or(since, polls, || false);
        self.nth_poll_since(since, polls).expect("it was awaited")
    }

    /// Waits for these polls, unless a condition holds sooner. The time limit applies to each poll.
    pub(crate) fn wait_for_polls_or(
        &self,
        since: MonotonicTime,
        polls: usize,
        mut holds: impl FnMut() -> bool,
    ) {
        for count in 1..=polls {
            wait_until("new polls", || {
                // The polls are counted first, so that the condition sees every poll that was counted.
                let has_polled = self.nth_poll_since(since, count).is_some();
                holds() || has_polled
            });
        }
    }
}

impl Drop for WatchedClusters<'_> {
    fn drop(&mut self) {
        self.end.send_replace(true);
        if let Some(watcher) = self.watcher.take() {
            assert!(watcher.join().is_ok() || std::thread::panicking(), "the poll loops panicked");
        }
    }
}

/// Runs the poll loops of all clusters until `ended` is set.
fn run_poll_loops(config: &Config, notes: &Mutex<Vec<PollFindings>>, ended: &watch::Receiver<bool>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let context = PollerContext::default();

    let loops = config.clusters.iter().map(|cluster| {
        let mut poller = Poller::new(cluster, config.poll, History::default(), context.clone());
        let (publish, mut results) = watch::channel(None::<Arc<PollResult>>);
        let mut ended = ended.clone();
        async move {
            let over = async move { drop(ended.wait_for(|ended| *ended).await) };
            let mut run = std::pin::pin!(
                poller.run(|result, _| drop(publish.send_replace(Some(Arc::new(result)))), over)
            );
            loop {
                tokio::select! {
                    _ = &mut run => return,
                    changed = results.changed() => {
                        changed.expect("the poll loop runs");
                        let note = results.borrow_and_update().as_deref().map(PollFindings::of);
                        notes.lock().expect("no panic while it is held").extend(note);
                    }
                }
            }
        }
    });

    runtime.block_on(join_all(loops));
}

/// Waits until `holds` returns true; fails with `what` after a time limit.
pub(crate) fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    let end = Instant::now() + TIMEOUT;
    while !holds() {
        assert!(Instant::now() < end, "not reached: {what}; {:?}", last_problem());
        sleep(Duration::from_millis(20));
    }
}
