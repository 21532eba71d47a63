//! Decides which commands a poll sends for the watched keys, and to which nodes. It also keeps these reads out of the counters that
//! show what applications do.

mod key_tracker;
mod own_reads;
mod read_targets;

pub use key_tracker::{KeyTracker, NextRead};
pub use own_reads::OwnReadCounter;
pub use read_targets::ReadTarget;
