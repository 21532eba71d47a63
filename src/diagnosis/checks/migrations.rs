//! Slot migrations that are slow, stalled or unsafe.
//!
//! Other modules may estimate how much memory a migration needs on its target, name an open slot as the cause of a finding, and find
//! out whether requests circle between its two nodes.

mod hidden_owners;
mod long_migrations;
mod migrate_calls;
mod migration_memory;
pub(super) mod migration_slow;
pub(super) mod migration_stalled;
pub(super) mod migration_unsafe;

pub(super) use hidden_owners::explain_by_import;
pub use migration_memory::{MigrationMemory, estimate_migration_memory};
pub(super) use migration_stalled::setslot::has_circling_requests;
