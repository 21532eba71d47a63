//! Records the gaps, which are the times in which slots were not served. They are kept for an hour, and reported by `slots_flapping` and
//! `slots_interrupted`.
//!
//! A restart or a long stall of an owner is a gap, even if it happens between two polls.
//!
//! No gap begins during a pause of the exporter, or while most nodes do not reply to it. With `cluster-require-full-coverage` the failure
//! of one shard stops all others, but only the failed shard gets a gap.

pub(super) mod facts;
mod stalls;

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::load::NodeLoad;
use crate::requests::WritePauses;
use crate::{MAX_POLL_INTERVALS, RATE_WINDOW};
use facts::{Gap, MAX_GAP_AGE, ServiceRecord};
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member, ServiceSigns};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::event_log::restart::Restart;
use rce_cluster::model::gap_reason::GapReason;
use rce_cluster::model::slots::{SLOT_COUNT, SlotSet};
use rce_cluster::model::time::MonotonicTime;
use stalls::OwnerStalls;

/// Seconds for which a primary refuses commands after its start (`CLUSTER_WRITABLE_DELAY`).
const MIN_RESTART_GAP: f64 = 2.0;

/// What other trackers show about the members. The lists are by index of the member.
pub(crate) struct MemberFacts<'a> {
    pub(crate) signs: &'a [ServiceSigns],
    pub(crate) loads: &'a [NodeLoad],
    pub(crate) pauses: &'a WritePauses,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct GapTracker {
    record: ServiceRecord,
    open: Vec<OpenGap>,
    #[serde(skip)]
    stalls: OwnerStalls,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct OpenGap {
    gap: Gap,
    /// The first of the polls in a row that show the slots of the gap as uncovered.
    #[serde(skip)]
    uncovered_since: Option<MonotonicTime>,
}

impl GapTracker {
    /// Accounts for the time from the `last` poll to this one: opens, extends and closes gaps, and adds the stalls of owners.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        last: &ClusterView,
        facts: &MemberFacts<'_>,
        interval: Duration,
        limits: &Limits,
    ) {
        if view.polled_at.duration_since(last.polled_at) <= interval * MAX_POLL_INTERVALS {
            self.add_time(view, last, facts);
        }
        for open in &mut self.open {
            open.add_evidence(view);
        }

        self.record.stalled = self.stalls.update(view, last, facts.loads, limits);
        for stalled in self.record.stalled.clone() {
            if let Some(since) = stalled.silent_since {
                let is_meant =
                    |gap: &Gap| gap.owner.as_ref() == Some(&stalled.owner) && gap.began_at >= since;
                for gap in self.select_gaps(is_meant) {
                    gap.is_confirmed = true;
                }
            }
            let is_open = self.open.iter().any(|open| !open.gap.slots.is_disjoint(&stalled.slots));
            if !is_open {
                self.record.add_stalls(&stalled);
            }
        }
    }

    /// Adds a gap for each of the `new` restarts that has interrupted an owner between two polls.
    pub(crate) fn add_restarts(&mut self, view: &ClusterView, new: &[Restart], interval: Duration) {
        for restart in new.iter().filter(|restart| restart.last_seen.was_owner) {
            let is_before =
                |gap: &Gap| gap.owner.as_ref() == Some(&restart.label) && gap.began_at > restart.last_seen.at;
            for gap in self.select_gaps(is_before) {
                gap.is_confirmed = true;
            }

            let Some(owner) = view.member(restart.node) else { continue };
            let is_observed =
                view.polled_at.duration_since(restart.last_seen.at) <= interval * MAX_POLL_INTERVALS;
            // A node that has requested a handover since its start was a replica when it restarted.
            let has_kept_slots = view.is_voting_primary(owner.id)
                && owner.owns_slots()
                && owner.cluster_info().is_some_and(|info| info.count_handover_requests() == 0);
            let is_known = self.open.iter().any(|open| !open.gap.slots.is_disjoint(&owner.slots))
                || self
                    .record
                    .gaps
                    .iter()
                    .any(|gap| gap.overlaps(restart) && !gap.slots.is_disjoint(&owner.slots));

            if is_observed && has_kept_slots && !is_known {
                self.record.add_gap(Gap {
                    slots: owner.slots.clone(),
                    owner: Some(owner.label.clone()),
                    reason: GapReason::NoOwner,
                    began_at: view.polled_at.minus(Duration::from_secs_f64(MIN_RESTART_GAP)),
                    seconds: MIN_RESTART_GAP,
                    uncovered: Duration::ZERO,
                    is_confirmed: true,
                    brief_seconds: MIN_RESTART_GAP,
                });
            }
        }
    }

    /// Returns the open and ended gaps that match `is_meant`, for modification. The list of ended gaps is shared with earlier results, so
    /// it is copied only if one of them matches.
    fn select_gaps(&mut self, is_meant: impl Fn(&Gap) -> bool) -> impl Iterator<Item = &mut Gap> {
        let has_ended = self.record.gaps.iter().any(&is_meant);
        let ended = if has_ended { &mut Arc::make_mut(&mut self.record.gaps)[..] } else { &mut [] };
        self.open.iter_mut().map(|open| &mut open.gap).chain(ended).filter(move |gap| is_meant(gap))
    }

    fn add_time(&mut self, view: &ClusterView, last: &ClusterView, facts: &MemberFacts<'_>) {
        let elapsed = view.polled_at.duration_since(last.polled_at);
        if !self.open.is_empty() && !view.is_blind() {
            for OpenGap { gap, .. } in &mut self.open {
                gap.seconds += elapsed.as_secs_f64();
            }
        }
        if are_most_silent(view) {
            return;
        }

        // A slot counts as unassigned only in two polls in a row, because no node may claim a slot that changes its owner during a poll.
        let unassigned = view.coverage.unassigned.intersection(&last.coverage.unassigned);
        let mut failing = vec![(None, GapReason::NoOwner, &unassigned)];
        let mut unknown = Vec::new();
        for (owner, signs) in view.members.iter().zip(facts.signs).filter(|(member, _)| member.owns_slots()) {
            match signs.find_gap_reason() {
                Some(reason) => failing.push((Some(owner), reason, &owner.slots)),
                None if facts.pauses.ended.contains(&owner.id) => {
                    failing.push((Some(owner), GapReason::WritesPaused, &owner.slots));
                }
                None if !owner.is_up() => unknown.push(owner.id),
                None => {}
            }
        }

        self.record.observed += f64::from(SLOT_COUNT) * elapsed.as_secs_f64();
        if let Some(oldest) = self.record.gaps.first()
            && view.polled_at.duration_since(oldest.began_at) > MAX_GAP_AGE
        {
            Arc::make_mut(&mut self.record.gaps).remove(0);
        }

        if failing.len() == 1 && unassigned.is_empty() && self.open.is_empty() {
            return;
        }

        unknown.extend(failing.iter().filter_map(|(owner, ..)| owner.map(|owner| owner.id)));
        let serving = view.owners().filter(|owner| !unknown.contains(&owner.id));
        let served = SlotSet::union_of(serving.map(|owner| &owner.slots)).difference(&unassigned);
        self.close_gaps(&served);

        let mut counted = served;
        let known = SlotSet::union_of(self.open.iter().map(|open| &open.gap.slots));
        for (owner, reason, slots) in failing {
            let slots = slots.difference(&counted);
            counted.insert_all(&slots);
            self.record.unserved[reason as usize] += f64::from(slots.len()) * elapsed.as_secs_f64();

            let slots = slots.difference(&known);
            let is_consequence = reason == GapReason::ClusterDown && owner.is_some_and(lacks_slots_of_others);
            if !slots.is_empty() && !is_consequence {
                let gap = Gap {
                    slots,
                    owner: owner.map(|owner| owner.label.clone()),
                    reason,
                    began_at: view.polled_at,
                    seconds: 0.0,
                    uncovered: Duration::ZERO,
                    is_confirmed: reason != GapReason::SlowOwner,
                    brief_seconds: 0.0,
                };
                self.open.push(OpenGap { gap, uncovered_since: None });
            }
        }

        self.add_brief_time(view, facts, &unassigned, elapsed);
    }

    /// Adds the `elapsed` time to the `brief_seconds` of each open gap whose owner replies and does not make its clients wait.
    fn add_brief_time(
        &mut self,
        view: &ClusterView,
        facts: &MemberFacts<'_>,
        unassigned: &SlotSet,
        elapsed: Duration,
    ) {
        for OpenGap { gap, .. } in &mut self.open {
            let owner = gap.owner.as_ref().and_then(|label| view.member_by_label(label));
            let owner = owner.filter(|owner| owner.is_up() && gap.slots.is_subset(&owner.slots));
            let signs = owner.and_then(|owner| facts.signs.get(view.index_of(owner.id)?));
            if signs.is_some_and(|signs| !signs.may_block_clients()) && gap.slots.is_disjoint(unassigned) {
                gap.brief_seconds += elapsed.as_secs_f64();
            }
        }
    }

    pub(crate) fn finish_poll(&mut self) -> ServiceRecord {
        let mut brief_gaps = Vec::new();
        for gap in self.select_gaps(|gap| gap.is_confirmed && gap.brief_seconds > 0.0) {
            brief_gaps.push(gap.clone());
            gap.brief_seconds = 0.0;
        }
        let stalled = std::mem::take(&mut self.record.stalled);
        ServiceRecord { brief_gaps, stalled, ..self.record.clone() }
    }

    /// The owners whose slots have had more than one gap in the last minute.
    pub(crate) fn find_interrupted_owners(&self, view: &ClusterView) -> Vec<NodeId> {
        let gaps = self.record.gaps.iter().chain(self.open.iter().map(|open| &open.gap));
        let recent = Vec::from_iter(
            gaps.filter(|gap| gap.is_confirmed && view.polled_at.seconds_since(gap.began_at) <= RATE_WINDOW),
        );
        let count_gaps =
            |owner: &Member| recent.iter().filter(|gap| !gap.slots.is_disjoint(&owner.slots)).count();
        view.owners().filter(|owner| count_gaps(owner) > 1).map(|owner| owner.id).collect()
    }

    /// Forgets the gaps that are still open, because their end may have been missed.
    pub(crate) fn forget_open_gaps(&mut self) {
        self.open.clear();
    }

    fn close_gaps(&mut self, served: &SlotSet) {
        for OpenGap { gap, .. } in &mut self.open {
            let Some(slots) = gap.slots.intersection(served).non_empty() else { continue };
            self.record.add_gap(Gap { slots, ..gap.clone() });
            gap.slots = gap.slots.difference(served);
        }
        self.open.retain(|open| !open.gap.slots.is_empty());
    }
}

impl OpenGap {
    /// Updates how long the slots of the gap have been uncovered. Confirms the gap if peers flag the owner, or the owner is busy or paused.
    fn add_evidence(&mut self, view: &ClusterView) {
        let gap = &mut self.gap;
        let now = view.polled_at;
        if gap.slots.is_disjoint(&view.coverage.covered) {
            let since = *self.uncovered_since.get_or_insert(now);
            gap.uncovered = gap.uncovered.max(now.duration_since(since));
        } else {
            self.uncovered_since = None;
        }
        let Some(owner) = gap.owner.as_ref().and_then(|label| view.member_by_label(label)) else { return };
        gap.is_confirmed |= view.is_flagged(owner)
            || matches!(owner.query_error(), Some(QueryError::Busy(_)))
            || owner.pause_reason().is_some();
    }
}

fn are_most_silent(view: &ClusterView) -> bool {
    let queried = view.members.iter().filter(|member| member.snapshot.is_some() && !member.is_failed);
    let replying = queried.clone().filter(|member| member.info().is_some());
    replying.count() * 2 < queried.count().max(1)
}

/// Whether the node table of a member has slots without an owner, or with a failed owner.
fn lacks_slots_of_others(member: &Member) -> bool {
    member
        .cluster_info()
        .is_some_and(|info| info.sum_lines(&["cluster_slots_ok", "cluster_slots_pfail"]) < SLOT_COUNT.into())
}
