//! Replicas that use the old command `SYNC`, because their primary refused `PSYNC`, for example by an ACL rule.
//!
//! Such a replica receives all writes. But it counts its offset from the sync, often under the replication id of its primary, and it
//! never acknowledges a write. So its lag is not known, a handover to it times out, and `min-replicas-to-write` does not count it.

use super::{ClusterView, Member};

/// Seconds for which a replica must have received data without acknowledging any. Other replicas acknowledge once a second.
const MIN_UNACKNOWLEDGED_SECONDS: u64 = 3;

impl ClusterView {
    /// Whether the replies of a replica and its primary show that their link uses `SYNC`.
    pub(crate) fn has_fallen_back_to_sync(&self, replica: &Member) -> bool {
        self.measure_unacknowledged_seconds(replica) >= Some(MIN_UNACKNOWLEDGED_SECONDS)
    }

    /// The time from the sync of a replica to the last data that it has received; 0 once it has acknowledged some.
    fn measure_unacknowledged_seconds(&self, replica: &Member) -> Option<u64> {
        let silence = replica.link().filter(|link| link.up)?.last_io_seconds?;
        let lines = &self.primary_of(replica)?.replication()?.replicas;
        let address = replica.announced_address.as_ref()?;
        // Behind a NAT, any line can be that of the replica. After a reconnect, it can have two lines.
        let is_listed = lines.iter().any(|line| line.has_address(address));
        let own_lines = lines.iter().filter(|line| !is_listed || line.has_address(address));
        let seconds = own_lines.map(|line| match line.acked_offset == 0 && line.state == "online" {
            true => line.ack_age_seconds.saturating_sub(silence),
            false => 0,
        });
        seconds.min()
    }
}
