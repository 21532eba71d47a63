//! Slot migrations.

mod atomic_failures;
mod atomic_without_log;
mod failed_migrate;
mod open_slots;
mod speed;
mod stalled;
mod stopped;
