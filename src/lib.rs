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
//! | `trackers` | what a single poll cannot show: topology changes, lost keys, replication lag, rates |
//! | [`checks`] | finds problems |
//! | [`advice`] | what to do about a finding |
//! | `alerts` | since when findings are open, which alerts are due, and their texts |
//! | [`history`] | owns trackers and alerts from poll to poll |
//! | [`poll_result`] | builds the result of a poll from all replies |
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
//! | `released` | what exists only for released versions of the library |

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
pub mod parse;
#[doc(hidden)]
pub mod paste;
pub mod poll;
pub mod poll_result;
pub mod query;
mod released;
pub mod run;
pub mod schedule;
pub mod status;
#[doc(hidden)]
pub mod storage;
pub mod system_clock;
pub mod systemd;
mod trackers;
