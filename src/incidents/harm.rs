//! Adds up what an incident has cost clients, from poll to poll.
//!
//! Servers count the requests that get an error. Those to an owner that is down are estimated from its usual rate. Such an outage
//! begins and ends at any time between two polls, so the sum has a lower and an upper limit.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::model::client_failures::ClientFailures;
use crate::model::time::MonotonicTime;
use crate::trackers::MAX_POLL_INTERVALS;

/// The longest time without samples for which the rates before and after it stand.
const MAX_BRIDGED: Duration = Duration::from_secs(120);

/// Share by which a stated number of requests may be wrong.
const MAX_ERROR: f64 = 0.2;

/// How a figure was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Basis {
    Measured,
    Estimated,
    Unknown,
}

impl Basis {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Measured => "measured",
            Self::Estimated => "estimated",
            Self::Unknown => "unknown",
        }
    }
}

/// A time with its beginning and its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Period {
    pub(crate) from: MonotonicTime,
    pub(crate) until: MonotonicTime,
}

impl Period {
    pub(crate) fn seconds(self) -> f64 {
        self.until.seconds_since(self.from).max(0.0)
    }
}

/// The number of failed requests.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct RequestSum {
    pub(crate) least: f64,
    likely: f64,
    most: f64,
    /// The part that servers have counted.
    counted: f64,
    /// Whether further requests may have failed.
    is_incomplete: bool,
}

impl RequestSum {
    /// The number; `None` if it may be wrong by more than a fifth.
    pub(crate) fn count(&self) -> Option<f64> {
        let is_close =
            self.likely <= self.least * (1.0 + MAX_ERROR) && self.likely >= self.most()? * (1.0 - MAX_ERROR);
        is_close.then_some(self.likely)
    }

    /// The upper limit; `None` if there is none.
    pub(crate) fn most(&self) -> Option<f64> {
        (!self.is_incomplete).then_some(self.most)
    }

    pub(crate) fn basis(&self) -> Basis {
        match self.most() {
            None => Basis::Unknown,
            Some(most) if most - self.counted < 1.0 => Basis::Measured,
            Some(_) => Basis::Estimated,
        }
    }

    /// Adds the requests of some seconds, at a rate that has changed at some moment within them.
    fn add_change(&mut self, before: f64, after: f64, seconds: f64) {
        self.least += before.min(after) * seconds;
        self.likely += (before + after) / 2.0 * seconds;
        self.most += before.max(after) * seconds;
    }
}

/// The highest share of failing requests.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Peak {
    pub(crate) share: f64,
    pub(crate) is_estimated: bool,
}

/// What an incident has cost clients so far.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Harm {
    /// From the first failure to the last.
    pub(crate) affected: Option<Period>,
    /// The seconds with failures within that time.
    pub(crate) affected_seconds: f64,
    pub(crate) requests: RequestSum,
    pub(crate) peak: Option<Peak>,
    /// The seconds in which some slots were not served, and the highest share of such slots.
    pub(crate) unserved_seconds: f64,
    pub(crate) unserved_share: f64,
    /// Whether some time of the incident has no samples.
    pub(super) has_gaps: bool,
    /// Whether later polls must show what the last ones mean.
    pub(super) is_undecided: bool,
    last: Option<(MonotonicTime, ClientFailures)>,
}

impl Harm {
    /// Whether the last sample has shown failures.
    pub(crate) fn is_ongoing(&self) -> bool {
        self.last.is_some_and(|(_, failures)| failures.is_harmful())
    }

    /// The share of failing requests in the last sample.
    pub(super) fn last_share(&self) -> f64 {
        let last = self.last.map(|(_, failures)| failures).unwrap_or_default();
        last.share_of_requests().unwrap_or_else(|| last.share_of_slots())
    }

    /// Continues at a poll whose failures do not belong to the incident.
    pub(super) fn skip_to(&mut self, at: MonotonicTime) {
        self.last = Some((at, ClientFailures::default()));
    }

    /// Adds a poll that shows nothing about failures.
    pub(super) fn add_unknown(&mut self, at: MonotonicTime, interval: Duration) {
        let unseen = self.last.map_or(Duration::MAX, |(last, _)| at.duration_since(last));
        self.has_gaps |= unseen > interval * MAX_POLL_INTERVALS;
        self.requests.is_incomplete |=
            self.last.is_some() && unseen > MAX_BRIDGED.max(interval * MAX_POLL_INTERVALS);
    }

    /// Adds the time from the last sample to this one.
    pub(super) fn add(&mut self, at: MonotonicTime, now: ClientFailures, interval: Duration) {
        self.add_peak(&now);
        self.add_counts(&now);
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
        self.requests.add_change(before.down.rate, now.down.rate, seconds);
        self.requests.most += before.silent.rate.max(now.silent.rate) * seconds;
        // The counters of the replies cover only the last part of a longer time.
        let covered = (now.failed.counted + now.failed.missing) / now.failed.rate.max(f64::MIN_POSITIVE);
        let uncovered = seconds - covered.max(interval.as_secs_f64());
        if uncovered > interval.as_secs_f64() / 2.0 {
            self.requests.add_change(before.failed.rate, now.failed.rate, uncovered);
        }
        let unserved_ends = [before, now].iter().filter(|failures| failures.down.slots > 0).count();
        self.unserved_seconds += seconds * unserved_ends as f64 / 2.0;
        self.add_time(last_at, &before, at, &now, interval);
    }

    /// Extends the time in which clients were affected. A change is placed halfway between the two samples that show it.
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
            _ if now.failed.is_late && !now.is_ongoing() => middle.minus(interval),
            _ => middle,
        };
        let has_paused = at.duration_since(last_at) > interval * 2;
        if now.is_ongoing() {
            self.add_affected(Period { from, until: at });
        } else if now.is_harmful() {
            // Its errors may have ended at any time since the previous poll.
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
        let (sum, failed) = (&mut self.requests, now.failed);
        sum.counted += failed.counted;
        sum.least += failed.counted + (failed.missing - failed.margin).max(0.0);
        sum.likely += failed.counted + failed.missing;
        sum.most += failed.counted + failed.missing + failed.margin;
        sum.is_incomplete |= now.is_uncounted;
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
