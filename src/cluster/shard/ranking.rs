//! Ranks the replicas that could take over. A step names the first replica, and `repair promote` never refuses it in favour of
//! another.

use std::cmp::{Ordering, Reverse};

use super::capacity::list_weaknesses;
use super::copies::compare_copies;
use super::missing_keys::lacks_keys_of;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::sorting::Order;

/// Whether `other` has provably more writes than `node`, and would keep them as a primary. A copy without keys is never better.
pub fn is_better_copy(view: &ClusterView, other: &Member, node: &Member) -> bool {
    let has_more_writes = match compare_copies(other, node) {
        Some(Ordering::Greater) => !lacks_keys_of(other, node),
        Some(Ordering::Equal) => lacks_keys_of(node, other),
        Some(Ordering::Less) | None => false,
    };

    has_more_writes
        && other.count_shard_keys().is_some_and(|keys| keys > 0)
        && (!would_lose_keys(view, other) || would_lose_keys(view, node))
}

fn would_lose_keys(view: &ClusterView, replica: &Member) -> bool {
    list_weaknesses(view, replica).iter().any(|weakness| weakness.loses_keys)
}

/// Sorts nodes by how well they would replace a primary that has failed or lost its keys, the best first.
///
/// No node comes before a better copy. Where the copies are equal or not comparable, the order is a guess: a node that can serve comes
/// first, then the one whose link was up last, and then the one with more keys.
pub fn rank_replicas<'a>(view: &ClusterView, nodes: impl IntoIterator<Item = &'a Member>) -> Vec<&'a Member> {
    let mut rest = Vec::from_iter(nodes);
    rest.order_by_key(|node| {
        let weaknesses = list_weaknesses(view, node);
        let harm = (weaknesses.iter().any(|it| it.loses_keys), !weaknesses.is_empty());
        (
            node.count_shard_keys().is_none(),
            node.count_shard_keys() == Some(0),
            harm,
            measure_missed_seconds(node),
            Reverse(node.count_shard_keys()),
        )
    });

    let mut ranked = Vec::with_capacity(rest.len());
    while !rest.is_empty() {
        let best = rest.iter().position(|node| !rest.iter().any(|other| is_better_copy(view, other, node)));
        ranked.push(rest.remove(best.unwrap_or(0)));
    }
    ranked
}

/// Seconds for which the link of a replica has been down; 0 if it is up. Without a link since its start, the result is `u64::MAX`,
/// because its keys may be of any age.
fn measure_missed_seconds(node: &Member) -> u64 {
    match node.link() {
        Some(link) if link.up => 0,
        link => link.and_then(|link| link.down_seconds).unwrap_or(u64::MAX),
    }
}

/// Sorts the candidates for a handover by lag, the smallest first. A handover loses no writes, but the smallest lag gives the shortest
/// pause for clients.
pub fn rank_for_handover<'a>(
    replicas: impl IntoIterator<Item = &'a Member>,
    measure_lag: impl Fn(&Member) -> u64,
) -> Vec<&'a Member> {
    let mut replicas = Vec::from_iter(replicas);
    replicas.order_by_key(|replica| measure_lag(replica));
    replicas
}
