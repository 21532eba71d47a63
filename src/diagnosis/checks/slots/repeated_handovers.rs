//! Reports repeated handovers. A single handover pauses writes for a moment, which is no finding. Handovers are reported when they form a
//! series, or when three of them in ten minutes change no role.

use crate::checks::failover::{
    HandoverSeries, is_paused_by_series, list_current_series, list_handover_series,
};
use crate::checks::framework::remembered::{find_failed_handovers, may_be_older, observed_seconds};
use crate::checks::prelude::*;
use rce_cluster::shard::{link_down_reason, replicas_of};

const MIN_FAILED: u64 = 3;

/// Seconds of polls that are needed to distinguish a lasting pause from the pause of a single handover.
const PAUSE_DETECTION_SECONDS: f64 = 30.0;

/// One finding for each owner of slots whose shard keeps getting requests for a handover.
pub(super) fn list_repeated_handovers(context: &Context<'_>) -> Vec<Finding> {
    let all_series = list_current_series(context);

    let mut findings = Vec::new();
    for owner in context.view.owners() {
        match all_series.iter().find(|series| *series.shard == owner.shard) {
            Some(series) => findings.push(build_series_finding(context, owner, series)),
            None => findings.extend(find_timed_out_handovers(context, owner)),
        }
    }

    // A shard keeps only one finding, because in the middle of a handover both of its nodes can own the slots.
    findings.order_by(|one, other| one.subject.shard.cmp(&other.subject.shard));
    findings.dedup_by(|one, other| one.subject == other.subject);
    findings
}

/// One finding for each owner whose writes a series of handovers keeps paused.
pub(super) fn list_blocking_handovers(context: &Context<'_>) -> Vec<Finding> {
    let mut findings = Vec::new();
    for owner in context.view.owners().filter(|owner| is_paused_by_series(context, owner)) {
        let all_series = list_current_series(context);
        let Some(series) = all_series.iter().find(|series| *series.shard == owner.shard) else { continue };

        let harm = format!("Writes to its {} hang now.", format_count(owner.slots.len(), "slot"));
        let finding = build_series_finding(context, owner, series).with_details(harm);
        findings.push(Finding { over_since: None, ..finding });
    }
    findings
}

/// Returns the reason for an unknown result just after the exporter's start: the state file shows a series of handovers, and the polls
/// are still too few to show whether it keeps writes paused.
pub(super) fn find_unmeasured_pause(context: &Context<'_>) -> Option<&'static str> {
    if observed_seconds(context) >= PAUSE_DETECTION_SECONDS {
        return None;
    }

    let is_stored = |series: &HandoverSeries<'_>| may_be_older(context, series.first_at);
    list_current_series(context)
        .iter()
        .any(is_stored)
        .then_some("further polls must show whether repeated handovers keep writes paused")
}

/// Adds the findings about handovers to the findings about gaps. A finding about handovers replaces the finding about gaps in the same
/// shard, because it names their cause.
pub(super) fn add_to_gaps(handovers: &[Finding], gaps: CheckState) -> CheckState {
    if handovers.is_empty() {
        return gaps;
    }

    let others = gaps.findings().iter().filter(|gap| handovers.iter().all(|it| it.subject != gap.subject));
    CheckState::from_findings(handovers.iter().chain(others).cloned())
}

fn build_series_finding(context: &Context<'_>, owner: &Member, series: &HandoverSeries<'_>) -> Finding {
    let since = context.view.format_time(series.first_at);
    let headline =
        format!("{} handovers were requested since {since} in the shard of {owner}.", series.requests);
    let details = "Something keeps sending CLUSTER FAILOVER. Each request pauses the writes of the shard, for seconds if it fails. \
                   A forced one can lose writes.";

    let nodes = context.nodes_of_shard(owner).into_iter().map(|node| node.member);
    let asked = nodes.filter(|node| {
        let has_requested = node.cluster_info().is_some_and(|info| info.count_handover_requests() > 0);
        has_requested || node.count_calls(&["cluster|failover"]) > 0
    });
    let finding = Finding::new(Subject::shard(&owner.shard), headline)
        .with_details(details)
        .in_situation("handovers_repeat")
        .with_nodes(role::NODE, [owner])
        .with_nodes("ASKED", asked)
        .with_evidence("slots", owner.slots.clone())
        .with_evidence("gaps", Count(series.requests))
        .with_list("owners", [owner])
        .with_evidence("last_at", context.time(series.last_at));
    Finding {
        title: Some("Repeated handovers"),
        first_event_at: Some(series.first_at),
        over_since: Some(series.last_at),
        ..finding
    }
}

fn find_timed_out_handovers(context: &Context<'_>, owner: &Member) -> Option<Finding> {
    let failed = find_failed_handovers(context, owner.id).filter(|failed| failed.count >= MIN_FAILED)?;
    // Failed requests that belong to an ended series are skipped, because they were reported with that series.
    let has_them =
        |series: &HandoverSeries<'_>| *series.shard == owner.shard && series.last_at >= failed.last_at;
    if list_handover_series(context).iter().any(has_them) {
        return None;
    }

    let requests = replicas_of(context.view, owner)
        .filter_map(|it| Some((it.cluster_info()?.count_handover_requests(), it)));
    let replica =
        requests.filter(|(count, _)| *count > 0).max_by_key(|(count, _)| *count).map(|(_, replica)| replica);

    let headline = format!(
        "{} manual failovers have timed out since {} on {owner}.",
        failed.count,
        context.view.format_time(failed.first_at)
    );
    let mut details = "Each has paused its writes for seconds.".to_owned();
    if let Some(replica) = replica {
        let why = link_down_reason(replica).map(|why| format!(", and {why}")).unwrap_or_default();
        details += &format!(" {replica} gets CLUSTER FAILOVER{why}.");
    }

    let finding = Finding::new(Subject::shard(&owner.shard), headline)
        .with_details(details)
        .in_situation("handovers_time_out")
        .with_nodes(role::NODE, [owner])
        .with_nodes(role::REPLICA, replica)
        .with_evidence("slots", owner.slots.clone())
        .with_evidence("gaps", Count(failed.count))
        .with_list("owners", [owner])
        .with_evidence("last_at", context.time(failed.last_at));
    Some(Finding {
        title: Some("Failed handovers"),
        first_event_at: Some(failed.first_at),
        over_since: Some(failed.last_at),
        ..finding
    })
}
