//! The speed of earlier migrations, from the servers' logs of atomic migrations.

use std::collections::BTreeMap;

use super::{Load, NodeLoad};
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::migration::{MigrationLogEntry, MigrationStatus};

/// Migrations that took fewer seconds than this are ignored, because some servers log their times only in whole seconds.
const MIN_SECONDS: f64 = 2.0;

/// Bytes per second of the migrations that succeeded, by the present size of their slots; `None` if no log contains one that
/// was long enough.
pub(crate) fn measure_past_speed(view: &ClusterView, nodes: &[NodeLoad]) -> Option<f64> {
    let entries = view.snapshots().flat_map(|snapshot| snapshot.migration_log.iter().flatten());
    // The map is keyed by name, so that a migration counts once although its source and its target both log it.
    let migrations: BTreeMap<&str, (f64, f64)> = entries
        .filter(|entry| entry.status == MigrationStatus::Succeeded)
        .filter_map(|entry| Some((&*entry.name, (size_of(entry, nodes), duration_of(entry)?))))
        .collect();
    let (bytes, seconds) = migrations.values().fold((0.0, 0.0), |sum, one| (sum.0 + one.0, sum.1 + one.1));
    (bytes > 0.0 && seconds > 0.0).then(|| bytes / seconds)
}

fn duration_of(entry: &MigrationLogEntry) -> Option<f64> {
    let seconds = entry.updated_at?.seconds_since(entry.requested_at?);
    (seconds >= MIN_SECONDS).then_some(seconds)
}

fn size_of(entry: &MigrationLogEntry, nodes: &[NodeLoad]) -> f64 {
    let loads = entry.slots.iter().filter_map(|slot| nodes.iter().find_map(|node| node.slots.get(&slot)));
    loads.copied().sum::<Load>().bytes
}
