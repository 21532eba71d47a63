//! Writes the results as metrics, pages, JSON and text, and generates the alert rules and dashboards.

pub mod generators;
pub mod metrics;
pub mod status;
