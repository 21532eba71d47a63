//! Which nodes belong to the cluster.

mod configured_twice;
mod identity;
mod lone_seeds;
mod nodes;
