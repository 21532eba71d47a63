//! The built program with real servers, which each test boots; results are compared with the output of `redis-cli`.
//!
//! `RCE_SERVER` and `RCE_CLI` choose another server than the installed one.

mod access;
mod announced_addresses;
mod browser;
mod browser_pictures;
mod browser_shards;
mod client_stats;
mod command_totals;
mod compared_with_redis_cli;
mod credential_rotation;
mod denied_settings;
mod failing_requests;
mod first_steps;
mod hard_nodes;
mod harness;
mod interrupted_reshard;
mod key_prefixes;
mod keys_flushed;
mod kubernetes_recipes;
mod load;
mod lossy_link;
mod membership;
mod new_connections;
mod node_failures;
mod nodes_differ;
mod open_files;
mod paused_writes;
mod pings;
mod placeholders;
mod printed_commands;
mod prometheus;
mod reload;
mod replication_lag;
mod secrets;
mod seeds;
mod shard_load;
mod slow_commands;
mod tls;
mod tls_fallback;
mod tls_version_1;
mod topology;
mod watched_keys;
