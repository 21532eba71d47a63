//! The slot with most keys on each node.
//!
//! Checks may read `FullestSlot`.

mod fullest_slots;

pub(crate) use fullest_slots::FullestSlot;
pub(super) use fullest_slots::FullestSlotTracker;
