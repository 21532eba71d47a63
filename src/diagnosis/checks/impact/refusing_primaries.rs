//! Primaries that refuse the commands on their slots, because they report `cluster_state:fail`.

use crate::checks::prelude::*;

/// Time for which a primary reports `fail` after its start, or after it reached a majority again, in seconds. Servers wait for
/// five seconds at most, and report their uptime in whole seconds.
pub(in crate::checks) const REJOIN_SECONDS: f64 = 7.0;

/// Lists the primaries with slots that report `cluster_state:fail` now. Primaries flagged FAIL are left out, because a replica serves
/// their slots or the slots count as uncovered.
pub(super) fn refusing_primaries<'a>(context: &Context<'a>) -> impl Iterator<Item = &'a Member> {
    context.view.owners().filter(|member| !member.is_failed && context.view.find_signs(member).is_refusing)
}

/// Lists the primaries that have reported `cluster_state:fail` for at least `REJOIN_SECONDS`. If a primary already did so in its first
/// reply, the duration is unknown. It is listed then, unless some primary has just been started.
pub(in crate::checks) fn lastingly_refusing_primaries<'a>(context: &Context<'a>) -> Vec<&'a Member> {
    let mut refusing: Vec<&Member> = refusing_primaries(context).collect();
    if refusing.is_empty() {
        return refusing;
    }
    let mut uptimes = context.replying_primaries().filter_map(|node| node.snapshot.uptime_seconds());
    let is_any_starting = uptimes.any(|uptime| (uptime as f64) < REJOIN_SECONDS);
    refusing.retain(|member| {
        let Some(failure) = context.history.node_states.state_failures.get(&member.id) else { return false };
        context.view.polled_at.seconds_since(failure.since) >= REJOIN_SECONDS
            || (failure.may_be_older && !is_any_starting)
    });
    refusing
}

/// Returns a sentence about the primaries that refuse commands now, without its full stop; `None` if none does. The alert about a lost
/// quorum needs it, because that alert inhibits `commands_refused`.
pub(in crate::checks) fn describe_refusing_primaries(context: &Context<'_>) -> Option<String> {
    match refusing_primaries(context).collect_vec()[..] {
        [] => None,
        [primary] => Some(format!("{primary} refuses commands")),
        ref primaries => Some(format!("{} primaries refuse commands", primaries.len())),
    }
}

/// The slots whose owners run and refuse every command.
pub(super) fn refused_slots(context: &Context<'_>) -> SlotSet {
    join_refused_slots(context, refusing_primaries(context))
}

/// The slots of these primaries on which all commands fail, and not only writes.
pub(in crate::checks) fn join_refused_slots<'a>(
    context: &Context<'_>,
    refusing: impl Iterator<Item = &'a Member>,
) -> SlotSet {
    let without_reads = refusing.filter(|member| !context.view.find_signs(member).allows_reads);
    SlotSet::union_of(without_reads.map(|member| &member.slots))
}
