//! A primary that owns slots is alive, but none of its replicas can be promoted now: the link is down, the data is older
//! than the validity factor allows, the replica is loading, lacks most keys or has never synced, or
//! `cluster-replica-no-failover` is set. If the primary fails, its slots lose their owner.
//!
//! Other checks report a primary without any living replica (`replicas_missing`) and a failed primary (`failover_stalled`).
//! A link that is down because the primary does not reply does not prevent a promotion. If a replica does not reply to this
//! exporter and no peer flags it, the result is unknown, unless its primary misses it.

use super::redundancy::check_takeover;
use crate::checks::prelude::*;
use rce_cluster::shard::{Promotion, replicas_of};

pub(in crate::checks) static CHECK: Check = check! {
    code: "failover_not_ready",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "No failover candidate: if the primary of a shard fails now, its slots go down.",
    evaluate: evaluate,
    required_replies: RequiredReplies::Majority,
    sources: &[Source::ReplicaInfo("master_link_status")],
    causes.is_explained_by: Some(is_explained_by),
    causes.symptom: Symptom::Replication,
    metrics: &["shard_failures_survived"],
};

fn is_explained_by(finding: &Finding, away: &AwayNodes<'_>) -> bool {
    finding.situation != situation::FAILOVER_IS_DISABLED
        && (away.has_subject(finding) || away.has_role(finding, role::REPLICA))
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let owners = context.view.voting_members();
    CheckState::combine(owners.filter(|owner| !owner.is_failed).map(|owner| evaluate_primary(context, owner)))
}

fn evaluate_primary(context: &Context<'_>, primary: &Member) -> CheckState {
    let mut reasons = Vec::new();
    for replica in replicas_of(context.view, primary).filter(|replica| !replica.is_failed) {
        match check_takeover(context, replica, primary) {
            Promotion::Possible => return Clear,
            Promotion::Blocked(blocker) => reasons.push((replica, blocker)),
            Promotion::Unknown if replica.is_up() => {
                return Unknown(format!("replica {replica} does not report its link"));
            }
            Promotion::Unknown => return Unknown(format!("replica {replica} does not reply")),
        }
    }

    let Some((_, first)) = reasons.first() else { return Clear };
    let situation = first.situation;
    let blocked: Vec<String> = reasons
        .iter()
        .map(|(replica, blocker)| format!("{replica} cannot take over: {}.", blocker.why))
        .collect();
    let slots = format_count(primary.slots.len(), "slot");
    let headline = format!("No failover candidate for {primary}, the primary of {slots}.");
    let details = blocked.join(" ");

    let map = reasons.iter().map(|(replica, blocker)| (replica, blocker.why.as_str()));
    let of_situation = reasons.iter().filter(|(_, blocker)| blocker.situation == situation);
    let finding = Finding::new(Subject::node(primary), headline)
        .with_details(details)
        .in_situation(situation)
        .with_nodes(role::REPLICA, of_situation.map(|(replica, _)| *replica))
        .with_evidence("slots", primary.slots.clone())
        .with_map("replicas", map);

    if situation == situation::REPLICA_LACKS_KEYS {
        return Finding { caused_by: Some("replication_lag"), ..finding }.with_fluctuation(Gauge).into();
    }
    finding.into()
}
