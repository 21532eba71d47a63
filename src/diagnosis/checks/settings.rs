//! Settings, versions, users, modules and functions that are risky, or that differ between nodes.
//!
//! Other modules may ask which differences between two nodes endanger a handover, and whether a node holds back full syncs.

pub(super) mod config_drift;
pub(super) mod config_risky;
mod emergency_values;
mod known_settings;
mod missing_databases;
pub(super) mod nodes_differ;
mod sync_delay;
pub(super) mod versions_mixed;

pub(super) use config_risky::note_unlimited_replica_age;
pub use nodes_differ::find_handover_risks;
pub use sync_delay::find_long_sync_delay;
