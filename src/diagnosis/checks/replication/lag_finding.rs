//! What the findings of both checks of the lag have in common: the cause, whether the lag grows, and what that leads to.

use super::grace::{READS_ARE_OLD, has_readers};
use super::lag_causes::{LagCause, LagExplanation, explain_lag, have_writes_risen};
use super::lagging_replica::LaggingReplica;
use crate::checks::load::{RECENT_ENTRIES, with_load_evidence, with_roles_for_load, with_slow_clients};
use crate::checks::prelude::*;
use rce_cluster::model::formats::format_byte_rate;

/// The longest forecast of when a buffer is full, in seconds. The rates of the last moments predict nothing beyond that time.
const MAX_FORECAST: f64 = 86_400.0;

/// Starts the finding about a lagging replica, with the cause, the trend and the outlook. `ending` is the last sentence of its summary.
pub(super) fn start_finding(context: &Context<'_>, replica: &LaggingReplica<'_>, ending: &str) -> Finding {
    let LaggingReplica { member, primary, lag, details, .. } = *replica;
    let LagExplanation { cause, text: reason } = explain_lag(context, replica);
    let closes_in = estimate_link_closure(replica, cause);
    let is_stale =
        details.min_seconds > context.limits.replication_lag_seconds && has_readers(context, member);

    let headline = if replica.is_exact() {
        format!("Replica {member} lags {lag} behind its primary {primary}.")
    } else {
        format!("Replica {member} does not reply and lags up to {lag} behind {primary}.")
    };
    let sentences = [
        Some(format!("Cause: {reason}.")),
        describe_trend(replica, cause),
        describe_outlook(replica, cause, closes_in),
        is_stale.then(|| READS_ARE_OLD.to_owned()),
        Some(ending.to_owned()),
    ];

    let rate = |bytes: f64| Bytes(bytes as u64);
    let finding = Finding::new(Subject::node(member), headline)
        .with_details(sentences.into_iter().flatten().join(" "))
        .with_magnitude(lag.bytes as f64);
    let mut finding = Finding { lacks_cause: matches!(cause, LagCause::Undecided), ..finding }
        .with_fluctuation(replica.is_exact().then_some(Gauge))
        .in_situation(cause.situation())
        .with_nodes(role::PRIMARY, [primary.member])
        .with_nodes("STALE", is_stale.then_some(member))
        .with_nodes("FLOODED", have_writes_risen(replica).then_some(primary.member))
        .with_evidence("lag", Bytes(lag.bytes))
        .with_optional_evidence("not_received", details.unreceived.map(Bytes))
        .with_optional_evidence("not_applied", details.unapplied.map(Bytes))
        .with_optional_evidence("written_per_second", details.rates.map(|rates| rate(rates.written)))
        .with_optional_evidence(
            "received_per_second",
            details.unreceived.and(details.rates).map(|it| rate(it.received)),
        )
        .with_optional_evidence("link_closes_in", closes_in.map(Seconds))
        .with_optional_evidence("behind_is_minimum", lag.is_older.then_some(true));

    if cause == LagCause::Script {
        finding.caused_by = Some("node_unreachable");
    }

    if let Some(node) = replica.node
        && matches!(cause, LagCause::Busy(_) | LagCause::ApplyingWrites)
    {
        finding = with_roles_for_load(context, finding, node);
        finding = with_load_evidence(context, finding, node);
        finding = with_slow_clients(context, finding, node, RECENT_ENTRIES);
    }
    finding
}

fn describe_trend(replica: &LaggingReplica<'_>, cause: LagCause) -> Option<String> {
    let rates = replica.details.rates?;
    // For a large write the trend is that of the bytes not yet received, because the lag does not shrink until the whole write has
    // arrived.
    let (what, bytes, growth) = match cause {
        LagCause::LargeWrite => ("What has not arrived", replica.queued_bytes(), rates.queue_growth()),
        _ => ("The lag", replica.lag.bytes, rates.lag_growth()),
    };

    let rate = format_byte_rate(growth.abs());
    Some(match growth {
        1.0.. => format!("{what} grows by {rate}."),
        ..-1.0 => format!(
            "{what} shrinks by {rate}, and is gone in about {}.",
            format_seconds((bytes as f64 / -growth).max(1.0))
        ),
        _ => format!("{what} neither grows nor shrinks."),
    })
}

fn describe_outlook(replica: &LaggingReplica<'_>, cause: LagCause, closes_in: Option<f64>) -> Option<String> {
    if matches!(cause, LagCause::Paused | LagCause::PausedForAll) {
        let millis = replica.node.and_then(|node| node.unsigned("paused_timeout_milliseconds"));
        let end = millis.map(|millis| format!(" for another {}", format_seconds(millis as f64 / 1e3)));
        return Some(format!(
            "The link stays up, and the writes fill the memory of the replica{}.",
            end.unwrap_or_default()
        ));
    }

    let when = match closes_in? {
        ..1.0 => "at any moment".to_owned(),
        seconds => format!("in about {}", format_seconds(seconds)),
    };
    if closes_in == estimate_timeout(replica, cause) {
        return Some(format!("The link will time out {when}."));
    }
    Some(format!("The primary will close the link {when}, because of its output buffer limit."))
}

/// Seconds until the link is closed if nothing changes; `None` if it stays up, or if the settings are not known.
fn estimate_link_closure(replica: &LaggingReplica<'_>, cause: LagCause) -> Option<f64> {
    let overflow = if cause == LagCause::PausedForAll { None } else { estimate_overflow(replica) };
    overflow.into_iter().chain(estimate_timeout(replica, cause)).reduce(f64::min)
}

/// Seconds until one end has heard nothing from the other for `repl-timeout`.
fn estimate_timeout(replica: &LaggingReplica<'_>, cause: LagCause) -> Option<f64> {
    let (listener, silence) = match replica.node {
        Some(node) if cause == LagCause::LinkStalled => (node, node.member.link()?.last_io_seconds?),
        None if replica.is_frozen() => (replica.primary, replica.connection?.ack_age_seconds),
        _ => return None,
    };
    Some(listener.snapshot.unsigned_setting("repl-timeout")?.saturating_sub(silence) as f64)
}

/// Seconds until the output buffer on the primary reaches its hard limit, or has been above its soft limit for too long.
fn estimate_overflow(replica: &LaggingReplica<'_>) -> Option<f64> {
    let growth = replica.details.rates.map(|rates| rates.queue_growth()).filter(|growth| *growth > 0.0)?;
    let limits = replica.primary.replica_buffer_limits()?;

    // The time is negative for a limit that the buffer has passed.
    let seconds_to = |limit: u64| (limit as f64 - replica.queued_bytes() as f64) / growth;
    let soft = limits.soft.map(|limit| seconds_to(limit) + limits.soft_seconds);
    let seconds = limits.hard.map(seconds_to).into_iter().chain(soft).reduce(f64::min)?;
    (seconds < MAX_FORECAST).then_some(seconds.max(0.0))
}
