//! Slots that two primaries claim, and the times in which slots were not served.
//!
//! Other modules may read the conflicts and the gaps.

mod conflicts;
mod service_gaps;

pub use conflicts::SlotConflicts;
pub(super) use conflicts::update_conflicts;
pub use service_gaps::facts::{Gap, MAX_GAP_AGE, ServiceRecord};
pub(super) use service_gaps::{GapTracker, MemberFacts};
