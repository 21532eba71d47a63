//! Adds up what an incident has cost clients, from poll to poll.
//!
//! Servers count the requests that get an error. Requests to a slot owner that is down are estimated from its request rate before the
//! fault. Such an outage begins and ends at an unknown time between two polls, and the load may change meanwhile. So the number of failed
//! requests has a lower and an upper limit. A time in which the exporter saw nothing raises only the upper limit.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::request_sum::RequestSum;
use rce_cluster::model::client_failures::{ClientFailures, FailedRequests, Limited, Timeouts};
use rce_cluster::model::gap_reason::GapReason;
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::MAX_POLL_INTERVALS;
use rce_trackers::requests::{compute_deviation, divide, has_changed};

/// The longest time without samples that is estimated from the rates before and after it.
const MAX_BRIDGED: Duration = Duration::from_secs(120);

/// Seconds for which clients may go on failing until they have found a node that serves again.
const RECONNECT_SECONDS: f64 = 2.0;

/// How long after the last failure the load is compared with the load before the first failure.
const COMPARED_TIME: Duration = Duration::from_secs(60);

/// The seconds over which a rate of requests is measured.
const RATE_SECONDS: f64 = 15.0;

/// Maximum number of periods in `Harm::unobserved`.
const MAX_UNOBSERVED: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Period {
    pub from: MonotonicTime,
    pub until: MonotonicTime,
}

impl Period {
    pub fn seconds(self) -> f64 {
        self.until.seconds_since(self.from).max(0.0)
    }
}

/// The highest share of failing requests.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Peak {
    pub(crate) share: f64,
    pub(crate) is_estimated: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Harm {
    /// From the first failure to the last. Slots without service count, also if no application uses them.
    pub affected: Option<Period>,
    /// The seconds with failures between the first failure and the last.
    pub affected_seconds: f64,
    /// The part of `affected_seconds` in which only reads on replicas failed during a restart.
    #[serde(default)]
    passing_seconds: f64,
    pub requests: RequestSum,
    pub(crate) peak: Option<Peak>,
    /// The seconds in which some slots were not served.
    pub unserved_seconds: f64,
    /// The highest share of the slots that were not served.
    pub unserved_share: f64,
    /// Whether replies were delayed, so that requests may have timed out without any server counting them.
    #[serde(default)]
    pub(super) may_have_timeouts: bool,
    /// The longest wait of clients that was measured, in seconds; 0 if none was.
    #[serde(default)]
    pub(super) wait_seconds: f64,
    /// Whether some time of the incident has no samples.
    pub(super) has_gaps: bool,
    /// Whether the failures in the latest polls are still in doubt, so that later polls must confirm or rule them out.
    pub(super) is_undecided: bool,
    /// The times in which polls showed nothing about the service.
    #[serde(default)]
    pub unobserved: Vec<Period>,
    /// The commands per second of the cluster on which the estimate rests; `None` if nothing is estimated.
    #[serde(default)]
    assumed_load: Option<f64>,
    last: Option<(MonotonicTime, ClientFailures)>,
}

impl Harm {
    /// Whether the last sample has shown failures.
    pub fn is_ongoing(&self) -> bool {
        self.last.is_some_and(|(_, failures)| failures.is_harmful())
    }

    /// Whether a poll has shown that the failures are over.
    pub(super) fn has_ended(&self) -> bool {
        let is_unobserved = self
            .affected
            .is_some_and(|it| self.unobserved.iter().any(|gap| gap.from <= it.until && it.until < gap.until));
        !self.is_ongoing() && !self.is_undecided && !is_unobserved
    }

    /// The seconds of harm, without the reads that replicas refuse during a restart.
    pub(super) fn count_serious_seconds(&self) -> f64 {
        self.affected_seconds - self.passing_seconds
    }

    /// The time in which clients were affected; `None` also if no application has sent requests then.
    pub fn find_affected_clients(&self) -> Option<Period> {
        if self.requests.is_any_likely() { self.affected } else { None }
    }

    /// Compares the load after the failures with the load before them, from which the failed requests were estimated. If the two differ,
    /// the limits of the estimate are widened.
    pub(super) fn compare_load(&mut self, at: MonotonicTime, now: &ClientFailures) {
        let is_after =
            self.affected.is_some_and(|it| it.until < at && at.duration_since(it.until) <= COMPARED_TIME);
        let Some(before) = self.assumed_load else { return };
        if !is_after || now.is_harmful() {
            return;
        }

        let difference = if !has_changed(before, now.wanted, RATE_SECONDS) {
            0.0
        } else if before > 0.0 {
            self.requests.assumed * (now.wanted / before - 1.0)
        } else {
            now.wanted * self.affected_seconds
        };
        self.requests.widen(difference);
    }

    /// The share of failing requests in the last sample.
    pub(super) fn last_share(&self) -> f64 {
        let last = self.last.map(|(_, failures)| failures).unwrap_or_default();
        last.share_of_requests().unwrap_or_else(|| last.share_of_slots())
    }

    pub(super) fn add_timeouts(&mut self, timeouts: Timeouts) {
        self.may_have_timeouts |= timeouts.are_possible;
        self.wait_seconds = self.wait_seconds.max(timeouts.wait_seconds);
        self.requests.has_unlimited_timeouts |= timeouts.are_unlimited;
    }

    /// Moves on to the poll at `at` without counting any failures, because its failures do not belong to this incident.
    pub(super) fn skip_to(&mut self, at: MonotonicTime) {
        self.last = Some((at, ClientFailures::default()));
    }

    pub(super) fn last_at(&self) -> Option<MonotonicTime> {
        self.last.map(|(at, _)| at)
    }

    /// Adds a poll that does not show whether requests failed. After several such polls, the time is recorded as unobserved.
    pub(super) fn add_unknown(&mut self, at: MonotonicTime, interval: Duration) {
        let unseen = self.last.map_or(Duration::MAX, |(last, _)| at.duration_since(last));
        if unseen > interval * MAX_POLL_INTERVALS {
            self.has_gaps = true;
            self.add_unobserved(at);
        }
        self.requests.is_incomplete |=
            self.last.is_some() && unseen > MAX_BRIDGED.max(interval * MAX_POLL_INTERVALS);
    }

    /// Records the time since the last sample as unobserved. If the list is full, its last period is extended.
    fn add_unobserved(&mut self, until: MonotonicTime) {
        let from = self.last_at();
        let is_full = self.unobserved.len() >= MAX_UNOBSERVED;
        match self.unobserved.last_mut() {
            Some(last) if is_full || from.is_none_or(|from| from <= last.from) => last.until = until,
            _ => self.unobserved.push(Period { from: from.unwrap_or(until), until }),
        }
    }

    /// Counts these `failures` for a whole period, as if a poll had shown them at every `interval`.
    pub(super) fn add_period(&mut self, period: Period, failures: ClientFailures, interval: Duration) {
        if self.last_at().is_none_or(|last| last < period.from) {
            self.skip_to(period.from);
        }

        let step = interval.max(Duration::from_secs(1));
        while let Some(last) = self.last_at().filter(|last| *last < period.until) {
            let next = last.plus(step).min(period.until);
            self.add(next, failures, interval);
        }
    }

    /// Adds the failures of a new sample, and estimates the harm in the time since the previous sample.
    pub(super) fn add(&mut self, at: MonotonicTime, now: ClientFailures, interval: Duration) {
        self.add_peak(&now);
        self.add_counts(&now);

        let was_blind =
            self.unobserved.last().is_some_and(|blind| self.last_at().is_none_or(|last| last < blind.until));
        if was_blind {
            self.add_unobserved(at);
        }

        let longest = MAX_BRIDGED.max(interval * MAX_POLL_INTERVALS);
        let last = self.last.replace((at, now));
        let Some((last_at, before)) = last.filter(|(last_at, _)| at.duration_since(*last_at) <= longest)
        else {
            let is_unseen = last.is_some() || now.is_harmful();
            self.has_gaps |= is_unseen;
            self.requests.is_incomplete |= is_unseen;
            if now.is_harmful() {
                self.add_affected(Period { from: at, until: at });
            }
            return;
        };

        let span = at.duration_since(last_at);
        let seconds = span.as_secs_f64();
        self.has_gaps |= span > interval * MAX_POLL_INTERVALS;
        if was_blind {
            self.unserved_seconds += now.brief.seconds.max(0.0);
            self.requests.most += before.wanted.max(now.wanted) * seconds;
            if now.is_harmful() {
                self.add_affected(Period { from: at, until: at });
            }
            return;
        }

        self.estimate_unanswered_requests(&before, &now, seconds);
        self.estimate_uncounted_errors(&before, &now, span, interval);
        self.allow_for_ends_of_pause(&before, &now, interval);
        self.add_unserved_time(&before, &now, seconds);

        let earlier_seconds = self.affected_seconds;
        self.add_time(last_at, &before, at, &now, interval);
        if before.is_passing() && now.is_passing() {
            self.passing_seconds += self.affected_seconds - earlier_seconds;
        }
    }

    /// Adds the requests to owners that were down or silent in the `seconds` between two samples.
    fn estimate_unanswered_requests(&mut self, before: &ClientFailures, now: &ClientFailures, seconds: f64) {
        let down_before = before.down.to_limited();
        let down_now = now.down.to_limited();
        self.requests.add_change(down_before, down_now, seconds);

        let silent_rate = before.silent.to_limited().most.max(now.silent.to_limited().most);
        let recovered_rate = (down_before.most - down_now.most).max(0.0);
        self.requests.most += silent_rate * seconds;
        self.requests.most += recovered_rate * RECONNECT_SECONDS;
        self.requests.assumed += before.assumed.max(now.assumed) * seconds;
    }

    /// Estimates the errors in the first part of a long `span` between two samples. The errors that the sample has counted cover only the
    /// last part of that span.
    fn estimate_uncounted_errors(
        &mut self,
        before: &ClientFailures,
        now: &ClientFailures,
        span: Duration,
        interval: Duration,
    ) {
        let counted_seconds =
            (now.failed.counted + now.failed.missing) / now.failed.rate.max(f64::MIN_POSITIVE);
        let is_after_start = span > interval * 2 && counted_seconds > 0.0;
        let covered =
            if is_after_start { counted_seconds } else { counted_seconds.max(interval.as_secs_f64()) };

        let uncovered = span.as_secs_f64() - covered;
        if uncovered > interval.as_secs_f64() / 2.0 {
            let earlier = limit_failure_rate(&before.failed, interval);
            let later = limit_failure_rate(&now.failed, interval);
            self.requests.add_change(earlier, later, uncovered);
        }
    }

    /// Raises the upper limit by one interval if a pause of writes has begun or ended between two samples. Only the polls that show the pause
    /// are sure to count its requests. Redis shows it one poll late, and the poll after its end no longer shows it.
    fn allow_for_ends_of_pause(&mut self, before: &ClientFailures, now: &ClientFailures, interval: Duration) {
        let is_paused = |it: &ClientFailures| it.down.slots_by_reason[GapReason::WritesPaused as usize] > 0;
        if is_paused(before) != is_paused(now) {
            let rate = before.failed.rate.max(now.failed.rate);
            self.requests.most += rate * interval.as_secs_f64();
        }
    }

    /// Adds the time without service between two samples. Each sample with unserved slots stands for half of the `seconds`.
    fn add_unserved_time(&mut self, before: &ClientFailures, now: &ClientFailures, seconds: f64) {
        let unserved_ends = [before, now].iter().filter(|failures| failures.down.slots > 0).count();
        let unserved = seconds * unserved_ends as f64 / 2.0 + now.brief.seconds;
        let longest = seconds.max(now.brief.seconds);
        self.unserved_seconds = (self.unserved_seconds + unserved.min(longest)).max(0.0);
    }

    /// Extends the period in which clients were affected. If failures begin or end between two samples, that is assumed to have happened
    /// halfway between them.
    fn add_time(
        &mut self,
        last_at: MonotonicTime,
        before: &ClientFailures,
        at: MonotonicTime,
        now: &ClientFailures,
        interval: Duration,
    ) {
        let middle = last_at.plus(at.duration_since(last_at) / 2);
        let from = match self.affected {
            Some(affected) if before.is_harmful() => affected.until,
            _ if now.failed.earlier_seconds > 0.0 => middle.minus(now.failed.earlier_time()),
            _ if now.failed.is_late && !now.is_ongoing() => middle.minus(interval),
            _ => middle,
        };

        let has_paused = at.duration_since(last_at) > interval * 2;
        if now.is_ongoing() {
            self.add_affected(Period { from, until: at });
        } else if now.is_harmful() && now.brief.seconds > 0.0 && !before.is_harmful() {
            let until = middle.plus(Duration::try_from_secs_f64(now.brief.seconds).unwrap_or_default());
            self.add_affected(Period { from, until: until.min(at) });
        } else if now.is_harmful() {
            // The errors in this sample may have ended at any time since the previous poll.
            self.add_affected(Period { from, until: at.minus(interval / 2).max(middle) });
        } else if before.is_ongoing() || (before.is_harmful() && has_paused) {
            self.add_affected(Period { from, until: middle });
        }
    }

    fn add_affected(&mut self, new: Period) {
        let from = self.affected.map_or(new.from, |affected| affected.until.max(new.from));
        self.affected_seconds += Period { from, ..new }.seconds();
        self.affected = Some(Period { from: self.affected.unwrap_or(new).from, until: new.until });
    }

    fn add_counts(&mut self, now: &ClientFailures) {
        self.requests.add_failed(&now.failed);
        self.requests.is_incomplete |= now.is_uncounted;
        self.add_timeouts(now.timeouts);
        if now.is_harmful() {
            self.requests.keep_widening();
            self.requests.has_scripts |= now.has_scripts;
        }
        if now.down.slots > 0 || now.failed.missing > 0.0 {
            self.assumed_load = Some(now.wanted);
        }
    }

    fn add_peak(&mut self, now: &ClientFailures) {
        self.unserved_share = self.unserved_share.max(now.share_of_slots());
        let highest = self.peak.map_or(0.0, |peak| peak.share);
        if let Some(share) = now.share_of_requests().filter(|share| *share > highest) {
            let is_estimated = !now.is_total && (now.is_ongoing() || now.failed.missing > 0.0);
            self.peak = Some(Peak { share, is_estimated });
        }
    }
}

/// Returns the limits of the failed requests per second that a single poll has shown: two standard deviations of their count below and
/// above the rate. Errors that may be repeats of one request count only in the upper limit.
fn limit_failure_rate(failed: &FailedRequests, interval: Duration) -> Limited {
    let chance = 2.0 * compute_deviation(failed.rate, interval.as_secs_f64());
    let distinct = 1.0 - divide(failed.repeats, failed.counted + failed.missing);

    Limited {
        least: (failed.rate - chance).max(0.0) * distinct,
        likely: failed.rate * distinct,
        most: failed.rate + chance,
    }
}
