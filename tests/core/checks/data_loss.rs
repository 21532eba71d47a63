//! Keys that are lost, flushed or at risk.

mod keys_flushed;
mod lost_keys;
mod lost_volume;
mod lost_writes;
mod orphaned_keys;
mod persistence;
mod unseen_copies;
