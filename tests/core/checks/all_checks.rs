//! What holds for the checks of all subjects.

mod counters;
mod fluctuating_values;
mod healthy;
mod hidden_values;
mod interrupted_events;
mod node_tables;
mod plurals;
mod recorded_findings;
mod remembered_facts;
mod restarts;
mod restored_state;
mod service_facts;
mod unknown_metrics;
