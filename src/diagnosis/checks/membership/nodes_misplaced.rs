//! Nodes that add nothing to the redundancy of the cluster: primaries without slots, spare replicas of a shard that has at least two
//! more than another, and nodes that came back after `CLUSTER FORGET`. Scaling out looks the same at first, so the check has a long
//! hold. A primary with an open slot is not reported, because as a replica it would redirect the clients of that slot in a circle.

use crate::checks::prelude::*;
use rce_cluster::shard::{list_complete_replicas, replicas_of};

pub(in crate::checks) static CHECK: Check = check! {
    code: "nodes_misplaced",
    severity: Severity::P3,
    hold: hours(1),
    summary: "Misplaced nodes: a primary has no slots, replicas are spread unevenly, or a removed node is back.",
    question: Question::SurvivesNextFailure,
    evaluate: evaluate,
    required_replies: RequiredReplies::Nothing,
    sources: &[Source::Gossip],
    metrics: &["node_slots_owned", "node_connected_replicas"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let view = context.view;
    // Failed replicas count: they are expected back.
    let mut shards = view
        .owners()
        .filter(|owner| owner.is_up())
        .map(|owner| (replicas_of(context.view, owner).count(), owner))
        .collect_vec();

    let mut findings = Vec::new();
    let migrating = BTreeSet::from_iter(
        context.history.migrations.iter().flat_map(|it| [it.source, it.target]).flatten(),
    );
    for idle in
        view.primaries().filter(|node| node.is_up() && node.slots.is_empty() && !migrating.contains(&node.id))
    {
        findings.extend(describe_idle_primary(context, idle, &mut shards));
    }
    findings.extend(find_uneven_replicas(context, &shards));

    for (id, at) in &context.history.returned_at {
        let Some(node) = view.member(*id).filter(|node| node.is_up() && !node.is_primary()) else { continue };
        let headline =
            format!("{node} was removed with CLUSTER FORGET and is a member again: its server still runs.");
        let finding = Finding::new(Subject::node(node), headline).in_situation("forgotten_node_is_back");
        findings.push(finding.with_evidence("returned_at", context.time(*at)));
    }

    // While slots are uncovered nothing is reported, because a node without slots may have their keys.
    if view.coverage.count_uncovered() > 0 {
        return Unknown(context.find_no_majority().unwrap_or_else(|| "slots are uncovered".to_owned()));
    }
    context.clear_only_with_majority(findings)
}

/// Builds the finding for a primary without slots. An empty one is assigned to the shard with the fewest replicas, and is counted in
/// `shards`, so that the next one goes to another shard.
fn describe_idle_primary(
    context: &Context<'_>,
    idle: &Member,
    shards: &mut [(usize, &Member)],
) -> Option<Finding> {
    let replicas = replicas_of(context.view, idle).count();
    let keys = idle.keys()?;
    let headline = format!("Primary {idle} owns no slots.");
    let details = format!("It has {} and {}.", format_count(replicas, "replica"), format_count(keys, "key"));

    let finding = Finding::new(Subject::node(idle), headline)
        .with_details(details)
        .with_evidence("replicas", Count(replicas as u64))
        .with_evidence("keys", Count(keys));

    if keys > 0 {
        return Some(finding.in_situation("primary_with_keys"));
    }
    if replicas > 0 {
        return Some(finding.in_situation("shard_without_slots"));
    }

    let (count, primary) = shards.iter_mut().min_by_key(|(count, _)| *count)?;
    *count += 1;
    Some(finding.in_situation("empty_primary").with_nodes(role::PRIMARY, [*primary]))
}

fn find_uneven_replicas(context: &Context<'_>, shards: &[(usize, &Member)]) -> Option<Finding> {
    let (fewest, poor) = *shards.iter().min_by_key(|(count, _)| *count)?;
    let (most, rich) = *shards.iter().max_by_key(|(count, _)| *count)?;
    let spare = list_complete_replicas(context.view, rich).nth(fewest + 1)?;
    let headline = format!("Uneven replicas: {rich} has {most}, and {poor} has {fewest}.");
    let finding = Finding::new(Subject::cluster(), headline)
        .in_situation("uneven_replicas")
        .with_map("replicas", [(rich, Count(most as u64)), (poor, Count(fewest as u64))])
        .with_nodes(role::REPLICA, [spare])
        .with_nodes(role::PRIMARY, [poor]);
    Some(finding)
}
