//! Keys that are lost or flushed, or that are at risk because they cannot be saved or are on the wrong node.

pub(super) mod data_lost;
mod former_owner;
pub(super) mod keys_flushed;
mod last_copies;
pub(super) mod orphaned_keys;
pub(super) mod persistence_failing;
