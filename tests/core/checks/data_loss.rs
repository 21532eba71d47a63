//! Keys that are lost, flushed or at risk.

mod caches;
mod kept_keys;
mod keys_flushed;
mod lost_keys;
mod lost_volume;
mod lost_writes;
mod moved_replicas;
mod moved_slots;
mod orphaned_keys;
mod own_writes;
mod persistence;
mod rescues;
mod rollbacks;
mod stopped_shards;
mod unseen_copies;
