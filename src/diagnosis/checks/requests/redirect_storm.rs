//! A node replies to more commands per second with MOVED or ASK than the limit allows, and no change of its shard
//! explains it: clients do not refresh their slot map, or read from replicas without READONLY.
//!
//! The rate covers the last minute. A node is clear for as long as the hold after its own shard has lost slots, or a node of
//! that shard has changed its role or address. While slots are open, ASK is normal and only MOVED counts.
//! A tool that sends `RESTORE` to every node is no client.

use super::failure_causes::find_requests;
use super::refusal_rates::rate_of_refusals;
use crate::checks::framework::remembered::{last_redirecting_change, last_topology_change};
use crate::checks::prelude::*;
use rce_cluster::model::error_codes::MOVED;
use rce_trackers::counter_rates::Counter;

pub(in crate::checks) static CHECK: Check = check! {
    code: "redirect_storm",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "Redirect storm: clients send many commands to the wrong node and need a second round trip.",
    question: Question::RepliesFast,
    evaluate: |context| context.evaluate_counters(evaluate_node),
    causes.is_about_own_node: true,
    sources: &[Source::Info("total_error_replies")],
    alerting.min_clear_time: minutes(2),
    hurts_clients: true,
    limits: &["redirects_per_second"],
    metrics: &["node_errors_total"],
    uncounted_harm: UncountedHarm::Delayed,
};

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    let moved = context.rate_of_last_minute(node, Counter::MovedReplies);
    let Some((moved, ask)) = moved.zip(context.rate_of_last_minute(node, Counter::AskReplies)) else {
        return Unknown(format!("{node} was not observed for long enough to compute its rate of redirects"));
    };

    let slots_are_open = !context.history.migrations.is_empty();
    let redirects = if slots_are_open { moved } else { moved + ask };
    let limit = context.choose_limit(Level::Fluctuating, context.limits.redirects_per_second);
    let recent = find_requests(context, node).and_then(|requests| requests.recent.as_ref());
    let is_repair = recent.is_some_and(|rates| rates.redirected_copies >= redirects / 2.0);
    if redirects <= limit || is_repair || are_clients_adapting(context, node) {
        return Clear;
    }

    let unchanged = match last_topology_change(context) {
        Seen { age, .. } => Some(age),
        NeverSeen => None,
    };
    let role = node.member.role.map_or("node", |role| role.as_str());
    let headline = format!("{redirects:.0} redirects/s from {role} {node}, more than {limit:.0}/s.");
    let situation = if node.member.is_primary() { "outdated_slot_map" } else { "reads_from_a_replica" };

    let latest = ["MOVED", "ASK"].map(|code| rate_of_refusals(context, node, code)).into_iter().sum();
    let finding = Finding {
        caused_by: find_cause(context, node),
        ..Finding::new(Subject::node(node.member), headline)
    }
    .with_magnitude(redirects)
    .with_fluctuation(Fluctuation::from_rates(moved + ask, latest))
    .in_situation(situation)
    .with_evidence("moved", PerSecond(moved))
    .with_evidence("ask", PerSecond(ask))
    .with_evidence("limit", PerSecond(limit))
    .with_evidence("role", role)
    .with_evidence("slots_open", slots_are_open)
    .with_optional_evidence("topology_unchanged", unchanged.map(Seconds));
    finding.into()
}

/// Finds the check that reports the same redirects as failures.
fn find_cause(context: &Context<'_>, node: Node<'_>) -> Option<&'static str> {
    if keeps_clients_of_successor(context, node) {
        return Some("failover_traffic_missing");
    }

    let redirects = find_requests(context, node)?.redirects?;
    (redirects.code == MOVED).then_some("requests_failing")
}

/// Whether a node is a former primary whose successor lacks its requests.
pub(super) fn keeps_clients_of_successor(context: &Context<'_>, node: Node<'_>) -> bool {
    let mut shards = context.history.failover_traffic.shards.iter();
    shards.any(|shard| shard.is_missing && shard.old_primary == node.member.id)
}

/// Whether the shard of a node has changed so recently that clients may still have the slot map from before.
fn are_clients_adapting(context: &Context<'_>, node: Node<'_>) -> bool {
    // The grace period is at most the default hold, so that a longer configured hold delays only the alert, and not the finding.
    let time_to_adapt = context.find_hold(&CHECK).min(CHECK.hold);
    matches!(last_redirecting_change(context, &node.member.shard), Seen { age, .. } if age < time_to_adapt.as_secs_f64())
}
