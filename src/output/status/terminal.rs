//! The output of commands as text.

pub(super) mod brief;
pub(super) mod check_report;
mod lines;
pub(super) mod markdown;
pub(super) mod move_plan;
pub(super) mod paste;
pub(super) mod restart_plan;
pub(super) mod stop_answer;
mod watched_keys;
