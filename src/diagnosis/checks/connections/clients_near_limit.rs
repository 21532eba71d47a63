//! More than the limit's share of a node's `maxclients` is in use, or the node rejected connections since the previous poll.
//! Clients, replicas and links of the cluster bus share `maxclients`; when it is reached, the exporter cannot connect
//! either. From Valkey 9.2 on, `maxclients-reserved` of them are for clients in `priority-subnets`: others are rejected
//! earlier. The exporter's own probes do not count as rejected connections.

use super::leading_client::with_leading_client;
use super::new_connections::is_at_connection_limit;
use crate::checks::framework::setting_change::{SettingChange, with_changes};
use crate::checks::prelude::*;
use rce_cluster::model::errors::ErrorCause;
use rce_cluster::model::replying_node::Connections;
use rce_trackers::forecasts::Resource;

pub(in crate::checks) static CHECK: Check = check! {
    code: "clients_near_limit",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "Connection limit almost reached: a node will soon reject new clients.",
    question: Question::FarFromLimits,
    evaluate: evaluate,
    causes.is_about_own_node: true,
    required_replies: RequiredReplies::Nothing,
    sources: &[Source::Info("connected_clients"), Source::Info("maxclients")],
    alerting.min_clear_time: minutes(5),
    inputs.in_paste: Some((Reads::Info, Clearing::Always)),
    limits: &["clients_ratio"],
    metrics: &["node_clients_connected", "node_clients_max"],
};

/// `maxclients` of servers that do not set it.
const DEFAULT_MAXCLIENTS: u64 = 10_000;

/// The finding mentions cluster bus links, or replicas, if they make up more than this share of a node's connections.
const NAMED_SHARE: f64 = 0.25;

fn evaluate(context: &Context<'_>) -> CheckState {
    let replying = context.evaluate_counters(evaluate_node);
    let rejecting = context.view.members.iter().filter_map(|member| build_rejection_finding(context, member));
    CheckState::combine(std::iter::once(replying).chain(rejecting.map(CheckState::from)))
        .or_unknown(context.find_no_reply())
}

/// The finding for a node that rejected the exporter's own connection.
fn build_rejection_finding(context: &Context<'_>, member: &Member) -> Option<Finding> {
    let error = member.query_error()?;
    if member.error_cause() != Some(ErrorCause::ConnectionLimit) {
        return None;
    }

    let headline =
        format!("All connections of {member} are in use: it rejects new clients, and this exporter.");
    let finding = Finding::new(Subject::node(member), headline)
        .with_magnitude(1.0)
        .with_evidence("error", error.to_string());
    Some(describe_full_node(context, finding, member))
}

fn describe_full_node(context: &Context<'_>, finding: Finding, member: &Member) -> Finding {
    let finding = Finding { caused_by: Some("connections_refused"), ..finding };
    with_higher_limit(context, finding, member).in_situation("full")
}

/// Adds the changes that double `maxclients` of a node. The whole shard is changed, because a failover brings the clients to a replica. No
/// node gets a lower limit than it has: if the node has 10,000 and its replica 30,000, both get 30,000.
pub(super) fn with_higher_limit(context: &Context<'_>, finding: Finding, member: &Member) -> Finding {
    let nodes = match context.replying_node(member.id).and_then(|node| node.maxclients()) {
        Some(_) => context.nodes_of_shard(member).iter().map(|node| node.member).collect(),
        None => vec![member],
    };
    let highest = context.nodes_of_shard(member).iter().filter_map(Node::maxclients).max().unwrap_or(0);
    let value = highest.max(estimate_maxclients(context, member) * 2).to_string();

    let changes =
        nodes.into_iter().map(|node| SettingChange { node, setting: "maxclients", value: value.clone() });
    with_changes(finding, &changes.collect_vec())
}

/// The `maxclients` of a node, or the highest one of its peers if it does not reply.
pub(super) fn estimate_maxclients(context: &Context<'_>, member: &Member) -> u64 {
    let own = context.replying_node(member.id).and_then(|node| node.maxclients());
    let of_peers = || context.replying_nodes().filter_map(|node| node.maxclients()).max();
    own.or_else(of_peers).unwrap_or(DEFAULT_MAXCLIENTS)
}

/// Connections per second that a node has rejected since the previous poll, without the exporter's own.
fn measure_rejections(context: &Context<'_>, node: Node<'_>) -> Option<f64> {
    let rejected = context.rate_since_last_reply(node, "rejected_connections")?;
    if !node.snapshot.has_failed_probe() {
        return Some(rejected.max(0.0));
    }

    let own =
        context.previous.rate(node.index, node.snapshot, |snapshot| Some(snapshot.exporter_connections));
    Some((rejected - own.unwrap_or(0.0)).max(0.0))
}

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    let Some(Connections { in_use, limit, maxclients, reserved, clients, replicas, bus }) =
        node.count_connections()
    else {
        return Unknown(format!("{node} does not report its connections"));
    };

    let share = in_use as f64 / limit as f64;
    let allowed = context.choose_limit(Level::Steady, context.limits.clients_ratio);
    let rejected = measure_rejections(context, node);
    let is_near = share > allowed;
    if !is_near {
        let Some(rejected) = rejected else {
            return Unknown(format!(
                "rejected connections of {node} cannot be compared with an earlier poll"
            ));
        };
        if rejected <= 0.0 {
            return Clear;
        }
    }

    let mut headline =
        format!("{in_use} of {limit} connections of {node} are in use ({:.0} %)", share * 100.0);
    if let Some(rejected) = rejected.filter(|rejected| *rejected > 0.0) {
        headline += &format!(", and it rejects {rejected:.1}/s");
    }
    headline.push('.');

    let mut details = if is_near {
        format!("That is more than {:.0} %.", allowed * 100.0)
    } else {
        "Either it reaches the limit in short peaks, or it is in protected mode.".to_owned()
    };
    for (count, what) in [(bus, "links of the cluster bus"), (replicas, "replicas")] {
        if count as f64 > in_use as f64 * NAMED_SHARE {
            details += &format!(" {count} of them are {what}.");
        }
    }

    let is_harmless = rejected.is_none_or(|rejected| rejected <= 0.0) && in_use < limit;
    let finding = Finding::new(Subject::node(node.member), headline)
        .with_details(details)
        .with_magnitude((share - allowed).max(0.0))
        .with_seconds_to_limit(
            context.history.forecasts.project_recent_growth(node.member.id, Resource::Connections),
        )
        .with_fluctuation(is_harmless.then_some(Gauge))
        .with_evidence("connections", Count(in_use))
        .with_evidence("maxclients", Count(maxclients))
        .with_optional_evidence("reserved", reserved.map(Count))
        .with_evidence("share", Ratio(share))
        .with_evidence("limit", Ratio(allowed))
        .with_evidence("clients", Count(clients))
        .with_evidence("replicas", Count(replicas))
        .with_evidence("bus_links", Count(bus))
        .with_optional_evidence("rejected", rejected.map(PerSecond));
    let finding = with_leading_client(context, finding, node.member);

    if is_at_connection_limit(context, node.member) {
        return describe_full_node(context, finding, node.member).into();
    }
    // A node that is far from its limit rejects connections in protected mode, which `connections_refused` reports.
    let finding = Finding { caused_by: (!is_near).then_some("connections_refused"), ..finding };
    with_higher_limit(context, finding, node.member).in_situation("almost_full").into()
}
