//! Settings that change while the exporter watches.
//!
//! Each change becomes an event.

mod changes;

pub(super) use changes::SettingTracker;
