//! Tests of the command line, the configuration and the log.

mod brief_report;
mod check_command;
mod check_exporter;
mod check_on_terminal;
mod command_line;
mod config;
mod export;
mod export_again;
mod export_scrapes;
mod exporter_behind_proxy;
mod from_redis_exporter;
mod incidents;
mod log_output;
mod logins_in_addresses;
mod notifications;
mod owners;
mod pasted_files;
mod pipes;
mod redis_cli_habits;
mod reference;
mod saved_files;
mod secrets;
mod several_clusters;
mod silent_dns;
#[cfg(unix)]
mod systemd_service;
mod tls_key;
mod watched_keys;
mod wrong_seeds;
