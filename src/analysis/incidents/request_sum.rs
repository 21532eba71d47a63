//! The number of requests that have failed in an incident, with its limits.

use serde::{Deserialize, Serialize};

use rce_cluster::model::client_failures::{FailedRequests, Limited};

/// The largest relative error with which the failed requests are stated as one number. With a larger error, only limits are stated.
const MAX_ERROR: f64 = 0.2;

/// How a figure was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Basis {
    Measured,
    Estimated,
    Unknown,
}

impl Basis {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Measured => "measured",
            Self::Estimated => "estimated",
            Self::Unknown => "unknown",
        }
    }
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct RequestSum {
    pub least: f64,
    likely: f64,
    pub(super) most: f64,
    /// The errors that servers have counted, without those whose requests are estimated instead.
    pub(super) counted: f64,
    /// All errors that servers have counted. Records of versions before 0.12.0 have only `counted`.
    #[serde(default)]
    errors: f64,
    /// The errors in `counted` that may belong to the same request as another error.
    #[serde(default)]
    pub(crate) repeats: f64,
    /// The commands that applications would have sent at their rate before the fault, in the times for which failures are estimated.
    #[serde(default)]
    pub(super) assumed: f64,
    /// Whether further requests may have failed.
    pub(super) is_incomplete: bool,
    /// Whether any number of further requests may have timed out.
    #[serde(default)]
    pub(super) has_unlimited_timeouts: bool,
    /// Whether the limits are wide because servers count the commands inside scripts and transactions.
    #[serde(default)]
    pub(crate) has_scripts: bool,
    /// The amounts that the last call of `widen` has added to `least`, `likely` and `most`.
    #[serde(default)]
    widening: Option<[f64; 3]>,
    #[serde(default)]
    had_other_load: bool,
}

impl RequestSum {
    /// The number of failed requests; `None` if that number may be wrong by more than a fifth.
    pub(crate) fn count(&self) -> Option<f64> {
        let is_close =
            self.likely <= self.least * (1.0 + MAX_ERROR) && self.likely >= self.most()? * (1.0 - MAX_ERROR);
        is_close.then_some(self.likely)
    }

    /// The number of errors that servers have counted. A request that a client repeats has several.
    pub fn count_errors(&self) -> u64 {
        self.errors.max(self.counted).round() as u64
    }

    /// The upper limit; `None` if there is none.
    ///
    /// For example, there is none if clients cannot connect, or if slow replies or lost packets may cause timeouts. There is also none if
    /// a shard failed before the exporter started, because the earlier rate of that shard is unknown.
    pub fn most(&self) -> Option<f64> {
        (!self.is_incomplete && !self.has_unlimited_timeouts).then_some(self.most)
    }

    /// Whether requests have probably failed.
    pub(super) fn is_any_likely(&self) -> bool {
        self.is_incomplete || self.likely >= 1.0 || self.counted >= 1.0
    }

    /// The lower and the upper limit of the failed requests that are estimated.
    pub fn limit_estimate(&self) -> (f64, Option<f64>) {
        let least = self.least - self.counted + self.repeats;
        (least.max(0.0), self.most().map(|most| (most - self.counted).max(0.0)))
    }

    pub(crate) fn basis(&self) -> Basis {
        match self.most() {
            None => Basis::Unknown,
            Some(most) if most - self.counted + self.repeats < 1.0 => Basis::Measured,
            Some(_) => Basis::Estimated,
        }
    }

    /// Adds the requests that have failed on nodes that reply.
    pub(super) fn add_failed(&mut self, failed: &FailedRequests) {
        let distinct = failed.counted - failed.repeats;
        self.counted += failed.counted;
        self.errors += failed.errors;
        self.repeats += failed.repeats;
        self.least += distinct + failed.certain;
        self.likely += distinct + failed.missing;
        self.most += failed.counted + failed.missing + failed.margin;
    }

    /// Adds the requests that failed in `seconds`, during which the rate of failures changed from `before` to `after` at an unknown moment.
    pub(super) fn add_change(&mut self, before: Limited, after: Limited, seconds: f64) {
        self.least += before.least.min(after.least) * seconds;
        self.likely += (before.likely + after.likely) / 2.0 * seconds;
        self.most += before.most.max(after.most) * seconds;
    }

    /// Widens the limits, because applications may have sent `difference` more commands than were assumed, or fewer if it is negative. For
    /// example, a difference of 1000 adds 1000 to the upper limit and 500 to the likely number. A call replaces an earlier widening since
    /// the last failures, because the load can be unusual while clients return.
    pub(super) fn widen(&mut self, difference: f64) {
        let [least, likely, most] = self.widening.take().unwrap_or_default();
        let plain = [self.least - least, self.likely - likely, self.most - most];
        let floor = self.counted - self.repeats;
        self.least = (plain[0] + difference.min(0.0)).max(floor);
        self.likely = (plain[1] + difference / 2.0).max(floor);
        self.most = plain[2] + difference.max(0.0);
        let added = [self.least - plain[0], self.likely - plain[1], self.most - plain[2]];
        self.widening = (difference != 0.0).then_some(added);
    }

    /// Makes the last widening permanent, so that the next call of `widen` does not replace it. Call it when failures begin again.
    pub(super) fn keep_widening(&mut self) {
        self.had_other_load |= self.widening.take().is_some();
    }

    /// Whether the limits are wide because applications sent more or less after a fault than before it.
    pub(crate) fn has_other_load(&self) -> bool {
        self.had_other_load || self.widening.is_some()
    }
}
