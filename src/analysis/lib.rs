//! Runs the trackers and the checks on a poll, and derives alerts, incidents and maintenance plans.
//!
//! This crate is internal, and its items can change in any version. Use the library `redis_cluster_exporter` instead.

pub mod alerts;
pub mod history;
pub mod incidents;
pub mod maintenance;
pub mod paste;
pub mod poll_result;
pub mod unreachable_together;
