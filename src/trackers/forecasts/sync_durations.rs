//! Estimates how long the next full sync of a node takes, from the last one that was observed, or else from its last RDB save.
//! Both are lower bounds.
//!
//! The usage of `sync_buffer` is the rate of writes multiplied by this duration. The buffer of the replica is added to its limit
//! if the primary has `repl-diskless-sync yes`, and both nodes have `dual-channel-replication-enabled yes` (Valkey) or
//! `repl-rdb-channel yes` (Redis 8).

use serde::{Deserialize, Serialize};

use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::time::MonotonicTime;

/// Largest factor by which the measured duration of a sync is scaled up when the data has grown. The duration of a nearly empty node is
/// mostly overhead.
const MAX_GROWTH: f64 = 4.0;

/// A full sync in progress.
#[derive(Clone, Copy, Debug)]
struct RunningSync {
    /// Identifies the attempt by the primary and its counter `sync_full`, which each new attempt raises.
    attempt: (NodeId, u64),
    since: MonotonicTime,
    seconds: f64,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct SyncDurations {
    /// The running syncs, by replica.
    #[serde(skip)]
    running: PerNode<RunningSync>,
    /// The seconds and the `used_memory` of the last full sync that succeeded. The replica and the primary both have an entry.
    finished: PerNode<(f64, u64)>,
}

impl SyncDurations {
    pub(super) fn update(&mut self, view: &ClusterView) {
        self.running.forget_departed(view);
        for replica in &view.members {
            self.update_replica(view, replica);
        }
    }

    fn update_replica(&mut self, view: &ClusterView, replica: &Member) -> Option<()> {
        let link = replica.link()?;
        let known = self.running.remove(&replica.id);

        if link.sync_in_progress {
            let primary = view.primary_of(replica)?;
            let attempt = (primary.id, primary.info()?.unsigned("sync_full")?);
            let since =
                known.filter(|sync| sync.attempt == attempt).map_or(view.polled_at, |sync| sync.since);
            let seconds = view.polled_at.seconds_since(since);
            self.running.insert(replica.id, RunningSync { attempt, since, seconds });
        } else if link.up {
            let sync = known?;
            let size = replica.info()?.unsigned("used_memory")?;
            self.finished.forget_departed(view);
            self.finished.extend([replica.id, sync.attempt.0].map(|id| (id, (sync.seconds, size))));
        }
        Some(())
    }

    /// Estimates the duration of the next full sync of `member`, in seconds; `None` if neither an earlier sync nor an RDB save has taken
    /// measurable time.
    pub(super) fn estimate(&self, member: &Member) -> Option<f64> {
        let info = member.info()?;
        let seconds = match self.finished.get(&member.id).filter(|(seconds, _)| *seconds > 0.0) {
            Some((seconds, size)) => {
                seconds * (info.unsigned("used_memory")? as f64 / *size as f64).min(MAX_GROWTH)
            }
            None => info.unsigned("rdb_last_bgsave_time_sec")? as f64,
        };
        (seconds > 0.0).then_some(seconds)
    }
}
