//! Finds the slots that are known to be uncovered. The coverage of a view also counts slots whose owners may be unreachable only for the
//! exporter.

use super::node_service::{NodeService, list_nodes};
use crate::checks::impact::confirmed_uncovered_slots;
use crate::checks::prelude::*;

/// Returns the slots without a live owner, by reason. Returns `None` instead of an empty result if no majority of the voting primaries
/// replied, because full coverage is not proven then.
pub fn find_uncovered_slots(context: &Context<'_>) -> Option<[(&'static str, SlotSet); 6]> {
    let mut uncovered = confirmed_uncovered_slots(context);
    if context.view.coverage.count_uncovered() > 0 {
        if !context.view.has_reply() && !are_all_down(context.view) {
            return None;
        }

        let (mut owners, _) = list_nodes(context);
        // Slots do not count as uncovered if their owner is silent but not proven down: it may still serve its open connections.
        owners.retain(|it| it.signs.is_silent && it.service != NodeService::Down);
        let unproven = SlotSet::union_of(owners.iter().map(|owner| &owner.member.slots));
        let [_unassigned, with_owner @ ..] = &mut uncovered;
        for (_, slots) in with_owner {
            *slots = slots.difference(&unproven);
        }
    }

    let has_any = uncovered.iter().any(|(_, slots)| !slots.is_empty());
    (has_any || context.find_no_majority().is_none()).then_some(uncovered)
}

/// Whether each node has ended or is loading. A replica that is only silent may have taken over.
fn are_all_down(view: &ClusterView) -> bool {
    !view.signs.is_empty() && view.signs.iter().all(|signs| signs.has_ended || signs.is_loading)
}
