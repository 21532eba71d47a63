//! Names the nodes for which the steps of a finding wait before they change slots.

use crate::checks::prelude::*;
use rce_cluster::model::formats::join_first;
use rce_cluster::shard::{list_absent_nodes, would_take_unassigned_slots};

const MAX_NAMED_NODES: usize = 3;

/// Makes the steps of a finding wait for the absent nodes in the shards of `nodes`, by giving them [`role::ABSENT`]. Does nothing for
/// pasted text, because that does not show which nodes run.
pub(in crate::checks) fn with_absent_nodes(
    context: &Context<'_>,
    finding: Finding,
    nodes: &[&Member],
) -> Finding {
    if context.view.is_pasted {
        return finding;
    }
    finding.with_nodes(role::ABSENT, list_absent_nodes(context.view, nodes))
}

/// Like `with_absent_nodes`, for all nodes that a finding names in its subject or by a role.
pub(in crate::checks) fn with_absent_nodes_of_its_shards(context: &Context<'_>, finding: Finding) -> Finding {
    let view = context.view;
    let mut nodes = finding.list_members(view).collect_vec();
    nodes.extend(finding.roles.all_nodes().filter_map(|id| view.member(*id)));

    with_absent_nodes(context, finding, &nodes)
}

/// Keeps the steps that assign slots from waiting for a replaced primary, and warns against starting it, because it would take these
/// slots.
///
/// In that case the steps do not wait for the replicas of a live primary either. The repair of a host or a network that brings them
/// back could bring back the replaced primary, too.
pub(in crate::checks) fn without_former_owners(context: &Context<'_>, finding: Finding) -> Finding {
    let view = context.view;
    let absent = finding.nodes_with_role(role::ABSENT).iter().filter_map(|id| view.member(*id));
    let (former, mut awaited): (Vec<_>, Vec<_>) =
        absent.partition(|node| would_take_unassigned_slots(view, node));
    if former.is_empty() {
        return finding;
    }

    awaited.retain(|node| !view.primary_of(node).is_some_and(Member::is_up));
    let warning = format!(
        "Do not bring back {} yet: a former primary would take these slots, and serve its old keys.",
        join_first(&former, MAX_NAMED_NODES)
    );
    finding.with_details(warning).with_nodes(role::ABSENT, awaited)
}
