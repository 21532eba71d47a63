//! The requests of applications: how many succeed, how many fail and with which error, what is usual, and paused writes.
//!
//! Other modules may read `NodeRequests` and `WritePauses`.

mod attribution;
mod baseline;
mod copied_keys;
mod error_priority;
mod explained_fall;
mod facts;
mod healthy_rates;
mod ignored_commands;
mod node_rates;
mod old_errors;
mod reading;
mod role_history;
mod slot_lookups;
mod tracker;
mod write_pauses;

pub(crate) use facts::{
    CommandRates, ErrorLevel, Failure, NodeRequests, RequestErrors, RequestRates, divide,
};
pub(super) use healthy_rates::HealthyRates;
pub use healthy_rates::OwnerRate;
pub(super) use tracker::RequestTracker;
pub(super) use write_pauses::PauseTracker;
pub(super) use write_pauses::facts::WritePauses;
