//! Starts and stops the poll loops of all configured clusters. A reload replaces only those whose settings have changed.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::restart_after_panic::{LoopStart, Supervisor};
use crate::http::ServedCluster;
use crate::storage::Storage;
use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_analysis::unreachable_together::UnreachableClusters;
use rce_cluster::model::log_message;
use rce_config::{Cluster, Config, Poll};
use rce_polling::exporter_metrics::ExporterMetrics;
use rce_polling::poll::{ConcurrencyLimit, OtherClusters, PollerContext, time_to_first_count};

type Publisher = Arc<watch::Sender<Option<Arc<PollResult>>>>;

/// What is kept of a cluster while its poll loop is replaced. Its last result is served until the next one is there.
#[derive(Default)]
struct StoppedLoop {
    publisher: Publisher,
    start: LoopStart,
}

/// The running poll loops, by name of the cluster.
pub(super) struct PollLoops {
    exporter_metrics: Arc<ExporterMetrics>,
    other_clusters: OtherClusters,
    unreachable: Arc<Mutex<UnreachableClusters>>,
    running: BTreeMap<Arc<str>, PollLoop>,
    /// Where the poll loops save their states.
    storage: Option<Storage>,
}

/// A running poll loop and the settings that it was started with.
struct PollLoop {
    supervisor: Supervisor,
    stop: watch::Sender<bool>,
    task: JoinHandle<History>,
}

impl PollLoops {
    /// Creates the set without any poll loop. The loops will count polls and errors in `exporter_metrics`.
    pub(super) fn new(exporter_metrics: Arc<ExporterMetrics>) -> Self {
        Self {
            exporter_metrics,
            other_clusters: OtherClusters::default(),
            unreachable: Arc::default(),
            running: BTreeMap::new(),
            storage: None,
        }
    }

    /// Starts, stops and replaces poll loops so that they match `config`, and returns the published clusters in its order. A
    /// cluster whose settings have changed gets a new poll loop with the same history. So do all clusters if the storage path has
    /// changed. A renamed cluster keeps its history, too. Only a new cluster begins with its state file.
    pub(super) async fn apply(&mut self, config: &Config) -> Vec<ServedCluster> {
        let has_same_storage =
            self.storage.as_ref().map(Storage::directory) == config.storage_path.as_deref();
        if !has_same_storage {
            self.storage = config.storage_path.as_deref().map(Storage::start);
        }

        // State files are read before any loop stops, so that no running cluster waits for the disk.
        let former_names = self.find_former_names(config);
        let mut restored = self.restore_new_clusters(config, &former_names).await;

        let (unchanged, old) = std::mem::take(&mut self.running).into_iter().partition(|(_, running)| {
            has_same_storage
                && running.supervisor.poll == config.poll
                && config.clusters.contains(&running.supervisor.cluster)
        });
        self.running = unchanged;
        let mut stopped = self.stop_all(old).await;

        rename_loops(&mut stopped, former_names);

        let names = config.clusters.iter().map(|cluster| Arc::clone(&cluster.name));
        self.exporter_metrics.set_clusters(names.clone());
        self.unreachable.lock().unwrap_or_else(PoisonError::into_inner).set_clusters(names);

        // Later polls need no limit, because they are spread over the interval.
        let first_polls = ConcurrencyLimit::for_clusters(config.poll.timeout);
        let starting = config.clusters.iter().filter(|cluster| !self.running.contains_key(&cluster.name));
        for (position, cluster) in Vec::from_iter(starting).into_iter().enumerate() {
            let previous = stopped.remove(&cluster.name).or_else(|| restored.remove(&cluster.name));
            let previous = previous.unwrap_or_default();
            let started = self.start(cluster, config.poll, previous, first_polls.clone(), position);
            self.running.insert(Arc::clone(&cluster.name), started);
        }

        let clusters = config.clusters.iter().filter_map(|cluster| self.running.get(&cluster.name));
        clusters.map(|running| running.supervisor.published.clone()).collect()
    }

    /// Stops all poll loops, and waits for their last saves.
    pub(super) async fn stop(mut self) {
        let running = std::mem::take(&mut self.running);
        self.stop_all(running).await;
        if let Some(storage) = self.storage {
            storage.flush().await;
        }
    }

    /// Maps the new name of each renamed cluster to its old name. A cluster counts as renamed if it has a seed of a running cluster that
    /// does not continue under its own name.
    fn find_former_names(&self, config: &Config) -> BTreeMap<Arc<str>, Arc<str>> {
        let mut ended = Vec::from_iter(self.running.values().map(|running| &running.supervisor.cluster));
        let mut begun = Vec::new();
        for cluster in &config.clusters {
            match ended.iter().position(|old| old.name == cluster.name && cluster.has_any_seed(&old.seeds)) {
                Some(index) => _ = ended.remove(index),
                None => begun.push(cluster),
            }
        }

        let mut names = BTreeMap::new();
        for cluster in begun {
            if let Some(index) = ended.iter().position(|old| cluster.has_any_seed(&old.seeds)) {
                names.insert(Arc::clone(&cluster.name), Arc::clone(&ended.remove(index).name));
            }
        }
        names
    }

    /// Reads the state files of the clusters that are not polled yet, under any name.
    async fn restore_new_clusters(
        &self,
        config: &Config,
        former_names: &BTreeMap<Arc<str>, Arc<str>>,
    ) -> BTreeMap<Arc<str>, StoppedLoop> {
        let Some(storage) = &self.storage else { return BTreeMap::new() };
        let new = config.clusters.iter().filter(|cluster| {
            !self.running.contains_key(&cluster.name) && !former_names.contains_key(&cluster.name)
        });

        let mut restored = BTreeMap::new();
        for (name, history) in storage.load(&Vec::from_iter(new), &config.clusters).await {
            let start = LoopStart { history, is_restored: true };
            restored.insert(name, StoppedLoop { publisher: Publisher::default(), start });
        }
        restored
    }

    /// Starts the loop of a cluster. `position` is its place among the clusters that start together.
    fn start(
        &self,
        cluster: &Arc<Cluster>,
        poll: Poll,
        StoppedLoop { publisher, start }: StoppedLoop,
        first_polls: ConcurrencyLimit,
        position: usize,
    ) -> PollLoop {
        let counters = self.exporter_metrics.cluster_counters(&cluster.name);
        let published = ServedCluster::new(Arc::clone(&cluster.name), poll.interval, publisher.subscribe())
            .with_labels(cluster.labels.clone())
            .with_counters(Arc::clone(&counters));
        let context = PollerContext {
            counters,
            other_clusters: self.other_clusters.clone(),
            resolver: None,
            first_poll_limit: Some(first_polls),
            first_count_delay: time_to_first_count(position, poll),
        };
        let saver =
            self.storage.as_ref().map(|storage| storage.new_saver(cluster, Arc::clone(&context.counters)));

        let cluster = Arc::clone(cluster);
        let unreachable = Arc::clone(&self.unreachable);
        let supervisor = Supervisor { cluster, poll, context, publisher, published, unreachable };
        let (stop, stopped) = watch::channel(false);
        let task = tokio::spawn(supervisor.clone().run(start, saver, stopped));
        PollLoop { supervisor, stop, task }
    }

    async fn stop_all(&self, loops: BTreeMap<Arc<str>, PollLoop>) -> BTreeMap<Arc<str>, StoppedLoop> {
        for running in loops.values() {
            running.stop.send_replace(true);
        }

        let mut stopped = BTreeMap::new();
        for (name, running) in loops {
            match running.task.await {
                Ok(history) => {
                    let start = LoopStart { history, is_restored: false };
                    let publisher = running.supervisor.publisher;
                    stopped.insert(Arc::clone(&name), StoppedLoop { publisher, start });
                }
                Err(error) => {
                    tracing::error!(event = log_message::POLL_LOOP_PANICKED, cluster = &*name, %error, "the poll loop ended by a panic");
                }
            }
            // Forgets the nodes of this cluster, because in the new configuration they may belong to another one.
            self.other_clusters.remove(&name);
        }
        stopped
    }
}

/// Moves the histories of renamed clusters to their new names. Their last results are dropped, because these have the former names.
fn rename_loops(stopped: &mut BTreeMap<Arc<str>, StoppedLoop>, former_names: BTreeMap<Arc<str>, Arc<str>>) {
    // All loops are taken out before any is put back, because two clusters may have swapped their names.
    let mut renamed = Vec::new();
    for (name, former) in former_names {
        if let Some(StoppedLoop { start, .. }) = stopped.remove(&former) {
            renamed.push((name, StoppedLoop { publisher: Publisher::default(), start }));
        }
    }
    stopped.extend(renamed);
}
