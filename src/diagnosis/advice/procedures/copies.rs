//! The roles in the procedures that save keys and restore them.

use itertools::Itertools;

use super::Call;
use crate::advice::placeholders::{MAX_NAMED_NODES, find_values, to_code};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::finding::{Finding, role, situation};
use rce_cluster::shard::Presence::Silent;
use rce_cluster::shard::{count_extra_keys, rank_replicas};

pub(super) fn save_copy(call: &Call<'_>) -> Finding {
    let (mut running, mut away, mut emptied) = (Vec::new(), Vec::new(), Vec::new());
    for node in call.nodes(0).into_iter().filter(|node| !call.progress.saved.contains(&node.id)) {
        if !call.view.is_running(node) {
            away.push(node);
            continue;
        }
        emptied.extend((node.keys() == Some(0) || call.has_role(node, role::LOST_KEYS)).then_some(node));
        running.extend((node.keys() != Some(0)).then_some(node));
    }
    let (hiding, running): (Vec<_>, Vec<_>) =
        running.into_iter().partition(|node| has_keys_of_other_slots(node, call.view));
    Finding::default()
        .with_nodes(role::RUNNING, running)
        .with_nodes("HIDING", hiding)
        .with_nodes("AWAY", away)
        .with_nodes(role::EMPTIED, emptied)
}

/// A replica gives out only the keys in the slots of its primary.
fn has_keys_of_other_slots(node: &Member, view: &ClusterView) -> bool {
    let primary = node.own_row().and_then(|row| row.primary);
    primary.is_some_and(|id| node.row_of(id).is_none_or(|row| row.slots.is_empty()))
        || view.primary_of(node).is_some_and(|primary| count_extra_keys(primary, node) > 0)
}

pub(super) fn save_on_host(call: &Call<'_>) -> Finding {
    call.name_nodes("AWAY").with_nodes(role::SILENT, call.nodes_that_are(&[Silent]))
}

/// The first argument are the primaries that get the keys. If it is the only one, they have lost their data, and get the newest copy.
/// Otherwise each copy is judged alone, and the second argument are the nodes that another list has saved.
pub(super) fn restore(call: &Call<'_>) -> Finding {
    let (view, progress, is_loss_known) = (call.view, call.progress, call.arguments.len() == 1);
    let target = call.nodes(0).into_iter().find(|node| progress.is_running(node, view));
    let find_all = |ids: &[NodeId]| ids.iter().filter_map(|id| view.member(*id)).collect_vec();
    // The copies in the list of a group belong to other shards.
    let takes_all = is_loss_known && call.finding.situation != situation::AWAY_TOGETHER;
    let is_lost = |node: &Member| {
        takes_all || call.has_role(node, role::MISSED_LOSS) || progress.given_away.contains(&node.id)
    };
    let files = find_all(&progress.files).into_iter().chain(call.nodes(1)).filter(|_| target.is_some());
    let (saved, mut undecided): (Vec<_>, Vec<_>) = files.partition(|node| {
        is_lost(node) || call.has_role(node, role::RESTORED_IF_LOST) || progress.given_up.contains(&node.id)
    });
    let saved = keep_newest(view, &saved);
    undecided.retain(|node| !call.has_role(node, role::NOT_RESTORED));
    let unless_lost =
        |text| saved.iter().map(|it| String::from(if is_lost(it) { "" } else { text })).collect();
    // Keys in memory are newer than files, unless their node has lost the keys.
    let mut in_memory = [&saved[..], &undecided].concat();
    in_memory.retain(|node| !call.has_role(node, role::LOST_KEYS));
    let (mut lost, mut copied): (Vec<_>, Vec<_>) =
        find_all(&progress.copied).into_iter().partition(|node| is_lost(node));
    lost.retain(|node| {
        !in_memory.iter().any(|it| is_lost(it) && (it.shard == node.shard || it.primary == Some(node.id)))
    });
    copied.retain(|node| {
        !call.has_role(node, role::NOT_RESTORED) && in_memory.iter().all(|it| it.id != node.id)
    });
    let needs_server = !lost.is_empty() || (is_loss_known && (!takes_all || progress.files.is_empty()));
    Finding::default()
        .with_nodes(role::TARGET, target)
        .with_words("REMARK", unless_lost("changes nothing without a loss"))
        .with_words("OPTIONS", unless_lost("--if-lost"))
        .with_nodes(role::SAVED, saved)
        .with_nodes("RECEIVER", target.filter(|_| needs_server))
        .with_nodes("ENTRY", target.filter(|_| !copied.is_empty()))
        .with_nodes(role::UNDECIDED, undecided.iter().copied().chain(copied))
        .with_nodes("FILED", undecided)
}

/// Leaves out the replicas of which another replica of the same primary has a newer copy.
fn keep_newest<'a>(view: &ClusterView, nodes: &[&'a Member]) -> Vec<&'a Member> {
    let mut newest = nodes.to_vec();
    newest.retain(|node| {
        let same = nodes.iter().copied().filter(|it| it.primary == node.primary && it.link().is_some());
        node.link().is_none() || rank_replicas(view, same).first().is_some_and(|best| best.id == node.id)
    });
    newest
}

/// The sentence with the known figures for the decision to restore the keys of these nodes; empty if there are none.
pub(in crate::advice) fn describe_stakes(nodes: &[&Member], finding: &Finding, view: &ClusterView) -> String {
    let mut parts = Vec::new();
    for (id, figures) in
        finding.nodes_with_role(role::UNSAVED).iter().zip(find_values(role::STAKES, finding, view))
    {
        let node = nodes.iter().take(MAX_NAMED_NODES).find(|node| node.id == *id && !figures.is_empty());
        parts.extend(node.map(|node| format!("{} {figures}", to_code(&node.label))));
    }
    if parts.is_empty() { String::new() } else { parts.join("; ") + "." }
}
