//! The output of commands as text.

pub(super) mod brief;
pub(super) mod check_report;
mod lines;
pub(super) mod markdown;
pub(super) mod move_plan;
mod node_names;
pub(super) mod paste;
pub(super) mod restart_plan;
mod shard_table;
pub(super) mod stop_answer;
pub(super) mod style;
mod usage;
mod watched_keys;
