//! Tests of everything that is delivered beside the program: documents, alert rules, dashboards, manifests.

mod alert_rules;
mod changing_addresses;
mod dashboards;
mod deployment;
mod generated;
mod links_and_commands;
mod log_messages;
mod mixin;
mod module_dependencies;
mod redis_exporter_migration;
mod runbooks;
mod series_sets;
mod shell_commands;
mod supply_chain;
mod test_folders;
