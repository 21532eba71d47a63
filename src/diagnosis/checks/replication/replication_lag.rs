//! A replica is further behind its primary than the limit in bytes, or a write has been missing on it for longer than the limit in
//! seconds. Both nodes report their offsets at different times; the lag compares them at the same instant, so that a busy primary
//! does not make a replica look slow. Only the time that two replies prove counts, so that rare or late polls add nothing to it.
//!
//! If the link is down or the replication ids differ, the offsets cannot be compared: that is a full sync or a broken link,
//! which `replica_link_down` reports. If a replica does not reply while its primary still sends to it, the last acknowledged
//! offset counts, and the evidence shows that. Failed replicas are reported by `node_failed`.
//!
//! A replica that has never acknowledged data has no known offset. It lags if it receives nothing while its primary runs writes.
//! A replica that lacks most keys has missed writes, too, whatever its offset is.
//!
//! The seconds do not count while a replica that catches up after a sync has a grace: see `grace`.
//!
//! A pause of the replica that began before the first poll is reported at once, because its age is unknown. The evidence `behind` comes
//! from the offsets of the last 120 polls, and is a minimum if the replica is further behind. The rates are those of the last 20
//! seconds, and `link_closes_in` assumes that they stay so.

use super::grace::{MAX_CATCH_UP_TIME, has_grace};
use super::lag_causes::is_paused;
use super::lag_finding::start_finding;
use super::lagging_replica::{LaggingReplica, evaluate_lags};
use super::missing_keys::find_incomplete_replica;
use super::unacknowledged::evaluate_silent_stream;
use crate::checks::framework::remembered::observed_seconds;
use crate::checks::framework::source::REPLICATION_OFFSETS;
use crate::checks::prelude::*;

pub static CHECK: Check = check! {
    code: "replication_lag",
    severity: Severity::P2,
    hold: minutes(1),
    summary: "Replication lag: reads from a replica are stale, and a failover would lose writes.",
    question: Question::DataSafe,
    evaluate: evaluate,
    causes.is_about_own_node: true,
    steps.shares_steps_of: Some("node_saturated"),
    sources: REPLICATION_OFFSETS,
    causes.is_explained_by: Some(|finding, away| away.breaks_link(finding)),
    causes.symptom: Symptom::Replication,
    limits: &["replication_lag_bytes", "replication_lag_seconds"],
    metrics: &["node_replication_lag_bytes", "node_replication_lag_seconds"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let mut of_unknown_age = None;
    let state = evaluate_lags(context, |member, replica| {
        if let Some(state) = evaluate_silent_stream(context, member) {
            if let Unknown(why) = &state {
                of_unknown_age = Some(why.clone());
            }
            return state;
        }

        if let Some(finding) = find_incomplete_replica(context, member) {
            return finding.into();
        }

        let Some(replica) = replica else {
            return Unknown(format!("the offsets of {member} and its primary cannot be compared"));
        };
        if has_lagged_from_the_start(context, &replica) {
            of_unknown_age = Some(format!("it is not known yet for how long {member} has been behind"));
        }
        CheckState::from_findings(find_lag(context, &replica))
    });
    state.or_unknown(of_unknown_age)
}

/// Whether the first missing write is older than the first poll, so that it can have any age.
fn has_lagged_from_the_start(context: &Context<'_>, replica: &LaggingReplica<'_>) -> bool {
    let unseen = observed_seconds(context) - replica.lag.seconds;
    replica.lag.is_older && unseen <= context.interval.as_secs_f64().max(1.0)
}

fn find_lag(context: &Context<'_>, replica: &LaggingReplica<'_>) -> Option<Finding> {
    let limit = context.choose_whole_limit(Level::Fluctuating, context.limits.replication_lag_bytes);
    let max_age = context.choose_limit(Level::Fluctuating, context.limits.replication_lag_seconds);
    let LaggingReplica { member, lag, details, primary, .. } = *replica;
    // A replica that catches up after a sync is given time, because a full sync ends with data that is as old as the sync took.
    let is_excused =
        details.is_after_link_loss && has_grace(context, member, replica.measure_pace(), MAX_CATCH_UP_TIME);
    let is_old = details.min_seconds > max_age && !is_excused;
    let may_be_old =
        details.has_stopped_applying && is_paused(replica) && has_lagged_from_the_start(context, replica);

    let ending = if lag.bytes > limit {
        format!("The alert threshold for the lag is {}.", format_bytes(limit))
    } else if is_old {
        format!("The alert threshold for the lag is {}.", format_seconds(max_age))
    } else if may_be_old {
        "The pause began before the first poll.".to_owned()
    } else {
        return None;
    };

    let basis = if replica.is_exact() { "its own offset" } else { "what it last acknowledged" };
    // From Valkey 9.2 on, a primary can slow down writes while a replica is behind.
    let throttling = primary.setting("repl-throttling-enabled");
    let finding = start_finding(context, replica, &ending)
        // On the first poll it is not known when the primary was at the replica's offset.
        .with_optional_evidence("behind", (lag.seconds > 0.0).then_some(Seconds(lag.seconds)))
        .with_evidence("limit", Bytes(limit))
        .with_evidence("behind_limit", Seconds(max_age))
        .with_evidence("basis", basis)
        .with_evidence("primary", &primary.member.label)
        .with_optional_evidence("slows_writes", throttling.map(|value| value == "yes"));
    Some(if is_old || may_be_old { finding.with_fluctuation(Fluctuation::Age) } else { finding })
}
