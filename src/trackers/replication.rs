//! Replication lag and full syncs.
//!
//! Other modules may read the lag, the unstable links, and the full syncs with their progress.

mod facts;
mod full_syncs;
mod lag;
mod offsets;
mod progress;
mod sync_progress;
mod unstable_links;

pub use facts::{LagDetails, Pace, StreamRates};
pub(super) use full_syncs::FullSyncTracker;
pub use full_syncs::FullSyncs;
pub(super) use lag::ReplicationTracker;
pub use lag::{LagSource, ReplicationLag, ReplicationResults};
pub(super) use sync_progress::SyncHistory;
pub use sync_progress::{SyncPhase, SyncProgress};
pub(super) use unstable_links::LinkHistory;
pub use unstable_links::{PartialResyncs, UnstableLink};
