//! Failovers: whether a replica can take over, whether it does so in time, and how many failures a shard survives.

pub(super) mod failover_happened;
pub(super) mod failover_not_ready;
mod failover_progress;
pub(super) mod failover_stalled;
pub(super) mod failover_traffic_missing;
pub(super) mod failure_domain_risk;
mod outdated_epoch;
mod promotion;
mod redundancy;
pub(super) mod replicas_missing;
pub(super) mod too_few_primaries;

pub(super) use promotion::{Candidates, describe_incompatible_versions};
pub(crate) use promotion::{Promotion, link_down_reason};
pub(crate) use redundancy::DOMAINS;
pub use redundancy::Redundancy;
