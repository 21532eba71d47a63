//! Tests of the checks with simulated and recorded clusters.

mod alerts;
mod atomic_migrations;
mod calculated_settings;
mod cluster_state;
mod commands_refused;
mod denied_settings;
mod everyday_operation;
mod failover_traffic;
mod first_steps;
mod forecasts;
mod impact_and_migration_speed;
mod incident_reports;
mod interrupted_events;
mod laws;
mod lost_volume;
mod maintenance;
mod membership;
mod migrations_and_settings;
mod missing_permissions;
mod node_identity;
mod nodes;
mod recorded_findings;
mod restarts_and_failovers;
mod service_facts;
mod topology;
