//! More than the limit's share of a node's `maxclients` is in use, or the node rejected connections since the previous poll.
//! Clients, replicas and links of the cluster bus share `maxclients`; when it is reached, the exporter cannot connect
//! either. From Valkey 9.2 on, `maxclients-reserved` of them are for clients in `priority-subnets`: others are rejected
//! earlier.

use super::context::setting_change::{SettingChange, with_changes};
use crate::checks::prelude::*;
use crate::model::errors::ErrorCause;

pub(super) static CHECK: Check = check! {
    code: "clients_near_limit",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "Connection limit almost reached: a node will soon reject new clients.",
    evaluate: evaluate,
    explains: &["full_within_hours", "full_within_days"],
    required_replies: RequiredReplies::Nothing,
    sources: &[Source::Info("connected_clients"), Source::Info("maxclients")],
};

/// `maxclients` of servers that do not set it.
const DEFAULT_MAXCLIENTS: u64 = 10_000;

fn evaluate(context: &Context<'_>) -> CheckState {
    let replying = context.replying_nodes().map(|node| evaluate_node(context, node));
    let rejecting = context.view.members.iter().filter_map(|member| build_rejection_finding(context, member));
    CheckState::combine(replying.chain(rejecting.map(CheckState::from))).or_unknown(context.find_no_reply())
}

/// The finding for a node that rejected the exporter's own connection.
fn build_rejection_finding(context: &Context<'_>, member: &Member) -> Option<Finding> {
    let error = member.query_error().filter(|_| member.error_cause() == Some(ErrorCause::ConnectionLimit))?;
    let summary =
        format!("All connections of {member} are in use: it rejects new clients, and this exporter.");
    let finding = Finding::new(Subject::node(member), summary).with_evidence("error", error.to_string());
    let limit = context.replying_nodes().filter_map(maxclients).max().unwrap_or(DEFAULT_MAXCLIENTS);
    Some(with_changes(finding, &[double_limit(member, limit)]).in_situation("full"))
}

/// The `maxclients` of a node.
fn maxclients(node: Node<'_>) -> Option<u64> {
    let limit = node.unsigned("maxclients").or_else(|| node.snapshot.unsigned_setting("maxclients"));
    limit.filter(|limit| *limit > 0)
}

fn double_limit(node: &Member, limit: u64) -> SettingChange<'_> {
    SettingChange { node, setting: "maxclients", value: (limit * 2).to_string() }
}

/// The connections of a node.
pub(super) struct Connections {
    /// Those that count towards the limit.
    pub(super) in_use: u64,
    /// `maxclients` without the reserved ones.
    pub(super) limit: u64,
    maxclients: u64,
    reserved: Option<u64>,
    clients: u64,
    replicas: u64,
    bus: u64,
}

/// Counts the connections of a node; `None` if it does not report them.
pub(super) fn count_connections(node: Node<'_>) -> Option<Connections> {
    let (clients, maxclients) = (node.unsigned("connected_clients")?, maxclients(node)?);
    let reserved = node.snapshot.unsigned_setting("maxclients-reserved").filter(|reserved| *reserved > 0);
    let with_priority = reserved.and_then(|_| node.unsigned("connected_priority_clients"));
    let clients = clients.saturating_sub(with_priority.unwrap_or(0));
    let limit = maxclients.saturating_sub(reserved.unwrap_or(0)).max(1);
    let replicas = node.amount("connected_slaves");
    let bus = node.amount("cluster_connections");
    let in_use = clients.saturating_add(replicas).saturating_add(bus);
    Some(Connections { in_use, limit, maxclients, reserved, clients, replicas, bus })
}

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    let Some(Connections { in_use, limit, maxclients, reserved, clients, replicas, bus }) =
        count_connections(node)
    else {
        return Unknown(format!("{node} does not report its connections"));
    };
    let (share, allowed) = (in_use as f64 / limit as f64, context.limits.clients_ratio);
    let rejected = context.rate_since_last_poll(node, "rejected_connections");
    let is_near = share > allowed;
    match rejected {
        Some(rejected) if !is_near && rejected <= 0.0 => return Clear,
        None if !is_near => {
            return Unknown(format!(
                "rejected connections of {node} cannot be compared with an earlier poll"
            ));
        }
        _ => {}
    }
    let mut summary =
        format!("{in_use} of {limit} connections of {node} are in use ({:.0} %)", share * 100.0);
    if is_near {
        summary.push_str(&format!(", more than {:.0} %", allowed * 100.0));
    }
    if let Some(rejected) = rejected.filter(|rejected| *rejected > 0.0) {
        summary.push_str(&format!(", and it rejects {rejected:.1}/s"));
        if !is_near {
            summary.push_str(": in short peaks, or in protected mode");
        }
    }
    summary.push('.');
    let finding = Finding::new(Subject::node(node.member), summary)
        .with_evidence("connections", Count(in_use))
        .with_evidence("maxclients", Count(maxclients))
        .with_optional_evidence("reserved", reserved.map(Count))
        .with_evidence("share", Ratio(share))
        .with_evidence("limit", Ratio(allowed))
        .with_evidence("clients", Count(clients))
        .with_evidence("replicas", Count(replicas))
        .with_evidence("bus_links", Count(bus))
        .with_optional_evidence("rejected", rejected.map(PerSecond));
    // A failover brings the clients to a replica.
    let nodes = context.nodes_of_shard(node.member);
    let changes: Vec<_> = nodes.iter().map(|node| double_limit(node.member, maxclients)).collect();
    with_changes(finding, &changes).in_situation("almost_full").into()
}
