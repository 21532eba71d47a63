//! The slot with most keys on each node.

mod fullest_slots;

pub(super) use fullest_slots::FullestSlotTracker;
