//! Replication from a primary to its replicas: lag, broken links and full syncs.
//!
//! Other modules may ask for the lag of a replica and its limit, and for replication buffers that fit the writes of a shard.

pub(super) mod clock_skew;
mod full_sync_estimate;
mod grace;
mod lag_causes;
mod lag_finding;
mod lag_limits;
mod lagging_replica;
mod missing_keys;
pub(super) mod replica_link_down;
pub(super) mod replica_orphaned;
mod replication_buffers;
pub(super) mod replication_lag;
pub(super) mod replication_lag_critical;
pub(super) mod resync_loop;
mod unacknowledged;

pub(super) use clock_skew::note_exporter_clock;
pub(super) use full_sync_estimate::estimate_full_sync;
pub use lag_limits::list_lag_limits;
pub use lagging_replica::find_replication_lag;
pub(super) use replication_buffers::enlarge_buffers_for_sync;
