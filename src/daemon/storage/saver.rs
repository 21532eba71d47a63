//! Lets a poll loop hand its state to the storage thread, without ever waiting for the disk.

use std::sync::{Arc, mpsc};

use super::file::FileError;
use super::schedule::{Facts, SaveAction, SaveSchedule};
use super::status::SaveStatus;
use super::worker::StorageJob;
use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_config::Cluster;
use rce_polling::exporter_metrics::ClusterCounters;

/// Hands the states of one cluster to the thread that saves them. Dropping it releases the lock of the cluster.
pub(crate) struct Saver {
    cluster: Arc<Cluster>,
    schedule: SaveSchedule,
    status: Arc<SaveStatus>,
    jobs: mpsc::Sender<StorageJob>,
}

impl Saver {
    pub(super) fn new(
        cluster: Arc<Cluster>,
        counters: Arc<ClusterCounters>,
        jobs: mpsc::Sender<StorageJob>,
    ) -> Self {
        let status = Arc::new(SaveStatus::new(Arc::clone(&cluster.name), counters));
        Self { cluster, schedule: SaveSchedule::default(), status, jobs }
    }

    /// Saves the history after a poll, if that is due.
    pub(crate) fn save_if_due(&mut self, result: &PollResult, history: &History) {
        let now = result.view.polled_at;
        let facts = Facts::new(&result.history, &result.alerts, &result.incidents);
        match self.schedule.decide(now, result.interval, &facts, self.status.outcome()) {
            SaveAction::Save if self.save(history) => self.schedule.record_save(now, facts),
            SaveAction::ReportHang => self.status.report_failure(FileError::Hangs),
            SaveAction::Save | SaveAction::Wait => {}
        }
    }

    /// Hands the history to the storage thread, and returns whether it did. Nothing is saved before the first poll, or while the restored
    /// state still waits for its nodes to reply.
    pub(crate) fn save(&self, history: &History) -> bool {
        let Some(state) = history.to_state(&self.cluster.seeds) else { return false };
        self.status.start();
        if self.jobs.send(StorageJob::Save(Arc::clone(&self.status), Box::new(state))).is_err() {
            self.status.fail("the thread for state files does not run");
        }
        true
    }

    /// Sets the file aside because its state makes polls panic.
    pub(crate) fn reject_file(&mut self) {
        self.schedule = SaveSchedule::default();
        drop(self.jobs.send(StorageJob::Reject(Arc::clone(&self.cluster.name))));
    }
}

impl Drop for Saver {
    fn drop(&mut self) {
        drop(self.jobs.send(StorageJob::Close(Arc::clone(&self.cluster.name))));
    }
}
