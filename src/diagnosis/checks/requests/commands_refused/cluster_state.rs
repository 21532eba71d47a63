//! Primaries that report `cluster_state:fail` and refuse all commands, whether clients try or not. Not in the first seconds after
//! a start, nor while a failover may be under way.
//!
//! A server decides this from its own node table. It reports `fail` while it reaches no majority of the voting primaries, or,
//! with `cluster-require-full-coverage`, while a slot has no owner or one with the flag FAIL. After that a primary waits for up
//! to five seconds by its wall clock. If it still reports `fail` later, its clock was set back: it waits until the clock reaches
//! the old time, although all its peers are healthy.

use super::scope::{RefusalScope, find_missing_slots, find_refusal_scope};
use crate::checks::failover::{group_candidates, is_failover_under_way};
use crate::checks::impact::{
    REJOIN_SECONDS, join_refused_slots, lastingly_refusing_primaries, measure_impact,
};
use crate::checks::migrations::explain_by_import;
use crate::checks::prelude::*;
use rce_cluster::model::cluster_view::find_hidden_owners;
use rce_cluster::model::impact::Effect;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum FailStateReason {
    CutOff,
    SlotsMissing,
    ClockSetBack,
    /// The primary may have reached a majority a moment ago. In the first poll, this looks the same as a clock that was set back.
    Waiting,
    Unknown,
}

impl FailStateReason {
    fn situation(self) -> &'static str {
        match self {
            Self::CutOff => situation::PRIMARIES_ARE_CUT_OFF,
            Self::SlotsMissing => situation::SLOTS_HAVE_NO_LIVE_OWNER,
            Self::ClockSetBack | Self::Waiting | Self::Unknown => "primaries_wait",
        }
    }

    /// Value of the evidence `reason`, and its description.
    fn describe(self) -> (&'static str, &'static str) {
        match self {
            Self::CutOff => ("cut_off", "no connection to a majority of the voting primaries"),
            Self::SlotsMissing => ("slots_missing", "slots without a live owner in the node table"),
            Self::ClockSetBack => {
                ("clock_set_back", "clock set back, and the server waits until it reaches the old time")
            }
            Self::Waiting => ("waiting", "majority reached less than 5 s ago, or clock set back"),
            Self::Unknown => ("unknown", "only in the log of the server"),
        }
    }
}

/// Builds the findings about the primaries that keep refusing commands, one for each reason. A primary that refuses commands while
/// the cluster is up has a finding of its own.
pub(super) fn find_refusing_primaries(context: &Context<'_>) -> Vec<Finding> {
    if is_failover_under_way(context) {
        return Vec::new();
    }

    let mut findings = Vec::new();
    let mut together = Vec::new();
    for primary in lastingly_refusing_primaries(context) {
        match find_refusal_scope(context, primary) {
            RefusalScope::Cluster => together.push(primary),
            RefusalScope::Node => {
                let finding = build_finding(context, find_reason(context, primary), &[primary]);
                findings.push(Finding { subject: Subject::node(primary), ..finding });
            }
            RefusalScope::SplitBrain => {}
        }
    }

    for (reason, primaries) in group_by(together, |primary| find_reason(context, primary)) {
        findings.push(build_finding(context, reason, &primaries));
    }
    findings
}

/// Returns why the check is unknown, if a primary has refused commands since the exporter first saw it. It is too early to tell whether
/// that is only the short refusal after a start or during a failover.
pub(super) fn find_state_of_unknown_age(context: &Context<'_>) -> Option<String> {
    let is_older =
        |id| context.history.node_states.state_failures.get(&id).is_some_and(|failure| failure.may_be_older);
    let primary = context
        .view
        .owners()
        .find(|owner| !owner.is_failed && context.view.find_signs(owner).is_refusing && is_older(owner.id))?;
    Some(format!(
        "{primary} has reported cluster_state:fail since its first reply, as it does after a start or in a failover"
    ))
}

/// Finds why a primary reports `cluster_state:fail`, by applying the server's own rules to its node table.
fn find_reason(context: &Context<'_>, primary: &Member) -> FailStateReason {
    let Some(own) = primary.cluster_nodes() else { return FailStateReason::Unknown };
    let voters = own.table.rows.iter().filter(|row| row.is_voting_primary());
    let reachable = voters.clone().filter(|row| !row.is_flagged()).count();
    if reachable * 2 <= voters.count() {
        return FailStateReason::CutOff;
    }
    if !find_missing_slots(primary).is_empty() {
        return FailStateReason::SlotsMissing;
    }

    let failure = context.history.node_states.state_failures.get(&primary.id);
    // A primary keeps refusing for some seconds after its peers are back, so it still counts as cut off during that time.
    let cause_seen_at = failure.and_then(|failure| failure.cause_seen_at);
    if cause_seen_at
        .is_some_and(|at| (f64::EPSILON..REJOIN_SECONDS).contains(&context.view.polled_at.seconds_since(at)))
    {
        return FailStateReason::CutOff;
    }

    let waited = failure.map_or(0.0, |failure| context.view.polled_at.seconds_since(failure.since));
    if waited >= REJOIN_SECONDS || seconds_until_start(context, primary).is_some() {
        return FailStateReason::ClockSetBack;
    }
    FailStateReason::Waiting
}

/// Returns the seconds until a server's clock reaches the server's start time again. `None` unless the clock was set back to before the
/// start, which shows as a negative uptime.
fn seconds_until_start(context: &Context<'_>, member: &Member) -> Option<f64> {
    let uptime = context.replying_node(member.id)?.number("uptime_in_seconds")?;
    (uptime < 0.0).then_some(-uptime)
}

fn build_finding(context: &Context<'_>, reason: FailStateReason, refusing: &[&Member]) -> Finding {
    let (code, description) = reason.describe();
    let refused = if refusing.iter().all(|primary| context.view.find_signs(primary).allows_reads) {
        "all writes"
    } else {
        "all commands"
    };
    let who = match refusing {
        [one] => format!("{one} refuses"),
        _ => format!("{} of {} primaries refuse", refusing.len(), context.view.voting_primaries().count()),
    };
    let wait = refusing.iter().filter_map(|primary| seconds_until_start(context, primary)).reduce(f64::max);
    let duration = wait.map(|seconds| format!(", in {}", format_seconds(seconds))).unwrap_or_default();

    let mut promotable: Vec<&Member> = Vec::new();
    // No promotion is offered for a primary that imports slots from an owner unknown to it. Its replica does not know of the import, so
    // clients would not find the keys that have moved.
    for primary in refusing.iter().filter(|primary| find_hidden_owners(context.view, primary).is_empty()) {
        // `repair promote` replaces a primary that replies only by a replica with a working link.
        let mut linked =
            group_candidates(context, primary).with_keys.into_iter().filter(|it| it.is_link_up());
        promotable.extend(linked.find(|replica| !context.view.find_signs(replica).is_refusing));
    }

    let way_out = if promotable.is_empty() { "" } else { " Promote a replica: it serves the slots at once." };
    let headline = format!("Commands refused: {who} {refused} (cluster_state:fail).");
    let details = format!("Likely cause: {description}{duration}.{way_out}");
    // These two findings have no shard, so that a finding in any shard can explain them.
    let subject = match reason {
        FailStateReason::CutOff | FailStateReason::SlotsMissing => Subject::cluster(),
        _ => Subject::nodes(refusing),
    };

    let missing = SlotSet::union_of(refusing.iter().map(|primary| find_missing_slots(primary)));
    let finding = Finding::new(subject, headline)
        .with_details(details)
        .with_magnitude(f64::INFINITY)
        .in_situation(reason.situation())
        .with_nodes(role::NODE, refusing.iter().copied())
        .with_nodes("REPLACED", promotable.iter().filter_map(|replica| context.view.primary_of(replica)))
        .with_nodes(role::REPLICA, promotable.iter().copied())
        .with_evidence("reason", code)
        .with_map("refused", [("CLUSTERDOWN", refused)])
        .with_list("primaries", refusing)
        .with_list("replicas_that_could_take_over", promotable)
        .with_optional_evidence(
            "missing_slots",
            (reason == FailStateReason::SlotsMissing).then(|| missing.clone()),
        )
        .with_optional_evidence("time_to_wait", wait.map(Seconds));

    let finding = match reason {
        FailStateReason::SlotsMissing => explain_by_import(context, refusing, &missing, finding),
        _ => finding,
    };

    let slots = join_refused_slots(context, refusing.iter().copied());
    if slots.is_empty() {
        finding
    } else {
        finding.with_impact(measure_impact(context, Effect::CommandsFail, &slots))
    }
}
