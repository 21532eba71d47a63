//! Parses the replies of the nodes, and joins them into one description of the cluster.

pub mod commands;
pub mod model;
pub mod parse;
pub mod shard;
