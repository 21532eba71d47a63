//! A node was blocked for more than `node_response_seconds` within the last `stall_recent_seconds`: see `trackers::load`. The
//! finding names the longest stall that has a known cause, and counts the others.
//!
//! Stalls for which `slots_flapping` has paged end with that finding, so that no ticket follows the page.

use super::load_causes::find_load;
use super::load_evidence::with_slow_clients;
use crate::checks::framework::remembered::find_stall_since;
use crate::checks::node_states::with_steps_for_stall;
use crate::checks::prelude::*;
use crate::checks::slots::has_ended_page_for_stall;
use rce_cluster::commands::CommandId;
use rce_cluster::model::event_log::stall::{Stall, StallCause};
use rce_cluster::model::formats::format_exact_duration;
use rce_cluster::model::time::MonotonicTime;

pub(in crate::checks) static CHECK: Check = check! {
    code: "node_stalled",
    severity: Severity::P3,
    hold: seconds(0),
    summary: "Stall: a node was blocked for seconds, and all its clients had to wait.",
    question: Question::RepliesFast,
    evaluate: evaluate,
    causes.is_about_own_node: true,
    sources: &[Source::Command(CommandId::CommandStats)],
    alerting.expiry: Some(|limits| {
        let time = format_exact_duration(limits.stall_recent_seconds);
        format!("This finding ends {time} after the last stall.")
    }),
    causes.symptom: Symptom::Slowness,
    limits: &["node_response_seconds", "stall_recent_seconds"],
    metrics: &["node_response_seconds", "node_stalls_total"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let by_node = group_by(&context.history.stalls, |stall| &stall.label);
    let findings = by_node.values().filter_map(|stalls| build_finding(context, stalls));
    let is_measured = context.history.loads.iter().any(|load| load.time_use.is_some());
    CheckState::from_findings(findings)
        .or_unknown((!is_measured).then_some("the time of commands cannot be compared with an earlier poll"))
}

fn build_finding(context: &Context<'_>, stalls: &[&Stall]) -> Option<Finding> {
    let last = stalls.last()?;
    let stall = find_stall_since(context, last.node, MonotonicTime::default()).unwrap_or(last);
    let member = context.view.member(stall.node)?;
    if has_ended_page_for_stall(context, member, last.before) {
        return None;
    }

    let when = context.view.format_time(stall.before);
    let mut details = String::new();
    let headline = if stall.lacked_cpu {
        details = format!("{}.", stall.describe());
        format!("Stall at {when}: {member} served no client.")
    } else {
        format!("Stall at {when}: {}.", stall.describe())
    };
    if stall.cause == StallCause::FullSync {
        details.push_str("It was probably freeing its old keys.");
    }

    let recent = context.limits.stall_recent_seconds;
    let load = context.replying_node(stall.node).and_then(|node| find_load(context, node));
    let counted = load.into_iter().flat_map(|load| load.stalls.iter());
    let count = counted.filter(|it| context.view.polled_at.seconds_since(it.before) < recent).count();
    if count > 1 {
        details.push_str(&format!(" The node had {count} stalls in the last {}.", format_seconds(recent)));
    }
    let finding = Finding { over_since: Some(last.before), ..Finding::new(Subject::node(member), headline) }
        .with_details(details)
        .with_magnitude(stall.seconds)
        .with_evidence("blocked", Seconds(stall.seconds))
        .with_evidence("at", context.time(stall.before));
    Some(with_stall_cause(context, finding, member, stall))
}

/// Selects the steps against the cause of a stall, and adds its evidence.
pub(super) fn with_stall_cause(
    context: &Context<'_>,
    finding: Finding,
    node: &Member,
    stall: &Stall,
) -> Finding {
    let finding =
        with_steps_for_stall(finding, node, stall).with_optional_evidence("command", stall.command());
    match context.replying_node(node.id) {
        Some(node) => with_slow_clients(context, finding, node, context.limits.stall_recent_seconds),
        None => finding,
    }
}
