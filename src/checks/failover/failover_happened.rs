//! A replica became the primary of slots that its primary owned, planned or not, within the last `failover_recent_seconds`.
//! Only failovers that this exporter observed are reported; its first poll shows none.

use crate::checks::prelude::*;
use crate::checks::remembered::find_stall_since;
use crate::trackers::failover::Failover;

pub(in crate::checks) static CHECK: Check = check! {
    code: "failover_happened",
    severity: Severity::P3,
    hold: seconds(0),
    summary: "Failover: a replica took over the slots of its primary.",
    evaluate: evaluate,
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let (failovers, now) = (&context.history.failovers, context.view.polled_at);
    if context.is_first_poll() {
        return Unknown("the first poll shows no change".to_owned());
    }
    let window = context.limits.failover_recent_seconds;
    let recent = failovers.iter().filter(|failover| now.seconds_since(failover.seen_at) <= window);
    let by_shard = group_by(recent, |failover| &failover.shard);
    CheckState::from_findings(by_shard.values().filter_map(|all| build_finding(context, all)))
}

/// One finding per shard, about its last failover: a shard may fail over several times.
fn build_finding(context: &Context<'_>, all: &[&Failover]) -> Option<Finding> {
    let last = all.last()?;
    let ago = context.view.polled_at.seconds_since(last.seen_at);
    let uncovered = last.uncovered_seconds;
    let impact = if uncovered > 0.0 {
        format!("its slots had no live owner for up to {}", format_seconds(uncovered))
    } else {
        "its slots had a live owner in every poll".to_owned()
    };
    let when = if ago < 1.0 { "just now".to_owned() } else { format!("{} ago", format_seconds(ago)) };
    let mut summary =
        format!("Failover {when}: {} took over from {}; {impact}.", last.new_primary, last.old_primary);
    let old = context.view.member_by_label(&last.old_primary);
    let stall = old.and_then(|old| find_stall_since(context, old.id, last.seen_at.minus(minutes(1))));
    summary.extend(stall.filter(|it| it.explains(last.seen_at)).map(|it| format!(" {}.", it.describe())));
    let finding = Finding::new(Subject::shard(&last.shard), summary)
        .with_evidence("before", &last.old_primary)
        .with_evidence("after", &last.new_primary)
        .with_evidence("at", context.time(last.seen_at))
        .with_evidence("uncovered", Seconds(uncovered))
        .with_evidence("failovers", Count(all.len() as u64))
        .with_nodes("PRIMARY", context.view.member_by_label(&last.new_primary))
        .with_nodes("STOPPED", old.filter(|old| !old.is_up()))
        .with_nodes("RUNNING", old.filter(|old| old.is_up()));
    Some(finding)
}
