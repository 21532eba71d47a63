//! Finds the problems of a cluster, and chooses the steps that repair them.
//!
//! This crate is internal, and its items can change in any version. Use the library `redis_cluster_exporter` instead.

pub mod advice;
pub mod checks;
pub mod operations;
