//! Finds the problems of a cluster, and chooses the steps that repair them.

pub mod advice;
pub mod checks;
pub mod problems;
