//! Follows how new the keys are that a node has in its memory and in its files.
//!
//! A copy is as new as the last moment at which it had all writes of its shard. So the file of a replica without a link stays old,
//! however often the replica saves. A server also saves when it is shut down, and no poll sees that.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::counters::Process;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::MonotonicTime;

/// The keys of a shard at one moment.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct KeyCopy {
    pub at: MonotonicTime,
    pub keys: u64,
    /// Whether the node was only seen to load these keys at that time, and not to save them.
    pub is_estimate: bool,
}

/// The copies of a node at its last reply. A copy is `None` if the polls do not show how new it is.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct KeyCopies {
    pub memory: Option<KeyCopy>,
    /// What the node loads at its next start.
    pub file: Option<KeyCopy>,
}

/// The copies of a node, with the values of its last reply that show when they change.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct CopyHistory {
    pub(super) copies: KeyCopies,
    process: Option<Process>,
    saved_at: Option<u64>,
    loaded_keys: Option<u64>,
    offset: Option<u64>,
}

impl CopyHistory {
    pub(super) fn update(&mut self, view: &ClusterView, member: &Member) {
        let Some(snapshot) = member.snapshot_with_info().filter(|_| !member.is_loading()) else { return };
        let Some(keys) = member.keys() else { return };
        let (saved_at, loaded_keys) = (snapshot.last_saved_at().map(|it| it.0), snapshot.count_loaded_keys());
        let offset = member.replication().and_then(|it| it.offset);
        let is_first = self.process.is_none();
        let has_started = !self.process.get_or_insert_default().follow(snapshot) || is_first;
        if has_started {
            // With the offset of its last reply, it has saved at its shutdown.
            let loaded = if offset >= self.offset { self.copies.memory } else { self.copies.file };
            let keys = loaded_keys.filter(|_| !member.has_aof()).unwrap_or(keys);
            self.copies.memory = loaded.map(|copy| KeyCopy { keys, ..copy });
            self.copies.file = self.copies.memory;
        }
        let at = find_last_write_time(view, member, offset != self.offset)
            .max(self.copies.memory.map(|copy| copy.at));
        self.copies.memory = at.map(|at| KeyCopy { at, keys, is_estimate: false });
        if member.has_aof() {
            self.copies.file = self.copies.memory;
        } else if !has_started && loaded_keys != self.loaded_keys {
            // A replica keeps the file of a full sync, unless it has `repl-diskless-load`.
            self.copies.file = self.copies.memory.map(|copy| KeyCopy { is_estimate: true, ..copy });
        } else if has_started || saved_at != self.saved_at {
            self.copies.file = self.read_file(view, snapshot, has_started).or(self.copies.file);
        }
        (self.saved_at, self.loaded_keys, self.offset) = (saved_at, loaded_keys, offset);
    }

    /// The file of the last save; `None` if the reply shows nothing new about the file.
    fn read_file(&self, view: &ClusterView, snapshot: &NodeSnapshot, has_started: bool) -> Option<KeyCopy> {
        let (memory, age) = (self.copies.memory?, snapshot.seconds_since_save(view.wall_clock)?);
        // A background save has the keys of its beginning.
        let duration = snapshot.unsigned("rdb_last_bgsave_time_sec").unwrap_or(0) as f64;
        let at = view.polled_at.minus(Duration::try_from_secs_f64(age + duration).ok()?).min(memory.at);
        if !has_started || snapshot.has_saved_since_start(view.wall_clock) {
            return Some(KeyCopy { at, ..memory });
        }
        let keys = snapshot.count_loaded_keys().filter(|_| self.copies.file.is_none())?;
        Some(KeyCopy { at, keys, is_estimate: true })
    }
}

/// The last moment at which a node had all writes of its shard, if this reply shows one. `has_advanced` is whether its offset has
/// changed since its previous reply.
fn find_last_write_time(view: &ClusterView, member: &Member, has_advanced: bool) -> Option<MonotonicTime> {
    let seconds = match member.link() {
        None => member.owns_slots().then_some(0)?,
        Some(link) if link.up => {
            let read_offset = |node: &Member| node.replication()?.offset;
            let expected = view.primary_of(member).and_then(read_offset);
            if expected.is_some() && expected == read_offset(member) { 0 } else { link.last_io_seconds? }
        }
        // A link that gets no packets is closed only after `repl-timeout`, so the earlier polls know better.
        Some(link) => link.down_seconds.filter(|_| has_advanced)?,
    };
    Some(view.polled_at.minus(Duration::from_secs(seconds)))
}
