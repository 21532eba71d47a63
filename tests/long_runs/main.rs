//! Long runs on real servers, which a release needs and a change does not: every fault and its notifications, managed
//! services, an hour of faults and load.
//!
//! `cargo test` leaves them out. `make long` starts each of them, and `cargo test --test long_runs` runs their short forms.
#![allow(
    clippy::disallowed_methods,
    clippy::expect_used,
    clippy::print_stderr,
    clippy::print_stdout,
    clippy::string_slice,
    clippy::unwrap_used,
    reason = "a test fails by panicking, runs programs and reads clocks"
)]

mod campaign;
#[cfg(debug_assertions)]
mod chaos_faults;
mod exporter_kills;
mod managed_services;
mod owner_pages;
mod paging_chain;
mod results_page;
mod soak_run;
