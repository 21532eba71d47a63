//! Keys that a replica has kept in slots which its primary has lost: see `trackers::data_loss`. While `data_lost` reports these
//! slots, its steps restore them.

use crate::checks::framework::remembered::list_kept_keys;
use crate::checks::prelude::*;
use rce_trackers::data_loss::KeptKeys;

/// Adds a finding for each node that has kept keys in slots which its primary has lost, unless the node has a finding already. Returns why
/// it is unknown whether another node has such keys.
pub(super) fn add_findings(context: &Context<'_>, findings: &mut Vec<Finding>) -> Option<String> {
    let view = context.view;
    let mut why_unknown = None;
    for (id, kept) in list_kept_keys(context) {
        let Some(member) = view.member(*id) else { continue };
        if findings.iter().any(|finding| finding.subject.nodes == [member.label.clone()]) {
            continue;
        }

        let is_linked = view.primary_of(member).is_some_and(|primary| primary.is_followed_by(member));
        match kept {
            KeptKeys::Unserved { slots, .. }
                if context.history.moved_losses.iter().any(|loss| !loss.slots.is_disjoint(slots)) => {}
            KeptKeys::Unserved { keys, slots, keys_at_owners, counted_at }
                if is_linked || member.is_primary() =>
            {
                let finding = build_finding(member, *keys, slots, *keys_at_owners);
                findings.push(finding.with_evidence("last_counted", context.time(*counted_at)));
            }
            _ => {
                why_unknown = Some(format!("{member} may have kept keys of slots that its primary has lost"));
            }
        }
    }
    why_unknown
}

fn build_finding(member: &Member, keys: u64, slots: &SlotSet, keys_at_owners: u64) -> Finding {
    let headline = format!("{} on {member}.", format_count(keys, "orphaned key"));
    let details = format!(
        "It has kept {} when its shard lost {}. Clients find {} at the owner. So this node may have the last copy of some keys.",
        choose_form(keys, "this key", "them"),
        choose_form(slots.len(), "the slot", "the slots"),
        format_count(keys_at_owners, "key")
    );

    let situation =
        if member.is_primary() { "another_node_owns_the_slots" } else { "replica_keeps_lost_keys" };
    Finding::new(Subject::node(member), headline)
        .with_details(details)
        .with_magnitude(keys as f64)
        .with_evidence("keys", Count(keys))
        .with_evidence("found_in", slots.clone())
        .with_evidence("slots_have_owner", true)
        .with_word("ORPHANS", keys)
        .with_word("SLOTS", slots.to_argument())
        .with_nodes(role::NOT_RESTORED, [member])
        .in_situation(situation)
}
