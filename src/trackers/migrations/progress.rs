//! Detects whether open slot migrations make progress, and since when each has been open. Reported by
//! `migration_stalled` and `migration_slow`.
//!
//! Keys also leave a slot when they expire, are evicted or are deleted. So fewer keys count as progress of a migration by SETSLOT only if
//! the source has also sent keys, and the target has stored some.
//!
//! The servers count the calls of `MIGRATE` for all slots together. Without INFO commandstats, an open connection of `MIGRATE` shows that
//! the source sends keys. That sign is missing if polls are more than ten seconds apart, so expired keys then look like progress, too.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::counters::measure_growth;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::migration::{MigrationMechanism, MigrationStatus, OpenMigration};
use rce_cluster::model::time::MonotonicTime;

/// Identifies a migration by mechanism, first slot and source, because a migration by `CLUSTER SETSLOT` has no name. If the slots are not
/// known, the target identifies the migration, or else the source.
type MigrationKey = (MigrationMechanism, Option<u16>, Option<NodeId>);

/// If a migration was not observed for longer than this many seconds, it is assumed to have made progress. An unchanged number of keys then
/// proves nothing, because new keys may have replaced those that moved.
const MAX_PAUSE: f64 = 300.0;

/// Seconds for which a source keeps an idle connection of `MIGRATE` open.
const SOCKET_SECONDS: f64 = 10.0;

/// For each of the three signs that keys move, the last poll that showed it. The signs of one move can appear in different polls.
#[derive(Clone, Copy, Debug, Default)]
struct MoveSigns {
    /// The slot had fewer keys than before.
    fewer_at: MonotonicTime,
    /// The source had sent keys.
    sent_at: MonotonicTime,
    /// The target had stored keys.
    stored_at: MonotonicTime,
}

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
    /// The successful calls of `MIGRATE` on the source.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sent: Option<u64>,
    /// The successful calls of `RESTORE-ASKING` on the target.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    stored: Option<u64>,
    #[serde(skip)]
    signs: MoveSigns,
}

impl MigrationProgress {
    fn new(migration: &OpenMigration, now: MonotonicTime) -> Self {
        Self {
            last_seen: now,
            first_seen: now,
            keys: migration.keys_remaining,
            received: migration.received_bytes,
            progressed_at: now,
            ends: Some([migration.source, migration.target]),
            sent: None,
            stored: None,
            signs: MoveSigns { fewer_at: now, sent_at: now, stored_at: now },
        }
    }

    fn update(&mut self, view: &ClusterView, migration: &OpenMigration) {
        self.follow_keys(view, migration);

        let was_paused = view.polled_at.seconds_since(self.last_seen) > MAX_PAUSE;
        let new_bytes =
            migration.received_bytes.zip(self.received).and_then(|(now, before)| measure_growth(now, before));
        if was_paused || new_bytes.is_some_and(|bytes| bytes > 0) {
            self.progressed_at = view.polled_at;
        }

        self.last_seen = view.polled_at;
        self.ends = Some([migration.source, migration.target]);
        self.keys = migration.keys_remaining.or(self.keys);
        self.received = migration.received_bytes.or(self.received);
    }

    /// Adds the three signs that keys have moved (see [`MoveSigns`]). Progress needs all of them, so the last progress is as old as the
    /// oldest sign. A sign that cannot be read is not needed. For example, if the slot had fewer keys 5 s ago and the source sent keys 5 s
    /// ago, but the target last stored a key 60 s ago, the last progress is 60 s old.
    fn follow_keys(&mut self, view: &ClusterView, open: &OpenMigration) {
        let now = view.polled_at;
        let has_fewer = has_decreased(self.keys, open.keys_remaining);
        let mut has_sent = None;
        let mut has_stored = None;
        if open.mechanism == MigrationMechanism::SetSlot {
            has_sent = follow_counter(&mut self.sent, count_successes(view, open.source, "migrate"))
                .or_else(|| self.has_migrate_socket(view, open));
            has_stored =
                follow_counter(&mut self.stored, count_successes(view, open.target, "restore-asking"));
        }

        let date_sign = |is_seen, last_at| if is_seen { now } else { self.progressed_at.max(last_at) };
        let fewer_at = date_sign(has_fewer, self.signs.fewer_at);
        let sent_at = date_sign(has_sent.unwrap_or(has_fewer), self.signs.sent_at);
        let stored_at = date_sign(has_stored.unwrap_or(has_fewer), self.signs.stored_at);

        self.signs = MoveSigns { fewer_at, sent_at, stored_at };
        self.progressed_at = now.min(fewer_at).min(sent_at).min(stored_at);
    }

    /// Whether the source has a connection of `MIGRATE` open; `None` if it could have opened and closed one since the last poll.
    fn has_migrate_socket(&self, view: &ClusterView, open: &OpenMigration) -> Option<bool> {
        if view.polled_at.seconds_since(self.last_seen) > SOCKET_SECONDS {
            return None;
        }

        let sockets = view.replying_node(open.source?)?.unsigned("migrate_cached_sockets")?;
        Some(sockets > 0)
    }

    /// Whether the source or the target of the migration does not reply. The silent node may be the only one that shows the
    /// migration.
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

            let mut seen = match previous.get(&key) {
                Some(seen) => *seen,
                None => MigrationProgress::new(migration, view.polled_at),
            };
            seen.update(view, migration);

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

/// Stores the value `now` of a counter in `last`, and returns whether it has grown; `None` if a value is unknown or the counter has gone
/// down.
fn follow_counter(last: &mut Option<u64>, now: Option<u64>) -> Option<bool> {
    let before = last.replace(now?)?;
    Some(measure_growth(now?, before)? > 0)
}

/// Whether both numbers are known, and `second` is less than `first`. New writes can hide that keys leave the source slowly, so a
/// decrease may show only over several polls.
fn has_decreased(first: Option<u64>, second: Option<u64>) -> bool {
    matches!((first, second), (Some(first), Some(second)) if second < first)
}

/// Updates the last status of each atomic migration in the nodes' migration logs, by name. The status is taken from the node that knows why
/// the migration ended. It is remembered here because that node loses its log when it restarts.
pub(crate) fn update_statuses(statuses: &mut BTreeMap<String, MigrationStatus>, view: &ClusterView) {
    let mut previous = std::mem::take(statuses);
    for entry in view.snapshots().flat_map(|snapshot| snapshot.migration_log.iter().flatten()) {
        statuses.extend(previous.remove_entry(&entry.name));
        if entry.knows_outcome || entry.status.is_settled() {
            statuses.insert(entry.name.clone(), entry.status);
        }
    }
}
