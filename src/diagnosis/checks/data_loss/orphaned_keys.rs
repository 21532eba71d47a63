//! A primary holds keys in slots that it neither owns nor imports. No client can read them, they use memory, and their old
//! values come back if the node gets the slot again. They remain after an aborted migration, or if `SETSLOT NODE` was set
//! too early.
//!
//! The exporter counts from time to time: DBSIZE minus the keys in the node's own and importing slots, which works on every
//! version. Keys that expire meanwhile distort a count, so several counts in a row must find some; without a previous poll,
//! a single count is enough. Redis deletes the keys of slots that it gave away in the background, which takes less than the
//! hold. A replica is checked only if it has more keys than its primary: see `kept_by_replica`. Keys in a slot that no node owns
//! are found as soon as that slot is counted, without a count of all keys. A primary that becomes a replica stays reported until it
//! has copied its new primary.

mod kept_by_replica;

use super::former_owner::slots_to_give_back;
use crate::checks::framework::remembered::has_kept_keys;
use crate::checks::node_states::{with_absent_nodes, without_former_owners};
use crate::checks::prelude::*;
use rce_cluster::commands::CommandId;
use rce_cluster::model::errors::CommandError;
use rce_cluster::shard::has_orphans_from_file;
use rce_trackers::data_loss::OrphanedKeys;

pub static CHECK: Check = check! {
    code: "orphaned_keys",
    severity: Severity::P2,
    hold: minutes(30),
    summary: "Orphaned keys: a node holds keys of slots that it does not own. Clients cannot read them.",
    question: Question::DataSafe,
    evaluate: evaluate,
    sources: &[Source::Command(CommandId::CountKeysInSlot), Source::Command(CommandId::DbSize)],
    hurts_clients: true,
    limits: &["orphaned_keys_confirmations"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let confirmations = if context.is_first_poll() { 1 } else { context.limits.orphaned_keys_confirmations };
    let mut findings: Vec<Finding> = context
        .replying_primaries()
        .filter_map(|node| find_keys_of_unassigned_slots(context, node))
        .collect();

    let mut unconfirmed = None;
    let mut has_count = false;
    for (id, orphans) in &context.history.orphaned_keys {
        let Some(member) = context.view.member(*id) else { continue };
        has_count |= member.is_primary();

        let is_reported = findings.iter().any(|finding| finding.subject.nodes == [member.label.clone()]);
        if is_reported || orphans.keys == 0 {
            continue;
        }

        // If a replica has copied its primary, the key count of that primary decides.
        let has_copied = context.view.primary_of(member).is_some_and(|it| it.is_followed_by(member));
        if orphans.confirmations >= confirmations && !has_copied {
            findings.extend(build_finding(context, member, orphans));
        } else {
            unconfirmed = Some(&member.label);
        }
    }

    let uncounted_replica = kept_by_replica::add_findings(context, &mut findings);
    CheckState::from_findings(findings)
        .or_unknown(context.replying_primaries().find_map(describe_count_error))
        .or_unknown((!has_count).then_some("no node's keys have been counted yet"))
        .or_unknown(unconfirmed.map(|node| format!("another count must confirm the keys found on {node}")))
        .or_unknown(uncounted_replica)
        .or_unknown(find_uncounted_databases(context))
}

/// Why the keys of a primary are not all counted: DBSIZE and COUNTKEYSINSLOT count one database.
fn find_uncounted_databases(context: &Context<'_>) -> Option<String> {
    let node = context.replying_primaries().find(|node| node.snapshot.has_keys_in_other_databases())?;
    Some(format!("{node} has keys outside the first database, and only that one is counted"))
}

/// Why the keys of a primary could not be counted; `None` if no count failed.
fn describe_count_error(node: Node<'_>) -> Option<String> {
    let Err(CommandError::Failed(error)) = &node.snapshot.full_key_count else { return None };
    Some(format!("the keys of {node} were not counted: {error}"))
}

/// Builds the finding for keys that a primary has in slots which no node owns. If several primaries have keys in these slots, only the
/// one with the most keys is reported, and its steps give it the slots. The others are reported afterwards, for keys in slots of
/// another owner.
fn find_keys_of_unassigned_slots(context: &Context<'_>, node: Node<'_>) -> Option<Finding> {
    let view = context.view;
    let id = node.member.id;
    let held = SlotSet::with_keys(&node.snapshot.slot_key_counts).non_empty()?;
    let rows = view.node_tables.iter().flat_map(|entry| &entry.table.rows);
    // Slots that any node table lists for another node are left out. That owner may come back, and of two owners one deletes its keys.
    let claimed = rows.filter(|row| row.id != id).fold(SlotSet::new(), |all, row| all.union(&row.slots));
    let unassigned = view.coverage.unassigned.difference(&node.member.slots).difference(&claimed);
    let slots = held.intersection(&unassigned);
    let keys = node.snapshot.count_keys_in(&slots)?;

    // If two nodes have the same number of keys, the higher id wins.
    let has_more_keys = |other: Node<'_>| {
        other.snapshot.count_keys_in(&slots).is_some_and(|count| (count, other.member.id) > (keys, id))
    };
    if context.replying_primaries().any(has_more_keys) {
        return None;
    }

    let given_back = slots_to_give_back(context, node).unwrap_or_default().union(&slots);
    let headline = format!("{} on {node}.", format_count(keys, "orphaned key"));
    let details = format!(
        "No node owns {} {} {}.",
        choose_form(keys, "its", "their"),
        choose_form(slots.len(), "slot", "slots"),
        slots.abbreviate()
    );

    let finding = Finding::new(Subject::node(node.member), headline)
        .with_details(details)
        .with_magnitude(keys as f64)
        .with_evidence("keys", Count(keys))
        .with_evidence("found_in", slots)
        .with_evidence("slots_have_owner", false)
        .with_word("SLOTS", given_back.to_argument());
    let finding = with_absent_nodes(context, finding, &[node.member]);
    Some(without_former_owners(context, finding).in_situation("no_node_owns_the_slots"))
}

/// Builds the finding for orphaned keys that a key count has found on a node. Returns `None` if no other primary owns their slots,
/// because `slots_uncovered` reports that.
fn build_finding(context: &Context<'_>, member: &Member, orphans: &OrphanedKeys) -> Option<Finding> {
    let keys = orphans.keys;
    let found_in = &orphans.slots;
    let mut primaries = context.view.primaries().filter(|other| other.id != member.id);
    let headline = format!(
        "{} on {member}: it neither owns nor imports {}.",
        format_count(keys, "orphaned key"),
        choose_form(keys, "the slot of this key", "their slots")
    );
    let finding = Finding::new(Subject::node(member), headline)
        .with_magnitude(keys as f64)
        .with_evidence("keys", Count(keys))
        .with_evidence("counts_in_a_row", Count(orphans.confirmations.into()))
        .with_evidence("last_counted", context.time(orphans.counted_at))
        .with_evidence("owned", member.slots.clone())
        .with_optional_evidence("found_in", found_in.non_empty())
        .with_word("ORPHANS", keys)
        .with_evidence("slots_have_owner", true);

    if !member.is_primary() {
        return Some(finding.with_nodes(role::HIDING, [member]).in_situation("node_has_become_a_replica"));
    }

    // If the server hides its orphaned keys, they can be in any slot that the node does not own.
    let slots = found_in.non_empty().unwrap_or_else(|| SlotSet::all().difference(&member.slots));
    // The saved copy also has the keys of the node's own slots, so only the orphaned keys are offered for a restore.
    let finding = finding.with_word("SLOTS", slots.to_argument()).with_nodes(role::NOT_RESTORED, [member]);
    if member.has_foreign_keys() {
        return Some(finding.in_situation("keys_of_a_former_shard"));
    }
    // Servers that hide orphaned keys delete them when they load a file, so only keys in known slots can have come from a file.
    if has_orphans_from_file(member) && !found_in.is_empty() && !has_kept_keys(context, member.id) {
        return Some(finding.in_situation("keys_from_a_file"));
    }
    if found_in.is_empty() {
        return Some(finding.in_situation("server_hides_the_keys"));
    }

    let has_owner = primaries.any(|other| !other.slots.is_disjoint(found_in));
    has_owner.then(|| finding.in_situation("another_node_owns_the_slots"))
}
