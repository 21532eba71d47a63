//! Slot ownership: slots without an owner, with two owners, or with repeated short outages.
//!
//! Other subjects may ask whether repeated stalls have paged.

pub(super) mod epoch_collision;
mod repeated_handovers;
pub(super) mod slot_maps_disagree;
pub(super) mod slots_flapping;
pub(super) mod slots_imbalanced;
pub(super) mod slots_interrupted;
pub(super) mod slots_uncovered;
pub(super) mod split_brain;

pub(super) use slots_flapping::{has_ended_page_for_stall, pages_for_stalls};
