//! Runs the exporter with its HTTP server, log and state files, and all commands that only read.
//!
//! This crate is internal, and its items can change in any version. Use the library `redis_cluster_exporter` instead.

pub mod cli;
pub mod http;
pub mod log;
pub mod run;
pub mod storage;
pub mod systemd;

use rce_analysis::{alerts, history, incidents, maintenance, paste, poll_result, unreachable_together};
use rce_cluster::{commands, model, shard};
use rce_diagnosis::{advice, checks, operations};
use rce_output::{generated, metrics, status};
#[cfg(debug_assertions)]
use rce_polling::fault_injection;
use rce_polling::{bounded_read, capture, config, exporter_metrics, poll, query, system_clock};
use rce_trackers as trackers;
