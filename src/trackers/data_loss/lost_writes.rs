//! Finds the writes that a primary has accepted, and that it deletes when it becomes the replica of a node without them. Reported
//! by `data_lost`.
//!
//! The proof uses replication offsets and needs no clock. The new primary reports the offset up to which it shares the history of the old
//! one. Writes are lost if the old primary was seen at or beyond that offset, and ran write commands of clients afterwards. The offsets
//! alone prove nothing, because pings and expiries advance them, too. Writes of the last moment before a failover are not reported,
//! because no reading shows on which side of that offset they were.
//!
//! Nothing is reported for a cache. Nor are writes reported if somebody has saved the old primary's keys after them, with `DUMP` or
//! `BGSAVE`.

use serde::{Deserialize, Serialize};

use super::client_writes::{CHANGES, count_write_calls};
use crate::counters::{Readings, Window};
use rce_cluster::model::cluster_nodes::{NodeId, Role};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::eviction::Eviction;
use rce_cluster::model::node_snapshot::{NodeSnapshot, Replication};
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::{Histories, is_cache};

/// The most readings of a primary's offset and write calls (see `Mark`) that are kept. Old marks are thinned out, which can only lower
/// the reported number of lost writes.
const MAX_MARKS: usize = 24;

/// The commands with which a person saves the keys of a node.
const SAVING_COMMANDS: [&str; 2] = ["dump", "bgsave"];

/// Writes that a primary had accepted, and then lost in a sync from another node or in a restart from an older RDB file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LostWrites {
    /// The primary that the node has copied, or the node itself if it has restarted from an older snapshot.
    pub new_primary: NodeId,
    /// A lower limit of the number of lost write commands.
    pub commands: u64,
    /// A lower limit of the bytes that the lost writes took in the replication stream.
    pub bytes: u64,
    /// A time before the first lost write.
    pub after: MonotonicTime,
    /// The last poll that showed the node as a primary, or the time of its restart.
    pub until: MonotonicTime,
    /// The first poll that showed the loss.
    pub seen_at: MonotonicTime,
    /// Whether the keys may be a cache: the node's `maxmemory-policy` allows it to evict them, although it did not need to.
    #[serde(default)]
    pub may_be_cache: bool,
    /// Whether no poll is known before the first lost write. `after` is then only the first poll that showed the node as a primary.
    #[serde(default)]
    pub may_be_older: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct Calls {
    writes: u64,
    saves: u64,
}

/// The calls that a primary had counted when it was at a certain replication offset.
#[derive(Clone, Copy, Debug)]
struct Mark {
    at: MonotonicTime,
    offset: u64,
    calls: Calls,
}

/// The latest poll of a primary whose offset a replica has reached. The state file stores this one mark and none of the others, so that a
/// restarted exporter can still report when a loss began.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ReplicatedMark {
    replid: String,
    offset: u64,
    at: MonotonicTime,
}

/// The offsets and write calls of a node during its most recent period as a primary.
#[derive(Clone, Debug, Default)]
pub(crate) struct WriteHistory {
    replid: String,
    /// The replication id of the primary that the node replaced, with the offset at which the node left that history.
    parent: Option<(String, u64)>,
    /// The offset of the node at its last reply as a primary, and the time of that reply.
    last: (u64, MonotonicTime),
    /// The counters of the server, with `rdb_changes_since_last_save`.
    readings: Readings<(Calls, Option<u64>)>,
    /// The successful calls, added up over resets and restarts.
    calls: Calls,
    /// Oldest first.
    marks: Vec<Mark>,
}

impl WriteHistory {
    /// Adds a poll, and returns a loss in the poll that proves it.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        member: &Member,
        replicated: &mut Option<ReplicatedMark>,
    ) -> Option<LostWrites> {
        let (snapshot, own) = member.snapshot_with_info().zip(member.replication())?;
        if own.role == Role::Primary {
            // A replaced primary that restarts is a primary for a moment, with a new replication id, and serves nobody. Such a reply is
            // skipped, so that it does not erase the recorded history.
            if own.replid == self.replid || member.cluster_info().is_some_and(|info| info.state_ok) {
                self.follow_primary(snapshot, own, view.polled_at);
                self.follow_replicas(view, member, replicated);
            }
            return None;
        }

        if self.marks.is_empty() {
            return None;
        }
        let has_new_counts = self.count_calls(snapshot);
        if !has_new_counts {
            return None;
        }

        let primary = view.primary_of(member).filter(|primary| primary.is_replicated_by(member))?;
        let as_primary = std::mem::take(self);
        if is_cache(snapshot) {
            return None;
        }
        let may_be_cache = snapshot.eviction() == Some(Eviction::AllKeys);
        let loss = as_primary.find_loss(primary, replicated.as_ref(), view.polled_at)?;
        Some(LostWrites { may_be_cache, ..loss })
    }

    /// Returns a lower limit of the number of write commands that the node has run after an offset.
    pub(super) fn count_writes_after(&self, offset: u64) -> u64 {
        let first = self.marks.iter().find(|mark| mark.offset >= offset);
        first.zip(self.marks.last()).map_or(0, |(first, last)| last.calls.writes - first.calls.writes)
    }

    /// The latest known time at which the node had not passed an offset.
    pub(super) fn find_time_before(&self, offset: u64) -> Option<MonotonicTime> {
        self.marks.iter().rfind(|mark| mark.offset <= offset).map(|mark| mark.at)
    }

    fn follow_primary(&mut self, snapshot: &NodeSnapshot, own: &Replication, now: MonotonicTime) {
        let Some(offset) = own.offset else { return };
        if own.replid != self.replid {
            let parent =
                Histories::from_replication(own).find_end(&own.replid2).map(|end| (own.replid2.clone(), end));
            *self = Self { replid: own.replid.clone(), parent, ..Self::default() };
        }

        self.last = (offset, now);
        let has_new_counts = self.count_calls(snapshot);
        if !has_new_counts {
            return;
        }

        if self.marks.len() == MAX_MARKS {
            self.remove_closest_mark(now);
        }
        self.marks.push(Mark { at: now, offset, calls: self.calls });
    }

    /// Moves `replicated` to the latest mark that a replica has reached.
    fn follow_replicas(&self, view: &ClusterView, primary: &Member, replicated: &mut Option<ReplicatedMark>) {
        let linked = view.followers(primary.id).filter(|replica| primary.is_replicated_by(replica));
        let Some(reached) = linked.filter_map(|replica| replica.replication()?.offset).max() else { return };

        if let Some(mark) = self.marks.iter().rfind(|mark| mark.offset <= reached) {
            *replicated =
                Some(ReplicatedMark { replid: self.replid.clone(), offset: mark.offset, at: mark.at });
        }
    }

    /// Removes the mark whose neighbours are closest together in relation to its age. For example, a gap of 60 s an hour ago counts as
    /// smaller than a gap of 10 s a minute ago. The first and the last mark stay.
    fn remove_closest_mark(&mut self, now: MonotonicTime) {
        let gaps =
            self.marks.windows(3).map(|it| it[2].at.seconds_since(it[0].at) / now.seconds_since(it[1].at));
        if let Some((index, _)) = gaps.enumerate().min_by(|(_, one), (_, other)| one.total_cmp(other)) {
            self.marks.remove(index + 1);
        }
    }

    /// Adds the write and save commands since the previous reading to `calls`. Returns whether this poll has read INFO commandstats.
    fn count_calls(&mut self, snapshot: &NodeSnapshot) -> bool {
        if snapshot.command_stats_at != Some(snapshot.queried_at) {
            return false;
        }
        let Some(counts) = &snapshot.command_counts else { return false };

        let saves = SAVING_COMMANDS.iter().filter_map(|name| Some(counts.find(name)?.count_successes()));
        let now = Calls {
            writes: count_write_calls(snapshot).unwrap_or(0),
            saves: saves.fold(0, u64::saturating_add),
        };
        let changes = snapshot.unsigned(CHANGES);
        let step = self.readings.add(snapshot, snapshot.queried_at, (now, changes), Window::PREVIOUS);

        let new = match step {
            Some((span, (before, earlier_changes))) => {
                // Write commands count only if a key has changed. For example, `BLPOP` on an empty queue is a write command and changes
                // nothing.
                let is_unchanged = changes.is_some() && changes == earlier_changes;
                let writes = if is_unchanged { 0 } else { span.count(now.writes, before.writes) };
                Calls { writes, saves: span.count(now.saves, before.saves) }
            }
            None => Calls { writes: 0, saves: now.saves },
        };
        self.calls.writes = self.calls.writes.saturating_add(new.writes);
        self.calls.saves = self.calls.saves.saturating_add(new.saves);
        true
    }

    fn find_loss(
        &self,
        primary: &Member,
        replicated: Option<&ReplicatedMark>,
        now: MonotonicTime,
    ) -> Option<LostWrites> {
        let shared = self.find_last_shared_offset(Histories::from_replication(primary.replication()?))?;
        let is_unsaved = |mark: &Mark| mark.offset >= shared && mark.calls.saves == self.calls.saves;
        let index = self.marks.iter().position(is_unsaved)?;
        let first = self.marks[index];
        let before = self.marks[index.saturating_sub(1)];
        let has_saved = before.offset >= shared && before.calls.saves != first.calls.saves;
        let kept = if has_saved { first.offset } else { shared };

        // The loss began after the mark before `first`. If there is no such mark, the exporter may have started long after the two
        // histories diverged, so the mark from the state file is used.
        let after = if index > 0 || first.offset == shared {
            Some(before.at)
        } else {
            replicated.filter(|mark| mark.replid == self.replid && mark.offset <= shared).map(|mark| mark.at)
        };

        let (offset, until) = self.last;
        let loss = LostWrites {
            new_primary: primary.id,
            commands: self.marks.last()?.calls.writes - first.calls.writes,
            bytes: offset.saturating_sub(kept),
            after: after.unwrap_or(first.at),
            until,
            seen_at: now,
            may_be_cache: false,
            may_be_older: after.is_none(),
        };
        (loss.commands > 0 && loss.bytes > 0).then_some(loss)
    }

    /// Finds the last offset that this node's history shares with that of the new primary; `None` if the replication ids do not show it.
    fn find_last_shared_offset(&self, new: Histories<'_>) -> Option<u64> {
        new.find_end(&self.replid).or_else(|| {
            let (parent, end) = self.parent.as_ref()?;
            new.find_end(parent).and(Some(*end))
        })
    }
}
