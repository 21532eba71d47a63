//! Which nodes the exporter and their peers reach.

mod bus_causes;
mod bus_queues;
mod cluster_bus;
mod last_state;
mod logins;
mod missing_permissions;
mod nodes;
mod query_errors;
