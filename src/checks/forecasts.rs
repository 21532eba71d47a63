//! Limits that a node will reach if its growth continues.

pub(super) mod full_within_days;
pub(super) mod full_within_hours;
