//! A primary that owns slots is alive, but none of its replicas can be promoted now: the link is down, the data is older
//! than the validity factor allows, the replica is loading, lacks most keys or has never synced, or
//! `cluster-replica-no-failover` is set. If the primary fails, its slots lose their owner.
//!
//! Or the replicas that could be promoted would all lose keys or refuse clients then: see `list_weaknesses`.
//!
//! Other checks report a primary without any living replica (`replicas_missing`) and a failed primary (`failover_stalled`).
//! A link that is down because the primary does not reply does not prevent a promotion. If a replica does not reply to this
//! exporter and no peer flags it, the result is unknown, unless its primary misses it.

use super::redundancy::check_takeover;
use crate::checks::prelude::*;
use rce_cluster::shard::{Promotion, PromotionBlocker, list_weaknesses, replicas_of};

pub(in crate::checks) static CHECK: Check = check! {
    code: "failover_not_ready",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "No failover candidate: if the primary of a shard fails now, its slots go down or are served badly.",
    question: Question::SurvivesNextFailure,
    evaluate: evaluate,
    required_replies: RequiredReplies::Majority,
    sources: &[Source::ReplicaInfo("master_link_status")],
    causes.is_explained_by: Some(is_explained_by),
    causes.symptom: Symptom::Replication,
    metrics: &["shard_failures_survived"],
};

const REPLICA_IS_WEAK: &str = "replica_is_weak";

fn is_explained_by(finding: &Finding, away: &AwayNodes<'_>) -> bool {
    ![situation::FAILOVER_IS_DISABLED, REPLICA_IS_WEAK].contains(&finding.situation)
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
            Promotion::Possible => match find_weakness(context, replica) {
                Some(weakness) => reasons.push((replica, weakness)),
                None => return Clear,
            },
            Promotion::Blocked(blocker) => reasons.push((replica, blocker)),
            Promotion::Unknown if replica.is_up() => {
                return Unknown(format!("replica {replica} does not report its link"));
            }
            Promotion::Unknown => return Unknown(format!("replica {replica} does not reply")),
        }
    }

    // A weak replica is the one that would be promoted, so it comes first.
    reasons.order_by_key(|(_, reason)| reason.situation != REPLICA_IS_WEAK);
    let Some((first, reason)) = reasons.first() else { return Clear };
    let situation = reason.situation;
    let slots = format_count(primary.slots.len(), "slot");
    let headline = format!("No failover candidate for {primary}, the primary of {slots}.");
    let details = reasons.iter().map(|(replica, reason)| describe_reason(replica, reason)).join(" ");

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
    if situation == REPLICA_IS_WEAK {
        let caused_by = first.has_failed_to_save().then_some("persistence_failing");
        return Finding { caused_by, ..finding }.with_fluctuation(Gauge).into();
    }
    finding.into()
}

/// Finds the worst way in which a replica would serve worse than its primary.
fn find_weakness(context: &Context<'_>, replica: &Member) -> Option<PromotionBlocker> {
    let weakness = list_weaknesses(context.view, replica).into_iter().find(|weakness| !weakness.is_slight)?;
    Some(PromotionBlocker { situation: REPLICA_IS_WEAK, why: weakness.text })
}

fn describe_reason(replica: &Member, reason: &PromotionBlocker) -> String {
    if reason.situation == REPLICA_IS_WEAK {
        return reason.why.clone();
    }
    format!("{replica} cannot take over: {}.", reason.why)
}
