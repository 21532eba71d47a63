//! Settings that change while the exporter watches.
//!
//! Each change becomes an event. Other modules may read the table of emergency values.

mod changes;
mod emergency_values;

pub(super) use changes::SettingTracker;
pub use emergency_values::{EMERGENCY_VALUES, EmergencyValue, Outages};
