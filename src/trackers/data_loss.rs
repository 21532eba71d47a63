//! Where the keys are: keys that were lost in a restart, a failover or a slot migration, lost writes, flushed keys, and orphaned keys.
//!
//! Checks may read the losses, the flushes, the orphaned keys and what a node has missed while it was away, and apply the threshold of a loss.

mod absences;
mod client_writes;
mod copy_times;
mod flushes;
mod kept_keys;
mod key_counts;
mod last_writes;
mod lost_keys;
mod lost_writes;
mod orphaned_keys;
mod position;
mod rollbacks;
mod spare_copies;

pub use absences::{Absence, MIGRATING_COMMANDS, OwnWrites};
pub(super) use absences::{AbsenceTracker, LossFacts};
pub(crate) use client_writes::ClientWrites;
pub use copy_times::{CopyTimes, FileTime};
pub(super) use flushes::FlushTracker;
pub use flushes::facts::Flush;
pub(super) use flushes::facts::Flushes;
pub(super) use kept_keys::KeptKeyTracker;
pub use kept_keys::KeptKeys;
pub use last_writes::Replicated;
pub(super) use last_writes::{LastWrites, update_last_writes};
pub use lost_keys::facts::{DataLoss, KeyHistory, KeyLoss, LossCause, MinorLoss, MovedLoss};
pub(super) use lost_keys::moved_slots::MoveTracker;
pub(super) use lost_keys::{DataLossTracker, update_key_histories};
pub use lost_writes::LostWrites;
pub(super) use lost_writes::{ReplicatedMark, WriteHistory};
pub use orphaned_keys::OrphanedKeys;
pub(super) use orphaned_keys::update_orphaned_keys;
pub(super) use rollbacks::RollbackTracker;
pub(super) use spare_copies::{SpareCopyTracker, StrayKeys};
