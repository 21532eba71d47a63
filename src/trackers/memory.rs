//! Tracks the slot with most keys on each node, the work of active defragmentation, resident memory that grows despite `maxmemory`, the
//! hit rate and mass evictions of each shard, and the memory of each key prefix.
//!
//! Checks may read `FullestSlot`, `Defragmentation`, `ResidentGrowth` and `HitRate`.

pub mod defragmentation;
mod fullest_slots;
mod hit_rates;
mod key_prefixes;
pub mod key_sampler;
pub mod resident_growth;

pub(crate) use fullest_slots::FullestSlot;
pub(super) use fullest_slots::FullestSlotTracker;
pub use hit_rates::HitRate;
pub(super) use hit_rates::HitRateTracker;
pub(super) use key_prefixes::KeyPrefixTracker;
pub use key_prefixes::{KeyPrefixes, LeadingPrefix, PrefixUsage, SampleDenial, SampleRound};
