//! Writes the results as metrics, pages, JSON and text, and generates the alert rules and dashboards.
//!
//! This crate is internal, and its items can change in any version. Use the library `redis_cluster_exporter` instead.

pub mod generated;
pub mod metrics;
pub mod status;

use rce_analysis::{alerts, incidents, maintenance, paste, poll_result};
use rce_cluster::{commands, model, parse, shard};
use rce_diagnosis::{advice, checks};
use rce_trackers as trackers;
