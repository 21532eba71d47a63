//! The status pages in HTML, the pages of runbooks, and the record of an incident as Markdown.

pub(super) mod cluster_filter;
pub(super) mod cluster_page;
pub(super) mod events;
mod findings;
mod headline;
pub(super) mod html;
pub(super) mod incidents;
mod migrations;
pub(super) mod not_found;
mod reachability_matrix;
mod relative_addresses;
pub(super) mod runbook_pages;
mod shard_load;
mod shards;
mod signals;
mod slot_map;
pub(super) mod start_page;
mod step_line;
mod usage;
mod watched_keys;
