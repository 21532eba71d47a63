//! A resource of a node reaches its limit within a week, or the writes during a full sync exceed the output buffer already. The
//! method is that of `trackers/forecasts/usage_series.rs`. Without enough history or certainty the check is clear.

use crate::checks::connections::with_leading_client;
use crate::checks::memory::{find_much_data, with_growth, with_large_data, with_steps_for_buffer};
use crate::checks::prelude::*;
use rce_cluster::model::formats::format_percent;
use rce_trackers::forecasts::{Forecast, Resource, Trend, Usage, UsageDetail};

pub(in crate::checks) static CHECK: Check = check! {
    code: "full_within_days",
    severity: Severity::P3,
    hold: hours(1),
    summary: "Limit reached within days: memory, connections, CPU time or a replication buffer will not suffice.",
    question: Question::FarFromLimits,
    evaluate: evaluate,
    steps.shares_steps_of: Some("memory_exhaustion"),
    metrics: &["node_full_in_seconds"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let mut findings = Vec::new();
    for forecast in context.history.forecasts.all.iter() {
        let Some(finding) = build_finding(context, forecast) else { continue };
        let caused_by = if forecast.is_urgent() { Some("full_within_hours") } else { finding.caused_by };
        findings.push(Finding { caused_by, ..finding });
    }
    CheckState::from_findings(findings)
}

/// The finding for a forecast, of this check and of `full_within_hours`.
pub(super) fn build_finding(context: &Context<'_>, forecast: &Forecast) -> Option<Finding> {
    let usage = &forecast.usage;
    let member = context.view.member(forecast.usage.node)?;
    let (what, limit, situation) = match usage.resource {
        Resource::Memory => ("Memory of", "maxmemory", "memory_grows"),
        Resource::HostMemory => ("Memory of the host of", "the host's memory", "memory_grows"),
        Resource::Connections => ("Connections of", "maxclients", "connections_grow"),
        Resource::Backlog => ("Backlog of", "repl-backlog-size", "writes_grow"),
        Resource::SyncBuffer => ("Buffer for full syncs of", "client-output-buffer-limit", "writes_grow"),
        Resource::MainThread => ("Main thread of", "busy_ratio", "load_grows"),
    };

    let used = to_amount(usage, usage.used);
    let size = to_amount(usage, usage.limit);
    let left = format_seconds(forecast.seconds_left());
    let mut details = String::new();
    let headline = match usage.detail {
        UsageDetail::Seconds(seconds) => {
            let time = format_seconds(seconds);
            let rate = format_bytes((usage.used / seconds) as u64);
            if forecast.trend.is_some() {
                details = format!("{time} of writes take {used} of {size} ({limit}).");
                format!("{what} {member} too small in about {left}.")
            } else {
                details = format!("It takes {time} at {rate}/s of writes, and the buffer holds {size}.");
                format!("The next full sync of {member} will fail.")
            }
        }
        _ if usage.resource == Resource::MainThread => {
            format!("{what} {member} saturated in about {left}: it is {} busy.", format_percent(usage.used))
        }
        _ => format!("{what} {member} full in about {left}: {used} of {size} ({limit})."),
    };
    if let Some(trend) = forecast.trend {
        details += &describe_growth(forecast, &trend);
    }

    // Only the check of the same resource explains a forecast.
    let caused_by = match usage.resource {
        Resource::Memory | Resource::HostMemory => Some("memory_exhaustion"),
        Resource::Connections => Some("clients_near_limit"),
        Resource::MainThread => Some("node_saturated"),
        Resource::Backlog | Resource::SyncBuffer => None,
    };

    let finding = Finding { caused_by, ..Finding::new(Subject::node(member), headline) }
        .with_details(details)
        .with_magnitude(1.0 / forecast.seconds_left().max(1.0))
        .with_evidence("resource", usage.resource.as_str())
        .with_evidence("used", used)
        .with_evidence("limit", size)
        .with_evidence("remaining", Seconds(forecast.seconds_left()))
        .with_optional_evidence("observed", forecast.trend.map(|trend| Seconds(trend.observed_seconds())))
        .in_situation(situation);

    Some(match usage.resource {
        Resource::Memory | Resource::HostMemory => with_steps_for_memory(context, finding, usage, limit),
        Resource::Connections => with_leading_client(context, finding, member).with_word("SETTING", limit),
        _ => finding.with_word("SETTING", limit),
    })
}

/// Selects the steps for a memory forecast. If a buffer of the node grows, they deal with that buffer. Otherwise they look for the
/// largest keys.
fn with_steps_for_memory(context: &Context<'_>, finding: Finding, usage: &Usage, limit: &str) -> Finding {
    let buffer = context.history.forecasts.growing_buffers.get(&usage.node);
    if let Some(buffer) = buffer
        && let Some(node) = context.replying_node(buffer.node)
    {
        return with_steps_for_buffer(context, with_large_data(context, finding, None), node, buffer.kind);
    }

    let primary =
        context.replying_node(usage.node).and_then(|node| find_much_data(context, node, usage.used as u64));
    let finding = with_large_data(context, finding, primary).with_word("SETTING", limit);
    match primary {
        Some(primary) => with_growth(context, finding, primary),
        None => finding,
    }
}

fn describe_growth(forecast: &Forecast, trend: &Trend) -> String {
    let (seconds, unit) =
        if trend.observed_seconds() > 86_400.0 { (86_400.0, "a day") } else { (3600.0, "an hour") };
    let growth = match to_amount(&forecast.usage, trend.per_second * seconds) {
        Ratio(share) => format!("{} of the time", format_percent(share)),
        amount => amount.to_string(),
    };
    let place = if forecast.is_only_shard { ", in this shard only" } else { "" };
    format!(" Growth: {growth} {unit}, from {}{place}.", forecast.cause)
}

fn to_amount(usage: &Usage, value: f64) -> EvidenceValue {
    match usage.resource {
        Resource::MainThread => Ratio(value),
        Resource::Connections => Count(value.round() as u64),
        _ => Bytes(value.round() as u64),
    }
}
