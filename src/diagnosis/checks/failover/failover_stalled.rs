//! A majority flags a primary that owns slots as FAIL, at least one of its replicas is alive, and none was promoted within
//! factor × node timeout + grace. It is reported at once if every replica is known to be unable to take over.
//!
//! The time counts from when this exporter first saw the primary failed, or from the last pong that a peer received from it,
//! by that peer's clock, so that an exporter that starts later reports the failure too. If all replicas are dead, there is
//! nothing to promote: `slots_uncovered` reports that.

use super::failover_progress::{
    describe_time_since_failure, failover_timeout, find_failure_of_unknown_age, seconds_since_failure,
};
use super::promotion::group_candidates;
use crate::checks::impact::{measure_impact, slots_failing_with};
use crate::checks::prelude::*;
use rce_cluster::model::impact::Effect;
use rce_cluster::shard::{Votes, find_promotion_blocker, replicas_of};

pub(in crate::checks) static CHECK: Check = check! {
    code: "failover_stalled",
    severity: Severity::P1,
    hold: seconds(15),
    summary: "Failover stalled: a primary has failed, and no replica took over its slots.",
    question: Question::OnePrimaryPerSlot,
    evaluate: evaluate,
    explains: &["node_failed", "failover_not_ready", "replica_orphaned", "replica_link_down"],
    required_replies: RequiredReplies::Majority,
    sources: &[Source::Gossip],
    inputs.in_paste: Some((Reads::Rows, Clearing::Never)),
    causes.is_explained_by: Some(|finding, away| away.has_subject(finding)),
    limits: &["failover_timeout_factor", "failover_grace_seconds"],
    metrics: &["slots_uncovered", "failovers_total"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let failed = context.view.voting_members().filter(|owner| owner.is_failed);
    CheckState::from_findings(failed.filter_map(|owner| evaluate_primary(context, owner)))
        .or_unknown(find_failure_of_unknown_age(context))
}

fn evaluate_primary(context: &Context<'_>, primary: &Member) -> Option<Finding> {
    let replicas =
        replicas_of(context.view, primary).filter(|node| node.is_up() || !node.is_failed).collect_vec();
    let reasons =
        replicas.iter().map(|replica| Some(find_promotion_blocker(context.view, replica)?.why)).collect_vec();
    let is_blocked = reasons.iter().all(Option::is_some);
    let allowed = failover_timeout(context);
    let waited = seconds_since_failure(context, primary);
    if replicas.is_empty() || (!is_blocked && waited.is_none_or(|waited| waited <= allowed)) {
        return None;
    }

    let has_quorum = Votes::from_working(context.view).has_quorum();
    let why = match &*reasons {
        _ if !has_quorum => "there is no majority of voting primaries to elect one".to_owned(),
        [Some(why)] => why.clone(),
        _ if is_blocked => "none of them can take over".to_owned(),
        _ => "the reason is only in their logs".to_owned(),
    };

    let duration =
        describe_time_since_failure(context, primary).map(|time| format!(" for {time}")).unwrap_or_default();
    let slots = context.view.reference_row(primary.id).map_or(0, |row| row.slots.len());
    let headline = format!(
        "Failover stalled{duration}: {} of failed primary {primary} {} down.",
        format_count(slots, "slot"),
        choose_form(slots, "is", "are"),
    );
    let details = format!("{} was not promoted: {why}.", replicas.iter().join(", "));

    let states =
        reasons.iter().map(|why| why.as_deref().unwrap_or("could be promoted as far as can be seen"));
    let failing = slots_failing_with(context, &primary.slots);
    let finding = Finding::new(Subject::node(primary), headline)
        .with_details(details)
        .with_magnitude(slots.into())
        .with_impact(measure_impact(context, Effect::CommandsFail, &failing))
        .with_optional_evidence("waited", waited.map(Seconds))
        .with_evidence("patience", Seconds(allowed))
        .with_evidence("quorum", has_quorum)
        .with_evidence("primary_replies", primary.is_up())
        .with_map("replicas", replicas.iter().zip(states));
    Some(group_candidates(context, primary).add_evidence(finding))
}
