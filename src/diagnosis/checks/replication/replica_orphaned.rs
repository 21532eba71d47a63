//! A replica that replies follows a primary that no node table contains any more, that a majority flags as FAIL, or that is
//! only in another configured cluster. It gets no data of this cluster, and no failover can use it.
//!
//! Or its primary is a replica itself, which can last after a failover.
//!
//! If its link to a failed primary is up, the replica is on that primary's side of a partition and not orphaned. Replicas
//! that do not reply are reported by `node_failed` and `node_unreachable`. During a failover, the other replicas follow the
//! dead primary until they learn of the new one, which takes seconds.

use crate::checks::data_loss::has_stray_copy;
use crate::checks::prelude::*;

pub(in crate::checks) static CHECK: Check = check! {
    code: "replica_orphaned",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "Orphaned replica: its primary is gone, failed or in another cluster, so it protects no slots.",
    question: Question::SurvivesNextFailure,
    evaluate: |context| context.evaluate_nodes(evaluate_node),
    causes.is_about_own_node: true,
    explains: &["replica_link_down"],
    required_replies: RequiredReplies::Majority,
    inputs.needs_two_polls: true,
    causes.is_explained_by: Some(|finding, away| away.breaks_link(finding)),
    causes.symptom: Symptom::Replication,
    metrics: &["node_replication_link_up"],
};

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    let Some(own) = node.member.own_row() else {
        return Unknown(format!("{node} did not report its primary"));
    };
    if own.role != Some(Role::Replica) {
        return Clear;
    }

    let link_up = node.member.is_link_up();
    let down = node.member.link().and_then(|link| link.down_seconds);
    let Some(fate) = describe_primary(context, own.primary, link_up) else { return Clear };
    let primary = own.primary.map(|id| context.label(id));
    let slots = own.primary.and_then(|id| context.view.member(id)).map(|primary| primary.slots.clone());

    let headline = format!("Orphaned replica {node} has no working primary in the cluster.");
    let details = format!("It follows {}, which {fate}.", primary.as_deref().unwrap_or("no primary"));
    let new_primary = find_new_primary(context, node.member);
    let has_other_keys = has_stray_copy(context.view, node.member);
    let situation = match &slots {
        Some(slots) if !slots.is_empty() => "primary_still_owns_slots",
        _ if has_other_keys && !context.view.coverage.unassigned.is_empty() => "slots_have_no_owner",
        _ => "another_node_owns_the_slots",
    };

    let finding = Finding::new(Subject::node(node.member), headline)
        .with_details(details)
        .with_optional_evidence("primary", primary.as_ref())
        .with_optional_evidence("primary_id", own.primary.map(|id| id.to_string()))
        .with_evidence("fate", fate)
        .with_optional_evidence("primary_slots", slots)
        .with_evidence("link_up", link_up)
        .with_optional_evidence("link_down_for", down.map(|down| Seconds(down as f64)))
        .in_situation(situation)
        .with_nodes(role::PRIMARY, new_primary);
    finding.into()
}

/// The owner of slots that an orphaned replica should follow: the end of the chain of replicas that it follows, else an owner
/// of its shard, else the one with the fewest replicas.
fn find_new_primary<'a>(context: &Context<'a>, replica: &Member) -> Option<&'a Member> {
    let view = context.view;
    let mut next = replica.primary;
    for _ in 0..view.members.len() {
        let Some(member) = next.and_then(|id| view.member(id)) else { break };
        if member.is_primary() && member.is_up() && !member.slots.is_empty() {
            return Some(member);
        }
        next = member.primary;
    }
    let owners = view.owners().filter(|owner| owner.is_up());
    owners.min_by_key(|owner| (owner.shard != replica.shard, view.followers(owner.id).count()))
}

fn describe_primary(context: &Context<'_>, primary: Option<NodeId>, link_up: bool) -> Option<String> {
    let Some(id) = primary else { return Some("it does not name".to_owned()) };
    let member = context.view.member(id);
    let is_named = context.view.reference_row(id).is_some();
    match member {
        Some(member) if member.is_failed && !link_up => Some("is flagged as FAIL".to_owned()),
        // The replica of a replica gets the writes, but only the replicas of a primary can be elected.
        Some(member) if member.role == Some(Role::Replica) && was_replica(context, id) => {
            Some("is a replica itself, so no failover can use it".to_owned())
        }
        Some(member) if is_named || member.is_up() => None,
        _ => Some(match context.other_clusters.iter().find(|(_, there)| there.contains(&id)) {
            Some((cluster, _)) => format!("is a node of cluster {cluster}"),
            None => "the cluster does not know any more".to_owned(),
        }),
    }
}

/// Whether a node was already a replica in the previous poll. One poll is not enough, because after a planned failover the other
/// replicas follow the old primary for a moment. In the first poll the answer is yes.
fn was_replica(context: &Context<'_>, id: NodeId) -> bool {
    let previous = context.previous.view.as_ref();
    previous.is_none_or(|view| view.member(id).is_some_and(|member| member.role == Some(Role::Replica)))
}
