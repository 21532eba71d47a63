//! Writes the results as metrics, pages, JSON and text, and generates the alert rules and dashboards.
//!
//! This crate is internal, and its items can change in any version. Use the library `redis_cluster_exporter` instead.

pub mod generators;
pub mod metrics;
pub mod status;
