//! The roles in the procedures that give slots another primary.

use super::Call;
use crate::model::cluster_view::Presence::{Connected, CutOff, Silent, Stopped};
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::finding::{Finding, UNELECTABLE};

/// The time after which a server repeats a failed election, and some seconds for the next one.
fn compute_election_limit(view: &ClusterView) -> u64 {
    (4.0 * view.node_timeout()) as u64 + 15
}

pub(super) fn promote(call: &Call<'_>) -> Vec<Finding> {
    let (view, mut repetitions) = (call.view, Vec::new());
    for replica in call.nodes(0) {
        let is_running = view.is_running(replica);
        let busy = view.primary_of(replica).filter(|primary| primary.is_busy());
        let roles = Finding::default()
            .with_nodes("SCRIPTING", busy)
            .with_nodes("WAITING", busy.map(|_| replica))
            .with_nodes("BLOCKED", (!view.can_elect()).then_some(replica))
            .with_nodes("CUTOFF", (view.find_presence(replica) == CutOff).then_some(replica))
            .with_nodes("DEMOTED", replica.is_primary().then_some(replica))
            .with_nodes("CHOSEN", (is_running && busy.is_none()).then_some(replica))
            .with_nodes("RETURNED", (!is_running).then_some(replica))
            .with_word("MIN_KEYS", compute_min_keys(replica, view))
            .with_word("LIMIT", compute_election_limit(view));
        repetitions.push(roles);
    }
    repetitions
}

/// The number of keys in its first database without which a replica is not promoted. It is a power of ten, so that the command
/// does not change with each write to the primary.
fn compute_min_keys(replica: &Member, view: &ClusterView) -> u64 {
    if let Some(snapshot) = replica.snapshot_with_info() {
        return (replica.keys() > Some(0) && !snapshot.has_keys_in_other_databases()).into();
    }
    let primary = view.primary_of(replica).or_else(|| view.owners().find(|it| it.shard == replica.shard));
    let digits = primary.and_then(Member::keys).and_then(u64::checked_ilog10).map_or(0, |log| log + 1);
    10_u64.saturating_pow(digits)
}

pub(super) fn take_over(call: &Call<'_>) -> Vec<Finding> {
    let (view, mut repetitions) = (call.view, Vec::new());
    for replica in call.nodes(0) {
        let replaced = view.primary_of(replica).filter(|primary| !view.is_running(primary));
        let roles = Finding::default()
            .with_nodes("REPLACED", replaced)
            .with_nodes("CUTOFF", (view.find_presence(replica) == CutOff).then_some(replica))
            .with_nodes("CHOSEN", replaced.map(|_| replica))
            .with_nodes("FOLLOWING", replaced.is_none().then_some(replica))
            .with_word("LIMIT", view.node_timeout() as u64 + 15);
        repetitions.push(roles);
    }
    repetitions
}

pub(super) fn hand_over(call: &Call<'_>) -> Vec<Finding> {
    let mut repetitions = Vec::new();
    for replica in call.nodes(0) {
        let blocked = (!call.view.can_elect()).then_some(replica);
        repetitions.push(Finding::default().with_nodes("BLOCKED", blocked).with_nodes("REPLICA", [replica]));
    }
    repetitions
}

/// The arguments are the replicas that may have the keys, best first, and the node or server that they would copy.
pub(super) fn take_keys_back(call: &Call<'_>) -> Vec<Finding> {
    let (replicas, emptied) = (call.nodes(0), call.nodes(1));
    let Some(replica) = replicas.first().copied() else { return Vec::new() };
    let presence = call.view.find_presence(replica);
    // A replica that is cut off from the cluster bus may still reach its primary.
    let has_time = presence != Connected && !emptied.iter().any(|node| node.has_replica_waiting_for_sync());
    let refilled = emptied.iter().copied().filter(|node| has_time && node.keys() > Some(0));
    let roles = Finding::default()
        .with_nodes("REFILLED", refilled)
        .with_nodes("REPLICA", [replica])
        .with_nodes("AWAY", matches!(presence, Silent | Stopped).then_some(replica))
        .with_nodes("HOLDERS", emptied.iter().copied().chain([replica]));
    vec![match call.servers(1) {
        [] => roles.with_nodes("EMPTIED", emptied),
        servers => roles.with_servers("EMPTIED", servers.to_vec()),
    }]
}

pub(super) fn give_up_shard(call: &Call<'_>) -> Vec<Finding> {
    let (view, mut repetitions) = (call.view, Vec::new());
    let live = || view.members.iter().filter(|node| node.is_up() && view.find_presence(node) == Connected);
    for gone in call.nodes(0) {
        let replicas = view.followers(gone.id).filter(|node| node.is_up() && !node.is_primary());
        let replica = replicas.max_by_key(|it| (it.keys() > Some(0), it.replication().map(|it| it.offset)));
        let elected = replica.filter(|replica| view.can_elect() && !call.has_role(replica, UNELECTABLE));
        let heirs = live().filter(|node| replica.is_none() && node.is_primary());
        let heir = heirs.min_by_key(|node| (node.slots.is_empty(), node.slots.len()));
        let witness = heir.map(|heir| live().find(|node| node.id != heir.id).unwrap_or(heir));
        let roles = Finding::default()
            .with_nodes("GONE", [gone])
            .with_nodes("ABANDONED", heir.filter(|_| gone.owns_label).map(|_| gone))
            .with_nodes("ELECTED", elected)
            .with_nodes("UNELECTED", replica.filter(|_| elected.is_none()))
            .with_nodes("HEIR", heir)
            .with_nodes("WITNESS", witness)
            .with_word("SLOTS", gone.slots.to_shell_arguments())
            .with_word("LIMIT", view.node_timeout() as u64 + 15);
        repetitions.push(roles);
    }
    repetitions
}
