//! The roles in the procedures for Kubernetes pods. They are derived from the names of the pods, such as `redis-3`.

use std::collections::BTreeMap;
use std::ops::Range;

use itertools::Itertools;

use super::Call;
use rce_cluster::model::cluster_view::{ClusterView, Member, find_successor_in_pod};
use rce_cluster::model::finding::{Roles, role};
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_cluster::model::sorting::Ordered;
use rce_cluster::shard::Presence;

/// The namespace and the name of a StatefulSet.
type StatefulSet<'a> = (&'a str, &'a str);

/// Assigns the roles for pods that are missing. The argument has the nodes that the next step brings back.
pub(super) fn find_missing_pods(call: &Call<'_>) -> Roles {
    let view = call.view;
    let mut nodes = call.nodes(0);
    nodes.retain(|node| !call.progress.returned.contains(&node.id));

    let mut removed = Vec::new();
    let mut sets = Vec::new();
    for (set, numbers, pods) in find_removed_pods(view) {
        let is_new = pods.iter().all(|pod| !call.progress.returned.contains(&pod.id));
        if is_new && pods.iter().any(|pod| nodes.iter().any(|node| node.id == pod.id)) {
            removed.extend(pods);
            sets.push((set, numbers));
        }
    }

    // Finds the replicas to save first. A replica without an AOF suggests a primary without one, because the pods of a StatefulSet share
    // their settings. Such a primary returns with fewer keys, and the replica would copy it.
    let owners = removed.iter().filter(|node| node.owns_slots());
    let owners =
        owners.filter(|owner| view.followers(owner.id).all(|it| !call.progress.promoted.contains(&it.id)));
    let copying = owners.flat_map(|owner| view.followers(owner.id));
    let copying = copying.filter(|it| {
        it.keys().is_some_and(|keys| keys > 0) && !it.has_aof() && !call.progress.saved.contains(&it.id)
    });

    let arguments = sets.iter().map(|((namespace, name), Range { start, end })| {
        let name = quote_for_shell(name);
        let namespace = quote_for_shell(namespace);
        format!("{name} --namespace {namespace} --current-replicas {start} --replicas {end}")
    });
    Roles::default()
        .with_nodes(
            role::RENEWED,
            nodes.into_iter().filter(|node| find_successor_in_pod(view, node).is_some()),
        )
        .with_nodes("COPYING", copying)
        .with_words("OPTIONS", arguments.collect_vec())
        .with_nodes("REMOVED", removed)
}

/// Finds the nodes that may be missing because their StatefulSet was scaled down: silent nodes whose pod numbers are above the last pod
/// that exists. Returns each StatefulSet with the range of the missing numbers and the nodes. For example, if only `redis-4` and `redis-5`
/// of six pods are silent, the range is `4..6`.
fn find_removed_pods(view: &ClusterView) -> Vec<(StatefulSet<'_>, Range<usize>, Vec<&Member>)> {
    let is_missing = |node: &Member| {
        view.find_presence(node) == Presence::Silent && find_successor_in_pod(view, node).is_none()
    };

    let mut sets = BTreeMap::<StatefulSet<'_>, Vec<_>>::new();
    let mut unnamed = Vec::new();
    for node in &view.members {
        match view.pod_of(node).and_then(|pod| Some((pod.namespace, pod.split_name()?))) {
            Some((namespace, (name, number))) => {
                sets.entry((namespace, name)).or_default().push((number, node));
            }
            None => unnamed.push(node),
        }
    }

    // Deleted pods have no name in DNS. If the named pods are numbered from 0 without a gap, the unnamed nodes get the next numbers.
    if let Ok(pods) = sets.values_mut().exactly_one()
        && pods.iter().map(|(number, _)| *number).ordered().eq(0..pods.len())
        && unnamed.iter().all(|node| is_missing(node))
        && view.non_members.is_empty()
    {
        pods.extend((pods.len()..).zip(unnamed));
    }

    let mut removed = Vec::new();
    for (set, mut pods) in sets {
        let size = pods
            .iter()
            .filter(|(_, node)| !is_missing(node))
            .map(|(number, _)| number + 1)
            .max()
            .unwrap_or(0);
        pods.retain(|(number, _)| *number >= size);
        if let Some(last) = pods.iter().map(|(number, _)| *number).max() {
            removed.push((set, size..last + 1, pods.into_iter().map(|(_, node)| node).collect()));
        }
    }
    removed
}

/// Whether the pod of a node has a new server, and a primary runs that this server can copy.
pub(super) fn can_replace(call: &Call<'_>, node: &Member) -> bool {
    find_successor_in_pod(call.view, node).is_some() && !call.find_running_primaries(node).is_empty()
}

/// Assigns the roles for attaching the new server in a pod to a primary. If the shard of a node is not known, its pod goes to the
/// primary with the fewest replicas.
pub(super) fn attach(call: &Call<'_>) -> Roles {
    let view = call.view;
    let mut primaries = Vec::<&Member>::new();
    let mut pods = Vec::new();
    for node in call.nodes(0) {
        let outside = find_successor_in_pod(view, node).filter(|id| view.member(*id).is_none());
        let Some(pod) = outside.and_then(|id| view.pod_of_server(id)) else { continue };

        let pod = quote_for_shell(pod.name).into_owned();
        let candidates = call.find_running_primaries(node);
        let primary = candidates.into_iter().min_by_key(|primary| {
            let added = primaries.iter().filter(|other| other.id == primary.id).count();
            added + view.followers(primary.id).filter(|replica| replica.is_up()).count()
        });
        if let Some(primary) = primary
            && !pods.contains(&pod)
        {
            primaries.push(primary);
            pods.push(pod);
        }
    }

    call.name_nodes(role::RENEWED)
        .with_nodes("UNIQUE", call.nodes(0).into_iter().filter(|node| call.has_role(node, role::UNSAVED)))
        .with_nodes(role::PRIMARY, primaries)
        .with_words(role::POD, pods)
}
