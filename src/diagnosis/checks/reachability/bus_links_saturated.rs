//! The send buffer of a cluster bus link is close to `cluster-link-sendbuf-limit`, or the node closed links since the
//! previous poll because they exceeded it. Gossip and published messages are lost, and peers begin to flag the node as
//! PFAIL.
//!
//! Without a limit (0, the default) no link is ever closed: such nodes are clear. Servers without CLUSTER LINKS (6.2) report
//! neither limit nor buffers: unknown.

use crate::checks::memory::find_slow_peer;
use crate::checks::prelude::*;
use rce_cluster::commands::CommandId;

pub(in crate::checks) static CHECK: Check = check! {
    code: "bus_links_saturated",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "Cluster bus saturated: send buffers are almost full, and messages between nodes get lost.",
    evaluate: |context| context.evaluate_counters(evaluate_node),
    sources: &[Source::Gossip, Source::Command(CommandId::ClusterLinks)],
    inputs.without_settings: Some(SettingsUse::new(
        "It finds cluster bus links that a node has closed because their send buffer was full.",
    )),
    limits: &["bus_link_buffer_ratio"],
    metrics: &["node_bus_send_buffer_used_max_bytes"],
};

fn count_closed_links(snapshot: &NodeSnapshot) -> Option<u64> {
    snapshot.cluster_info.as_ref().ok()?.lines.unsigned("total_cluster_links_buffer_limit_exceeded")
}

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    let limit = node.snapshot.bus_link_buffer_limit();
    let used = node.snapshot.bus_links.as_ref().ok().map(|links| links.buffer_used_max);
    let closed = context.previous.rate(node.index, node.snapshot, count_closed_links);
    let may_close = closed.is_none() && count_closed_links(node.snapshot).is_some_and(|count| count > 0);
    // Without CONFIG GET and CLUSTER LINKS, the counter of closed links is all that shows the problem.
    let is_counter_enough = closed.is_some()
        && context.lacks_command(node, CommandId::ConfigGet)
        && !context.has_disabled_config(node);

    let closed = closed.filter(|closed| *closed > 0.0);
    let threshold = limit.unwrap_or(0) as f64 * context.limits.bus_link_buffer_ratio;
    // Before the first reply to CLUSTER LINKS, the memory of all links together may show that no single one can be full.
    let full = match (limit, used.or_else(|| node.snapshot.bus_links_memory())) {
        (Some(0), _) => Some(false),
        (Some(_), Some(bytes)) if used.is_some() || (bytes as f64) < threshold => {
            Some(bytes as f64 >= threshold)
        }
        _ => None,
    };

    if full == Some(true) || closed.is_some() {
        return build_finding(context, node, used.zip(limit), closed.unwrap_or(0.0)).into();
    }
    if may_close {
        return Unknown(format!("{node} has closed full bus links, and it is not known when"));
    }
    if full.is_none() && !is_counter_enough {
        return Unknown(format!("{node} does not report its bus links and their limit"));
    }
    Clear
}

fn build_finding(context: &Context<'_>, node: Node<'_>, buffer: Option<(u64, u64)>, closed: f64) -> Finding {
    let mut problems = Vec::new();
    if let Some((used, limit)) = buffer {
        let used = format_bytes(used);
        let limit = format_bytes(limit);
        problems.push(format!("the fullest send buffer has {used} of {limit}"));
    }
    if closed > 0.0 {
        problems.push(format!("{closed:.2} links/s are closed at the limit"));
    }

    let worst = problems.pop().unwrap_or_default();
    let headline = format!("Cluster bus saturated on {node}: {worst}.");
    let details = problems.pop().map(|other| format!("In addition, {other}.")).unwrap_or_default();

    // A node that closes links is worse than any node whose buffer is only filling.
    let used_share = buffer.map_or(0.0, |(used, limit)| used as f64 / limit.max(1) as f64);
    let magnitude = if closed > 0.0 { 1.0 + closed } else { used_share };

    let finding = Finding::new(Subject::node(node.member), headline)
        .with_details(details)
        .with_magnitude(magnitude)
        .with_fluctuation((closed <= 0.0).then_some(Gauge))
        .with_optional_evidence("buffer_used", buffer.map(|(used, _)| Bytes(used)))
        .with_optional_evidence("buffer_limit", buffer.map(|(_, limit)| Bytes(limit)))
        .with_evidence("limit_ratio", Ratio(context.limits.bus_link_buffer_ratio))
        .with_evidence("closed", PerSecond(closed));
    match find_slow_peer(context, node) {
        Some(peer) => finding.with_nodes("PEER", [peer]).in_situation("one_peer_is_slow"),
        None => finding.in_situation("all_peers"),
    }
}
