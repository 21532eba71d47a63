//! Settings that change while the exporter watches.

mod changes;

pub(super) use changes::SettingTracker;
