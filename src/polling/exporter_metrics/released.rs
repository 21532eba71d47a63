//! Keeps the API that `exporter_metrics` had in version 0.2.0, for users of the library. The exporter itself uses the public fields.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use crate::exporter_metrics::{ClusterCounters, ExporterMetrics};
use rce_cluster::model::time::MonotonicTime;

/// Counts an HTTP connection as open until it is dropped.
#[doc(hidden)]
pub type OpenConnection = Arc<()>;

#[doc(hidden)]
impl ClusterCounters {
    /// Counts a finished poll.
    pub fn count_poll(&self) {
        self.polls.inc();
    }

    /// Counts a poll that took longer than the poll interval.
    pub fn count_overrun(&self) {
        self.overruns.inc();
    }

    /// Counts a poll that panicked.
    pub fn count_panic(&self) {
        self.panics.inc();
    }

    /// Counts a new connection to a node.
    pub fn count_connect(&self) {
        self.connects.inc();
    }
}

#[doc(hidden)]
impl ExporterMetrics {
    /// Records a reload of the configuration at `now`.
    pub fn record_reload(&self, successful: bool, now: MonotonicTime) {
        self.reload.record(successful, now);
    }

    /// Sets whether the last reload changed settings that need a restart.
    pub fn set_restart_required(&self, required: bool) {
        self.restart_required.store(required, Relaxed);
    }
}
