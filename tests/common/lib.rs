//! Shared by the test programs and the benchmarks: servers, clients and clusters, real and simulated.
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
#![allow(clippy::new_without_default, reason = "no test needs a second name for a constructor")]

pub mod analyzed_replies;
pub mod application;
pub mod archives;
pub mod authority;
pub mod browser;
pub mod captures;
pub mod client;
pub mod dns_server;
pub mod exporter;
pub mod fake_cluster;
pub mod fake_node;
pub mod golden;
pub mod healthy_settings;
pub mod hostile;
pub mod html_page;
pub mod naive_parser;
pub mod node_client;
pub mod notification_services;
pub mod paths;
pub mod plurals;
pub mod ports;
pub mod process_usage;
pub mod prometheus;
pub mod real_servers;
pub mod recommended_commands;
pub mod recorded_nodes;
pub mod released;
pub mod resp;
pub mod samples;
pub mod scenario;
pub mod scrape_jobs;
pub mod simulated_cluster;
pub mod simulated_servers;
pub mod state_directory;
pub mod streams;
pub mod tcp_relay;
pub mod tools;
pub mod web;
pub mod working_cluster;
