//! How far a node was in the replication stream of its shard, and whether another process has got that far.

use serde::{Deserialize, Serialize};

use super::client_writes::ClientWrites;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::time::MonotonicTime;

/// The place of a node in the replication stream of its shard.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Position {
    pub(super) at: MonotonicTime,
    pub(super) replid: String,
    pub(super) offset: u64,
}

impl Position {
    pub(super) fn from_member(member: &Member, at: MonotonicTime) -> Option<Self> {
        let own = member.replication()?;
        Some(Self { at, replid: own.replid.clone(), offset: own.offset? })
    }

    /// Whether a promoted node got the writes up to this position; `None` if its replication ids do not show that.
    pub(super) fn was_reached_by(&self, promoted: &Member, writes: &ClientWrites) -> Option<bool> {
        Some(self.measure_missing(promoted, writes)? == 0)
    }

    /// How many bytes a node lacks, up to the last write before this position; `None` if its replication ids do not show that.
    pub(super) fn measure_missing(&self, node: &Member, writes: &ClientWrites) -> Option<u64> {
        node.measure_missing(&self.replid, writes.find_last_write(&self.replid, self.offset))
    }

    /// Whether a restarted primary has loaded an RDB file with the writes up to this position.
    pub(super) fn is_in_file_of(&self, restarted: &Member) -> bool {
        restarted.replication().is_some_and(|own| own.replid2 == self.replid)
            && restarted.measure_missing(&self.replid, self.offset) == Some(0)
    }
}
