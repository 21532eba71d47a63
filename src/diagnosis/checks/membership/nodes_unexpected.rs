//! The number of nodes, of primaries with slots or of shards differs from `expect:`, or the nodes disagree on the number of
//! assigned slots.
//!
//! Counted are the nodes of the reference table that have an address, without handshakes and failed nodes:
//! `cluster_known_nodes` includes those and so does not show a loss. Without `expect:` only the numbers of assigned slots
//! are compared.

use crate::checks::prelude::*;
use rce_cluster::model::formats::join_first;

pub(in crate::checks) static CHECK: Check = check! {
    code: "nodes_unexpected",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "Unexpected cluster size: nodes are missing, or unknown nodes have joined.",
    question: Question::NodesConnected,
    evaluate: evaluate,
    required_replies: RequiredReplies::Majority,
    inputs.in_paste: Some((Reads::AllRows, Clearing::Always)),
    limits: &["expect"],
    metrics: &["nodes_known", "primaries"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let mut findings = Vec::new();
    let expect = context.expect;
    let view = context.view;
    let owners = view.voting_primaries().count();
    let counts = [
        ("nodes", expect.nodes, count_live_nodes(context)),
        ("primaries", expect.primaries, owners),
        ("shards", expect.primaries, view.count_shards()),
    ];

    for (what, expected, seen) in counts {
        let Some(expected) = expected.filter(|expected| *expected as usize != seen) else { continue };
        // With one primary per shard, the number of shards adds nothing.
        if what == "shards" && seen == owners {
            continue;
        }

        let count = match what {
            "nodes" => format_count(seen, "live node"),
            "primaries" => format_count_with(seen, "primary", "primaries"),
            _ => format_count(seen, "shard"),
        };
        let situation = if seen < expected as usize { "fewer_than_expected" } else { "more_than_expected" };
        let finding = Finding::new(Subject::cluster(), format!("{count}, expected {expected}."))
            .in_situation(situation)
            .with_evidence("what", what)
            .with_evidence("expected", Count(expected.into()))
            .with_evidence("seen", Count(seen as u64));
        findings.push(finding);
    }

    // One finding for all numbers, since its subject is the whole cluster.
    let sizes = findings.into_iter().reduce(join_findings);
    CheckState::from_findings(sizes.into_iter().chain(compare_slot_counts(context)))
}

fn join_findings(mut one: Finding, other: Finding) -> Finding {
    one.add_details(other.summary());
    one.evidence.extend(other.evidence);
    one
}

fn count_live_nodes(context: &Context<'_>) -> usize {
    let rows = context.view.reference_table.iter().flat_map(|table| &table.rows);
    let listed = rows.filter(|row| !row.handshake && row.address.is_some());
    listed.filter(|row| context.view.member(row.id).is_none_or(|member| !member.is_failed)).count()
}

/// Compares the numbers of assigned slots in the node tables.
fn compare_slot_counts(context: &Context<'_>) -> Option<Finding> {
    let mut viewers: BTreeMap<u32, Vec<&Member>> = BTreeMap::new();
    for entry in &context.view.node_tables {
        let assigned = entry.table.rows.iter().map(|row| row.slots.len()).sum();
        viewers.entry(assigned).or_default().extend(context.view.members_at(&entry.reported_by));
    }
    if viewers.len() < 2 {
        return None;
    }

    let fewest = viewers.values().min_by_key(|nodes| nodes.len())?;
    let counts = viewers
        .iter()
        .map(|(slots, nodes)| format!("{slots} on {}", format_count(nodes.len(), "node")))
        .join(", ");
    let headline = format!("Assigned slots differ between nodes, on {}.", join_first(fewest, 1));
    let details = format!("The number of assigned slots is {counts}.");

    let finding = Finding::new(Subject::nodes(fewest), headline)
        .with_details(details)
        .in_situation("different_slot_counts")
        .with_repair_by("slot_maps_disagree", None)
        .with_map("assigned_slots", viewers.iter().map(|(slots, nodes)| (slots, EvidenceValue::list(nodes))));
    Some(finding)
}
