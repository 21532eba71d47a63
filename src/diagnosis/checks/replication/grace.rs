//! Decides whether a replica that lacks data of its primary is left time to get them, without a finding.
//!
//! Such a *grace* needs measured progress and a near end. A replica with readers gets none, because they get old values now.

use std::time::Duration;

use crate::checks::prelude::*;
use rce_trackers::replication::Pace;
use rce_trackers::requests::serves_clients;

/// The longest time that the current phase of a full sync may still take during a grace. It is long because large datasets need it.
/// `failover_not_ready` still reports a shard that has no other replica meanwhile.
pub(super) const MAX_SYNC_TIME: Duration = hours(1);

/// The longest time that a replica may still need to catch up during a grace. The time is short, because a failover can promote such a
/// replica and then loses writes.
pub(super) const MAX_CATCH_UP_TIME: Duration = minutes(5);

/// Time after a failover in which the old primary counts as having no readers, because its rates still include its requests as a
/// primary.
const TIME_OF_OLD_RATES: Duration = minutes(1);

/// The sentence for a finding about a replica with readers.
pub(super) const READS_ARE_OLD: &str = "Clients read from this replica, and get old values.";

/// Whether a replica makes progress, will be done within `max_time`, and has no readers.
pub(super) fn has_grace(context: &Context<'_>, replica: &Member, pace: Pace, max_time: Duration) -> bool {
    let Pace::Advancing { seconds_left } = pace else { return false };
    if seconds_left.is_some_and(|seconds| seconds > max_time.as_secs_f64()) {
        return false;
    }

    !has_readers(context, replica)
}

/// Whether applications have read from a replica lately.
pub(super) fn has_readers(context: &Context<'_>, replica: &Member) -> bool {
    let now = context.view.polled_at;
    let mut failovers = context.history.topology.failovers.iter();
    if failovers
        .any(|it| it.old_primary == replica.label && now.duration_since(it.seen_at) < TIME_OF_OLD_RATES)
    {
        return false;
    }

    let requests = context.view.index_of(replica.id).and_then(|index| context.history.requests.get(index));
    requests.is_some_and(|requests| serves_clients(replica, requests))
}
