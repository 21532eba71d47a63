//! Tests of everything that is delivered beside the program: documents, alert rules, dashboards, manifests.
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

mod alert_rules;
mod changing_addresses;
mod dashboards;
mod deployment;
mod generated;
mod links_and_commands;
mod log_messages;
mod mixin;
mod module_dependencies;
mod queue_rules;
mod readability;
mod redis_exporter_migration;
mod runbooks;
mod series_sets;
mod shell_commands;
mod supply_chain;
