//! The main thread of a node is busy for `busy_ratio` of the time: see `trackers::load`. A thread that only waits for its disk is
//! not saturated, unless replies are slow, too. `shard_overloaded` pages for a saturated primary with slow replies.

use super::load_causes::{LoadCause, find_load, find_load_cause, list_busy_peers, with_roles_for_load};
use super::load_evidence::{RECENT_ENTRIES, with_load_evidence, with_slow_clients};
use super::slow_reply_sentence::describe_slow_replies;
use crate::checks::prelude::*;
use rce_cluster::model::formats::format_busy;
use rce_trackers::load::NodeLoad;

pub(in crate::checks) static CHECK: Check = check! {
    code: "node_saturated",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "Saturated node: its main thread is almost always busy, so more load will make clients wait.",
    question: Question::RepliesFast,
    evaluate: |context| evaluate_saturation(context, |_, _, _| true),
    causes.is_about_own_node: true,
    // `node_slow` shares the steps of this check, and needs those of `node_stalled`, too.
    steps.shares_steps_of: Some("node_stalled"),
    sources: SOURCES,
    inputs.extra_query: Some(ExtraQuery::HotSlots),
    causes.symptom: Symptom::Slowness,
    limits: &["busy_ratio"],
    metrics: &["node_busy_ratio"],
};

pub(super) const SOURCES: &[Source] = &[Source::Info("used_cpu_user_main_thread")];

/// Returns one finding for each saturated node that passes the filter `is_reported`.
pub(super) fn evaluate_saturation(
    context: &Context<'_>,
    is_reported: fn(&Context<'_>, Node<'_>, &NodeLoad) -> bool,
) -> CheckState {
    context.evaluate_counters(|context, node| {
        let Some((load, busy)) = find_load(context, node).and_then(|load| Some((load, load.busy?))) else {
            return Unknown(format!("the busy time of {node} cannot be compared with an earlier poll"));
        };
        if load.is_saturated && is_reported(context, node, load) {
            build_finding(context, node, load, busy.share).into()
        } else {
            Clear
        }
    })
}

fn build_finding(context: &Context<'_>, node: Node<'_>, load: &NodeLoad, busy: f64) -> Finding {
    let cause = find_load_cause(context, node);
    let headline = format!("{node} is {} busy.", format_busy(busy));
    let mut details = cause.as_ref().map(LoadCause::to_sentence).unwrap_or_default();
    details.extend(describe_peers(context, node));
    if let Some(slow) = &load.slow_replies {
        details += &format!(" {}", describe_slow_replies(slow));
    }

    let lacks_cause = !cause.as_ref().is_some_and(LoadCause::is_known);
    let finding = Finding { lacks_cause, ..Finding::new(Subject::node(node.member), headline) }
        .with_details(details)
        .with_magnitude((busy - context.limits.busy_ratio).max(0.0))
        .with_fluctuation(load.slow_replies.is_none().then_some(Gauge))
        .in_situation(cause.map_or(situation::CAUSE_IS_UNKNOWN, |cause| cause.situation))
        .with_evidence("limit", Ratio(context.limits.busy_ratio));

    let finding = with_roles_for_load(context, finding, node);
    with_slow_clients(context, with_load_evidence(context, finding, node), node, RECENT_ENTRIES)
}

fn describe_peers(context: &Context<'_>, node: Node<'_>) -> Option<String> {
    let peers = list_busy_peers(context, node);
    let (least, most) = peers.iter().copied().minmax().into_option()?;
    let least = format_busy(least);
    let most = format_busy(most);
    let share = if least == most { most } else { format!("between {least} and {most}") };

    let who = match (node.member.is_primary(), peers.len()) {
        (true, 1) => "primary is",
        (true, _) => "primaries are",
        (false, 1) => "replica is",
        (false, _) => "replicas are",
    };
    Some(format!(" The other {who} {share} busy."))
}
