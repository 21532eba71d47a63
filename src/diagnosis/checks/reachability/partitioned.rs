//! The nodes that reply fall into groups that flag each other as PFAIL or FAIL, while this exporter reaches all of them.
//!
//! Two groups count as one as soon as a node of each sees the other alive. So two nodes that cannot reach each other are no
//! partition if all others can (`node_suspected` names them). Both sides must flag the other: peers keep flagging a node
//! that has just come back, although it sees them alive. If one side has not noticed yet, `node_suspected` fires, and
//! `split_brain` once both sides own the slots. Nodes that do not know each other are reported by `membership_disagrees`.

use crate::checks::prelude::*;
use rce_cluster::shard::Votes;

pub(in crate::checks) static CHECK: Check = check! {
    code: "partitioned",
    severity: Severity::P2,
    hold: minutes(1),
    summary: "Network partition: groups of nodes cannot reach each other, and writes may be lost.",
    question: Question::NodesConnected,
    evaluate: evaluate,
    explains: &["node_suspected", "slot_maps_disagree"],
    sources: &[Source::Gossip],
    causes.is_cluster_wide: true,
    inputs.in_paste: Some((Reads::Rows, Clearing::WithAllTables)),
    hurts_clients: true,
    causes.is_explained_by: Some(|_, away| away.list().any(Member::is_up)),
    metrics: &["partitions"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let groups = context.view.partitions.iter().map(|group| context.view.members_at(group)).collect_vec();
    let mut sides = Vec::new();
    for group in &groups {
        let mut others = groups.iter().filter(|other| other[0].id != group[0].id);
        if others.any(|other| flags_any_of(group, other) && flags_any_of(other, group)) {
            sides.push(group);
        }
    }
    context.clear_only_with_majority((!sides.is_empty()).then(|| build_finding(context, &sides)))
}

fn flags_any_of(one: &[&Member], other: &[&Member]) -> bool {
    one.iter().any(|viewer| other.iter().filter_map(|node| viewer.row_of(node.id)).any(NodeRow::is_flagged))
}

fn build_finding(context: &Context<'_>, sides: &[&Vec<&Member>]) -> Finding {
    let view = context.view;
    let mut descriptions = Vec::new();
    let mut groups = Vec::new();
    for (side, number) in sides.iter().zip(1..) {
        let votes = Votes::from_nodes(view, side.iter().copied());
        let voters = votes.count();
        let has_quorum = votes.has_quorum();
        let remark = if has_quorum { " has the quorum" } else { "" };
        descriptions.push(format!("Group {number}{remark}: {}.", side.iter().join(", ")));
        groups.push(EvidenceValue::map([
            ("nodes", EvidenceValue::list(*side)),
            ("voters", Count(voters as u64)),
            ("quorum", has_quorum.into()),
        ]));
    }

    let cut_off = sides.iter().skip(1).copied().flatten();
    let headline =
        format!("Network partition: {} groups of nodes flag each other as PFAIL or FAIL.", sides.len());
    let details = descriptions.join(" ");
    Finding::new(Subject::nodes(cut_off.clone()), headline)
        .with_details(details)
        .with_nodes(role::CUTOFF, cut_off.copied())
        .with_evidence("groups", groups)
        .with_evidence("voters", Count(view.voting_primaries().count() as u64))
        .with_evidence("quorum", Count(view.quorum() as u64))
}
