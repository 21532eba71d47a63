//! Tests of the checks with simulated and recorded clusters, by the subjects of `src/checks`.

mod addresses;
mod alerts;
mod all_checks;
mod check_groups;
mod connections;
mod data_loss;
mod failover;
mod forecasts;
mod impact;
mod laws;
mod load;
mod maintenance;
mod membership;
mod memory;
mod migrations;
mod move_plans;
mod noise;
mod polls;
mod reachability;
mod released_state;
mod replication;
mod requests;
mod settings;
mod slots;
mod steps;
mod timeline;
