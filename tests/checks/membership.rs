//! Which nodes belong to the cluster.

mod identity;
mod nodes;
