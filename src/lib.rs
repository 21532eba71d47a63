//! Prometheus exporter for Redis and Valkey Clusters. It queries every node, compares their replies, and reports
//! problems.
//!
//! This crate offers the released items. Their code is in internal crates, which `docs/development/architecture.md` explains.
//!
//! # Compatibility
//!
//! Code that uses the public items of 0.3.0 to 0.11.0 compiles with every later version. Functions, methods, constants, fields and
//! enum variants keep their paths and types. Types keep the traits that they implement. But later versions may add items, so
//! follow these rules:
//!
//! - A struct that implements `Default`, such as `Tls`, may get new fields. Build it with `..Default::default()`. When you match
//!   it, end the pattern with `..`.
//! - A struct that the library creates for you may get new fields, too. Examples are `Config`, the arguments in `cli`,
//!   `NodeSnapshot` and `PollResult`. Build such a struct from an existing value, as in `Config { clusters, ..loaded }`. When you
//!   match it, end the pattern with `..`.
//! - An enum may get new variants. Give each `match` an arm `_`.
//! - A table such as `CHECKS` may get new rows. Use the table as a slice. Find a row by its name, not by its position.
//! - A `ClusterView` indexes and caches its content. If you change its fields, its methods can return the earlier answers. Build a new
//!   view instead.
//!
//! The following structs have no `Default`, and you build them yourself as input for the library. They get no new fields, so a
//! struct literal with all their fields keeps compiling:
//!
//! | module | structs |
//! |---|---|
//! | `commands` | `Replies`, `CommandReply` |
//! | `config` | `Cluster`, `PasswordProgram` |
//! | `http` | `ConnectionLimits`, `MetricsSource` |
//! | `metrics` | `ClusterCollector` |
//! | `model` | `Address`, `SeedAddress`, `LoggedEvent`, `Impact`, `CommandShare` |
//! | `status` | `ClusterStatus` |
//!
//! Hidden items (`#[doc(hidden)]`) exist for the project's own crates and tests, and may change. The exception is the hidden items
//! of 0.2.0 that the changelog lists as working again: they stay.

#![deny(missing_docs)]

#[doc(hidden)]
pub mod program;
mod released;

pub use released::{
    advice, capture, checks, cli, commands, config, dns, exporter_metrics, generated, history, http, log,
    maintenance, metrics, model, parse, poll, poll_result, query, run, schedule, status, system_clock,
    systemd,
};
#[doc(hidden)]
pub use {
    rce_analysis::{paste, unreachable_together},
    rce_daemon::storage,
    rce_diagnosis::operations,
    rce_repair as repair,
};
