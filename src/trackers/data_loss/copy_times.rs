//! Tracks how recent two kinds of copies of a shard's data are: the RDB file of a node, and the memory of a replica. When a primary
//! without an AOF has stopped, the steps of the finding compare these times.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::client_writes::CHANGES;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::MonotonicTime;

/// Tolerance in seconds when the age of the last save is compared with the uptime. Servers report both in whole seconds.
const ROUNDING: f64 = 2.0;

/// How recent the RDB file and the replicated data of one node were at its last reply.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyTimes {
    /// The time up to which the node's RDB file has its keys. A server saves again when it is shut down, so the file of a stopped node can
    /// be newer than this.
    pub file: Option<FileTime>,
    /// When a replica last received data from its primary.
    pub received_at: Option<MonotonicTime>,
    /// The replication offset of a replica at `received_at`.
    offset: Option<u64>,
}

/// The time up to which an RDB file has the keys of its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileTime {
    pub until: MonotonicTime,
    /// Whether the process has never saved. It then reports the time of its start as its last save, and its file can be of any age.
    pub may_be_older: bool,
}

impl CopyTimes {
    pub(crate) fn update(&mut self, view: &ClusterView, member: &Member) {
        let Some(snapshot) = member.snapshot_with_info() else { return };
        if member.is_loading() {
            return;
        }

        self.file = read_file_time(view, snapshot);
        self.follow_link(member, view.polled_at);
    }

    fn follow_link(&mut self, member: &Member, now: MonotonicTime) {
        let Some(link) = member.link() else {
            self.received_at = None;
            return;
        };
        let Some(idle) = link.down_seconds.or(link.last_io_seconds) else { return };

        let offset = member.replication().and_then(|own| own.offset);
        let mut received_at = now.minus(Duration::from_secs(idle));
        // A replica reports its link as down only `repl-timeout` after the last packet, so `down_seconds` is too short. The earlier time
        // is kept as long as the offset has not moved.
        if !link.up
            && offset == self.offset
            && let Some(earlier) = self.received_at
        {
            received_at = received_at.min(earlier);
        }

        self.received_at = Some(received_at);
        self.offset = offset;
    }
}

/// Reads the time up to which the RDB file of a node has its keys. Returns `None` if the clock of the server was set back to before its
/// last save.
fn read_file_time(view: &ClusterView, snapshot: &NodeSnapshot) -> Option<FileTime> {
    let saved_at = snapshot.unsigned("rdb_last_save_time")? as f64;
    let age = snapshot.server_time(view.wall_clock).as_seconds() - saved_at;
    let saved = view.polled_at.minus(Duration::try_from_secs_f64(age).ok()?);

    let has_saved = age + ROUNDING < snapshot.uptime_seconds()? as f64;
    if !has_saved {
        return Some(FileTime { until: saved, may_be_older: true });
    }
    if snapshot.unsigned(CHANGES) == Some(0) {
        return Some(FileTime { until: view.polled_at, may_be_older: false });
    }

    // A background save has the keys of the moment at which it began.
    let duration = Duration::from_secs(snapshot.unsigned("rdb_last_bgsave_time_sec").unwrap_or(0));
    Some(FileTime { until: saved.minus(duration), may_be_older: false })
}
