//! What a fault costs clients, by the commands per second before it.

use crate::checks::prelude::*;
use crate::model::impact::{CommandShare, Effect, Impact};
use crate::model::slots::SLOT_COUNT;

/// Commands per second of the whole cluster below which shares mean nothing: health checks and monitoring tools are most
/// of them.
const MIN_COMMANDS_PER_SECOND: f64 = 10.0;

/// Seconds after which the commands before a fault no longer show what clients want.
const MAX_RATE_AGE: f64 = 86_400.0;

impl Context<'_> {
    /// The impact of a fault that affects these slots. The share of commands is known if they are all slots of the nodes that
    /// owned them before the fault: how many of a node's commands concern a part of its slots was not measured.
    pub(in crate::checks) fn impact(&self, effect: Effect, slots: &SlotSet) -> Impact {
        let slots_ratio = f64::from(slots.len()) / f64::from(SLOT_COUNT);
        Impact { effect, slots_ratio, commands: self.share_of_commands(slots) }
    }

    fn share_of_commands(&self, slots: &SlotSet) -> Option<CommandShare> {
        if slots.is_empty() {
            return Some(CommandShare { ratio: 0.0, per_second: 0.0 });
        }
        let rates = match self.healthy_rates() {
            Seen { value, age } if age < MAX_RATE_AGE => value,
            Seen { .. } | NeverSeen => return None,
        };
        let all: f64 = rates.iter().map(|owner| owner.commands_per_second).sum();
        let affected = rates.iter().filter(|owner| !owner.slots.is_disjoint(slots));
        let is_measured = affected.clone().all(|owner| owner.slots.difference(slots).is_empty());
        let per_second = affected.map(|owner| owner.commands_per_second).sum::<f64>();
        (is_measured && all >= MIN_COMMANDS_PER_SECOND)
            .then(|| CommandShare { ratio: per_second / all, per_second })
    }

    /// The slots without a working owner, by reason. A slot that changes its owner during a poll may be claimed by no node,
    /// so it counts as unassigned only if it was so in the previous poll, too.
    pub(in crate::checks) fn confirmed_uncovered_slots(&self) -> [(&'static str, SlotSet); 6] {
        let before = self.previous.view.as_ref().map(|previous| &previous.coverage.unassigned);
        self.view.coverage.uncovered_by_reason().map(|(reason, slots)| match before {
            Some(before) if reason == "unassigned" => (reason, slots.intersection(before)),
            _ => (reason, slots.clone()),
        })
    }

    /// The slots whose commands fail because these slots are uncovered. With `cluster-require-full-coverage`, the default,
    /// the nodes then refuse all commands.
    pub(in crate::checks) fn slots_failing_with(&self, uncovered: &SlotSet) -> SlotSet {
        match self.replying_nodes().any(|node| node.setting("cluster-require-full-coverage") == Some("no")) {
            true => uncovered.clone(),
            false => uncovered.union(&self.refused_slots(true)),
        }
    }

    /// What clients notice in the whole cluster, by effect. `None` if too few nodes replied to tell: without a majority of the
    /// voting primaries, faults are reported, but not their absence.
    pub fn cluster_impact(&self) -> Option<[Impact; Effect::EXPORTED.len()]> {
        if self.view.count_reachable() == 0 {
            return None;
        }
        let uncovered = SlotSet::union_of(self.confirmed_uncovered_slots().map(|(_, slots)| slots));
        let mut failing = uncovered.union(&self.refused_slots(!uncovered.is_empty()));
        for owner in self.view.find_dead_ends().into_iter().flat_map(|dead_end| dead_end.owners) {
            failing = failing.union(&owner.slots);
        }
        let conflicts = self.history.slot_conflicts.lasting_for(self.limits.split_brain_polls as usize);
        let conflicting = SlotSet::union_of(conflicts.map(|(_, slots, _)| slots));
        if failing.is_empty() && self.find_no_majority().is_some() {
            return None;
        }
        Some(Effect::EXPORTED.map(|effect| match effect {
            Effect::TwoPrimaries => self.impact(effect, &conflicting),
            _ => self.impact_with_refused_writes(&failing),
        }))
    }

    /// All commands on the `failing` slots fail, and of the other commands the writes that are refused.
    fn impact_with_refused_writes(&self, failing: &SlotSet) -> Impact {
        let mut impact = self.impact(Effect::CommandsFail, failing);
        if let Some(commands) = &mut impact.commands
            && let Some(refused) = self.share_of_refused_writes(failing)
        {
            commands.ratio += (1.0 - commands.ratio) * refused.ratio;
            commands.per_second += refused.per_second;
        }
        impact
    }
}
