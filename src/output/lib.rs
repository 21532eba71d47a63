//! Writes the results as metrics, pages, JSON and text, and generates Alertmanager's configuration and the ACL rules.

pub mod generators;
pub mod metrics;
pub mod status;
