//! Names the nodes for which the steps of a finding wait before they change slots.

use crate::checks::prelude::*;
use rce_cluster::shard::list_absent_nodes;

/// Gives the role [`role::ABSENT`] to the absent nodes in the shards of these nodes. Pasted text does not show which nodes run.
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

/// The same for all nodes that a finding names: in its subject, or by a role.
pub(in crate::checks) fn with_absent_nodes_of_its_shards(context: &Context<'_>, finding: Finding) -> Finding {
    let view = context.view;
    let mut nodes = finding.list_members(view).collect_vec();
    for (role, _) in &finding.placeholders {
        nodes.extend(finding.nodes_with_role(role).iter().filter_map(|id| view.member(*id)));
    }

    with_absent_nodes(context, finding, &nodes)
}
