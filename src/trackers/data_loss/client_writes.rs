//! Finds where the writes of clients end in a replication history. Pings and expiries advance the offset, too, so a node can be
//! ahead of another one without having a write that the other one lacks.
//!
//! Every range of offsets is assumed to contain writes of clients, unless two replies of the primary prove that it has none.

use std::ops::RangeInclusive;
use std::sync::Arc;

use crate::per_node::PerNode;
use crate::previous_poll::PreviousPoll;
use rce_cluster::model::cluster_nodes::Role;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::node_snapshot::NodeSnapshot;

/// The field of INFO that each write raises, and that pings, expiries and evictions on a primary do not.
pub(super) const CHANGES: &str = "rdb_changes_since_last_save";

/// Remembers for each node the newest part of its replication stream that has no writes of clients. That part is stored as a
/// replication id and a range of offsets.
#[derive(Clone, Debug, Default)]
pub struct ClientWrites {
    without_writes: PerNode<(Arc<str>, RangeInclusive<u64>)>,
}

impl ClientWrites {
    pub(crate) fn update(&mut self, view: &ClusterView, previous: &PreviousPoll) {
        self.without_writes.forget_departed(view);
        for (member, before) in view.members.iter().zip(&previous.snapshots) {
            let Some((before, now)) = before.as_deref().zip(member.snapshot_with_info()) else { continue };
            let Some((id, new)) = find_offsets_without_writes(before, now) else { continue };
            match self.without_writes.get_mut(&member.id) {
                Some((known_id, known)) if **known_id == *id && known.end() == new.start() => {
                    *known = *known.start()..=*new.end();
                }
                _ => _ = self.without_writes.insert(member.id, (id.into(), new)),
            }
        }
    }

    /// Returns the offset at which the last write of a client ends, in the history with the replication `id` up to `offset`. For example,
    /// if the offsets 900 to 1000 hold only pings, the result for 1000 is 900.
    pub(super) fn find_last_write(&self, id: &str, offset: u64) -> u64 {
        let known =
            self.without_writes.values().filter(|(own, range)| range.contains(&offset) && **own == *id);
        known.map(|(_, range)| *range.start()).min().unwrap_or(offset)
    }

    /// Measures how many bytes of the replication stream `other` lacks, up to the last client write on `node`. Returns `None` if their
    /// replies do not show that.
    pub fn measure_own_writes(&self, node: &Member, other: &Member) -> Option<u64> {
        let own = node.replication()?;
        other.measure_missing(&own.replid, self.find_last_write(&own.replid, own.offset?))
    }
}

/// The counters of one reply that a write raises.
#[derive(Clone, Copy, Debug)]
pub(super) struct WriteCounters {
    changes: Option<u64>,
    calls: Option<u64>,
    last_save_time: Option<u64>,
    saves: Option<u64>,
}

impl WriteCounters {
    pub(super) fn from_snapshot(snapshot: &NodeSnapshot) -> Self {
        Self {
            changes: snapshot.unsigned(CHANGES),
            calls: count_write_calls(snapshot),
            last_save_time: snapshot.unsigned("rdb_last_save_time"),
            saves: snapshot.unsigned("rdb_saves"),
        }
    }

    /// Whether a `later` reply of the same process shows that it has run no write since; `None` if a counter is missing.
    pub(super) fn is_unchanged_in(&self, later: &NodeSnapshot) -> Option<bool> {
        let has_saved = self.last_save_time != later.unsigned("rdb_last_save_time")
            || self.saves != later.unsigned("rdb_saves");
        if !has_saved {
            return Some(self.changes? == later.unsigned(CHANGES)?);
        }

        // A save resets the number of changes, so the calls of write commands are compared instead.
        Some(
            later.unsigned(CHANGES)? == 0
                && later.command_stats_at == Some(later.queried_at)
                && self.calls? == count_write_calls(later)?,
        )
    }
}

/// Returns the replication id of a primary and its range of offsets between two replies, if no client has written in that time.
fn find_offsets_without_writes<'a>(
    before: &NodeSnapshot,
    now: &'a NodeSnapshot,
) -> Option<(&'a str, RangeInclusive<u64>)> {
    let first = before.replication.as_ref().ok()?;
    let last = now.replication.as_ref().ok()?;

    let is_unchanged = WriteCounters::from_snapshot(before).is_unchanged_in(now)?;

    // Only primaries count, because a full sync advances the offset of a replica without raising its number of changes.
    let has_advanced =
        first.role == Role::Primary && first.replid == last.replid && first.offset < last.offset;
    (is_unchanged && has_advanced).then_some((&last.replid, first.offset?..=last.offset?))
}

/// The successful write commands of clients, by the last reading of INFO commandstats.
pub(super) fn count_write_calls(snapshot: &NodeSnapshot) -> Option<u64> {
    let writes =
        snapshot.command_counts.as_ref()?.iter().filter(|(name, _)| name.is_request() && name.is_write());
    Some(writes.map(|(_, counts)| counts.count_successes()).fold(0, u64::saturating_add))
}
