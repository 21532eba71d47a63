//! Detects slot conflicts: slots that two primaries claim. Counts for how many polls in a row each conflict has lasted,
//! because a restarted old primary claims its slots for some milliseconds. Reported by
//! `split_brain`.

use itertools::Itertools;

use crate::model::cluster_view::ClusterView;
use crate::model::history_summary::SlotConflicts;

/// Polls that are kept of each conflict. A higher setting of `split_brain_polls` has the same effect as this one.
const MAX_POLLS: usize = 100;

/// Adds the pairs of primaries that claim the same slots, each in its own node table, and removes those that no longer do.
pub(super) fn update(conflicts: &mut SlotConflicts, view: &ClusterView) {
    conflicts.polls = (conflicts.polls + 1).min(MAX_POLLS);
    let mut previous = std::mem::take(&mut conflicts.pairs);
    let claims = view.members.iter().filter_map(|member| Some((member.id, member.claimed_slots()?)));
    let claims = claims.filter(|(_, slots)| !slots.is_disjoint(&view.coverage.conflicting));
    for [(first, first_slots), (second, second_slots)] in claims.array_combinations() {
        let Some(common) = first_slots.intersection(second_slots).non_empty() else { continue };
        let mut sets = previous.remove(&(first, second)).unwrap_or_default();
        sets.truncate(MAX_POLLS - 1);
        sets.insert(0, common);
        conflicts.pairs.insert((first, second), sets);
    }
}
