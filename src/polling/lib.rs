//! Queries the nodes of a cluster again and again.

#![warn(clippy::needless_for_each)]

pub mod capture;
pub mod dns;
pub mod exporter_metrics;
#[cfg(debug_assertions)]
pub mod fault_injection;
pub mod panics;
pub mod poll;
pub mod query;
pub mod schedule;
pub mod system_clock;
