//! Where the keys are: keys that were lost in a restart, a failover or a slot migration, lost writes, flushed keys, and orphaned keys.
//!
//! Checks may read the losses, the flushes and the orphaned keys, and apply the threshold of a loss.

mod flushes;
mod last_writes;
mod lost_keys;
mod lost_writes;
mod orphaned_keys;

pub(super) use flushes::FlushTracker;
pub(crate) use flushes::facts::Flush;
pub(super) use flushes::facts::Flushes;
pub(crate) use last_writes::Replicated;
pub(super) use last_writes::{LastWrites, update_last_writes};
pub use lost_keys::facts::{DataLoss, KeyHistory, KeyLoss, LossCause, MovedLoss};
pub(super) use lost_keys::moved_slots::MoveTracker;
pub(super) use lost_keys::{DataLossTracker, update_key_histories};
pub(crate) use lost_writes::LostWrites;
pub(super) use lost_writes::WriteHistory;
pub use orphaned_keys::OrphanedKeys;
pub(super) use orphaned_keys::update_orphaned_keys;
