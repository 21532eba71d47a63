//! The nodes reply, but each knows only itself and owns no slots: the cluster has not been created yet, or all of its nodes
//! were reset. The other checks have nothing to evaluate then. Or the nodes know each other, and none has had slots or keys:
//! the cluster is being created.
//!
//! If the exporter has seen nodes own slots, clients miss them: then `slots_uncovered` fires instead.

use super::cluster_formation::{has_dissolved, has_never_had_slots};
use crate::checks::prelude::*;
use rce_cluster::model::slots::SLOT_COUNT;

pub static CHECK: Check = check! {
    code: "cluster_not_formed",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "Cluster not formed: its nodes serve no slots.",
    question: Question::OnePrimaryPerSlot,
    evaluate: evaluate,
    required_replies: RequiredReplies::Nothing,
    inputs.in_paste: Some((Reads::AllSlots, Clearing::Always)),
    inputs.cluster_state: ClusterStateUse::ExplainsFailAndClearedByOk,
    hurts_clients: true,
    metrics: &["node_slots_owned"],
};

/// The fewest nodes of which `redis-cli` creates a cluster.
const MIN_NODES: usize = 3;

fn evaluate(context: &Context<'_>) -> CheckState {
    if has_never_had_slots(context) {
        return build_finding_without_slots(context).into();
    }
    if !context.view.has_only_single_nodes() || has_dissolved(context) {
        return Clear;
    }
    build_finding_for_single_nodes(context).into()
}

fn build_finding_for_single_nodes(context: &Context<'_>) -> Finding {
    let view = context.view;
    let alone: Vec<String> = view.non_members.iter().map(|node| node.target.to_string()).collect();
    // `redis-cli --cluster` does not understand IPv6 addresses in brackets.
    let addresses =
        alone.iter().map(|address| quote_for_shell(&address.replace(['[', ']'], "")).into_owned());

    let headline = match alone.len() {
        1 => "1 node replies, but it knows no other node and owns no slots.".to_owned(),
        count => format!("{count} nodes reply, but none knows another or owns slots."),
    };
    let details = format!("In no cluster: {}.", alone.join(", "));
    let errors =
        EvidenceValue::map(view.failed_seeds.iter().map(|seed| (&seed.target, seed.error.to_string())));

    // The seeds may be only some of the nodes, so placeholders fill the command up to the minimum of three.
    let missing = MIN_NODES.saturating_sub(alone.len());
    let mut addresses = addresses.chain(std::iter::repeat_n("NEW_HOST:NEW_PORT".to_owned(), missing));
    let replicas = if alone.len() >= 2 * MIN_NODES { 1 } else { 0 };

    Finding::new(Subject::cluster(), headline)
        .with_details(details)
        .in_situation("nodes_are_alone")
        .with_servers("SINGLE", view.non_members.iter().map(|node| node.target.clone()).collect())
        .with_word("ADDRESSES", addresses.join(" "))
        .with_word("REPLICAS", context.expect.replicas_per_primary.unwrap_or(replicas))
        .with_list("alone", &alone)
        .with_optional_evidence("without_reply", (!view.failed_seeds.is_empty()).then_some(errors))
}

fn build_finding_without_slots(context: &Context<'_>) -> Finding {
    let members = &context.view.members;
    let headline = match members.len() {
        _ if context.view.is_pasted => "No node owns slots.".to_owned(),
        1 => "1 node knows no other node, owns no slots and has no keys.".to_owned(),
        count => format!("{count} nodes know each other, and none of them owns slots or has keys."),
    };

    let expected = context.expect.primaries.map_or(usize::MAX, |count| count.max(1) as usize);
    let primaries = context.view.primaries().filter(|member| member.is_up()).take(expected).collect_vec();
    let bound = |index: usize| (index * usize::from(SLOT_COUNT) / primaries.len()) as u16;
    let shares = (0..primaries.len()).map(|index| SlotSet::from_iter([(bound(index), bound(index + 1) - 1)]));

    let finding = Finding::new(Subject::cluster(), headline)
        .in_situation("nodes_without_slots")
        .with_nodes(role::PRIMARY, primaries.iter().copied())
        .with_list("without_slots", members);
    finding.with_words("SLOTS", shares.map(|slots| slots.to_argument()).collect())
}
