//! The memory of nodes and hosts: how full it is, what fills it, and fragmentation.
//!
//! Other subjects may add what fills a node to their findings, with the steps for buffers, big keys and slot moves.

pub(super) mod big_keys;
pub(super) mod eviction_pressure;
pub(super) mod fragmentation_elevated;
pub(super) mod fragmentation_high;
mod growth;
mod host_parts;
mod key_prefix;
mod keys_with_ttl;
mod large_buffers;
mod large_keys_and_slots;
pub(super) mod lua_memory_high;
pub(super) mod memory_exhaustion;
pub(super) mod memory_swapping;
mod steps_for_full_memory;

pub use fragmentation_high::compute_fragmentation_limit;
pub(super) use fragmentation_high::is_loading_or_forking;
pub(super) use growth::with_growth;
pub(super) use large_buffers::{find_slow_peer, with_steps_for_buffer};
pub(super) use large_keys_and_slots::{find_plan_for_data, owners_measure, with_large_data};
pub(super) use memory_exhaustion::MAX_BOUNDED_SHARE;
pub(super) use steps_for_full_memory::{find_much_data, with_plan};
