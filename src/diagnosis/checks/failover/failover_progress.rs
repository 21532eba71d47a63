//! How long failovers take, and whether one is under way.

use crate::checks::framework::remembered::{first_failure, observed_seconds};
use crate::checks::node_states::seconds_since_last_pong;
use crate::checks::prelude::*;
use rce_cluster::shard::replicas_of;

/// Seconds that a failover may take, from the failure of the primary to the promotion of a replica.
pub(super) fn failover_timeout(context: &Context<'_>) -> f64 {
    context.limits.failover_timeout_factor * context.node_timeout() + context.limits.failover_grace_seconds
}

/// Seconds since a primary failed: the longest time that the exporter or a peer has observed.
pub(super) fn seconds_since_failure(context: &Context<'_>, primary: &Member) -> Option<f64> {
    let since_pong =
        seconds_since_last_pong(context, primary.id, |row| row.failure_flag == FailureFlag::Fail);
    match first_failure(context, primary.id) {
        Seen { age, .. } => Some(since_pong.map_or(age, |since| since.max(age))),
        NeverSeen => since_pong,
    }
}

/// Formats the time since a primary failed, such as `2 min`. It is `at least 2 min` if the primary had already failed at the first
/// poll.
pub(super) fn describe_time_since_failure(context: &Context<'_>, primary: &Member) -> Option<String> {
    let seconds = seconds_since_failure(context, primary)?;
    let observed = observed_seconds(context);
    let is_from_first_poll =
        matches!(first_failure(context, primary.id), Seen { age, .. } if age >= observed && age >= seconds);

    let at_least = if is_from_first_poll { "at least " } else { "" };
    Some(format!("{at_least}{}", format_seconds(seconds)))
}

/// Returns the reason for an unknown result if a primary with a replica had already failed at the first poll, until the exporter has
/// watched for the failover timeout. The pong times of peers may understate the age of the failure, because a peer may have restarted
/// or heard of a later pong.
pub(super) fn find_failure_of_unknown_age(context: &Context<'_>) -> Option<String> {
    let observed = observed_seconds(context);
    let is_older =
        |owner: &&Member| matches!(first_failure(context, owner.id), Seen { age, .. } if age >= observed);
    let owner = context.view.owners().find(is_older)?;
    if observed > failover_timeout(context) {
        return None;
    }

    replicas_of(context.view, owner).next()?;
    Some(format!("{owner} had failed before the first poll, and a failover may be under way"))
}

/// Whether a failover may be under way: the owner of uncovered slots failed less than the timeout ago.
pub(in crate::checks) fn is_failover_under_way(context: &Context<'_>) -> bool {
    let uncovered = &context.view.coverage.owner_failed;
    let owners = context.view.members.iter().filter(|member| !member.slots.is_disjoint(uncovered));
    let mut waited = owners.filter_map(|owner| seconds_since_failure(context, owner));
    waited.any(|waited| waited <= failover_timeout(context))
}
