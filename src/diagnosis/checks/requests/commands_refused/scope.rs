//! Decides whether CLUSTERDOWN errors of a node are a problem of the whole cluster, of that node alone, or part of a split brain.
//!
//! An alert without a shard is inhibited by uncovered slots in any shard, and by a lost quorum. So a finding may lack a shard only if one
//! of these problems causes the errors. Otherwise an unrelated alert could hide it.

use crate::checks::find_check;
use crate::checks::impact::is_on_losing_side;
use crate::checks::prelude::*;
use rce_cluster::shard::Votes;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RefusalScope {
    /// The cluster is down, or was so a moment ago.
    Cluster,
    /// The node refuses commands although the state of the cluster does not force it to.
    Node,
    /// The node has lost its slots to another primary. The page about the split brain states that it refuses commands.
    SplitBrain,
}

pub(super) fn find_refusal_scope(context: &Context<'_>, node: &Member) -> RefusalScope {
    let view = context.view;
    if is_on_losing_side(context, node)
        && find_check("split_brain").is_some_and(|check| context.pages_for(check))
    {
        return RefusalScope::SplitBrain;
    }

    // If the node serves again, its errors are from before this poll, and are attributed to the cluster.
    if !view.find_signs(node).is_refusing || !is_cluster_up(context) {
        return RefusalScope::Cluster;
    }

    let needs_uncovered_slots = !find_missing_slots(node).difference(&view.coverage.covered).is_empty();
    if needs_uncovered_slots { RefusalScope::Cluster } else { RefusalScope::Node }
}

fn is_cluster_up(context: &Context<'_>) -> bool {
    let view = context.view;

    *context.cache.is_cluster_up.get_or_init(|| {
        let is_any_serving =
            view.owners().any(|owner| owner.cluster_info().is_some_and(|info| info.state_ok));
        is_any_serving && Votes::from_best_side(view).has_quorum()
    })
}

/// Returns the slots whose lack of an owner makes a node refuse all commands: those that are unassigned in its node table, or whose owner
/// is flagged FAIL. Empty with `cluster-require-full-coverage no`.
pub(super) fn find_missing_slots(node: &Member) -> SlotSet {
    match node.setting("cluster-require-full-coverage") {
        Some("no") => SlotSet::new(),
        _ => node.find_slots_without_live_owner(),
    }
}
