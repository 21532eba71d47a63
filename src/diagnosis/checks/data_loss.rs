//! Keys that are lost or flushed, or that are at risk because they cannot be saved or are on the wrong node.
//!
//! Other subjects may ask which nodes may have the last copy of some keys, and to which node unassigned slots belong.

pub(super) mod data_lost;
mod former_owner;
pub(super) mod keys_flushed;
mod last_copies;
pub(super) mod orphaned_keys;
pub(super) mod persistence_failing;

pub(super) use former_owner::slots_to_give_back;
pub(super) use last_copies::at_failure::{persistence_at_failure, was_empty_at_failure};
pub(super) use last_copies::disks::with_failed_saves;
pub(super) use last_copies::evaluation::{find_primary_with_loss, may_have_last_copy, needs_protection};
pub(super) use last_copies::hidden_winners::list_losers;
pub(super) use last_copies::recovery::{
    Recovery, choose_recovery, find_failed_winner, is_started_later, list_outdated_replicas,
};
pub(super) use last_copies::rivals::with_rivals;
pub(crate) use last_copies::{DISPLACED, DISPLACING};
pub(super) use last_copies::{
    find_claiming_replica, has_stray_copy, may_copy_claiming_replica, with_unsaved_nodes,
};

/// Whether the check with this code reports keys or writes that are gone.
pub fn reports_losses(code: &str) -> bool {
    [data_lost::CHECK.code, keys_flushed::CHECK.code].contains(&code)
}
