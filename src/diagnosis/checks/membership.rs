//! Which nodes belong to the cluster, and whether all nodes agree about that.
//!
//! Other subjects may ask whether a cluster is new or has dissolved, and which nodes are duplicates or were forgotten.

mod cluster_formation;
pub(super) mod cluster_not_formed;
pub(super) mod clusters_merged;
mod duplicate_ids;
pub(super) mod ghost_nodes;
pub(super) mod membership_disagrees;
pub(super) mod nodes_misplaced;
pub(super) mod nodes_unexpected;
pub(super) mod seeds_disagree;

pub(super) use cluster_formation::{has_dissolved, has_never_had_slots, is_being_created};
pub(super) use duplicate_ids::find_duplicates;
pub(super) use ghost_nodes::is_forgotten_by_most;
