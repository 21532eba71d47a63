//! Keys that are lost, flushed or at risk.

mod kept_keys;
mod keys_flushed;
mod lost_keys;
mod lost_volume;
mod lost_writes;
mod moved_replicas;
mod newest_files;
mod orphaned_keys;
mod persistence;
mod rescues;
mod unseen_copies;
