//! Decides which commands a poll sends for the watched keys, and to which nodes. It also keeps these reads out of the counters that
//! show what applications do.

mod group_history;
mod group_progress;
mod key_request;
mod key_tracker;
mod node_permissions;
mod own_reads;
mod read_plan;
mod read_targets;
mod schedule_tracker;
mod stream_tracker;

pub use own_reads::OwnReadCounter;
pub use read_plan::{KeyHistories, ReadPlan};
