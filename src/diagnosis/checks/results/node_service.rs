//! Classifies each node as running, paused, silent or down for its clients. The impact on the cluster and the incident records are both
//! computed from that state.

use crate::checks::connections::find_refusal;
use crate::checks::prelude::*;
use rce_cluster::model::cluster_view::ServiceSigns;
use rce_trackers::requests::NodeRequests;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum NodeService {
    Down,
    /// The node does not reply, and nothing shows that its clients notice.
    Silent,
    /// The node serves no writes.
    Paused,
    Running,
}

pub(super) struct ServingNode<'a> {
    pub(super) member: &'a Member,
    pub(super) requests: &'a NodeRequests,
    pub(super) signs: &'a ServiceSigns,
    pub(super) service: NodeService,
}

/// Returns the owners of slots, and the replicas.
pub(super) fn list_nodes<'a>(context: &Context<'a>) -> (Vec<ServingNode<'a>>, Vec<ServingNode<'a>>) {
    let mut owners = Vec::new();
    let mut replicas = Vec::new();
    for (member, requests, signs) in
        itertools::izip!(&context.view.members, &context.history.requests, &context.history.signs)
    {
        let node = ServingNode { member, requests, signs, service: find_service(context, member, signs) };
        if member.owns_slots() {
            owners.push(node);
        } else if member.primary.is_some() {
            replicas.push(node);
        }
    }
    (owners, replicas)
}

/// Whether the clients of any shard may be waiting, or cannot log in. Such clients may send nothing to the other shards either.
pub(super) fn is_any_stuck(owners: &[ServingNode<'_>]) -> bool {
    owners.iter().any(|owner| owner.service != NodeService::Running || owner.requests.is_locked_out())
}

fn find_service(context: &Context<'_>, member: &Member, signs: &ServiceSigns) -> NodeService {
    if !signs.is_silent {
        return if signs.allows_reads {
            NodeService::Paused
        } else if signs.is_refusing || signs.is_uncovered {
            NodeService::Down
        } else if signs.is_paused {
            NodeService::Paused
        } else {
            NodeService::Running
        };
    }

    // A node that takes no new connection of the exporter still serves the open ones.
    if find_refusal(context, member).is_some() {
        return NodeService::Running;
    }

    // If most voting primaries are silent and no peer flags this node, the exporter itself may be cut off, so the node is not counted as
    // down.
    let is_unnoticed = context.view.facts.has_gossip && member.flagged_by == 0 && !member.is_busy();
    let is_seen =
        context.view.count_reachable() > 0 && !(is_unnoticed && context.find_no_majority().is_some());
    let is_confirmed = signs.has_ended || (signs.is_uncovered && is_seen);
    if is_confirmed { NodeService::Down } else { NodeService::Silent }
}
