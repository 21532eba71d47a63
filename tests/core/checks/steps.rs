//! The steps and texts of findings, whatever their subject is.

mod already_so;
mod calculated_settings;
mod command_lines;
mod consequences;
mod failed_starts;
mod first_steps;
mod followed_lists;
mod former_owners;
mod full_disks;
mod hidden_winners;
mod incident_reports;
mod missing_nodes;
mod new_replicas;
mod orphaned_replicas;
mod pods;
mod possible_owners;
mod procedures;
mod random_shards;
mod replacements;
mod usual_causes;
