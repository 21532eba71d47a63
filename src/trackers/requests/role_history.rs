//! What is remembered about the requests to the primary of a shard, or to one replica.

use serde::{Deserialize, Serialize};

use super::baseline::{Baseline, Level, MIN_USUAL_REQUESTS};
use super::error_priority::MIN_LOGINS;
use super::facts::{
    COLLAPSED, ErrorLevel, MIN_STOPPED_REQUESTS, RequestErrors, RequestRates, Successes, TrafficStop,
};
use super::fall::{FallWatch, has_fallen};
use super::node_rates::{NodeRates, OutsideFacts};
use super::old_errors::{NewErrors, OldErrors};
use super::rate_before_fault::{MIN_SECONDS, RecentRequests, has_changed};
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::time::MonotonicTime;

/// A stop of the requests has ended when this share of the earlier rate is back.
const RETURNED: f64 = 0.3;
/// The estimates of single polls show a stop if this share of the requests is left. They include some commands of other monitors.
const ESTIMATED_STOP: f64 = 0.25;
/// A stop of the requests is reported for at most this many seconds. After that, the low rate counts as normal.
const MAX_STOP_SECONDS: f64 = 3600.0;
/// Old errors count as new again if at most this share of the successful requests is left after they rose.
const LEFT_NEXT_TO_ERRORS: f64 = 0.8;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct RoleHistory {
    pub(super) baseline: Baseline,
    /// The first poll of the present trouble, and whether the trouble was seen to begin.
    trouble_since: Option<(MonotonicTime, bool)>,
    pub(super) stop: Option<TrafficStop>,
    #[serde(default)]
    pub(super) recent: RecentRequests,
    /// Whether the requests collapsed when refused logins rose.
    #[serde(default)]
    pub(super) login_rise: FallWatch,
    /// Whether the requests fell when errors rose that count as old.
    #[serde(default)]
    pub(super) old_error_rise: FallWatch,
}

impl RoleHistory {
    /// Whether the node has errors whose beginning the exporter has seen, so that they cannot be older than its first poll.
    pub(super) fn has_seen_errors_begin(&self) -> bool {
        self.trouble_since.is_some_and(|(_, was_seen)| was_seen)
    }

    /// The usual successful requests per second: the lower of their median and their recent rate. So neither a short job, which raises
    /// the recent rate, nor a job that has ended, which leaves the median high, makes a fall seem larger.
    pub(super) fn find_usual_rate(&self) -> Option<f64> {
        let usual = self.baseline.usual()?.successful;
        Some(self.recent.measure().map_or(usual, |recent| recent.high.min(usual)))
    }

    /// Whether the requests have stopped. The last polls can show that up to half a minute before `stop` does.
    pub(super) fn has_stopped(&self) -> bool {
        if self.stop.is_some() {
            return true;
        }

        let Some((lowest, recent)) = self.baseline.find_lowest().zip(self.recent.measure()) else {
            return false;
        };
        let now = Successes { per_second: recent.likely, seconds: MIN_SECONDS };
        lowest >= MIN_STOPPED_REQUESTS && has_fallen(lowest, now, ESTIMATED_STOP)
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
        new_errors.limit_to(level.errors.max(rates.failed_with_known_cause()));

        let usual = self.baseline.usual().zip(self.find_usual_rate());
        let usual = usual.map(|(level, successful)| Level {
            successful,
            refused_logins: outside.refused_logins,
            ..level
        });
        let mut node =
            NodeRates { rates, new_errors, level, outside, baseline: &self.baseline, usual, limits };
        self.old_error_rise = self.recount_old_errors(&mut node, now);
        self.login_rise = self.follow_refused_logins(&node, now);

        let is_lockout = self.login_rise.find_fall().is_some();
        let found = node.find_level(is_lockout);
        self.stop = if member.owns_slots() { self.find_stop(rates, level, now) } else { None };

        let is_refusing = rates.refused_by_state() >= limits.errors_per_second;
        if !outside.is_abnormal
            && !is_refusing
            && !self.old_error_rise.is_undecided(now)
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

    /// Treats errors that count as old as new errors of the `node`, if they have risen and its successful requests fell at the same time.
    /// Returns the new value for `old_error_rise`.
    fn recount_old_errors(&self, node: &mut NodeRates<'_>, now: MonotonicTime) -> FallWatch {
        let Some(usual) = node.usual else { return FallWatch::default() };
        let errors = node.level.errors;
        let rise = errors - usual.errors;
        let has_risen = node.is_frequent(rise) && has_changed(usual.errors, errors, node.rates.seconds);
        if !has_risen {
            return FallWatch::default();
        }

        let mut watch = self.old_error_rise;
        if node.new_errors.sum >= rise / 2.0 {
            // Most of the rise already counts as new errors, so nothing needs to be counted again.
            return watch;
        }

        let mut risen_errors = NewErrors::from_all(node.rates);
        risen_errors.limit_to(rise);
        let without_old_errors = std::mem::replace(&mut node.new_errors, risen_errors);

        watch.add_sign(rise, self.find_usual_rate(), now);
        if watch.find_fall().is_some() || node.are_failing_requests_missing() {
            watch.compare(node.rates.to_successes(), LEFT_NEXT_TO_ERRORS, now);
        } else {
            watch.skip_comparison();
        }

        if watch.find_fall().is_none() {
            node.new_errors = without_old_errors;
        }
        watch
    }

    /// Compares the requests with those before the refused logins rose. Returns the new value for `login_rise`.
    fn follow_refused_logins(&self, node: &NodeRates<'_>, now: MonotonicTime) -> FallWatch {
        let Some(usual) = node.usual else { return FallWatch::default() };
        // On a node that usually has hardly any requests, those of its last half minute decide. Without these, the other shards decide,
        // because a client may log in on a node that it does not use otherwise.
        let recent = self.recent.measure().map_or(0.0, |recent| recent.likely);
        let own = [usual.successful, recent].into_iter().find(|rate| *rate >= MIN_USUAL_REQUESTS);
        let (before, per_second) = match own {
            Some(own) => (own, node.level.successful),
            None => (usual.elsewhere, node.level.elsewhere),
        };

        let mut watch = self.login_rise;
        let refused = node.level.refused_logins;
        let added = refused - self.baseline.usual_refused_logins().unwrap_or(0.0);
        let has_risen = added * node.rates.seconds >= MIN_LOGINS;
        if has_risen {
            watch.add_sign(refused, Some(before), now);
        }
        watch.compare(Successes { per_second, seconds: node.rates.seconds }, COLLAPSED, now);

        // Clients wait between their attempts, so the refusals have ended only when requests succeed.
        if !has_risen && watch.find_fall().is_none() {
            watch.end_sign();
        }
        watch
    }

    fn find_stop(&self, rates: &RequestRates, level: Level, now: MonotonicTime) -> Option<TrafficStop> {
        if let Some(stop) = self.stop {
            let lasts = level.successful < RETURNED * stop.before
                && now.seconds_since(stop.seen_at) < MAX_STOP_SECONDS;
            return lasts.then_some(stop);
        }

        let before = self.baseline.find_lowest()?;
        // In the first hour, all load that the exporter has seen may have been a job. So a stop then needs more proof: almost no
        // requests remain, and far fewer than on the other shards, unless their requests have fallen, too.
        let is_like_others = level.elsewhere > self.baseline.usual()?.elsewhere / 2.0
            && level.successful >= COLLAPSED * level.elsewhere;
        let may_be_usual =
            !self.baseline.has_full_hour() && (level.successful >= MIN_USUAL_REQUESTS || is_like_others);
        (before >= MIN_STOPPED_REQUESTS
            && has_fallen(before, rates.to_successes(), COLLAPSED)
            && !may_be_usual)
            .then_some(TrafficStop { seen_at: now, before })
    }
}
