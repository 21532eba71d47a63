//! Reports failures that reach `failed_requests_ratio` of the requests, the writes or the scripts of a node over five minutes, although no
//! other finding lasts for its hold: see `trackers::requests::failure_history`. The finding already covers a period, so it needs no hold.
//!
//! A single run that is shorter than the hold is no finding, because a handover or a deployment can cause one.

use std::time::Duration;

use super::commands_refused;
use super::failure_causes::{add_cause, find_requests};
use super::refusal_rates::list_paged_refusals;
use crate::checks::POLL_JITTER;
use crate::checks::prelude::*;
use rce_cluster::model::error_codes::{OTHER, REPORTED_ELSEWHERE};
use rce_cluster::model::formats::format_percent;
use rce_trackers::requests::{FailedShare, Failure, FailureRun, FailureRuns, RequestKind};
use rce_trackers::slots::Gap;

/// The number of runs within ten minutes from which the failures of a slot owner count as returning.
const MIN_RUNS: usize = 2;

/// The same number for a replica. It can refuse reads twice in one planned restart: while it loads its file, and in its full sync.
const MIN_RUNS_OF_REPLICA: usize = 3;

/// All runs together must have as many failures as `errors_per_second` allows in this many seconds. Fewer can be a large share of a node
/// that gets few writes.
const MIN_ERROR_SECONDS: f64 = 60.0;

/// The codes with which nodes reply while slots have no service.
const CODES_OF_GAPS: [&str; 3] = ["BUSY", "CLUSTERDOWN", "LOADING"];

/// The seconds after the end of a gap in which the counts by command can still show its errors for the first time.
const MAX_COUNT_DELAY: f64 = 30.0;

/// Finds failures that keep returning, each time for less than the hold of their check. `hold` is that of `requests_failing`.
pub(super) fn find_returning_failures<'a>(
    context: &Context<'a>,
    node: Node<'a>,
    hold: Duration,
) -> Option<Finding> {
    let all = find_requests(context, node)?.failure_runs.as_deref()?;
    let min_runs = if node.member.owns_slots() { MIN_RUNS } else { MIN_RUNS_OF_REPLICA };

    [&all.refusals, &all.own_errors].into_iter().find_map(|runs| {
        let mut runs = runs.iter().filter(|run| !is_part_of_gap(context, node, run)).collect_vec();
        if runs.len() < min_runs {
            return None;
        }

        // A long run has its own alert. If it counted, this finding would begin when a repair has ended that alert.
        runs.retain(|run| !has_lasted_for_hold(context, node, run, hold) && run.count_recent() > 0.0);
        build_finding(context, node, all, &runs)
    })
}

/// Finds errors that go on without a pause. It is for a share of the writes that many reads hide, and for a share that is above the limit
/// only on average.
pub(super) fn find_steady_failures<'a>(
    context: &Context<'a>,
    node: Node<'a>,
    hold: Duration,
) -> Option<Finding> {
    let all = find_requests(context, node)?.failure_runs.as_deref()?;
    let run = all.own_errors.last()?;
    if !run.is_ongoing || !has_lasted_for_hold(context, node, run, hold) {
        return None;
    }

    build_finding(context, node, all, &[run])
}

fn has_lasted_for_hold(context: &Context<'_>, node: Node<'_>, run: &FailureRun, hold: Duration) -> bool {
    let is_paged = list_paged_refusals(context, node).any(|(code, _)| code == run.code);
    let hold = if is_paged { context.find_hold(&commands_refused::CHECK) } else { hold };
    run.last_at.duration_since(run.first_at) + POLL_JITTER >= hold
}

/// Whether a run belongs to a time in which slots had no service. `slots_uncovered` and `slots_flapping` report these times. A gap in any
/// shard can make all nodes reply with `CLUSTERDOWN`.
fn is_part_of_gap(context: &Context<'_>, node: Node<'_>, run: &FailureRun) -> bool {
    if !CODES_OF_GAPS.contains(&run.code) {
        return false;
    }
    if run.is_ongoing && context.view.find_signs(node.member).is_refusing {
        return true;
    }

    let owner = context.view.primary_of(node.member).unwrap_or(node.member);
    let is_cause = |gap: &Gap| {
        let concerns_node = run.code == "CLUSTERDOWN" || !gap.slots.is_disjoint(&owner.slots);
        let has_ended_before = run.first_at.seconds_since(gap.began_at) > gap.seconds + MAX_COUNT_DELAY;
        gap.is_confirmed && concerns_node && gap.began_at <= run.last_at && !has_ended_before
    };
    context.history.service.gaps.iter().any(is_cause)
}

/// Builds the finding about these `runs`, which are oldest first; `None` if their failures are too few.
fn build_finding<'a>(
    context: &Context<'a>,
    node: Node<'a>,
    all: &FailureRuns,
    runs: &[&FailureRun],
) -> Option<Finding> {
    let FailedShare { kind, count, share, judged_share } = all.measure_share(runs);
    let limit = context.choose_limit(Level::Fluctuating, context.limits.failed_requests_ratio);
    if judged_share < limit || count < context.limits.errors_per_second * MIN_ERROR_SECONDS {
        return None;
    }

    let first = runs.first()?;
    let last = runs.last()?;
    let worst = runs.iter().max_by(|one, other| one.count_recent().total_cmp(&other.count_recent()))?;

    let what = match kind {
        RequestKind::All => "requests",
        RequestKind::Writes => "writes",
        RequestKind::Scripts => "scripts",
    };
    let with_code = if worst.code == OTHER { String::new() } else { format!(" with {}", worst.code) };
    let headline = format!(
        "{} of the {what} on {node} have failed{with_code} within {}.",
        format_percent(share),
        format_seconds(all.seconds)
    );

    let mut finding = Finding::new(Subject::node(node.member), headline)
        .with_magnitude(count / all.seconds)
        .with_nodes(role::NODE, [node.member])
        .with_evidence("code", worst.code)
        .with_evidence("failed", Count(count.round() as u64))
        .with_evidence("failed_share", Ratio(share))
        .with_evidence("periods", Count(runs.len() as u64))
        .with_evidence("last_at", context.time(last.last_at));
    finding.covers_hold = true;
    finding.first_event_at = Some(first.first_at);
    finding.over_since = (!last.is_ongoing).then_some(last.last_at);
    if runs.len() > 1 {
        finding.add_details(format!("They failed in {} separate periods.", runs.len()));
    }

    if REPORTED_ELSEWHERE.contains(&worst.code) {
        return Some(add_cause_of_refusals(context, finding, node, worst.code));
    }
    Some(add_cause(context, finding, node, &worst.worst_rates, &Failure::Requests))
}

fn add_cause_of_refusals(context: &Context<'_>, finding: Finding, node: Node<'_>, code: &str) -> Finding {
    let (situation, cause) = match code {
        "OOM" => ("memory_is_full_at_times", "Its memory is full at those times."),
        "MISCONF" => ("saving_fails_at_times", "It cannot save its data at those times."),
        "NOREPLICAS" => ("replicas_are_late_at_times", "Too few of its replicas are in sync at those times."),
        "BUSY" => ("scripts_block_the_node", "Long scripts block it at those times."),
        _ if node.member.owns_slots() => ("node_refuses_at_times", ""),
        _ => ("replica_refuses_reads", ""),
    };

    finding
        .with_details(cause)
        .in_situation(situation)
        .with_nodes(role::PRIMARY, context.view.primary_of(node.member))
}
