//! Decides whose problem it is that a node refuses commands with CLUSTERDOWN.
//!
//! An alert without a shard is inhibited by uncovered slots in any shard, and by a lost quorum. Their messages state that commands fail,
//! so only refusals that follow from them may lack a shard.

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

    // The errors of a node that serves again are from before this poll.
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

/// The slots for which a node refuses all commands: those without an owner in its node table, or with one flagged FAIL.
pub(super) fn find_missing_slots(node: &Member) -> SlotSet {
    match node.setting("cluster-require-full-coverage") {
        Some("no") => SlotSet::new(),
        _ => node.find_slots_without_live_owner(),
    }
}
