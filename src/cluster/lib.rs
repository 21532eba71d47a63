//! Parses the replies of the nodes, and joins them into one description of the cluster.
//!
//! This crate is internal, and its items can change in any version. Use the library `redis_cluster_exporter` instead.

pub mod commands;
pub mod model;
pub mod parse;
pub mod shard;
