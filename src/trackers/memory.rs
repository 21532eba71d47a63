//! Tracks the slot with most keys on each node, the work of active defragmentation, resident memory that grows despite `maxmemory`, and the
//! hit rate and mass evictions of each shard.
//!
//! Checks may read `FullestSlot`, `Defragmentation`, `ResidentGrowth` and `HitRate`.

mod defragmentation;
mod fullest_slots;
mod hit_rates;
mod key_sizes;
mod resident_growth;

pub(super) use defragmentation::DefragmentationTracker;
pub use defragmentation::{Defragmentation, DefragmentationWork};
pub(crate) use fullest_slots::FullestSlot;
pub(super) use fullest_slots::FullestSlotTracker;
pub use hit_rates::HitRate;
pub(super) use hit_rates::HitRateTracker;
pub(super) use key_sizes::KeySizeTracker;
pub use resident_growth::ResidentGrowth;
pub(super) use resident_growth::ResidentGrowthTracker;
