//! What a fault costs clients: the slots on which commands fail, and their share of all commands. This subject has no check.
//!
//! Other subjects may compute the impact of their findings, and ask which primaries refuse all commands and which shards are dead.

mod claimants;
mod client_delays;
mod dead_shards;
mod failing_slots;
mod refusing_primaries;
mod served_clients;

pub(super) use claimants::{Claimants, is_on_losing_side};
pub use client_delays::find_client_delays;
pub(super) use dead_shards::{DeadShards, describe_dead_shards};
pub(super) use failing_slots::{
    are_other_slots_refused, confirmed_uncovered_slots, find_rate_before_fault, find_usual_requests,
    measure_impact, slots_failing_with,
};
pub(super) use refusing_primaries::{
    REJOIN_SECONDS, describe_refusing_primaries, join_refused_slots, lastingly_refusing_primaries,
};
pub(super) use served_clients::{are_clients_served, is_serving_clients};
