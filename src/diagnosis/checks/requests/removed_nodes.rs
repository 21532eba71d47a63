//! Clients that stay with a server after it has left the cluster. It knows no other node, so it cannot redirect them.

use crate::checks::prelude::*;
use rce_cluster::model::cluster_view::NonMember;
use rce_cluster::model::formats::format_number;

/// Returns one finding for each server that has left the cluster and still has clients. Other checks report a server that has taken the
/// address of a member.
pub(super) fn evaluate_removed_nodes(context: &Context<'_>) -> Vec<Finding> {
    let view = context.view;
    if view.owners().next().is_none()
        || context.limits.ignored_error_codes.iter().any(|code| code == "CLUSTERDOWN")
    {
        return Vec::new();
    }
    let alone = view.non_members.iter().filter(|server| server.is_alone);
    let removed = alone.filter(|server| view.members.iter().all(|node| node.replaced_by != Some(server.id)));
    removed.filter_map(|server| build_finding(context, server)).collect()
}

fn build_finding(context: &Context<'_>, server: &NonMember) -> Option<Finding> {
    let last = context.previous.view.as_deref()?;
    let before = last.non_members.iter().find(|before| before.id == server.id)?;
    let refused = server.refused_requests.checked_sub(before.refused_requests).filter(|count| *count > 0)?;
    let rate = refused as f64 / context.view.polled_at.seconds_since(last.polled_at);

    let headline = format!("{} requests/s fail with CLUSTERDOWN on {}.", format_number(rate), server.target);
    let details = "Clients still use this server, which is not in the cluster.";
    let finding = Finding::new(Subject::nodes([&server.target]), headline)
        .with_details(details)
        .with_magnitude(rate)
        .with_evidence("failed", PerSecond(rate))
        .with_servers("REMOVED", vec![server.target.clone()])
        .in_situation("clients_use_removed_node");
    (rate >= context.limits.errors_per_second).then_some(finding)
}
