//! A replica is further behind its primary than the limit. Both nodes report their offsets at different times; the lag
//! compares them at the same instant, so that a busy primary does not make a replica look slow.
//!
//! If the link is down or the replication ids differ, the offsets cannot be compared: that is a full sync or a broken link,
//! which `replica_link_down` reports. If a replica does not reply while its primary still sends to it, the last acknowledged
//! offset counts, and the evidence shows that. Failed replicas are reported by `node_failed`.

use super::replica_state::{connection_at_primary, find_replication_lag};
use crate::checks::prelude::*;
use crate::checks::source::REPLICATION_OFFSETS;
use crate::trackers::replication::{LagSource, ReplicationLag};

pub(in crate::checks) static CHECK: Check = check! {
    code: "replication_lag",
    severity: Severity::P2,
    hold: minutes(1),
    summary: "Replication lag: reads from a replica are stale, and a failover would lose writes.",
    evaluate: |context| evaluate_lags(context, 0, evaluate_replica),
    sources: REPLICATION_OFFSETS,
};

/// Evaluates the lag of each replica that has not failed and whose link is not down. The last known lag of one that does not
/// reply counts while its primary sends to it, and has had no acknowledgement for `min_ack_age` seconds.
pub(super) fn evaluate_lags(
    context: &Context<'_>,
    min_ack_age: u64,
    evaluate: fn(&Context<'_>, &Member, Option<ReplicationLag>) -> CheckState,
) -> CheckState {
    let members = context.view.members.iter().enumerate();
    let replicas = members.filter(|(_, member)| member.role == Some(Role::Replica) && !member.is_failed);
    CheckState::combine(replicas.map(|(index, replica)| {
        if replica.link().is_some_and(|link| !link.up) {
            return Clear;
        }
        let lag = find_replication_lag(context, index).filter(|lag| {
            lag.source == LagSource::ReplicaOffset
                || connection_at_primary(context, replica)
                    .is_some_and(|line| line.ack_age_seconds >= min_ack_age)
        });
        evaluate(context, replica, lag)
    }))
}

fn evaluate_replica(context: &Context<'_>, replica: &Member, lag: Option<ReplicationLag>) -> CheckState {
    let limit = context.limits.replication_lag_bytes;
    match lag {
        Some(lag) if lag.bytes > limit => build_finding(context, replica, lag, limit).into(),
        Some(_) => Clear,
        None => Unknown(format!("the offsets of {replica} and its primary cannot be compared")),
    }
}

/// A finding with the parts that both checks of the lag have in common. `ending` follows the first sentence of its summary.
pub(super) fn start_finding(
    context: &Context<'_>,
    replica: &Member,
    lag: ReplicationLag,
    ending: &str,
) -> Finding {
    let (state, situation) = match lag.source {
        LagSource::ReplicaOffset => ("lags", "slow_replica"),
        LagSource::LastKnownOffset => ("does not reply and lags up to", "replica_does_not_reply"),
    };
    let primary = context.end_label(replica.primary);
    let summary = format!("Replica {replica} {state} {lag} behind its primary {primary}. {ending}");
    Finding::new(Subject::node(replica), summary)
        .with_fluctuation((lag.source == LagSource::ReplicaOffset).then_some(Gauge))
        .in_situation(situation)
        .with_nodes("PRIMARY", context.view.primary_of(replica))
        .with_evidence("lag", Bytes(lag.bytes))
        .with_optional_evidence("behind_is_minimum", lag.is_older.then_some(true))
}

fn build_finding(context: &Context<'_>, replica: &Member, lag: ReplicationLag, limit: u64) -> Finding {
    let primary = context.view.primary_of(replica);
    let basis = match lag.source {
        LagSource::ReplicaOffset => "its own offset",
        LagSource::LastKnownOffset => "what it last acknowledged",
    };
    // From Valkey 9.2 on, a primary can slow down writes while a replica is behind.
    let throttling = primary.and_then(|primary| primary.setting("repl-throttling-enabled"));
    start_finding(context, replica, lag, &format!("The limit is {}.", format_bytes(limit)))
        // On the first poll it is not known when the primary was at the replica's offset.
        .with_optional_evidence("behind", (lag.seconds > 0.0).then_some(Seconds(lag.seconds)))
        .with_evidence("limit", Bytes(limit))
        .with_evidence("basis", basis)
        .with_optional_evidence("primary", primary.map(|primary| &primary.label))
        .with_optional_evidence("slows_writes", throttling.map(|value| value == "yes"))
}
