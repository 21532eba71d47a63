//! Keeps the history of each cluster in a state file, so that it survives a restart of the exporter.
//!
//! A poll only copies its history. One thread serialises the copies and uses the disk, and nobody waits for that thread without
//! a timeout: a disk that hangs stops neither polls, nor the start, nor the shutdown.

mod file;
mod file_name;
mod other_names;
mod saver;
mod schedule;
mod status;
mod worker;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use futures_util::future::join_all;
use tokio::sync::oneshot;
use tokio::time::timeout;

pub use file::{FileError, StateFile};
pub(crate) use file_name::to_file_stem;
use rce_analysis::history::History;
use rce_cluster::model::log_message;
use rce_config::Cluster;
use rce_polling::exporter_metrics::ClusterCounters;
pub(crate) use saver::Saver;
use worker::{LoadedState, StorageJob};

/// How the name of a state file ends.
pub const STATE_ENDING: &str = ".state.json";

/// How long the start, a reload and the shutdown wait for the disk.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The time that is added to `TIMEOUT` for each cluster whose state file is read.
const TIME_PER_FILE: Duration = Duration::from_millis(50);

/// A directory with state files, and the thread that uses it. The thread ends when this and all its savers are dropped.
pub(crate) struct Storage {
    directory: PathBuf,
    jobs: mpsc::Sender<StorageJob>,
}

impl Storage {
    /// Starts the thread. The directory is created when it is first used.
    pub(crate) fn start(directory: &Path) -> Self {
        Self { directory: directory.to_owned(), jobs: worker::start(directory.to_owned()) }
    }

    pub(crate) fn directory(&self) -> &Path {
        &self.directory
    }

    /// Loads the histories of `clusters`, leaving out those whose files are unusable or not read in time. `configured` has all clusters of
    /// the configuration, and is needed to find the files of renamed ones.
    pub(crate) async fn load(
        &self,
        clusters: &[&Arc<Cluster>],
        configured: &[Arc<Cluster>],
    ) -> BTreeMap<Arc<str>, History> {
        if !clusters.is_empty() {
            drop(self.jobs.send(StorageJob::ListFiles(configured.to_vec())));
        }
        let limit = TIMEOUT + TIME_PER_FILE * clusters.len() as u32;
        let loaded = join_all(clusters.iter().map(|cluster| self.load_one(cluster, limit))).await;
        loaded.into_iter().flatten().collect()
    }

    async fn load_one(&self, cluster: &Arc<Cluster>, limit: Duration) -> Option<(Arc<str>, History)> {
        let (reply, replied) = oneshot::channel();
        self.jobs.send(StorageJob::Load(Arc::clone(cluster), reply)).ok()?;
        let name = &*cluster.name;
        let Ok(loaded) = timeout(limit, replied).await else {
            let error = FileError::Hangs;
            tracing::warn!(event = log_message::STATE_NOT_READ, cluster = name, %error, "state file not read");
            return None;
        };

        let LoadedState { history, saved_at, former_file, .. } = *loaded.ok()?;
        let file = former_file.map(|path| path.display().to_string());
        let saved_at = saved_at.to_rfc3339();
        tracing::info!(event = log_message::STATE_READ, cluster = name, saved_at, file, "state file read");
        Some((Arc::clone(&cluster.name), history))
    }

    /// The saver for a poll loop. The previous one of the same cluster must have been dropped.
    pub(crate) fn new_saver(&self, cluster: &Arc<Cluster>, counters: Arc<ClusterCounters>) -> Saver {
        Saver::new(Arc::clone(cluster), counters, self.jobs.clone())
    }

    /// Waits until all states that were handed over are saved.
    pub(crate) async fn flush(self) {
        let (reply, replied) = oneshot::channel();
        if self.jobs.send(StorageJob::Flush(reply)).is_ok() && timeout(TIMEOUT, replied).await.is_err() {
            let error = FileError::Hangs;
            tracing::warn!(event = log_message::STATE_SAVE_FAILED, %error, "stopping without the last saves");
        }
    }
}
