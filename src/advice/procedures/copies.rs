//! The roles in the procedures that save keys and restore them.

use super::Call;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::finding::{Finding, LOST_KEYS, MISSED_DELETION, SAVED_IN_DOUBT};
use crate::shard::Presence::Silent;

pub(super) fn save_copy(call: &Call<'_>) -> Finding {
    let (mut running, mut away, mut emptied) = (Vec::new(), Vec::new(), Vec::new());
    for node in call.nodes(0).into_iter().filter(|node| !call.progress.saved.contains(&node.id)) {
        if !call.view.is_running(node) {
            away.push(node);
            continue;
        }
        emptied.extend((node.keys() == Some(0) || call.has_role(node, LOST_KEYS)).then_some(node));
        running.extend((node.keys() != Some(0)).then_some(node));
    }
    let (hiding, running): (Vec<_>, Vec<_>) =
        running.into_iter().partition(|node| has_keys_of_other_slots(node, call.view));
    Finding::default()
        .with_nodes("RUNNING", running)
        .with_nodes("HIDING", hiding)
        .with_nodes("AWAY", away)
        .with_nodes("EMPTIED", emptied)
}

/// A replica gives out only the keys in the slots of its primary.
fn has_keys_of_other_slots(node: &Member, view: &ClusterView) -> bool {
    let primary = node.own_row().and_then(|row| row.primary);
    primary.is_some_and(|id| node.row_of(id).is_none_or(|row| row.slots.is_empty()))
        || view.primary_of(node).is_some_and(|primary| primary.count_extra_keys_of(node) > 0)
}

pub(super) fn save_on_host(call: &Call<'_>) -> Finding {
    call.name_nodes("AWAY").with_nodes("SILENT", call.nodes_that_are(&[Silent]))
}

/// The argument are the primaries that get the keys. Without a file of `repair save`, the keys are in files of a server.
pub(super) fn restore(call: &Call<'_>) -> Finding {
    let (view, progress) = (call.view, call.progress);
    let target = call.nodes(0).into_iter().find(|node| progress.is_running(node, view));
    let saved = progress.files.iter().filter_map(|id| view.member(*id)).filter(|_| target.is_some());
    let is_loss_known = |role| view.members.iter().any(|node| call.has_role(node, role));
    let options = if [LOST_KEYS, MISSED_DELETION].into_iter().any(is_loss_known) { "" } else { "--if-lost" };
    let (doubtful, saved): (Vec<_>, Vec<_>) =
        saved.partition(|node| !options.is_empty() && call.has_role(node, SAVED_IN_DOUBT));
    let needs_server = progress.has_copied_files || progress.files.is_empty();
    Finding::default()
        .with_nodes("TARGET", target)
        .with_nodes("SAVED", saved)
        .with_nodes("DOUBTFUL", doubtful)
        .with_word("OPTIONS", options)
        .with_nodes("RECEIVER", target.filter(|_| needs_server))
}
