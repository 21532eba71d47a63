//! Two primaries that own slots share a configuration epoch, so neither wins if both claim the same slot.
//!
//! The servers resolve this within seconds: one of the two takes a new epoch. It lasts only if the two cannot reach each
//! other. Only primaries that are in the same node table are compared, since two clusters count their epochs independently.

use crate::checks::prelude::*;

pub(in crate::checks) static CHECK: Check = check! {
    code: "epoch_collision",
    severity: Severity::P2,
    hold: minutes(2),
    summary: "Epoch collision: two primaries have the same epoch, so neither wins if both claim a slot.",
    question: Question::OnePrimaryPerSlot,
    evaluate: evaluate,
    sources: &[Source::Gossip],
    inputs.in_paste: Some((Reads::Rows, Clearing::Always)),
    metrics: &["node_config_epoch"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let mut findings = Vec::new();
    for (epoch, owners) in group_by(context.view.owners(), |owner| owner.config_epoch) {
        let mut colliding = owners.clone();
        colliding.retain(|one| owners.iter().any(|other| share_node_table(context.view, one, other)));
        if colliding.len() > 1 {
            findings.push(build_finding(context, epoch, &colliding));
        }
    }
    context.clear_only_with_majority(findings)
}

fn share_node_table(view: &ClusterView, one: &Member, other: &Member) -> bool {
    let mut tables = view.node_tables.iter().map(|entry| &entry.table);
    one.id != other.id && tables.any(|table| table.row(one.id).is_some() && table.row(other.id).is_some())
}

fn build_finding(context: &Context<'_>, epoch: u64, members: &[&Member]) -> Finding {
    let names = members.iter().join(", ");
    let slots = members.iter().map(|member| (member, member.slots.clone()));
    let headline = format!("{} primaries share configuration epoch {epoch}.", members.len());
    let details = format!("They are {names}.");
    Finding::new(Subject::nodes(members), headline)
        .with_details(details)
        .with_magnitude(members.len() as f64)
        .with_nodes(role::PRIMARY, members.iter().copied())
        .with_evidence("epoch", Count(epoch))
        .with_optional_evidence("current_epoch", context.view.current_epoch.map(Count))
        .with_map("primaries", slots)
}
