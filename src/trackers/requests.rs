//! The requests of applications: how many succeed, how many fail and with which error, what is usual, and paused writes.
//!
//! Other modules may read `NodeRequests` and `WritePauses`. With a `FallWatch`, they can find out whether the successful requests fell
//! when a symptom such as slow replies appeared.
//!
//! # The usual rate of requests
//!
//! There are several estimates, because they answer different questions:
//!
//! | question | estimate | where |
//! |---|---|---|
//! | What is normal for this node? | the median of the last five minutes without a fault | `Baseline::usual` |
//! | Has the traffic stopped, or only a job? | the lowest usual rate of the last hour | `Baseline::find_lowest` |
//! | How many requests does a fault affect? | the last half minute before the fault | `RecentRequests::measure` |
//! | What did clients send before the exporter started? | the counters since the start of the server | `EarlyLockout` |
//! | What should a new primary get? | the median of the windows before the failover | `usual_commands` in `failover/traffic.rs` |
//!
//! `RoleHistory::find_rate_before_fall` and `HealthyRates` are derived from these. Three files decide whether a fall belongs to a symptom:
//! `explained_fall.rs` for errors, `lockout.rs` for refused logins, and `fall.rs` for slow replies and for errors that count as old.

mod attribution;
mod baseline;
mod calls;
mod copied_keys;
mod counters;
mod early_lockout;
mod error_priority;
mod explained_fall;
mod facts;
mod failing_redirects;
mod fall;
mod healthy_rates;
mod ignored_commands;
mod key_reads;
mod lockout;
mod node_rates;
mod old_errors;
mod poll_requests;
mod rate_before_fault;
mod reading;
mod role_history;
mod tracker;
mod whole_requests;
mod write_pauses;

pub use facts::{
    CommandRates, ErrorLevel, FailingRedirects, Failure, NodeRequests, RequestErrors, RequestFall,
    RequestRates, divide, serves_clients,
};
pub use failing_redirects::is_idle;
pub(super) use failing_redirects::list_idle_ends;
pub(super) use fall::FallWatch;
pub use healthy_rates::{HealthyRates, OwnerRate};
pub use rate_before_fault::{RateBeforeFault, compute_deviation, has_changed};
pub(super) use tracker::{Conditions, RequestTracker};
pub(super) use write_pauses::PauseTracker;
pub(super) use write_pauses::facts::WritePauses;
