//! Runs the exporter with its HTTP server, log and state files, and all commands that only read.

#![warn(clippy::needless_for_each)]

pub mod cli;
pub mod dispatch;
pub mod http;
pub mod log;
pub mod run;
pub mod storage;
pub mod systemd;
