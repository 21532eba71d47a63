//! Replicas that use the old command `SYNC`, because their primary refused `PSYNC`, for example by an ACL rule.
//!
//! Such a replica counts its offset from the sync, often under the replication id of its primary, and it never acknowledges a write.
//! So its lag is not known, a handover to it times out, and `min-replicas-to-write` does not count it. After a diskless sync it may
//! receive no write at all, because the primary begins the stream at the next acknowledgement.

use super::{ClusterView, Member};
use crate::model::node_snapshot::Replication;

/// Seconds after which the acknowledgement of a replica is overdue. Replicas send `REPLCONF ACK` once a second.
const MIN_UNACKNOWLEDGED_SECONDS: u64 = 3;

impl ClusterView {
    /// Whether the link of a replica has been up for some seconds without any acknowledgement.
    pub fn has_never_acknowledged(&self, replica: &Member) -> bool {
        self.measure_unacknowledged_seconds(replica)
            .is_some_and(|seconds| seconds >= MIN_UNACKNOWLEDGED_SECONDS)
    }

    /// Seconds for which a replica with a working link has not acknowledged any data since its sync; 0 once it has.
    fn measure_unacknowledged_seconds(&self, replica: &Member) -> Option<u64> {
        if !replica.is_link_up() {
            return None;
        }

        let address = replica.announced_address.as_ref()?;
        let lines = &self.primary_of(replica)?.replication()?.replicas;
        // If no `slaveN` line has the replica's address, as behind a NAT, all lines are considered. After a reconnect, the replica can
        // have two lines. The lowest value counts.
        let is_listed = lines.iter().any(|line| line.has_address(address));
        let own_lines = lines.iter().filter(|line| !is_listed || line.has_address(address));
        let seconds = own_lines.map(|line| {
            let is_unacknowledged = line.acked_offset == 0 && line.state == "online";
            if is_unacknowledged { line.ack_age_seconds } else { 0 }
        });
        seconds.min()
    }
}

/// Counts the replicas of a primary that have acknowledged data within the last 3 seconds.
pub fn count_acknowledging_replicas(replication: &Replication) -> usize {
    let lines = replication.replicas.iter();
    lines.filter(|line| line.acked_offset > 0 && line.ack_age_seconds < MIN_UNACKNOWLEDGED_SECONDS).count()
}

/// Whether a replica receives data and has never acknowledged any, as it does with `SYNC`.
pub fn has_fallen_back_to_sync(view: &ClusterView, replica: &Member) -> bool {
    let silence = replica.link().and_then(|link| link.last_io_seconds);
    let seconds = view.measure_unacknowledged_seconds(replica).zip(silence);
    seconds.is_some_and(|(seconds, silence)| seconds.saturating_sub(silence) >= MIN_UNACKNOWLEDGED_SECONDS)
}
