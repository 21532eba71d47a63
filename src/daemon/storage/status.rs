//! Tracks the outcome of the last save of a cluster. Every save is counted, and an error is logged only when it differs from the last one.

use std::fmt::Display;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::schedule::SaveOutcome;
use rce_cluster::model::log_message;
use rce_polling::exporter_metrics::ClusterCounters;

/// The outcome of the last save of a cluster, shared by its poll loop and the storage thread.
pub(super) struct SaveStatus {
    pub(super) cluster: Arc<str>,
    counters: Arc<ClusterCounters>,
    last: Mutex<LastSave>,
}

struct LastSave {
    outcome: SaveOutcome,
    /// The error that was logged last, until a save succeeds.
    error: Option<String>,
}

impl SaveStatus {
    pub(super) fn new(cluster: Arc<str>, counters: Arc<ClusterCounters>) -> Self {
        Self { cluster, counters, last: Mutex::new(LastSave { outcome: SaveOutcome::Saved, error: None }) }
    }

    pub(super) fn outcome(&self) -> SaveOutcome {
        self.last().outcome
    }

    pub(super) fn start(&self) {
        self.last().outcome = SaveOutcome::Running;
    }

    pub(super) fn succeed(&self) {
        let before =
            std::mem::replace(&mut *self.last(), LastSave { outcome: SaveOutcome::Saved, error: None });
        if before.error.is_some() {
            tracing::info!(event = log_message::STATE_SAVED, cluster = &*self.cluster, "state saved again");
        }
        self.counters.saves.inc();
    }

    pub(super) fn fail(&self, error: impl Display) {
        self.report_failure(error);
        self.last().outcome = SaveOutcome::Failed;
    }

    /// Counts and logs a failure, also of a save that still runs.
    pub(super) fn report_failure(&self, error: impl Display) {
        let cluster = &*self.cluster;
        let error = error.to_string();
        let logged = self.last().error.replace(error.clone());
        if logged.as_ref() != Some(&error) {
            tracing::warn!(event = log_message::STATE_SAVE_FAILED, cluster, error, "state not saved");
        }
        self.counters.failed_saves.inc();
    }

    fn last(&self) -> MutexGuard<'_, LastSave> {
        self.last.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
