//! The roles in the procedures for nodes that never return.

use itertools::Itertools;

use super::Call;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::finding::{Roles, role};
use rce_cluster::model::sorting::Ordered;
use rce_cluster::shard::{Presence, rank_replicas};
use rce_operations::holds::list_endangered_replicas;
use rce_operations::topology::forget::list_remaining_replicas;

/// Assigns the roles for ending a hold of full syncs. The argument has the primaries that may have a hold. `repair release` refuses while a
/// replica with keys waits for a sync, so such a replica gets `repair rejoin` instead.
pub(super) fn give_up_hold(call: &Call<'_>) -> Roles {
    let mut waiting = Vec::new();
    let mut holding = Vec::new();
    let mut idle = Vec::new();
    for primary in call.nodes(0) {
        let mut replicas = primary
            .replies_at()
            .map(|target| list_endangered_replicas(call.view, target))
            .unwrap_or_default();
        replicas.retain(|replica| !call.progress.stopped.contains(&replica.id));
        if replicas.is_empty() {
            idle.push(primary);
        }
        for replica in replicas {
            waiting.push(replica);
            holding.push(primary);
        }
    }

    Roles::default()
        .with_nodes(role::WAITING, waiting)
        .with_nodes(role::HOLDING, holding)
        .with_nodes(role::IDLE, idle)
}

/// Assigns the roles for replacing nodes. The shard of each node gets one new replica. If its shard is not known, the primary
/// with the fewest replicas gets it.
///
/// `repair forget` refuses a node that still has replicas. A replica normally switches to the successor of that node as soon as it reaches
/// its peers. While slots are unassigned there may be no successor, so the best replica is made a primary.
pub(super) fn replace(call: &Call<'_>) -> Roles {
    let view = call.view;
    let gone = call.nodes(0);
    let mut primaries = Vec::new();
    let mut heirs = Vec::new();
    let mut cut_off = Vec::new();
    let mut leaderless = Vec::new();
    for &node in &gone {
        let mut replicas = list_remaining_replicas(view, node);
        replicas.retain(|replica| !call.progress.stopped.contains(&replica.id));
        let is_replaced = replicas.iter().any(|replica| call.progress.promoted.contains(&replica.id));
        replicas.retain(|replica| !call.progress.promoted.contains(&replica.id));
        let (connected, away): (Vec<_>, Vec<_>) =
            replicas.into_iter().partition(|replica| view.find_presence(replica) == Presence::Connected);

        let may_lack_successor = !is_replaced && !view.coverage.unassigned.is_empty();
        let heir = if may_lack_successor { rank_replicas(view, connected).first().copied() } else { None };
        if may_lack_successor {
            leaderless.extend(away.iter().copied());
        }

        heirs.extend(heir);
        cut_off.extend(away);
        primaries.extend(heir.or_else(|| find_primary_with_fewest_replicas(call, node)));
    }

    let mut holding = Vec::new();
    if !gone.is_empty() {
        holding.extend(call.progress.holding.iter().filter_map(|id| view.member(*id)));
    }

    // A hold from an earlier list would keep the new replica empty.
    for &primary in primaries.iter().filter(|it| it.has_hold() && !call.progress.holding.contains(&it.id)) {
        if primary.replies_at().is_some_and(|target| list_endangered_replicas(view, target).is_empty()) {
            holding.push(primary);
        }
    }

    let primaries = primaries.into_iter().ordered_by_key(|it| &it.label).dedup_by(|a, b| a.id == b.id);
    call.name_nodes(role::GONE)
        .with_nodes(role::HOLDING, holding)
        .with_nodes(role::CUTOFF, cut_off)
        .with_nodes("LEADERLESS", leaderless)
        .with_nodes("HEIR", heirs)
        .with_nodes(role::PRIMARY, primaries)
}

/// Among the running primaries that `node` may replicate, finds the primary with the fewest running replicas.
fn find_primary_with_fewest_replicas<'a>(call: &Call<'a>, node: &'a Member) -> Option<&'a Member> {
    let running = call.find_running_primaries(node).into_iter();
    running.min_by_key(|primary| list_remaining_replicas(call.view, primary).len())
}
