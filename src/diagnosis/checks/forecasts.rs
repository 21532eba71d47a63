//! Limits that a node will reach if its growth continues.
//!
//! Other subjects call nothing here.

pub(super) mod full_within_days;
pub(super) mod full_within_hours;
