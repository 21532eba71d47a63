//! What a fault costs clients, by the requests before it and by those that fail now.

use crate::checks::prelude::*;
use crate::model::impact::{CommandShare, Effect, Impact};
use crate::trackers::requests::{NodeRequests, divide};

/// Commands per second of the whole cluster below which shares mean nothing: health checks and monitoring tools are most
/// of them.
const MIN_COMMANDS_PER_SECOND: f64 = 10.0;

/// Seconds after which the commands before a fault no longer show what clients want.
const MAX_RATE_AGE: f64 = 86_400.0;

/// Share of the requests whose fate may be unknown, while the failed share of the others is stated.
const MAX_UNKNOWN_SHARE: f64 = 0.1;

impl Context<'_> {
    /// The impact of a fault that affects these slots. The share of commands is known if they are all slots of the nodes that
    /// owned them before the fault: how many of a node's commands concern a part of its slots was not measured.
    pub(in crate::checks) fn impact(&self, effect: Effect, slots: &SlotSet) -> Impact {
        Impact { effect, slots_ratio: slots.share(), commands: self.share_of_commands(slots) }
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
        let mut uncovered = SlotSet::union_of(self.confirmed_uncovered_slots().map(|(_, slots)| slots));
        // An owner that takes no new connection of the exporter still serves the open ones.
        for owner in self.view.owners().filter(|owner| !owner.is_up() && self.find_refusal(owner).is_some()) {
            uncovered = uncovered.difference(&owner.slots);
        }
        let failing = uncovered.union(&self.refused_slots(!uncovered.is_empty()));
        let conflicts = self.history.slot_conflicts.lasting_for(self.limits.split_brain_polls as usize);
        let conflicting = SlotSet::union_of(conflicts.map(|(_, slots, _)| slots));
        if failing.is_empty() && self.find_no_majority().is_some() {
            return None;
        }
        Some(Effect::EXPORTED.map(|effect| match effect {
            Effect::TwoPrimaries => self.impact(effect, &conflicting),
            _ => self.impact_with_failed_requests(&failing),
        }))
    }

    /// All commands on the `failing` slots fail. Of the others, those fail that their owners show as failed or missing.
    fn impact_with_failed_requests(&self, failing: &SlotSet) -> Impact {
        let mut impact = self.impact(Effect::CommandsFail, failing);
        let (mut wanted, mut failed, mut unknown, mut is_known) = (0.0, 0.0, 0.0, true);
        for (owner, requests) in self.view.members.iter().zip(&self.history.requests) {
            if !owner.owns_slots() || !owner.slots.is_disjoint(failing) {
                continue;
            }
            let own = self.measure_failed_requests(owner, requests);
            let usual = self.find_usual_requests(requests).unwrap_or(0.0);
            wanted +=
                own.zip(requests.recent.as_ref()).map_or(usual, |(failed, rates)| failed + rates.successful);
            failed += own.unwrap_or(0.0);
            unknown += if own.is_none() { usual } else { 0.0 };
            is_known &= own.is_some();
        }
        if let Some(commands) = &mut impact.commands {
            commands.ratio += (1.0 - commands.ratio) * divide(failed, wanted);
            commands.per_second += failed;
        }
        let is_close = !failing.is_empty() || divide(unknown, wanted) <= MAX_UNKNOWN_SHARE;
        impact.commands = impact.commands.filter(|commands| is_known || (is_close && commands.ratio > 0.0));
        impact
    }

    /// The successful requests per second that applications want of a node, unless that was never seen or is too long ago.
    pub(in crate::checks) fn find_usual_requests(&self, requests: &NodeRequests) -> Option<f64> {
        match self.usual_requests(requests) {
            Seen { value, age } if age < MAX_RATE_AGE => Some(value),
            Seen { .. } | NeverSeen => None,
        }
    }

    /// The requests per second that fail on an owner of slots; `None` if that is not known. Requests that hang or do not arrive
    /// get no error, so on an impaired owner those count that are missing.
    fn measure_failed_requests(&self, owner: &Member, requests: &NodeRequests) -> Option<f64> {
        owner.info()?;
        let is_impaired = requests.is_impaired || self.find_wrong_address(owner).is_some();
        let Some(rates) = &requests.recent else { return (!is_impaired).then_some(0.0) };
        let counted = if requests.errors.is_some() { rates.failed() } else { rates.refused_by_state() };
        if !is_impaired && !requests.is_locked_out() {
            // Requests that have stopped may fail before they reach the server.
            return (requests.stop.is_none() || counted > 0.0).then_some(counted);
        }
        match self
            .find_usual_requests(requests)
            .filter(|usual| rates.successful < usual * self.limits.fallen_requests_ratio)
        {
            Some(usual) => Some(counted.max(usual - rates.successful)),
            None if requests.is_locked_out() => Some(counted + rates.wrong_logins),
            None => (counted > 0.0).then_some(counted),
        }
    }
}
