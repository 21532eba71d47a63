//! Reachable nodes have different slot maps: where clients are sent depends on which node they query.
//!
//! Every change of ownership spreads by gossip and is visible for a moment, so a slot counts only if the node also had
//! another owner for it in the previous poll, if there was one: during a reshard a different slot differs in each poll. If a
//! map still differs after the hold, a node is cut off, DELSLOTS ran on some nodes only, or epochs are equal. Only the owners
//! of slots are compared, nothing else in the node tables.

use crate::checks::data_loss::find_failed_winner;
use crate::checks::impact::measure_impact;
use crate::checks::migrations::explain_by_import;
use crate::checks::prelude::*;
use rce_cluster::model::cluster_nodes::NodeTable;
use rce_cluster::model::formats::join_first;
use rce_cluster::model::impact::Effect;

/// The situation in which nodes have a different slot map because they are cut off from the owner.
const CUT_OFF_FROM_THE_OWNER: &str = "cut_off_from_the_owner";

/// The situation in which only a few nodes know an owner of the slots.
const UNASSIGNED_ON_MOST_NODES: &str = "unassigned_on_most_nodes";

/// The situation in which the owner of slots no longer lists them, and its peers still do.
const DELETED_ON_THE_OWNER: &str = "deleted_on_the_owner";

pub static CHECK: Check = check! {
    code: "slot_maps_disagree",
    severity: Severity::P2,
    hold: minutes(2),
    summary: "Different slot maps: some nodes redirect clients to the wrong owner.",
    question: Question::OnePrimaryPerSlot,
    evaluate: evaluate,
    explains: &["epoch_collision"],
    inputs.in_paste: Some((Reads::AllSlots, Clearing::WithAllTables)),
    inputs.needs_two_polls: true,
    hurts_clients: true,
    causes.is_explained_by: Some(is_explained_by),
    metrics: &["slot_maps"],
};

fn is_explained_by(finding: &Finding, away: &AwayNodes<'_>) -> bool {
    finding.situation == CUT_OFF_FROM_THE_OWNER
        && (away.has_subject(finding) || away.has_role(finding, role::OWNER))
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let view = context.view;
    let Some(reference) = &view.reference_table else { return context.clear_only_with_majority([]) };

    let mut maps: BTreeMap<u64, BTreeMap<usize, &NodeTable>> = BTreeMap::new();
    for entry in &view.node_tables {
        let current = entry.reported_by.iter().filter(|index| !view.members[**index].has_outdated_table());
        let viewers = current.map(|index| (*index, &*entry.table));
        maps.entry(entry.table.slot_map_hash).or_default().extend(viewers);
    }

    let agreeing = maps.remove(&reference.slot_map_hash).map_or(0, |viewers| viewers.len());
    if agreeing == 0 && view.members.iter().any(Member::has_outdated_table) {
        return Unknown("most node tables have changed, and are not read again yet".to_owned());
    }

    let before = previous_differences(context);
    let mut findings = Vec::new();
    for viewers in maps.values().ordered_by_key(|viewers| viewers.keys().next()) {
        let Some(table) = viewers.values().next() else { continue };
        let mut slots = differing_slots(reference, table);
        let mut deviating = viewers.keys().map(|index| &view.members[*index]).collect_vec();
        if let Some(before) = &before {
            deviating.retain(|node| before.get(&node.id).is_some_and(|before| !before.is_disjoint(&slots)));
            slots = slots.intersection(&SlotSet::union_of(deviating.iter().map(|node| &before[&node.id])));
        }
        if !deviating.is_empty() {
            findings.push(build_finding(context, reference, agreeing, table, deviating, slots));
        }
    }

    context.clear_only_with_majority(findings)
}

/// The slots for which a node's table had another owner than the reference table in the previous poll, by node. `None` in
/// the first poll.
fn previous_differences(context: &Context<'_>) -> Option<BTreeMap<NodeId, SlotSet>> {
    let previous = context.previous.view.as_ref()?;
    let mut differences = BTreeMap::new();
    for reported in &previous.node_tables {
        let reference = previous.reference_table.as_ref();
        let other = reference.filter(|table| table.slot_map_hash != reported.table.slot_map_hash);
        let Some(slots) = other.map(|table| differing_slots(table, &reported.table)) else { continue };
        let viewers = reported.reported_by.iter().filter_map(|index| previous.members.get(*index));
        differences.extend(
            viewers.filter(|member| !member.has_outdated_table()).map(|member| (member.id, slots.clone())),
        );
    }
    Some(differences)
}

fn build_finding(
    context: &Context<'_>,
    reference: &NodeTable,
    agreeing: usize,
    table: &NodeTable,
    deviating: Vec<&Member>,
    slots: SlotSet,
) -> Finding {
    let usual = owners_of(context, reference, &slots);
    let different = owners_of(context, table, &slots);
    let count = format_count(slots.len(), "slot");
    let headline = format!("Slot maps differ on {}, in {count}.", join_first(&deviating, 1));
    let details = format!(
        "According to {}, {} {} {} to {}. According to {}, {} to {}.",
        deviating.iter().join(", "),
        choose_form(slots.len(), "slot", "slots"),
        slots.abbreviate(),
        choose_form(slots.len(), "belongs", "belong"),
        join_names(&different),
        format_count(agreeing, "other node"),
        choose_form(slots.len(), "it belongs", "they belong"),
        join_names(&usual)
    );

    let owners = reference.rows.iter().filter(|row| !row.slots.is_disjoint(&slots));
    let owners: Vec<&Member> = owners.filter_map(|row| context.view.member(row.id)).collect();
    let has_deleted_its_slots =
        deviating.iter().any(|member| owners.iter().any(|owner| owner.id == member.id));
    let situation = if owners.is_empty() {
        UNASSIGNED_ON_MOST_NODES
    } else if has_deleted_its_slots {
        DELETED_ON_THE_OWNER
    } else {
        CUT_OFF_FROM_THE_OWNER
    };

    let finding = Finding::new(Subject::slots(slots.clone(), &deviating), headline)
        .with_details(details)
        .with_magnitude(slots.share())
        .in_situation(situation)
        .with_nodes("DEVIATING", deviating.iter().copied())
        .with_nodes(role::WINNER, deviating.iter().find_map(|node| find_failed_winner(context, node)))
        .with_nodes("REPLYING", owners.iter().copied().filter(|owner| owner.is_up()))
        .with_nodes(role::OWNER, owners)
        .with_impact(measure_impact(context, Effect::Redirected, &slots))
        .with_evidence("slots", slots.clone())
        .with_evidence("owners_by_most", usual)
        .with_evidence("owners_by_these", different)
        .with_evidence("agreeing_nodes", Count(agreeing as u64));

    let finding = explain_by_import(context, &deviating, &slots, finding);
    if [UNASSIGNED_ON_MOST_NODES, DELETED_ON_THE_OWNER].contains(&finding.situation) {
        return finding.with_repair_by("slots_uncovered", None);
    }
    finding
}

/// Slots that have different owners in two tables, or an owner in only one of them.
fn differing_slots(one: &NodeTable, other: &NodeTable) -> SlotSet {
    let mut slots = SlotSet::new();
    for (from, to) in [(one, other), (other, one)] {
        for row in &from.rows {
            let same = to.row(row.id).map_or_else(SlotSet::new, |theirs| theirs.slots.clone());
            slots = slots.union(&row.slots.difference(&same));
        }
    }
    slots
}

/// The owners of these slots in a node table: label with epoch, and the slots of each.
fn owners_of(context: &Context<'_>, table: &NodeTable, slots: &SlotSet) -> Vec<(String, EvidenceValue)> {
    let mut owned = SlotSet::new();
    let mut owners = Vec::new();
    for row in &table.rows {
        let part = row.slots.intersection(slots);
        if !part.is_empty() {
            owned = owned.union(&part);
            owners.push((format!("{} (epoch {})", context.label(row.id), row.config_epoch), part.into()));
        }
    }
    owners.order_by(|a, b| a.0.cmp(&b.0));

    let nobody = slots.difference(&owned);
    if !nobody.is_empty() {
        owners.push(("nobody".to_owned(), EvidenceValue::Slots(nobody)));
    }
    owners
}

fn join_names(owners: &[(String, EvidenceValue)]) -> String {
    owners.iter().map(|(owner, _)| owner.as_str()).join(", ")
}
