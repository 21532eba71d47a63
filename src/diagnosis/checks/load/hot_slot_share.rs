//! Finds the slot that takes most of the command time of a busy node, and decides whether a finding names it.

use crate::checks::prelude::*;
use rce_trackers::load::{Activity, TimeUse};
use rce_trackers::requests::divide;

/// Share of the time of all commands that one slot must take to be named.
pub(super) const ONE_SLOT: f64 = 0.7;

/// Moving slots can spread the load if the hottest slot takes less than this share of the time of all commands.
pub(super) const SMALL_SLOT: f64 = 0.3;

/// The slot of a node with the most CPU time, and its share of the time of requests; `None` if that was not measured.
pub(super) fn find_hottest_slot(context: &Context<'_>, node: Node<'_>, time: &TimeUse) -> Option<(u16, f64)> {
    let slots = context.history.hot_slots.get(&node.snapshot.target)?.iter();
    let measured = slots.filter_map(|slot| Some((slot.slot, slot.cpu_ratio?)));
    let (slot, share) = measured.max_by(|one, other| one.1.total_cmp(&other.1))?;
    let listed: f64 = time.commands.iter().map(|command| command.share).sum();
    Some((slot, divide(share, listed.min(time.share_of(Activity::Commands)))))
}

pub(super) fn describe_hot_slot(context: &Context<'_>, node: Node<'_>, time: &TimeUse) -> Option<String> {
    let (slot, share) = find_hottest_slot(context, node, time)?;
    (share >= ONE_SLOT).then(|| format!(", nearly all in slot {slot}"))
}
