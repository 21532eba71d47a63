//! The exporter with faulty nodes: a fault affects only its node, is reported with its error kind, and has no effect
//! afterwards.
//!
//! `cargo test --test servers node_faults` prints one line for each fault. No test asserts a duration: they wait until a condition
//! holds.

mod fault_test;
mod kinds;
mod many;
mod rights;
mod slow;
