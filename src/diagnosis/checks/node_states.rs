//! What happened to a node before a finding: its last reply, its last work, its network and its restarts. This subject has no check.
//!
//! Other subjects may name these as the probable cause of their findings.

mod absent_nodes;
mod holds;
mod last_reply;
mod last_work;
mod network;
mod restarts;
mod series;
mod stall_steps;

pub(super) use absent_nodes::{with_absent_nodes, with_absent_nodes_of_its_shards, without_former_owners};
pub(super) use holds::list_protected_nodes;
pub(super) use last_reply::{
    describe_missing_flags, seconds_since_any_pong, seconds_since_last_pong, seconds_since_last_reply,
    seconds_since_pong_to, was_seen_until_failure,
};
pub(super) use last_work::{describe_last_work, describe_work, is_blocked_by_its_work};
pub(super) use network::{FullLink, find_full_link, find_packet_loss};
pub(super) use restarts::{Restarts, list_recent_restarts, list_restarts, with_failed_starts};
pub(super) use series::has_series_ended;
pub(super) use stall_steps::with_steps_for_stall;
