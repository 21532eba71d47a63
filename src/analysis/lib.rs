//! Runs the trackers and the checks on a poll, and derives alerts, incidents and maintenance plans.

pub mod alerts;
pub mod history;
pub mod incidents;
pub mod maintenance;
pub mod paste;
pub mod poll_result;
pub mod signals;
pub mod unreachable_together;
