//! Tests of connections to nodes, queries and seeds.

mod connection_probes;
mod connections;
mod dns;
mod error_causes;
mod faults;
mod host_name_seeds;
mod host_names;
mod key_counts;
mod large_replies;
#[cfg(target_os = "linux")]
mod memory;
mod password_command;
mod query_schedule;
mod simulated_servers;
mod tls;
