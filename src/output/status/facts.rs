//! What pages, JSON and terminal output have in common, so that all three show the same.

pub(super) mod agreeing_nodes;
pub(super) mod check_results;
pub(super) mod cluster_facts;
pub(super) mod grouping;
pub(super) mod impact;
pub(super) mod node_facts;
pub(super) mod open_migrations;
pub(super) mod paths;
mod prefix_rows;
pub(super) mod problems;
pub(super) mod seeds;
mod shard_order;
pub(super) mod shard_row;
pub(super) mod shards;
pub(super) mod signal_words;
pub(super) mod text;
pub(super) mod urgency;
pub(super) mod usage;
pub(super) mod verdict;
pub(super) mod watched_keys;
pub(super) mod words;
