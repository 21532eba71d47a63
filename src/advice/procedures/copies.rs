//! The roles in the procedures that save keys, bring nodes back and restore keys.

use itertools::Itertools;

use super::Call;
use super::settings::can_send_keys;
use crate::model::cluster_view::Presence::{CutOff, Silent, Stopped};
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::finding::{FAILED_SAVE, Finding, LOST_KEYS, UNSAVED};

/// The time limits for writing the datasets of these nodes, in seconds: a minute, and one more for each gigabyte.
fn list_save_limits(nodes: &[&Member]) -> Vec<String> {
    let sizes = nodes.iter().map(|node| node.snapshot.as_ref()?.unsigned("used_memory"));
    // Nothing is known about a node that an earlier step has brought back.
    sizes.map(|bytes| bytes.map_or(600, |bytes| 60 * (1 + (bytes >> 30))).to_string()).collect()
}

pub(super) fn save_to_disk(call: &Call<'_>) -> Vec<Finding> {
    let nodes = call.nodes(0);
    vec![Finding::default().with_words("LIMIT", list_save_limits(&nodes)).with_nodes("SAVING", nodes)]
}

pub(super) fn save_copy(call: &Call<'_>) -> Vec<Finding> {
    let (mut running, mut away, mut emptied) = (Vec::new(), Vec::new(), Vec::new());
    for node in call.nodes(0) {
        let is_running = call.view.is_running(node);
        if !is_running && call.progress.returned.contains(&node.id) {
            running.push(node);
        } else if call.progress.saved.contains(&node.id) {
            continue;
        } else if !is_running {
            away.push(node);
        } else if node.keys() == Some(0) || call.has_role(node, LOST_KEYS) {
            emptied.push(node);
        } else {
            running.push(node);
        }
    }
    let refilled = emptied.iter().copied().filter(|node| node.keys() > Some(0) && can_send_keys(node));
    let refilled = refilled.collect_vec();
    let failing = running.iter().copied().filter(|node| node.has_failed_to_save()).collect_vec();
    let primaries = failing.iter().filter_map(|node| call.view.primary_of(node));
    let holding = primaries.filter(|node| !call.progress.holding.contains(&node.id));
    let roles = Finding::default().with_nodes("HOLDING", holding).with_nodes("FAILING", failing);
    let roles = roles.with_nodes("RUNNING", running).with_nodes("AWAY", away);
    let roles = roles.with_nodes("EMPTIED", emptied).with_words("LIMIT", list_save_limits(&refilled));
    vec![roles.with_nodes("REFILLED", refilled)]
}

pub(super) fn save_on_host(call: &Call<'_>) -> Vec<Finding> {
    vec![
        Finding::default()
            .with_nodes("AWAY", call.nodes(0))
            .with_nodes("SILENT", call.nodes_that_are(&[Silent])),
    ]
}

pub(super) fn resume_primary(call: &Call<'_>) -> Vec<Finding> {
    let silent = call.nodes(0);
    let mut lone = silent.clone();
    lone.retain(|node| call.view.followers(node.id).all(|replica| replica.keys() == Some(0)));
    vec![Finding::default().with_nodes("SILENT", silent).with_nodes("LONE", lone)]
}

pub(super) fn start_primary(call: &Call<'_>) -> Vec<Finding> {
    vec![assign_stopped_roles(call, call.nodes(0))]
}

fn assign_stopped_roles(call: &Call<'_>, stopped: Vec<&Member>) -> Finding {
    let failing = stopped.iter().copied().filter(|node| call.has_role(node, FAILED_SAVE));
    Finding::default().with_nodes("FAILING", failing).with_nodes("STOPPED", stopped)
}

pub(super) fn bring_back(call: &Call<'_>) -> Vec<Finding> {
    let mut cut_off = call.nodes_that_are(&[CutOff]);
    cut_off.retain(|node| !call.progress.returned.contains(&node.id));
    let [mut stopped, mut away] = [call.nodes_that_are(&[Stopped]), call.nodes_that_are(&[Stopped, Silent])];
    stopped.retain(|node| node.has_its_address());
    away.retain(|node| node.has_its_address());
    let roles = assign_stopped_roles(call, stopped)
        .with_nodes("SILENT", call.nodes_that_are(&[Silent]))
        .with_nodes("CUTOFF", cut_off)
        .with_nodes("AWAY", away)
        .with_nodes("UNSAVED", list_unsaved_silent_nodes(call));
    vec![roles]
}

/// The silent nodes whose memory may have keys that exist nowhere else.
fn list_unsaved_silent_nodes<'a>(call: &Call<'a>) -> Vec<&'a Member> {
    let mut nodes = call.nodes_that_are(&[Silent]);
    nodes.retain(|node| call.has_role(node, UNSAVED) || call.progress.saved.contains(&node.id));
    nodes
}

/// The second argument are further nodes that the first ones may copy.
pub(super) fn rejoin(call: &Call<'_>) -> Vec<Finding> {
    let unsaved = list_unsaved_silent_nodes(call);
    let mut holding = find_next_primaries(&unsaved, call.view);
    if !unsaved.is_empty() {
        holding.extend(call.nodes(1));
    }
    holding.retain(|node| node.is_up());
    let holding = holding.into_iter().sorted_by_key(|node| &node.label).dedup_by(|a, b| a.id == b.id);
    let joining = call.nodes(0).into_iter().filter(|node| node.has_its_address());
    vec![Finding::default().with_nodes("JOINING", joining).with_nodes("HOLDING", holding)]
}

/// Returns the primaries that serve the slots of these nodes when the nodes are back. If the shard of a former primary is not
/// known, as on servers without shard ids, it can be any owner that replies.
pub(in crate::advice) fn find_next_primaries<'a>(
    nodes: &[&'a Member],
    view: &'a ClusterView,
) -> Vec<&'a Member> {
    let mut primaries = Vec::new();
    for node in nodes {
        let followed = std::iter::successors(Some(*node), |node| view.primary_of(node));
        let mut candidates = followed.take(view.members.len()).filter(|node| node.owns_slots());
        match candidates.next().or_else(|| view.owners().find(|owner| owner.shard == node.shard)) {
            Some(owner) => primaries.push(owner),
            None => primaries.extend(view.owners().filter(|owner| owner.is_up())),
        }
    }
    primaries.into_iter().sorted_by_key(|node| &node.label).dedup_by(|a, b| a.id == b.id).collect()
}

pub(super) fn restore(call: &Call<'_>) -> Vec<Finding> {
    let mut targets = call.nodes(0);
    targets.retain(|node| call.view.is_running(node) || call.progress.returned.contains(&node.id));
    let reader = targets.first().copied();
    vec![Finding::default().with_nodes("TARGET", targets).with_nodes("READER", reader)]
}
