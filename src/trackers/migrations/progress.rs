//! Detects whether open slot migrations make progress, and since when each has been open. Reported by
//! `migration_stalled` and `migration_slow`.
//!
//! Keys also leave a slot when they expire, are evicted or are deleted. So a migration by SETSLOT has only made progress as far as
//! its source has sent keys and its target has stored some, too.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::counters::measure_growth;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::migration::{MigrationMechanism, MigrationStatus, OpenMigration};
use rce_cluster::model::time::MonotonicTime;

/// Identifies a migration by mechanism, first slot and source, because one by `CLUSTER SETSLOT` has no name. If the slots are
/// not known: by the target, or else by the source.
type MigrationKey = (MigrationMechanism, Option<u16>, Option<NodeId>);

/// Longest time between two polls, in seconds, after which equal numbers of keys count as no progress. After a longer pause
/// of the exporter, others may have been written in the place of those that moved.
const MAX_PAUSE: f64 = 300.0;

/// Seconds for which a source keeps an idle connection of `MIGRATE` open.
const SOCKET_SECONDS: f64 = 10.0;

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
    /// The successful calls of `MIGRATE` on the source, and of `RESTORE-ASKING` on the target.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sent: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    stored: Option<u64>,
    /// The last polls in which the slot had fewer keys, the source had sent keys, and the target had stored keys. The counters
    /// can show one move in different polls.
    #[serde(skip)]
    signs_at: [MonotonicTime; 3],
}

impl MigrationProgress {
    /// Adds the signs that keys have moved. The last progress is as old as the oldest of them. An unknown sign does not count.
    fn follow_keys(&mut self, view: &ClusterView, open: &OpenMigration) {
        let now = view.polled_at;
        let has_fewer = has_decreased(self.keys, open.keys_remaining);
        let mut signs = [has_fewer; 3];
        if open.mechanism == MigrationMechanism::SetSlot {
            let sockets =
                open.source.and_then(|id| view.replying_node(id)?.unsigned("migrate_cached_sockets"));
            let sockets = sockets.filter(|_| now.seconds_since(self.last_seen) <= SOCKET_SECONDS);
            let has_sent = follow_counter(&mut self.sent, count_successes(view, open.source, "migrate"));
            let has_stored =
                follow_counter(&mut self.stored, count_successes(view, open.target, "restore-asking"));
            signs[1] = has_sent.or(sockets.map(|count| count > 0)).unwrap_or(has_fewer);
            signs[2] = has_stored.unwrap_or(has_fewer);
        }
        for (at, is_seen) in self.signs_at.iter_mut().zip(signs) {
            *at = if is_seen { now } else { self.progressed_at.max(*at) };
        }
        self.progressed_at = self.signs_at.into_iter().fold(now, Ord::min);
    }

    /// Whether its source or its target does not reply. That may be the only node that shows the migration.
    fn has_silent_end(&self, view: &ClusterView) -> bool {
        let mut silent =
            view.members.iter().filter(|member| member.cluster_nodes().is_none() && !member.is_failed);
        silent.any(|member| self.ends.is_none_or(|ends| ends.contains(&Some(member.id))))
    }
}

/// The migrations that were open in the last poll, and those that may still be.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct MigrationTracker {
    #[serde(with = "rce_cluster::model::stored::pairs")]
    open: BTreeMap<MigrationKey, MigrationProgress>,
}

impl MigrationTracker {
    /// Adds a view and returns its open migrations. Each has the start time that the server reports, else the time of the
    /// first poll that showed it, and the last poll in which keys had left the source or bytes had reached the target.
    pub(crate) fn update(&mut self, view: &ClusterView) -> Vec<OpenMigration> {
        let mut open = view.open_migrations();
        let previous = std::mem::take(&mut self.open);
        for migration in &mut open {
            let slot = migration.slots.iter().next();
            let node = if slot.is_some() { migration.source } else { migration.target.or(migration.source) };
            let key = (migration.mechanism, slot, node);
            let keys = migration.keys_remaining;
            let received = migration.received_bytes;
            let new = MigrationProgress {
                last_seen: view.polled_at,
                first_seen: view.polled_at,
                keys,
                received,
                progressed_at: view.polled_at,
                ends: Some([migration.source, migration.target]),
                sent: None,
                stored: None,
                signs_at: [view.polled_at; 3],
            };
            let mut seen = previous.get(&key).copied().unwrap_or(new);
            let was_paused = view.polled_at.seconds_since(seen.last_seen) > MAX_PAUSE;
            let new_bytes = received.zip(seen.received).and_then(|(now, before)| measure_growth(now, before));
            seen.follow_keys(view, migration);
            if was_paused || new_bytes > Some(0) {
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

/// The successful calls of a command on a node; `None` if its counters do not show them.
fn count_successes(view: &ClusterView, id: Option<NodeId>, command: &str) -> Option<u64> {
    let counts = view.replying_node(id?)?.snapshot.command_counts.as_ref()?;
    counts.has_failures().then(|| counts.find(command).unwrap_or_default().count_successes())
}

/// Stores a counter if it is known, and returns whether it has grown; `None` unless both values are comparable.
fn follow_counter(last: &mut Option<u64>, now: Option<u64>) -> Option<bool> {
    let before = last.replace(now?)?;
    Some(measure_growth(now?, before)? > 0)
}

/// Whether `second` is less than `first`, both being known. New writes can hide that keys leave the source slowly; that
/// shows only over several polls.
fn has_decreased(first: Option<u64>, second: Option<u64>) -> bool {
    matches!((first, second), (Some(first), Some(second)) if second < first)
}

/// Updates the last status of each atomic migration that is in any log, by name, as reported by the node that knows why it
/// ended. That node loses its log when it is restarted.
pub(crate) fn update_statuses(statuses: &mut BTreeMap<String, MigrationStatus>, view: &ClusterView) {
    let mut previous = std::mem::take(statuses);
    for entry in view.snapshots().flat_map(|snapshot| snapshot.migration_log.iter().flatten()) {
        statuses.extend(previous.remove_entry(&entry.name));
        if entry.knows_outcome || entry.status.is_settled() {
            statuses.insert(entry.name.clone(), entry.status);
        }
    }
}
