//! Tests of the exporter and of `repair` with real and simulated servers.
#![allow(
    clippy::disallowed_methods,
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::print_stderr,
    clippy::print_stdout,
    clippy::string_slice,
    clippy::unwrap_used,
    reason = "a test fails by panicking, runs programs and reads clocks"
)]

/// Parts of the fault campaign.
#[path = "../long_runs/campaign"]
#[allow(dead_code, reason = "the test program `long_runs` uses all")]
mod campaign {
    pub(crate) mod bus;
    pub(crate) mod load;
}
mod daemon_events;
#[path = "../long_runs/managed_services"]
#[allow(dead_code, reason = "the test program `long_runs` uses all")]
mod managed_services {
    mod profile;
}
mod node_faults;
mod pages;
mod planned_restarts;
mod queries;
mod real_cluster;
mod repair;
mod state_files;
