//! Two configured clusters contain the same node id. A CLUSTER MEET has joined them, or an address was given to a node of
//! the other cluster; they will exchange slots and epochs. If one cluster is configured twice, it looks the same.
//!
//! Without another configured cluster there is nothing to compare. Nodes in handshake do not count: their ids are random.

use std::sync::Arc;

use crate::checks::framework::remembered::separate_cluster;
use crate::checks::prelude::*;

pub(in crate::checks) static CHECK: Check = check! {
    code: "clusters_merged",
    severity: Severity::P1,
    hold: minutes(1),
    summary: "Clusters merged: two clusters share nodes and may overwrite each other's data.",
    question: Question::NodesConnected,
    evaluate: evaluate,
    explains: &["membership_disagrees", "nodes_unexpected", "replica_orphaned"],
    required_replies: RequiredReplies::Nothing,
    causes.is_cluster_wide: true,
    steps.ends_split_brain: true,
    metrics: &["nodes_known"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    if context.view.members.is_empty() && !context.other_clusters.is_empty() {
        return Unknown("no node replied to CLUSTER NODES".to_owned());
    }
    let others = context.other_clusters.iter();
    CheckState::from_findings(others.filter_map(|(cluster, there)| compare_clusters(context, cluster, there)))
}

fn compare_clusters(context: &Context<'_>, cluster: &Arc<str>, there: &BTreeSet<NodeId>) -> Option<Finding> {
    let here = &context.view.members;
    let (shared, only_here): (Vec<_>, Vec<_>) = here.iter().partition(|member| there.contains(&member.id));
    if shared.is_empty() {
        return None;
    }

    let only_there = there.iter().filter(|id| context.view.member(**id).is_none()).collect_vec();
    let same = shared.len() == here.len() && only_there.is_empty();
    let headline = format!(
        "Clusters merged: {} of {} {} also in cluster {cluster}, which has {}.",
        shared.len(),
        format_count(here.len(), "node"),
        choose_form(shared.len(), "is", "are"),
        format_count(there.len(), "node"),
    );
    let details = if same { "Either the two are one now, or one cluster is configured twice." } else { "" };

    let finding = Finding::new(Subject::nodes(&shared), headline)
        .with_details(details)
        .with_magnitude(shared.len() as f64)
        .with_evidence("other_cluster", cluster)
        .with_list("in_both", shared)
        .with_list("only_here", only_here)
        .with_list("only_there", only_there);

    let Seen { value: before, .. } = separate_cluster(context, cluster) else {
        return Some(finding.in_situation("same_nodes_since_the_start"));
    };

    let foreign: BTreeSet<NodeId> = context.view.ids().filter(|id| before.contains(id)).collect();
    if foreign.is_empty() {
        return Some(finding.in_situation("listed_by_the_other_cluster"));
    }
    Some(add_separation(context, finding, &foreign))
}

/// Adds the nodes and slots for the steps that separate two merged clusters. `foreign` are the ids of the other cluster's nodes.
fn add_separation(context: &Context<'_>, finding: Finding, foreign: &BTreeSet<NodeId>) -> Finding {
    let own = context.view.members.iter().filter(|member| member.is_up() && !foreign.contains(&member.id));
    // Nodes that replicate a foreign primary need their own step, because a node cannot forget the primary that it replicates.
    let (captured, remaining): (Vec<&Member>, Vec<&Member>) =
        own.partition(|member| member.primary.is_some_and(|primary| foreign.contains(&primary)));

    // The slots that a node of the other cluster has taken go to a node that now replicates it, or else to any node that will be a
    // primary.
    let fallback = remaining.iter().find(|member| member.is_primary()).or(captured.first());
    let mut heirs = Vec::new();
    let mut slots = Vec::new();
    for owner in context.view.owners().filter(|owner| foreign.contains(&owner.id)) {
        heirs.extend(captured.iter().find(|member| member.primary == Some(owner.id)).or(fallback).copied());
        slots.push(owner.slots.to_argument());
    }

    finding
        .in_situation("joined_by_cluster_meet")
        .with_word("FOREIGN_IDS", foreign.iter().join(" "))
        .with_nodes("GUIDE", remaining.first().or(captured.first()).copied())
        .with_nodes("REMAINING", remaining)
        .with_nodes("CAPTURED", captured)
        .with_nodes("HEIR", heirs)
        .with_words("TAKEN_SLOTS", slots)
}
