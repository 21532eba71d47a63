//! The same slots have been without service three times in ten minutes: see `trackers::slots`. Only gaps count for
//! which `slots_uncovered` did not page. A missing reply counts only if the server or its peers show that it was blocked: the delay
//! may have been on the exporter's own path.
//!
//! Restarts are the cause if they are behind at least half of the gaps. A poll sees another reason in each phase of a restart.
//!
//! The check also fires while handovers follow each other so closely that the writes of a shard stay paused.

use std::time::Duration;

use super::repeated_handovers::{
    add_to_gaps, find_unmeasured_pause, list_blocking_handovers, list_repeated_handovers,
};
use super::slots_uncovered;
use crate::checks::POLL_JITTER;
use crate::checks::framework::remembered::find_stall_since;
use crate::checks::node_states::{Restarts, list_restarts, with_steps_for_stall};
use crate::checks::prelude::*;
use rce_cluster::model::event_log::stall::{CLIENT_PAUSE, Stall, StallCause};
use rce_cluster::model::gap_reason::GapReason;
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::slots::Gap;

pub(in crate::checks) static CHECK: Check = check! {
    code: "slots_flapping",
    severity: Severity::P1,
    hold: seconds(0),
    summary: "Flapping slots: commands on the same slots fail again and again, each time for seconds.",
    question: Question::ApplicationsServed,
    evaluate: evaluate,
    explains: &["slots_interrupted", "node_stalled"],
    steps.shares_steps_of: Some("node_stalled"),
    causes.symptom: Symptom::Slowness,
    metrics: &["slots_unserved_seconds_total"],
    uncounted_harm: UncountedHarm::AtRisk,
};

const MIN_GAPS: usize = 3;
const WINDOW: Duration = minutes(10);

fn evaluate(context: &Context<'_>) -> CheckState {
    add_to_gaps(&list_blocking_handovers(context), find_repeated_gaps(context, MIN_GAPS, WINDOW))
        .or_unknown(find_unmeasured_pause(context))
}

/// Whether this check pages for the slots of a node because the node is blocked again and again.
pub(in crate::checks) fn pages_for_stalls(context: &Context<'_>, node: &Member) -> bool {
    has_paged_for_stalls_within(context, node, WINDOW)
}

/// Whether this check has paged for a node's series of stalls whose last stall was `at` this time, and that page has ended.
pub(in crate::checks) fn has_ended_page_for_stall(
    context: &Context<'_>,
    node: &Member,
    at: MonotonicTime,
) -> bool {
    let window = WINDOW + context.view.polled_at.duration_since(at);
    has_paged_for_stalls_within(context, node, window) && !pages_for_stalls(context, node)
}

fn has_paged_for_stalls_within(context: &Context<'_>, node: &Member, window: Duration) -> bool {
    let own = list_gaps(context, window)
        .filter(|gap| gap.reason == GapReason::SlowOwner && !gap.slots.is_disjoint(&node.slots));
    own.count() >= MIN_GAPS && context.pages_for(&CHECK)
}

fn list_gaps<'a>(context: &Context<'a>, window: Duration) -> impl Iterator<Item = &'a Gap> {
    context.history.service.gaps.iter().filter(move |gap| {
        gap.is_confirmed
            && context.view.polled_at.duration_since(gap.began_at) <= window
            && !has_paged(context, gap)
    })
}

/// One finding for each shard with slots that had `limit` gaps within the window.
pub(super) fn find_repeated_gaps(context: &Context<'_>, limit: usize, window: Duration) -> CheckState {
    let gaps = list_gaps(context, window).collect_vec();
    if gaps.len() < limit {
        return Clear.or_unknown(context.is_first_poll().then_some("the first poll shows no change"));
    }

    // `repeated[n]` has the slots with more than n gaps.
    let mut repeated = vec![SlotSet::new(); limit];
    for gap in &gaps {
        for count in (1..limit).rev() {
            repeated[count] = repeated[count].union(&repeated[count - 1].intersection(&gap.slots));
        }
        repeated[0] = repeated[0].union(&gap.slots);
    }

    let owners = context.view.voting_members().ordered_by_key(|owner| &owner.label);
    CheckState::from_findings(
        owners.filter_map(|owner| build_finding(context, owner, &repeated[limit - 1], &gaps)),
    )
}

/// Whether `slots_uncovered` has paged for a gap, because its slots were uncovered for the hold time of that check. That time can be
/// shorter than the gap, because the slots of a dead owner count as covered until its peers flag it.
fn has_paged(context: &Context<'_>, gap: &Gap) -> bool {
    context.pages_for(&slots_uncovered::CHECK)
        && gap.uncovered + POLL_JITTER >= context.find_hold(&slots_uncovered::CHECK)
}

fn build_finding(
    context: &Context<'_>,
    owner: &Member,
    repeated: &SlotSet,
    gaps: &[&Gap],
) -> Option<Finding> {
    let slots = owner.slots.intersection(repeated).non_empty()?;
    let gaps = gaps.iter().copied().filter(|gap| !gap.slots.is_disjoint(&slots)).collect_vec();
    let first = gaps.first()?;
    let last = gaps.last()?;
    let total = gaps.iter().map(|gap| gap.seconds).sum();

    let (which, details) = if slots.ranges().len() == 1 {
        (format!("slots {slots}"), String::new())
    } else {
        (format!("{} slots", slots.len()), format!("The slots are {}.", slots.abbreviate()))
    };
    let headline = format!(
        "{} gaps in the service of {which} of {owner} within {}, {} in total.",
        gaps.len(),
        format_seconds(context.view.polled_at.seconds_since(first.began_at)),
        format_seconds(total)
    );

    let mut finding = Finding::new(Subject::shard(&owner.shard), headline)
        .with_details(details)
        .with_magnitude(total)
        .with_evidence("slots", slots)
        .with_evidence("gaps", Count(gaps.len() as u64))
        .with_evidence("unserved", Seconds(total))
        .with_list("owners", gaps.iter().filter_map(|gap| gap.owner.as_ref()).ordered().dedup())
        .with_evidence("last_at", context.time(last.began_at));
    finding.first_event_at = gaps.iter().map(|gap| gap.began_at).min();
    finding.over_since =
        Some(last.began_at.plus(Duration::try_from_secs_f64(last.seconds).unwrap_or_default()));

    let mut restarts = list_restarts(context, &owner.shard);
    restarts.retain(|restart| gaps.iter().any(|gap| gap.overlaps(restart)));
    let mut others = gaps.clone();
    others.retain(|gap| !restarts.iter().any(|restart| gap.overlaps(restart)));
    match Restarts::new(restarts) {
        Some(restarts) if others.len() * 2 <= gaps.len() => Some(restarts.explain(context, finding)),
        Some(restarts) => Some(restarts.mention(add_reason(context, finding, owner, &others, gaps.len())?)),
        None => add_reason(context, finding, owner, &others, gaps.len()),
    }
}

/// Ends the summary with the most frequent reason of these gaps, and sets the steps for it. The finding has `count` gaps in all.
fn add_reason(
    context: &Context<'_>,
    mut finding: Finding,
    owner: &Member,
    gaps: &[&Gap],
    count: usize,
) -> Option<Finding> {
    let count_alike = |gap: &Gap| gaps.iter().filter(|other| other.reason == gap.reason).count();
    let last = gaps.iter().max_by_key(|gap| count_alike(gap))?;
    let (situation, cause) = match last.reason {
        GapReason::NoOwner => ("owner_ends", "was down"),
        GapReason::SlowOwner => ("owner_is_blocked", "was blocked"),
        GapReason::ClusterDown => (situation::OWNER_IS_CUT_OFF, "reported cluster_state:fail"),
        GapReason::WritesPaused => (situation::WRITES_ARE_PAUSED, "had paused writes"),
    };

    let label = last.owner.as_ref().unwrap_or(&owner.label);
    let node = context.view.member_by_label(label).unwrap_or(owner);
    let alike = gaps.iter().filter(|gap| gap.reason == last.reason && gap.owner == last.owner).count();
    let share = if alike == count { "each".to_owned() } else { alike.to_string() };
    finding.add_details(format!("In {share} of them, {label} {cause}."));

    if last.reason == GapReason::WritesPaused
        && let Some(handovers) =
            list_repeated_handovers(context).into_iter().find(|it| it.subject == finding.subject)
    {
        return Some(Finding { evidence: finding.evidence, magnitude: finding.magnitude, ..handovers });
    }

    let stall = find_main_stall(context, node, gaps.first()?.began_at);
    if let Some(stall) = stall
        && stall.cause != StallCause::Unknown
    {
        finding.add_details(format!("{}.", stall.describe()));
    }
    finding.lacks_cause =
        last.reason == GapReason::SlowOwner && stall.is_none_or(|it| it.cause == StallCause::Unknown);
    let finding = finding.in_situation(situation).with_nodes(role::NODE, [node]);

    if let Some(stall) = stall
        && last.reason == GapReason::SlowOwner
        && !is_slow_command(stall)
    {
        return Some(with_steps_for_stall(finding, node, stall));
    }
    Some(finding)
}

/// Chooses the stall that a finding names for a node's stalls `since` this time: the longest with a known cause, or else the last one.
/// A stall without a known cause counts only if some node reports the statistics of its commands.
fn find_main_stall<'a>(context: &Context<'a>, node: &Member, since: MonotonicTime) -> Option<&'a Stall> {
    if let Some(stall) = find_stall_since(context, node.id, since) {
        return Some(stall);
    }
    if context.view.snapshots().all(|snapshot| snapshot.command_counts.is_none()) {
        return None;
    }

    context.history.stalls.iter().rfind(|stall| stall.node == node.id && stall.before >= since)
}

/// Whether a slow command has caused a stall. The steps for a blocked owner then fit, because they look for a slow command first.
fn is_slow_command(stall: &Stall) -> bool {
    !stall.lacked_cpu && matches!(&stall.cause, StallCause::Command(name) if **name != *CLIENT_PAUSE)
}
