//! Estimates how long a full sync of a primary takes, and how much is written in that time.

use super::resync_loop::is_followed_by_full_sync;
use crate::checks::prelude::*;

/// Bytes of the dataset that a full sync saves, sends and loads in a second: 20 seconds for each GB.
const SYNC_SPEED: f64 = 50e6;

/// The next full sync of a primary.
#[derive(Clone, Copy)]
pub(in crate::checks) struct FullSync {
    pub(in crate::checks) seconds: f64,
    /// Bytes that the output buffer of the replica must hold meanwhile.
    pub(in crate::checks) written: u64,
}

/// Estimates a full sync from the size of the dataset. It takes at least as long as the last RDB save. If an output buffer has
/// overflowed within the last hour, the estimate has been too low, so the sync takes at least `backlog_write_seconds`. `None` for
/// replicas, and without a rate of writes.
pub(in crate::checks) fn estimate_full_sync(context: &Context<'_>, node: Node<'_>) -> Option<FullSync> {
    if !node.member.is_primary() {
        return None;
    }

    let rate = (*context.history.replication.settled_write_rates.get(node.index)?)?;
    let dataset = node.snapshot.dataset_memory().or_else(|| node.counted_memory())?;
    let mut seconds = (dataset as f64 / SYNC_SPEED).max(node.amount("rdb_last_bgsave_time_sec") as f64);
    if has_overflowed(context, node) {
        seconds = seconds.max(context.limits.backlog_write_seconds);
    }
    Some(FullSync { seconds, written: (rate * seconds) as u64 })
}

fn has_overflowed(context: &Context<'_>, node: Node<'_>) -> bool {
    let syncs = context.history.full_syncs.iter().filter(|syncs| syncs.shard == node.member.shard);
    syncs.clone().cartesian_product(syncs).any(|(cut, back)| is_followed_by_full_sync(cut, back))
}
