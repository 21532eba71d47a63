//! Which of two primaries that claim the same slots will lose them.

use crate::checks::prelude::*;

pub(in crate::checks) struct Claimants<'a> {
    pub(in crate::checks) winner: &'a Member,
    pub(in crate::checks) loser: &'a Member,
}

impl<'a> Claimants<'a> {
    /// Decides which of two claimants wins: the one with the higher epoch, or the first one if the epochs are equal.
    pub(in crate::checks) fn from_pair((one, other): (&'a Member, &'a Member)) -> Self {
        if one.config_epoch >= other.config_epoch {
            return Self { winner: one, loser: other };
        }
        Self { winner: other, loser: one }
    }
}

/// Whether a node is the losing primary of a confirmed split brain, or one of its replicas.
pub(in crate::checks) fn is_on_losing_side(context: &Context<'_>, node: &Member) -> bool {
    let polls = context.limits.split_brain_polls as usize;

    for ((one, other), ..) in context.history.slot_conflicts.lasting_for(polls) {
        let Some(pair) = context.view.member(one).zip(context.view.member(other)) else { continue };
        let loser = Claimants::from_pair(pair).loser;
        if node.id == loser.id || node.primary == Some(loser.id) {
            return true;
        }
    }
    false
}
