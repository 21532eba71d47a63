//! Finds handovers that follow each other more often than planned work needs. `slots_interrupted` reports such a *series*, and
//! `failover_happened` leaves its failovers out.
//!
//! A series has five requests in one shard, each within three minutes of the one before. Each restart in that shard excuses two
//! requests, so a rolling restart is no series. Requests that change no role at all are failed handovers instead.

use std::sync::Arc;
use std::time::Duration;

use crate::checks::framework::remembered::list_handover_requests;
use crate::checks::node_states::list_restarts;
use crate::checks::prelude::*;
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::failover::{Failover, HandoverRequests};
use rce_trackers::series_end::SeriesEnd;

const MIN_REQUESTS: u64 = 5;

/// The requests for a handover that one planned restart explains: one before the restart, and one to hand the slots back.
const REQUESTS_PER_RESTART: u64 = 2;

/// The fewest role changes in a series. A single change may be the success of one handover that was tried again and again.
const MIN_ROLE_CHANGES: usize = 2;

/// Longest time between two requests of a series.
const MAX_PAUSE: Duration = minutes(3);

/// When a series has stopped: after 30 s for one request every 4 s, and after 3 min for one a minute.
const END: SeriesEnd = SeriesEnd { factor: 3.0, min_seconds: 30.0, max_seconds: MAX_PAUSE.as_secs_f64() };

/// Longest time for which one request pauses the writes.
const MAX_HANDOVER_TIME: Duration = seconds(10);

pub(in crate::checks) struct HandoverSeries<'a> {
    pub(in crate::checks) shard: &'a Arc<str>,
    pub(in crate::checks) requests: u64,
    /// The poll that showed the first request.
    pub(in crate::checks) first_at: MonotonicTime,
    /// The poll that showed the last request.
    pub(in crate::checks) last_at: MonotonicTime,
}

impl HandoverSeries<'_> {
    fn has_ended(&self, now: MonotonicTime) -> bool {
        let mean_pause = self.last_at.duration_since(self.first_at).div_f64(self.requests as f64 - 1.0);
        END.has_ended(self.last_at, mean_pause.as_secs_f64(), now)
    }

    /// Whether a failover is one of these handovers. The roles can change one poll after their request.
    pub(super) fn contains(&self, failover: &Failover, interval: Duration) -> bool {
        let has_kept_replying = failover.has_old_primary_replied || failover.uncovered_seconds == 0.0;
        let time = self.first_at..=self.last_at.plus(interval.mul_f64(1.5));
        has_kept_replying && failover.shard == *self.shard && time.contains(&failover.seen_at)
    }
}

/// The series whose requests still go on.
pub(in crate::checks) fn list_current_series<'a>(context: &Context<'a>) -> Vec<HandoverSeries<'a>> {
    let mut all = list_handover_series(context);
    all.retain(|series| !series.has_ended(context.view.polled_at));
    all
}

/// Whether a series of handovers keeps the writes of a primary paused for longer than one handover takes. `slots_flapping` pages for
/// that.
pub(in crate::checks) fn is_paused_by_series(context: &Context<'_>, owner: &Member) -> bool {
    let reports_handover = |node: &Member| node.pause_reason() == Some("failover_in_progress");
    let before = context.previous.view.as_ref().and_then(|last| last.member(owner.id));
    let is_paused = context.history.write_pauses.paused.contains_key(&owner.id)
        || (reports_handover(owner) && before.is_some_and(reports_handover));
    if !is_paused {
        return false;
    }

    let is_requesting = |series: &HandoverSeries<'_>| {
        context.view.polled_at.duration_since(series.last_at) <= MAX_HANDOVER_TIME + context.interval
    };
    list_handover_series(context).iter().any(|series| *series.shard == owner.shard && is_requesting(series))
}

/// The series of the last hour, in all shards.
pub(in crate::checks) fn list_handover_series<'a>(context: &Context<'a>) -> Vec<HandoverSeries<'a>> {
    let mut by_shard: BTreeMap<&Arc<str>, Vec<&HandoverRequests>> = BTreeMap::new();
    for requests in list_handover_requests(context) {
        if let Some(node) = context.view.member(requests.node) {
            by_shard.entry(&node.shard).or_default().push(requests);
        }
    }

    let mut all = Vec::new();
    for (shard, requests) in by_shard {
        let runs = requests.chunk_by(|one, next| next.seen_at.duration_since(one.seen_at) <= MAX_PAUSE);
        all.extend(runs.filter_map(|run| find_series(context, shard, run)));
    }
    all
}

fn find_series<'a>(
    context: &Context<'_>,
    shard: &'a Arc<str>,
    run: &[&HandoverRequests],
) -> Option<HandoverSeries<'a>> {
    if run.iter().filter(|requests| requests.has_changed_roles).count() < MIN_ROLE_CHANGES {
        return None;
    }

    let first_at = run.first()?.seen_at;
    let last_at = run.last()?.seen_at;
    let time = first_at.minus(MAX_PAUSE)..=last_at;
    let restarts = list_restarts(context, shard).iter().filter(|it| time.contains(&it.seen_at)).count();

    let requests = run.iter().map(|requests| u64::from(requests.count)).sum();
    (requests >= MIN_REQUESTS + REQUESTS_PER_RESTART * restarts as u64).then_some(HandoverSeries {
        shard,
        requests,
        first_at,
        last_at,
    })
}
