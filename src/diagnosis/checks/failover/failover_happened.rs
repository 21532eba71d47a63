//! A replica became the primary of slots that its primary owned, planned or not, within the last `failover_recent_seconds`.
//! Only failovers that this exporter observed are reported; its first poll shows none.
//!
//! The evidence `uncovered` is the time from the last reply of the old primary until the exporter first saw the new primary.
//! If a shard had several failovers, the steps are for the last one that was no confirmed handover.
//!
//! The failovers of a series of handovers are left to `slots_interrupted`, so that the series sends one message.

use std::time::Duration;

use super::handover_series::list_handover_series;
use crate::checks::framework::remembered::{describe_late_sight, find_stall_since, work_before_silence};
use crate::checks::node_states::{Restarts, describe_work, list_restarts};
use crate::checks::prelude::*;
use rce_cluster::model::event_log::restart::Restart;
use rce_cluster::model::event_log::stall::Stall;
use rce_cluster::model::finding::{NodeGroup, Planning};
use rce_cluster::model::formats::{format_exact_duration, join_first};
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::is_claimant;
use rce_trackers::failover::Failover;

pub(in crate::checks) static CHECK: Check = check! {
    code: "failover_happened",
    severity: Severity::P3,
    hold: seconds(0),
    summary: "Failover: a replica took over the slots of its primary.",
    question: Question::OnePrimaryPerSlot,
    evaluate: evaluate,
    steps.shares_steps_of: Some("slots_flapping"),
    alerting.reports_planned_work: true,
    causes.is_explained_by: Some(is_explained_by),
    causes.join_findings: Some(join_failovers),
    alerting.expiry: Some(|limits| {
        let time = format_exact_duration(limits.failover_recent_seconds);
        format!("This finding ends {time} after the failover.")
    }),
    limits: &["failover_recent_seconds"],
    metrics: &["failovers_total"],
};

fn is_explained_by(finding: &Finding, away: &AwayNodes<'_>) -> bool {
    finding
        .after_failure
        .as_ref()
        .and_then(|(label, _)| away.view.member_by_label(label))
        .is_some_and(|old| away.contains(old))
}

/// A failover whose old primary replies again.
struct EndedOutage<'a> {
    at: MonotonicTime,
    old_primary: &'a Member,
    finding: &'a mut Finding,
}

/// Joins the failovers of one outage into one problem after their old primaries are back. Failovers belong together if they have the same
/// situation and follow each other within the node timeout, or within 1.5 poll intervals if that is longer. The steps look for the cause on
/// the first old primary.
fn join_failovers(context: &Context<'_>, findings: &mut [Finding]) {
    let view = context.view;
    let mut failovers = Vec::new();
    for finding in findings.iter_mut().filter(|it| it.group.is_none()) {
        let Some((label, at)) = finding.after_failure.clone() else { continue };
        if let Some(old_primary) = view.member_by_label(&label)
            && old_primary.is_up()
        {
            failovers.push(EndedOutage { at, old_primary, finding });
        }
    }

    failovers.order_by_key(|it| (it.finding.situation, it.at));
    let max_gap = context.node_timeout().max(context.interval.as_secs_f64() * 1.5);
    let batches = failovers.chunk_by_mut(|one, next| {
        one.finding.situation == next.finding.situation && next.at.seconds_since(one.at) <= max_gap
    });

    for batch in batches.filter(|batch| batch.len() > 1) {
        let old = batch.iter().map(|it| it.old_primary).collect_vec();
        let name = format!("{} shards", old.len());
        let when = view.format_time(batch[0].at);
        let title = format!("Failovers in {name}");
        let headline = format!("{title} at {when}.");
        let takeover =
            format!("Replicas took over from {}, which replied again afterwards.", join_first(&old, 4));
        let details = format!("{} {takeover}", describe_late_sight(context, batch[0].at)).trim().to_owned();

        let group = NodeGroup {
            nodes: old.iter().map(|node| node.id).collect(),
            name,
            title,
            ..NodeGroup::default()
        };
        let findings = batch.iter_mut().map(|it| &mut *it.finding).collect();
        Finding::join(findings, group, &headline, &details, view);
    }
}

/// Most handovers of a shard that count as planned work: one before a restart, and one back.
const MAX_PLANNED_HANDOVERS: usize = 2;

/// Seconds after a requested failover within which a stop of the old primary counts as part of the same planned work.
const MAX_STOP_DELAY: f64 = 60.0;

fn evaluate(context: &Context<'_>) -> CheckState {
    let failovers = &context.history.topology.failovers;
    let now = context.view.polled_at;
    if context.is_first_poll() {
        return Unknown("the first poll shows no change".to_owned());
    }

    let mut reported = list_handover_series(context);
    if !context.is_code_enabled("slots_interrupted") {
        reported.clear();
    }

    let window = context.limits.failover_recent_seconds;
    let recent = failovers.iter().filter(|failover| now.seconds_since(failover.seen_at) <= window);
    let unreported = recent.filter(|it| !reported.iter().any(|series| series.contains(it, context.interval)));
    let by_shard = group_by(unreported, |failover| &failover.shard);
    CheckState::from_findings(by_shard.values().filter_map(|all| build_finding(context, all)))
}

/// One finding per shard, about its last failover: a shard may fail over several times. The steps are for the last one that was
/// no handover, so that a handover back to the old primary does not hide its failure.
fn build_finding(context: &Context<'_>, all: &[&Failover]) -> Option<Finding> {
    let last = *all.last()?;
    let mut finding = Finding::new(Subject::shard(&last.shard), write_headline(context, last))
        .with_details(describe_late_sight(context, last.seen_at))
        .with_details(write_details(context, last))
        .with_magnitude(all.iter().map(|failover| failover.uncovered_seconds).sum())
        .with_evidence("before", &last.old_primary)
        .with_evidence("after", &last.new_primary)
        .with_evidence("at", context.time(last.seen_at))
        .with_evidence("uncovered", Seconds(last.uncovered_seconds))
        .with_evidence("failovers", Count(all.len() as u64));

    if let Some(failover) = all.iter().rfind(|it| !it.is_handover && it.awaited_node.is_none()) {
        if *failover != last {
            finding = finding
                .with_details(write_headline(context, failover))
                .with_details(write_details(context, failover));
        }
        finding.after_failure = Some((failover.old_primary.clone(), failover.seen_at));

        let old = context.view.member_by_label(&failover.old_primary);
        if old.is_some_and(|old| is_claimant(context.view, old)) {
            finding.caused_by = Some("split_brain");
        }
        return Some(choose_steps(context, finding, failover));
    }

    if all.iter().any(|failover| !failover.is_handover) {
        return Some(Finding { planning: Planning::Undecided, ..finding.in_situation("may_be_handover") });
    }
    if all.len() > MAX_PLANNED_HANDOVERS {
        let window = format_seconds(context.limits.failover_recent_seconds);
        finding.add_details(format!("The shard had {} handovers within {window}.", all.len()));
        return Some(finding.in_situation("repeated_handovers"));
    }
    Some(Finding { planning: Planning::Planned, ..finding.in_situation("confirmed_handover") })
}

fn write_headline(context: &Context<'_>, failover: &Failover) -> String {
    let Failover { seen_at, old_primary, new_primary, .. } = failover;
    let is_decided = failover.awaited_node.is_none();
    let kind = if failover.is_handover {
        "Planned handover"
    } else if is_decided && was_requested(context, failover) && !find_restarts(context, failover).is_empty() {
        "Failover on request"
    } else {
        "Failover"
    };

    format!("{kind} at {}: {new_primary} took over from {old_primary}.", context.view.format_time(*seen_at))
}

fn write_details(context: &Context<'_>, failover: &Failover) -> String {
    if failover.is_handover {
        return "It was requested with CLUSTER FAILOVER.".to_owned();
    }
    if failover.awaited_node.is_some() {
        return "It may be a planned handover.".to_owned();
    }

    let impact = if failover.uncovered_seconds > 0.0 {
        format!("Its slots had no live owner for up to {}", format_seconds(failover.uncovered_seconds))
    } else {
        "Its slots had a live owner in every poll".to_owned()
    };

    let restarts = Restarts::new(find_restarts(context, failover));
    let stall = find_explaining_stall(context, failover);
    let mut text = match restarts {
        Some(restarts) if was_requested(context, failover) => {
            format!("{impact}. Then {}.", restarts.describe_without_cause())
        }
        Some(restarts) => {
            let cause = restarts.describe();
            let process = restarts.describe_process();
            format!("{impact}. {cause}.{process}")
        }
        None => {
            let work = if stall.is_none() { describe_last_work(context, failover) } else { None };
            format!("{impact}.{}", work.unwrap_or_default())
        }
    };
    if let Some(stall) = stall {
        text += &format!(" {}.", stall.describe());
    }
    text
}

/// Describes what the old primary was doing just before it stopped replying and was replaced. The sentence starts with a space.
fn describe_last_work(context: &Context<'_>, failover: &Failover) -> Option<String> {
    let old = context.view.member_by_label(&failover.old_primary)?;
    let Seen { value, age } = work_before_silence(context, old.id) else { return None };
    let before_failover = age - context.view.polled_at.seconds_since(failover.seen_at);
    let gap = 0.0..=failover.uncovered_seconds + 2.0 * context.node_timeout();
    gap.contains(&before_failover).then(|| format!(" When last seen, {old} was {}.", describe_work(value)))
}

/// The stall of the old primary that has caused a failover.
fn find_explaining_stall<'a>(context: &Context<'a>, failover: &Failover) -> Option<&'a Stall> {
    let old = context.view.member_by_label(&failover.old_primary)?;
    let stall = find_stall_since(context, old.id, failover.seen_at.minus(minutes(1)));
    stall.filter(|stall| stall.explains(failover.seen_at))
}

/// Finds the restarts of the old primary since it last served clients. After a requested handover, a restart also counts if the node
/// stopped a moment after the poll that showed the failover.
fn find_restarts<'a>(context: &Context<'a>, failover: &Failover) -> Vec<&'a Restart> {
    let uncovered = Duration::try_from_secs_f64(failover.uncovered_seconds).unwrap_or_default();
    let first = failover.seen_at.minus(uncovered).plus(Duration::from_millis(1));
    let is_behind = |restart: &Restart| {
        let is_soon_after = *restart.label == *failover.old_primary
            && uncovered.is_zero()
            && (0.0..=MAX_STOP_DELAY).contains(&restart.last_seen.at.seconds_since(failover.seen_at));
        is_soon_after || (restart.last_seen.was_owner && restart.overlaps(first, failover.seen_at))
    };
    let mut restarts = list_restarts(context, &failover.shard);
    restarts.retain(|restart| is_behind(restart));
    restarts
}

/// Whether somebody has requested a failover: it came too soon for the peers to have flagged a stopped primary as failed.
fn was_requested(context: &Context<'_>, failover: &Failover) -> bool {
    context.view.known_node_timeout().is_some_and(|timeout| failover.uncovered_seconds < timeout)
}

/// Sets the situation and the nodes for a failover that is no confirmed handover.
fn choose_steps(context: &Context<'_>, mut finding: Finding, failover: &Failover) -> Finding {
    let new = context.view.member_by_label(&failover.new_primary);
    finding = finding.with_nodes(role::PRIMARY, new);

    let all = find_restarts(context, failover);
    let is_back = all.iter().all(|it| context.view.member(it.node).is_some_and(|old| old.info().is_some()));
    if let Some(restarts) = Restarts::new(all) {
        finding = restarts.add_evidence(finding);
        if is_back && was_requested(context, failover) {
            return finding.in_situation("failover_was_requested");
        }
        if is_back {
            return restarts.add_steps(context, finding);
        }
    }

    let old = context.view.member_by_label(&failover.old_primary);
    // A state file of version 0.4.0 lacks `has_old_primary_replied`, so a failover without uncovered time counts as well.
    let has_replied = failover.has_old_primary_replied || failover.uncovered_seconds == 0.0;
    let has_kept_replying = has_replied && old.is_none_or(Member::is_up);
    let is_explained = !has_kept_replying && find_explaining_stall(context, failover).is_some();

    // `node_failed` has the same steps for the old primary, so a person gets only one list.
    if old.is_some_and(|old| !old.is_up() && old.has_its_address()) {
        finding = finding.with_repair_by("node_failed", old);
    }

    let situation = if has_kept_replying { "old_primary_kept_replying" } else { "old_primary_did_not_reply" };
    let is_old_gone = old.is_none_or(|old| !old.is_up() && !old.has_its_address());
    finding
        .in_situation(situation)
        .with_nodes("STOPPED", old.filter(|old| !old.is_up()))
        .with_nodes("HEIR", if is_old_gone { new } else { None })
        .with_nodes("BLOCKED", old.filter(|old| old.is_up() && is_explained))
        .with_nodes(role::RUNNING, old.filter(|old| old.is_up() && !is_explained))
}
