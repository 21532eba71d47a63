//! Prometheus exporter for Redis and Valkey Clusters. It queries every node, compares their replies, and reports
//! problems.
//!
//! Modules by layer. Each uses only those in the rows above it, and down to `generated` none uses a clock, socket, file
//! or environment variable:
//!
//! | modules | purpose |
//! |---|---|
//! | [`model`] | shared types |
//! | [`commands`] | the commands sent to each node |
//! | [`parse`] | parses the replies of a node into a snapshot |
//! | `shard` | who works in a shard, whose copy is newest, votes, handovers |
//! | `trackers` | what a single poll cannot show: topology changes, lost keys, replication lag, rates |
//! | [`checks`] | finds problems |
//! | `operations` | the operations of `repair`: their arguments, and what they must send or why they refuse |
//! | [`advice`] | what to do about a finding |
//! | `alerts` | since when findings are open, which alerts are due, and their texts |
//! | [`history`] | owns trackers and alerts from poll to poll |
//! | [`poll_result`] | builds the result of a poll from all replies |
//! | `unreachable_together` | which clusters are unreachable together with many others |
//! | `paste` | judges pasted replies and `nodes.conf` files |
//! | [`maintenance`] | which nodes may be stopped, in which order to restart them, which slots to move |
//! | [`metrics`], [`status`] | output: metrics; status pages and JSON |
//! | [`generated`] | generates alerts and reference documents |
//! | `bounded_read` | reads files up to a limit |
//! | [`config`], [`dns`], [`exporter_metrics`], [`capture`] | configuration; host names; own metrics; recorded replies |
//! | [`schedule`] | what each node is queried for, and when |
//! | [`query`] | queries one node |
//! | [`poll`] | polls one cluster repeatedly |
//! | `storage` | state files |
//! | [`http`] | HTTP server |
//! | [`systemd`], [`log`] | notifications to systemd; log lines |
//! | [`mod@run`], [`cli`] | starts everything; command line |
//! | `repair` | sends the commands of `repair`; no other module uses it |
//! | `released` | what exists only for released versions of the library |
//!
//! # Compatibility
//!
//! Code that uses the public items of 0.3.0 to 0.7.0 compiles with every later version. Functions, methods, constants, fields and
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
//! Hidden items (`#[doc(hidden)]`) exist for the project's own tests, and may change. The exception is the hidden items of 0.2.0
//! that the changelog lists as working again: they stay.

pub mod advice;
mod alerts;
mod bounded_read;
pub mod capture;
pub mod checks;
pub mod cli;
pub mod commands;
pub mod config;
pub mod dns;
pub mod exporter_metrics;
#[cfg(debug_assertions)]
mod fault_injection;
pub mod generated;
pub mod history;
pub mod http;
mod incidents;
pub mod log;
pub mod maintenance;
pub mod metrics;
pub mod model;
#[doc(hidden)]
pub mod operations;
pub mod parse;
#[doc(hidden)]
pub mod paste;
pub mod poll;
pub mod poll_result;
pub mod query;
mod released;
#[doc(hidden)]
pub mod repair;
pub mod run;
pub mod schedule;
mod shard;
pub mod status;
#[doc(hidden)]
pub mod storage;
pub mod system_clock;
pub mod systemd;
mod trackers;
#[doc(hidden)]
pub mod unreachable_together;
