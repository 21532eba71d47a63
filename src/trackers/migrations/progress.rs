//! Detects whether open slot migrations make progress, and since when each has been open. Reported by
//! `migration_stalled` and `migration_slow`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::ClusterView;
use crate::model::migration::{MigrationMechanism, MigrationStatus, OpenMigration};
use crate::model::time::MonotonicTime;
use crate::trackers::counters::measure_growth;

/// Identifies a migration by mechanism, first slot and source, because one by `CLUSTER SETSLOT` has no name. If the slots are
/// not known: by the target, or else by the source.
type MigrationKey = (MigrationMechanism, Option<u16>, Option<NodeId>);

/// Longest time between two polls, in seconds, after which equal numbers of keys count as no progress. After a longer pause
/// of the exporter, others may have been written in the place of those that moved.
const MAX_PAUSE: f64 = 300.0;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct MigrationProgress {
    last_seen: MonotonicTime,
    first_seen: MonotonicTime,
    keys: Option<u64>,
    received: Option<u64>,
    progressed_at: MonotonicTime,
    /// Source and target; `None` after a restart of the exporter, until a poll shows them.
    #[serde(skip)]
    ends: Option<[Option<NodeId>; 2]>,
}

impl MigrationProgress {
    /// Whether its source or its target does not reply. That may be the only node that shows the migration.
    fn has_silent_end(&self, view: &ClusterView) -> bool {
        let mut silent =
            view.members.iter().filter(|member| member.cluster_nodes().is_none() && !member.is_failed);
        silent.any(|member| self.ends.is_none_or(|ends| ends.contains(&Some(member.id))))
    }
}

/// The migrations that were open in the last poll, and those that may still be.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(in crate::trackers) struct MigrationTracker {
    #[serde(with = "crate::model::stored::pairs")]
    open: BTreeMap<MigrationKey, MigrationProgress>,
}

impl MigrationTracker {
    /// Adds a view and returns its open migrations. Each has the start time that the server reports, else the time of the
    /// first poll that showed it, and the last poll in which keys had left the source or bytes had reached the target.
    pub(in crate::trackers) fn update(&mut self, view: &ClusterView) -> Vec<OpenMigration> {
        let mut open = view.open_migrations();
        let previous = std::mem::take(&mut self.open);
        for migration in &mut open {
            let slot = migration.slots.iter().next();
            let node = if slot.is_some() { migration.source } else { migration.target.or(migration.source) };
            let key = (migration.mechanism, slot, node);
            let (keys, received) = (migration.keys_remaining, migration.received_bytes);
            let new = MigrationProgress {
                last_seen: view.polled_at,
                first_seen: view.polled_at,
                keys,
                received,
                progressed_at: view.polled_at,
                ends: Some([migration.source, migration.target]),
            };
            let mut seen = previous.get(&key).copied().unwrap_or(new);
            let was_paused = view.polled_at.seconds_since(seen.last_seen) > MAX_PAUSE;
            let new_bytes = received.zip(seen.received).and_then(|(now, before)| measure_growth(now, before));
            if was_paused || has_decreased(seen.keys, keys) || new_bytes > Some(0) {
                seen.progressed_at = view.polled_at;
            }
            (seen.last_seen, seen.ends) = (view.polled_at, new.ends);
            seen.keys = keys.or(seen.keys);
            seen.received = received.or(seen.received);
            migration.started_at = migration.started_at.or(Some(seen.first_seen));
            migration.progressed_at = Some(seen.progressed_at);
            self.open.insert(key, seen);
        }
        for (key, seen) in previous {
            if view.polled_at.seconds_since(seen.last_seen) <= MAX_PAUSE && seen.has_silent_end(view) {
                self.open.entry(key).or_insert(seen);
            }
        }
        open
    }
}

/// Whether `second` is less than `first`, both being known. New writes can hide that keys leave the source slowly; that
/// shows only over several polls.
fn has_decreased(first: Option<u64>, second: Option<u64>) -> bool {
    matches!((first, second), (Some(first), Some(second)) if second < first)
}

/// Updates the last status of each atomic migration that is in any log, by name, as reported by the node that knows why it
/// ended. That node loses its log when it is restarted.
pub(in crate::trackers) fn update_statuses(
    statuses: &mut BTreeMap<String, MigrationStatus>,
    view: &ClusterView,
) {
    let mut previous = std::mem::take(statuses);
    for entry in view.snapshots().flat_map(|snapshot| snapshot.migration_log.iter().flatten()) {
        statuses.extend(previous.remove_entry(&entry.name));
        if entry.knows_outcome || entry.status.is_settled() {
            statuses.insert(entry.name.clone(), entry.status);
        }
    }
}
