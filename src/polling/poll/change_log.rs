//! Logs each change of state once: nodes that stop replying or reply again, topology changes, failovers.

use std::collections::BTreeMap;
use std::sync::Arc;

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::event_log::{NodeChange, TopologyChange};
use rce_cluster::model::log_message;

/// Logs what has changed since the `previous` poll.
pub(super) fn log_changes(previous: Option<&ClusterView>, result: &PollResult) {
    let cluster = &*result.cluster;
    for event in &result.history.topology.changes {
        log_event(cluster, event);
    }

    let previous_errors = previous.into_iter().flat_map(node_states);
    let failed: BTreeMap<_, _> = previous_errors.filter_map(|(node, error)| Some((node, error?))).collect();
    for (node, error) in node_states(&result.view) {
        log_node(cluster, &node, failed.get(&node).copied(), error);
    }

    if let Some(error) = result.view.out_of_files.first()
        && previous.is_none_or(|previous| previous.out_of_files.is_empty())
    {
        let nodes = result.view.out_of_files.len();
        tracing::error!(event = log_message::OUT_OF_FILES, cluster, nodes, reason = %error, "nodes are not queried: raise the limit of open files");
    }

    let is_up = find_cluster_state(&result.view);
    if is_up.is_some() && previous.and_then(find_cluster_state) != is_up {
        log_cluster(cluster, &result.view);
    }
}

/// Whether any node of the cluster replies. `None` if none does, but some were not queried because the exporter has run out of file
/// descriptors.
fn find_cluster_state(view: &ClusterView) -> Option<bool> {
    (view.has_reply() || view.out_of_files.is_empty()).then(|| view.has_reply())
}

fn log_node(cluster: &str, node: &str, before: Option<&QueryError>, error: Option<&QueryError>) {
    match error {
        _ if before.map(QueryError::kind) == error.map(QueryError::kind) => {}
        None => tracing::info!(event = log_message::NODE_UP, cluster, node, "node answers again"),
        Some(error) => {
            let still = if before.is_some() { "still " } else { "" };
            tracing::warn!(event = log_message::NODE_DOWN, cluster, node, error = error.kind(), reason = %error, "node {still}does not answer");
        }
    }
}

fn log_cluster(cluster: &str, view: &ClusterView) {
    let nodes = view.members.len();
    let reachable = view.count_reachable();
    if view.has_reply() {
        tracing::info!(event = log_message::CLUSTER_UP, cluster, nodes, reachable, "cluster replies");
    } else {
        let advice = view.failed_seeds.iter().find_map(|seed| seed.cause.advice());
        tracing::error!(
            event = log_message::CLUSTER_DOWN,
            cluster,
            nodes,
            advice,
            "no node of the cluster replies"
        );
    }
}

fn log_event(cluster: &str, event: &NodeChange) {
    let node = &*event.node;
    match &event.change {
        TopologyChange::Joined => {
            tracing::info!(event = log_message::JOINED, cluster, node, id = %event.id, "node joined");
        }
        TopologyChange::Left => {
            tracing::info!(event = log_message::LEFT, cluster, node, id = %event.id, "node left");
        }
        TopologyChange::AddressChanged { before } => {
            tracing::info!(event = log_message::ADDRESS_CHANGED, cluster, node, id = %event.id, before = &**before, "node changed its address");
        }
        TopologyChange::RoleChanged { now } => {
            let role = now.as_str();
            tracing::info!(event = log_message::ROLE_CHANGED, cluster, node, role, "node changed its role");
        }
        // `SlotMoveLog` logs moved slots as sums.
        TopologyChange::SlotsMoved { .. } => {}
        TopologyChange::ClusterReplaced { before } => {
            tracing::warn!(
                event = log_message::CLUSTER_REPLACED,
                cluster,
                node,
                before = &**before,
                "the seeds lead to another cluster, which is polled from now on"
            );
        }
        TopologyChange::Failover { before, .. } => {
            tracing::warn!(event = log_message::FAILOVER, cluster, node, before = &**before, "failover");
        }
    }
}

/// Every node that was queried, by label, with the error if the query failed.
fn node_states(view: &ClusterView) -> impl Iterator<Item = (Arc<str>, Option<&QueryError>)> {
    let members = view.members.iter().filter(|member| member.owns_label && member.snapshot.is_some());
    let members = members.map(|member| (Arc::clone(&member.label), member.query_error()));
    let seeds = view.failed_seeds.iter();
    members.chain(seeds.map(|seed| (Arc::from(seed.target.to_string()), Some(&seed.error))))
}
