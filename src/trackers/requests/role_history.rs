//! What is remembered about the requests to the primary of a shard, or to one replica.

use serde::{Deserialize, Serialize};

use super::baseline::{Baseline, Level, MIN_USUAL_REQUESTS};
use super::facts::{COLLAPSED, ErrorLevel, MIN_STOPPED_REQUESTS, RequestErrors, RequestRates, TrafficStop};
use super::lockout::LockoutOnset;
use super::node_rates::{NodeRates, OutsideFacts};
use super::old_errors::OldErrors;
use super::rate_before_fault::RecentRequests;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::time::MonotonicTime;

/// Share of the requests before a stop at which they are back.
const RETURNED: f64 = 0.3;
/// Seconds after which a stop is the new normal.
const MAX_STOP_SECONDS: f64 = 3600.0;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct RoleHistory {
    pub(super) baseline: Baseline,
    /// The first poll of the present trouble, and whether the trouble was seen to begin.
    trouble_since: Option<(MonotonicTime, bool)>,
    pub(super) stop: Option<TrafficStop>,
    #[serde(default)]
    pub(super) recent: RecentRequests,
    #[serde(default)]
    pub(super) lockout: LockoutOnset,
}

impl RoleHistory {
    /// Whether the node has errors that were seen to begin.
    pub(super) fn has_seen_errors_begin(&self) -> bool {
        self.trouble_since.is_some_and(|(_, was_seen)| was_seen)
    }

    /// Judges new rates, and learns from them if the node serves its requests.
    pub(super) fn judge(
        &mut self,
        member: &Member,
        rates: &RequestRates,
        outside: &OutsideFacts,
        old_errors: &mut OldErrors,
        limits: &Limits,
    ) -> Option<RequestErrors> {
        let snapshot = member.snapshot.as_ref()?;
        let now = snapshot.queried_at;
        let clients = snapshot.unsigned("connected_clients").unwrap_or(0) as f64;

        let is_learning = self.baseline.add_measurement(rates, now);
        let level = Level::new(rates, clients, outside.elsewhere);
        let mut new_errors = old_errors.find_new_errors(rates, &self.baseline.commands, now);
        new_errors.limit_to(
            (level.errors - self.baseline.sum_old_codes(rates)).max(rates.failed_with_known_cause()),
        );

        let usual =
            self.baseline.usual().map(|usual| Level { refused_logins: outside.refused_logins, ..usual });
        let node = NodeRates { rates, new_errors, level, outside, baseline: &self.baseline, usual, limits };
        let is_lockout = self.lockout.update(&node, now);
        let found = node.find_level(is_lockout);
        self.stop = if member.owns_slots() { self.find_stop(level, now) } else { None };

        let is_refusing = rates.refused_by_state() >= limits.errors_per_second;
        if !outside.is_abnormal
            && !is_refusing
            && found.as_ref().is_none_or(|(level, _)| *level == ErrorLevel::Tolerated)
        {
            self.baseline.add_level(rates, level, now);
        }

        let Some((level, failure)) = found else {
            self.trouble_since = None;
            return None;
        };
        let (since, was_seen) = *self.trouble_since.get_or_insert((now, !is_learning));
        Some(RequestErrors { level, failure, since: was_seen.then_some(since) })
    }

    fn find_stop(&self, level: Level, now: MonotonicTime) -> Option<TrafficStop> {
        if let Some(stop) = self.stop {
            let lasts = level.successful < RETURNED * stop.before
                && now.seconds_since(stop.seen_at) < MAX_STOP_SECONDS;
            return lasts.then_some(stop);
        }

        let before = self.baseline.find_lowest()?;
        // In the first hour, all that the exporter has seen may have been a job. So the remaining requests must be almost none, and
        // far fewer than those of the other shards, unless these have fallen, too.
        let is_like_others = level.elsewhere > self.baseline.usual()?.elsewhere / 2.0
            && level.successful >= COLLAPSED * level.elsewhere;
        let may_be_usual =
            !self.baseline.has_full_hour() && (level.successful >= MIN_USUAL_REQUESTS || is_like_others);
        (before >= MIN_STOPPED_REQUESTS && level.successful <= COLLAPSED * before && !may_be_usual)
            .then_some(TrafficStop { seen_at: now, before })
    }
}
