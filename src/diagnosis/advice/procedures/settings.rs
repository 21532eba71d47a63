//! The roles in the procedures that change settings.

use itertools::Itertools;

use super::Call;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::finding::{Roles, role};
use rce_cluster::model::sorting::Ordered;

/// Assigns the roles for changing a setting. The three arguments are the setting, the values, and the nodes. There is one value
/// for all nodes, or one for each node.
pub(super) fn change_setting(call: &Call<'_>) -> Roles {
    let all_values = call.words(1);
    let mut nodes = Vec::new();
    let mut values = Vec::new();
    for (index, node) in call.nodes(2).into_iter().enumerate() {
        if call.view.is_running(node) {
            nodes.push(node);
            values.extend(all_values.get(index).or(all_values.last()).cloned());
        }
    }

    let is_common = nodes.len() > 1 && values.iter().all_equal();
    let is_everywhere =
        is_common && nodes.len() == call.view.members.iter().filter(|node| node.is_up()).count();
    if is_common {
        values.truncate(1);
    }

    let mut changed = Vec::new();
    let mut several = Vec::new();
    let mut entry = None;
    if is_everywhere {
        entry = nodes.first().copied();
    } else if is_common {
        several = nodes;
    } else {
        changed = nodes;
    }

    Roles::default()
        .with_words("SETTING", call.words(0))
        .with_words("VALUE", values)
        .with_nodes("CHANGED", changed)
        .with_nodes("SEVERAL", several)
        .with_nodes("ENTRY", entry)
}

/// Assigns the roles for holding back full syncs. The argument has primaries, or servers that are in no cluster.
pub(super) fn hold_back_syncs(call: &Call<'_>) -> Roles {
    match call.servers(0) {
        [] => Roles::default().with_nodes(role::HOLDING, list_primaries(call)),
        servers => Roles::default().with_servers(role::HOLDING, servers.to_vec()),
    }
}

/// The primaries of the first argument that can hold back syncs, each once.
fn list_primaries<'a>(call: &Call<'a>) -> Vec<&'a Member> {
    let mut nodes = call.nodes(0);
    nodes.retain(|node| call.progress.is_running(node, call.view) && !call.view.facts.refuses("CONFIG SET"));
    nodes.into_iter().ordered_by_key(|node| &node.label).dedup_by(|a, b| a.id == b.id).collect()
}

/// Assigns the roles for allowing full syncs again. The first argument has the primaries with a hold. The second argument has the
/// nodes whose keys the holds protect, one for each primary.
pub(super) fn allow_syncs(call: &Call<'_>) -> Roles {
    let mut idle = list_primaries(call);
    let waiting = if idle.is_empty() { Vec::new() } else { call.nodes(1) };
    let primaries = call.nodes(0);
    let primaries = primaries.iter().chain(primaries.last().into_iter().cycle()).copied();
    let (rescued, holding): (Vec<_>, Vec<_>) = waiting
        .into_iter()
        .zip(primaries)
        .filter(|(node, _)| !call.has_role(node, role::NOT_STARTED))
        .unzip();
    if !rescued.is_empty() {
        idle.clear();
    }

    let roles = Roles::default().with_nodes(role::HOLDING, holding).with_nodes(role::RESCUED, rescued);
    match call.servers(0) {
        [] => roles.with_nodes(role::IDLE, idle),
        servers => roles.with_servers(role::IDLE, servers.to_vec()),
    }
}
