//! The requests of applications: how many succeed, how many fail and with which error, what is usual, and paused writes.
//!
//! Other modules may read `NodeRequests`, `CommandTotals` and `WritePauses`. With a `FallWatch`, they can find out whether the successful requests fell
//! when a symptom such as slow replies appeared.
//!
//! # The usual rate of requests
//!
//! `RoleHistory::find_usual_rate` is the rate against which every fall is judged, and `fall::has_fallen` is the test. The rate is the lower
//! of the median of five minutes and the last half minute, both without faults. Figures of failed requests use only that half minute,
//! because they need a lower and an upper limit: see `rate_before_fault`.

mod attribution;
mod baseline;
mod calls;
mod command_durations;
mod command_totals;
mod command_tracker;
mod copied_keys;
mod counters;
mod error_priority;
mod explained_fall;
mod facts;
mod failing_redirects;
mod failure_history;
mod fall;
mod healthy_rates;
mod ignored_commands;
mod key_reads;
mod node_rates;
mod old_errors;
mod poll_requests;
mod rate_before_fault;
mod reading;
mod role_history;
mod tracker;
mod whole_requests;
mod write_pauses;

pub use command_totals::{CommandTotal, CommandTotals};
pub(super) use command_tracker::CommandTracker;
pub(super) use copied_keys::Samples;
pub use facts::failure_runs::{FailedShare, FailureRun, FailureRuns, RequestKind};
pub use facts::{
    CommandRates, ErrorLevel, FailingRedirects, Failure, NodeRequests, RequestErrors, RequestFall,
    RequestRates, divide, serves_clients,
};
pub use failing_redirects::is_idle;
pub(super) use failing_redirects::list_idle_ends;
pub(super) use fall::FallWatch;
pub use fall::has_fallen;
pub use healthy_rates::{HealthyRates, OwnerRate};
pub use rate_before_fault::{RateBeforeFault, compute_deviation, has_changed};
pub(super) use tracker::{Conditions, RequestTracker};
pub(super) use write_pauses::PauseTracker;
pub(super) use write_pauses::facts::WritePauses;
