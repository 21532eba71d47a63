//! Slots that stayed with a failed primary when its replica took over the others. That happens to slots which the primary got just
//! before it failed: the replica did not know yet that they were its primary's.

use crate::checks::framework::remembered::last_keys;
use crate::checks::prelude::*;

/// The primary that has taken over the other slots of a failed owner.
pub(super) struct Heir<'a> {
    pub(super) member: &'a Member,
    /// Whether the exporter saw both in one shard. Otherwise the current replies only suggest it.
    pub(super) is_certain: bool,
}

/// Finds the former replica of an owner that is down and has no replica now.
pub(super) fn find_heir<'a>(context: &Context<'a>, owner: &Member) -> Option<Heir<'a>> {
    let view = context.view;
    if owner.is_up() || view.followers(owner.id).next().is_some() {
        return None;
    }
    let live = view.owners().filter(|other| other.is_up() && other.config_epoch > owner.config_epoch);
    if let Some(member) = live.clone().find(|other| other.shard == owner.shard) {
        return Some(Heir { member, is_certain: true });
    }
    if last_keys(context, owner.id) != NeverSeen {
        return None;
    }
    let elected = live.filter(|other| was_elected(other) && owner.slots.len() * 2 < other.slots.len());
    // The latest election is the likeliest, unless the slots of another primary surround those of the owner.
    let member =
        elected.max_by_key(|other| (count_borders(&owner.slots, &other.slots), other.config_epoch))?;
    Some(Heir { member, is_certain: false })
}

/// Whether a primary has asked for votes since its start.
fn was_elected(primary: &Member) -> bool {
    primary.cluster_info().is_some_and(|info| info.sum_lines(&["cluster_stats_messages_auth-req_sent"]) > 0)
}

/// The number of ends of the ranges in `slots` that have one of `others` next to them.
fn count_borders(slots: &SlotSet, others: &SlotSet) -> usize {
    let next = slots.ranges().into_iter().flat_map(|(first, last)| [first.wrapping_sub(1), last + 1]);
    next.filter(|slot| others.contains(*slot)).count()
}

/// Adds the situation and its nodes.
pub(super) fn add_remedy(finding: Finding, owner: &Member, heir: &Heir<'_>) -> Finding {
    finding
        .with_evidence("promoted_replica", &heir.member.label)
        .with_nodes("HEIR", [heir.member])
        .with_nodes("PROBABLE", (!heir.is_certain).then_some(heir.member))
        .with_word("SLOTS", owner.slots.to_argument())
        .in_situation("slots_were_left_behind")
}
