//! Proves afterwards that all nodes were down. While no node replies, the exporter itself may be cut off. But if all nodes have only just
//! started when they reply again, they were really down.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::PollFacts;
use super::harm::Period;
use rce_cluster::model::cluster_view::{ClusterView, Member, has_kept_running};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::SHORT_ABSENCE;

/// The longest time for which restarted servers may stay unreachable. If they took longer, something else cut the exporter off from them,
/// and no outage is proven.
const MAX_START_TIME: Duration = Duration::from_secs(60);

/// Polls in a row in which no node could be reached.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Unreached {
    /// The time that the polls without a reply stand for.
    period: Period,
    first_poll: MonotonicTime,
    last_blind_poll: Option<MonotonicTime>,
    had_slots: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct TotalOutage {
    pub(super) period: Period,
    /// Whether some polls of the outage showed nothing about the service.
    pub(super) was_blind: bool,
}

/// Follows the polls in which no node replies. It is stored, so that a restart of the exporter loses no time of an outage.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct OutageProof(Option<Unreached>);

impl OutageProof {
    /// Adds a poll, which stands for the `elapsed` time before it. Returns the outage that it proves.
    pub(super) fn add_poll(&mut self, poll: &PollFacts<'_>, elapsed: Duration) -> Option<TotalOutage> {
        let view = poll.view;
        let now = poll.view.polled_at;
        let longest_gap = SHORT_ABSENCE.max(elapsed);
        let stored = self.0.take();
        let known = stored.filter(|it| now.duration_since(it.period.until) <= longest_gap);
        if view.count_reachable() > 0 {
            return known?.prove(poll, now.minus(elapsed));
        }

        if view.query_errors.iter().all(may_be_down) {
            let period = Period { from: now.minus(elapsed), until: now };
            let had_slots = poll.summary.topology.had_slots();
            let new = Unreached { period, first_poll: now, last_blind_poll: None, had_slots };
            let unreached = self.0.insert(known.unwrap_or(new));
            unreached.period.until = now;
            if poll.failures.is_none() {
                unreached.last_blind_poll = Some(now);
            }
        }
        None
    }

    /// Continues this stored state with the `later` polls, which were made before the state file could be used.
    pub(super) fn add_later(&mut self, later: &Self) {
        let Some(mut later) = later.0 else { return };
        if let Some(own) =
            self.0.filter(|own| later.first_poll.duration_since(own.period.until) <= SHORT_ABSENCE)
        {
            later.period.from = own.period.from;
            later.first_poll = own.first_poll;
            later.had_slots = own.had_slots;
        }
        self.0 = Some(later);
    }
}

impl Unreached {
    /// Returns the total outage if the uptimes in the first poll with replies prove one. The outage ends by `counted_from`, because that
    /// poll accounts for the time from then on.
    fn prove(self, poll: &PollFacts<'_>, counted_from: MonotonicTime) -> Option<TotalOutage> {
        let view = poll.view;
        let uptime = view.members.iter().filter_map(|it| it.snapshot_with_info()?.uptime_seconds()).max()?;
        let started_at = view.polled_at.minus(Duration::from_secs(uptime));

        if has_kept_running(view, self.first_poll) {
            return None;
        }

        let was_cut_off =
            self.last_blind_poll.is_some_and(|at| at.duration_since(started_at) > MAX_START_TIME);
        if was_cut_off {
            return None;
        }

        let has_served_before =
            self.had_slots || (poll.summary.topology.had_slots() && !is_new_cluster(view));
        if !has_served_before {
            return None;
        }

        let until = self.period.until.max(started_at.min(counted_from));
        let period = Period { until, ..self.period };
        Some(TotalOutage { period, was_blind: self.last_blind_poll.is_some() })
    }
}

/// Whether a query that failed with this error may have gone to a server that was down. A refused login, for example, shows that the server
/// runs.
fn may_be_down(error: &QueryError) -> bool {
    matches!(
        error,
        QueryError::Connect(_)
            | QueryError::Timeout { .. }
            | QueryError::Resolve { .. }
            | QueryError::Loading(_)
    )
}

/// Whether the nodes have only just formed a cluster. Nodes that know each other from their `nodes.conf` send no MEET.
fn is_new_cluster(view: &ClusterView) -> bool {
    let meets = ["cluster_stats_messages_meet_sent", "cluster_stats_messages_meet_received"];
    view.members.iter().filter_map(Member::cluster_info).any(|info| info.sum_lines(&meets) > 0)
}
