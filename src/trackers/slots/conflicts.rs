//! Detects slot conflicts: slots that two primaries claim. Counts for how many polls in a row each conflict has lasted,
//! because a restarted old primary claims its slots for some milliseconds. Reported by
//! `split_brain`.

use std::collections::BTreeMap;

use itertools::Itertools;

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::slots::SlotSet;

/// The most polls that are remembered for each conflict. A `split_brain_polls` above this number acts like this number.
const MAX_POLLS: usize = 100;

/// Adds the pairs of primaries that claim the same slots, each in its own node table, and removes those that no longer do.
pub(crate) fn update_conflicts(conflicts: &mut SlotConflicts, view: &ClusterView) {
    conflicts.polls = (conflicts.polls + 1).min(MAX_POLLS);
    let mut previous = std::mem::take(&mut conflicts.pairs);

    let claims = view.members.iter().filter_map(|member| Some((member.id, member.claimed_slots()?)));
    let claims = claims.filter(|(_, slots)| !slots.is_disjoint(&view.coverage.conflicting));
    for [(first, first_slots), (second, second_slots)] in claims.array_combinations() {
        if first_slots.is_disjoint(second_slots) {
            continue;
        }

        let common = first_slots.intersection(second_slots);
        let mut sets = previous.remove(&(first, second)).unwrap_or_default();
        // A node table from an earlier poll can keep a conflict open, but does not count as a further poll with the conflict.
        let has_old_table =
            |id| view.member(id).and_then(|it| it.snapshot.as_ref()).is_some_and(|it| it.has_old_table());
        if has_old_table(first) || has_old_table(second) {
            if let Some(newest) = sets.first_mut() {
                *newest = newest.intersection(&common);
            }
        } else {
            sets.truncate(MAX_POLLS - 1);
            sets.insert(0, common);
        }
        conflicts.pairs.insert((first, second), sets);
    }
}

/// Slots that two primaries claim at the same time, over several polls.
#[derive(Clone, Debug, Default)]
pub struct SlotConflicts {
    /// Number of polls so far, this one included, up to 100.
    pub polls: usize,
    /// Slots in conflict, by pair of primaries: one set for each consecutive poll that showed the conflict, latest
    /// first.
    pub pairs: BTreeMap<(NodeId, NodeId), Vec<SlotSet>>,
}

impl SlotConflicts {
    /// Finds the slots that two primaries have claimed in each of the last `polls` polls.
    pub fn find_confirmed(&self, polls: usize) -> SlotSet {
        let confirmed = self.lasting_for(polls).filter(|(.., seen)| *seen >= polls.min(MAX_POLLS));
        SlotSet::union_of(confirmed.map(|(_, slots, _)| slots))
    }

    /// Returns the slots that were in conflict in each of the last `polls` polls (or in all, if there were fewer), and
    /// the number of consecutive polls that showed the conflict.
    pub fn lasting_for(&self, polls: usize) -> impl Iterator<Item = ((NodeId, NodeId), SlotSet, usize)> {
        let needed = polls.clamp(1, self.polls.max(1));
        let long_enough = self.pairs.iter().filter(move |(_, sets)| sets.len() >= needed);
        let lasting = long_enough.map(move |(pair, sets)| {
            let in_all = sets[1..needed].iter().fold(sets[0].clone(), |in_all, set| in_all.intersection(set));
            (*pair, in_all, sets.len())
        });
        lasting.filter(|(_, slots, _)| !slots.is_empty())
    }
}
