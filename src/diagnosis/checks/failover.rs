//! Failovers: whether a replica can take over, whether it does so in time, and how many failures a shard survives.
//!
//! Other modules may ask which replicas can take over, whether a failover is under way, whether handovers are repeated, and how
//! redundant a shard is.

pub(super) mod failover_happened;
pub(super) mod failover_not_ready;
mod failover_progress;
pub(super) mod failover_stalled;
pub(super) mod failover_traffic_missing;
pub(super) mod failure_domain_risk;
mod handover_series;
mod promotion;
mod redundancy;
pub(super) mod replicas_missing;
pub(super) mod too_few_primaries;

pub(super) use failover_progress::is_failover_under_way;
pub(super) use handover_series::{
    HandoverSeries, is_paused_by_series, list_current_series, list_handover_series,
};
pub(super) use promotion::{
    Candidates, describe_incompatible_versions, group_candidates, has_missed_writes, replicas_for_handover,
};
pub use promotion::{describe_broken_link, find_lag};
pub use redundancy::{DOMAINS, Redundancy, count_survived_failures};
pub use too_few_primaries::find_too_few_voters;
