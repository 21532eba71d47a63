//! Tests of the core, which has no I/O: parsers, checks and metrics, with recorded, simulated and damaged replies.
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

mod checks;
mod figures;
#[path = "../../fuzz/src/lib.rs"]
#[allow(unreachable_pub, reason = "a crate of its own elsewhere")]
mod fuzz;
mod pastes;
mod repair_decisions;
mod replies;
mod situations;
mod watched_keys;
