//! Health checks: which poll loops are stalled, and which clusters have not been polled yet.
//!
//! A loop that panicked is started again by the exporter. It fails neither health check, because restarting the exporter would not help its
//! cluster, and would lose the results of all other clusters.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::ServedCluster;

/// Intervals without a completed poll after which a loop is stalled.
const MAX_MISSED_POLLS: u32 = 3;

/// The path of the liveness check, which fails while a poll loop is stalled.
pub(super) const HEALTHY: &str = "/-/healthy";

/// The path of the readiness check, which fails until every cluster was polled once.
pub(super) const READY: &str = "/-/ready";

/// The loops that have not completed a poll in the last three intervals, each with the time since its last poll ended or it
/// started. Time in which the machine was suspended does not count.
///
/// A loop that is still reading the node tables of a large cluster is not stalled. After a restart, it would have to read them all again.
pub fn stalled_loops(clusters: &[ServedCluster], now: Instant) -> Vec<(Arc<str>, Duration)> {
    let mut stalled = Vec::new();
    for cluster in clusters {
        let since = now.saturating_duration_since(cluster.last_poll_end().unwrap_or(cluster.started));
        let limit = cluster.interval * MAX_MISSED_POLLS;
        let last_table = cluster.counters.last_table_query();
        let is_reading = last_table.is_some_and(|at| now.saturating_duration_since(at) <= limit);
        if since > limit && !is_reading {
            stalled.push((Arc::clone(&cluster.name), since));
        }
    }
    stalled
}

/// The clusters whose first poll has not ended, neither with a result nor with a panic.
pub fn never_polled(clusters: &[ServedCluster]) -> Vec<Arc<str>> {
    let new = clusters.iter().filter(|it| it.result().is_none() && it.last_poll_end().is_none());
    new.map(|cluster| Arc::clone(&cluster.name)).collect()
}

/// The clusters whose poll loop panicked and has not been started again, and the time until it will be.
pub fn restarting_loops(clusters: &[ServedCluster], now: Instant) -> Vec<(Arc<str>, Duration)> {
    let restarting = clusters.iter().filter_map(|cluster| {
        Some((Arc::clone(&cluster.name), cluster.last_poll_end()?.checked_duration_since(now)?))
    });
    restarting.collect()
}
