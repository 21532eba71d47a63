//! The slot with most keys on each node, and the hit rate of each shard.
//!
//! Checks may read `FullestSlot` and `HitRate`.

mod fullest_slots;
mod hit_rates;

pub(crate) use fullest_slots::FullestSlot;
pub(super) use fullest_slots::FullestSlotTracker;
pub(crate) use hit_rates::HitRate;
pub(super) use hit_rates::HitRateTracker;
