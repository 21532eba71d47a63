//! Which slots have a working owner, and why the others have none. Calculated from all replies, without the
//! `cluster_state` that nodes report.

use super::service_signs::OutageReason;
use super::{ClusterView, Member};
use crate::model::grouping::group_by;
use crate::model::slots::SlotSet;

/// The 16384 slots by the state of their owner. Each slot is either in `covered` or in one of the next six sets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// The owner works.
    pub covered: SlotSet,
    /// No owner, according to most node tables.
    pub unassigned: SlotSet,
    /// The owner does not reply, and its peers have lost its address or another node replies there. It does not return
    /// without help, and on some servers no replica takes over.
    pub owner_gone: SlotSet,
    /// A majority flags the owner FAIL.
    pub owner_failed: SlotSet,
    /// The owner does not reply, and a peer flags it or no peer reaches it any more. Where nodes do not observe each other:
    /// it has not replied in this poll and the previous one.
    pub owner_unreachable: SlotSet,
    /// The owner has accepted connections and has not replied in this poll and the previous one, although no peer flags it: a
    /// stopped or blocked process, `CLIENT PAUSE`, or a long script.
    pub owner_unresponsive: SlotSet,
    /// The owner is loading its dataset.
    pub owner_loading: SlotSet,
    /// Slot conflicts: slots that two or more primaries claim. They are covered if one of these works.
    pub conflicting: SlotSet,
}

impl Coverage {
    /// The coverage before any node has replied: all owners are unreachable.
    pub(super) fn unknown() -> Self {
        Self { owner_unreachable: SlotSet::all(), ..Self::default() }
    }

    /// Number of slots without a working owner.
    pub fn count_uncovered(&self) -> u32 {
        u32::from(crate::model::slots::SLOT_COUNT) - self.covered.len()
    }

    /// The slots without a working owner, grouped by reason. The reasons are used as label values.
    pub fn uncovered_by_reason(&self) -> [(&'static str, &SlotSet); 6] {
        [
            ("unassigned", &self.unassigned),
            ("owner_gone", &self.owner_gone),
            ("owner_failed", &self.owner_failed),
            ("owner_unreachable", &self.owner_unreachable),
            ("owner_unresponsive", &self.owner_unresponsive),
            ("owner_loading", &self.owner_loading),
        ]
    }

    /// Calculates the coverage of a view that already has its members, their signs, and the node tables.
    pub(super) fn from_view(view: &ClusterView) -> Self {
        if view.has_only_single_nodes() {
            return Self { unassigned: SlotSet::all(), ..Self::default() };
        }
        if view.node_tables.is_empty() && view.members.is_empty() {
            return Self::unknown();
        }

        let mut coverage = Self { conflicting: find_conflicting_slots(view), ..Self::default() };
        let unassigned_by_most = find_unassigned_by_most(view);
        for (owner, signs) in view.members.iter().zip(&view.signs).filter(|(member, _)| member.owns_slots()) {
            coverage.select_set(signs.outage).insert_all(&owner.slots.difference(&unassigned_by_most));
        }

        // A slot with several owners is covered if one of them works. Otherwise it stays only in the first of these sets.
        let mut known = coverage.covered.clone();
        for slots in [
            &mut coverage.owner_loading,
            &mut coverage.owner_gone,
            &mut coverage.owner_failed,
            &mut coverage.owner_unreachable,
            &mut coverage.owner_unresponsive,
        ] {
            *slots = slots.difference(&known);
            known = known.union(slots);
        }
        Self { unassigned: SlotSet::all().difference(&known), ..coverage }
    }

    fn select_set(&mut self, outage: Option<OutageReason>) -> &mut SlotSet {
        match outage {
            None => &mut self.covered,
            Some(OutageReason::Loading) => &mut self.owner_loading,
            Some(OutageReason::Gone) => &mut self.owner_gone,
            Some(OutageReason::Failed) => &mut self.owner_failed,
            Some(OutageReason::Unreachable) => &mut self.owner_unreachable,
            Some(OutageReason::Unresponsive) => &mut self.owner_unresponsive,
        }
    }
}

/// The slots that two or more primaries claim.
fn find_conflicting_slots(view: &ClusterView) -> SlotSet {
    let mut conflicting = SlotSet::new();
    let mut claimed = SlotSet::new();
    for claim in view.members.iter().filter_map(Member::claimed_slots) {
        if !claimed.is_disjoint(claim) {
            conflicting = conflicting.union(&claimed.intersection(claim));
        }
        claimed.insert_all(claim);
    }
    conflicting
}

/// Claimed slots that have no owner in one slot map.
struct MissingSlots {
    slots: SlotSet,
    /// The number of nodes that report this slot map.
    reports: usize,
}

/// Finds the slots that a primary claims, but that have no owner in most node tables, so that most nodes refuse their commands.
/// Either the owner does not reply and only few tables still have it, or it replies and the other nodes have forgotten it.
fn find_unassigned_by_most(view: &ClusterView) -> SlotSet {
    if view.count_slot_maps() < 2 && view.primaries().all(|primary| primary.cluster_nodes().is_some()) {
        return SlotSet::new();
    }

    let claimed = SlotSet::union_of(view.primaries().map(|primary| &primary.slots));
    let mut unassigned = Vec::new();
    let mut all_reports = 0;
    // Many tables differ only in their flags, and have the same slot map.
    for tables in group_by(&view.node_tables, |reported| reported.table.slot_map_hash).values() {
        let assigned = SlotSet::union_of(tables[0].table.rows.iter().map(|row| &row.slots));
        let reports: usize = tables.iter().map(|reported| reported.reported_by.len()).sum();
        if let Some(slots) = claimed.difference(&assigned).non_empty() {
            unassigned.push(MissingSlots { slots, reports });
        }
        all_reports += reports;
    }

    let mut by_most = SlotSet::new();
    for slot in SlotSet::union_of(unassigned.iter().map(|missing| &missing.slots)).iter() {
        let without_owner = unassigned.iter().filter(|missing| missing.slots.contains(slot));
        let reports: usize = without_owner.map(|missing| missing.reports).sum();
        if reports * 2 > all_reports {
            by_most.insert(slot);
        }
    }
    by_most
}

/// The slots of the owners whose node id is used by two running servers.
pub fn find_duplicated_slots(view: &ClusterView) -> SlotSet {
    SlotSet::union_of(view.owners().filter(|owner| owner.duplicate.is_some()).map(|owner| &owner.slots))
}

/// The number of slots that two servers claim, with different node ids or with the same one.
pub fn count_contested_slots(view: &ClusterView) -> u32 {
    view.coverage.conflicting.union(&find_duplicated_slots(view)).len()
}

/// Guesses which owner has lost these unassigned slots. That owner has a slot next to each of their ranges, and with them it has at
/// most one slot more than the largest other owner. The second condition rules out the slots of a removed node, which would give its
/// neighbour twice as many as the others.
pub fn find_owner_that_lacks<'a>(view: &'a ClusterView, slots: &SlotSet) -> Option<&'a Member> {
    let mut found = Vec::new();
    for owner in view.owners() {
        let is_next_to = |(first, last): &(u16, u16)| {
            owner.slots.contains(first.saturating_sub(1)) || owner.slots.contains(last + 1)
        };
        let largest = view.owners().filter(|it| it.id != owner.id).map(|it| it.slots.len()).max();
        // In an evenly split cluster, the owners differ by up to one slot.
        let fits = largest.is_some_and(|largest| owner.slots.len() + slots.len() <= largest + 1);
        if fits && slots.ranges().iter().all(is_next_to) {
            found.push(owner);
        }
    }

    // A single slot between two owners fits both, so the owner with fewer slots is chosen.
    found.into_iter().min_by_key(|owner| owner.slots.len()).filter(|owner| owner.is_up())
}
