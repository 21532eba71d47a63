//! The replies of `/api/v1`, and the output of commands with `--format json`.

pub mod api;
pub(super) mod check_report;
mod incident;
pub(super) mod move_plan;
pub(super) mod paste;
pub(super) mod restart_plan;
mod shard_load;
mod signals;
pub(super) mod stop_answer;
