//! Names the shards without any live node. That is the worst loss of an outage: no failover can end it, and the keys are at most in files.

use crate::checks::prelude::*;
use rce_cluster::model::formats::join_first;
use rce_cluster::shard::is_dead_shard;

const MAX_NAMED: usize = 3;

/// Two pieces of text about the shards without any live node. Neither has a full stop.
pub(in crate::checks) struct DeadShards {
    /// A clause that can begin a headline: `2 shards have no live node`.
    pub(in crate::checks) loss: String,
    /// The sentence that follows it, about the nodes of these shards.
    pub(in crate::checks) nodes: String,
}

/// Describes the shards of these `primaries` that have no live node. Returns `None` if each shard has one.
pub(in crate::checks) fn describe_dead_shards<'a>(
    view: &ClusterView,
    primaries: impl Iterator<Item = &'a Member>,
) -> Option<DeadShards> {
    let dead = primaries.filter(|primary| is_dead_shard(view, primary)).collect_vec();
    match dead[..] {
        [] => None,
        [primary] => Some(DeadShards {
            loss: format!("The shard of {primary} has no live node"),
            nodes: describe_replicas(view, primary),
        }),
        _ => Some(DeadShards {
            loss: format!("{} shards have no live node", dead.len()),
            nodes: format!("Their primaries are {}", join_first(&dead, MAX_NAMED)),
        }),
    }
}

fn describe_replicas(view: &ClusterView, primary: &Member) -> String {
    match view.followers(primary.id).collect_vec()[..] {
        [] => "That primary does not reply, and has no replica".to_owned(),
        [replica] => format!("Neither that primary nor its replica {replica} replies"),
        ref replicas => format!("Neither that primary nor any of its {} replicas replies", replicas.len()),
    }
}
