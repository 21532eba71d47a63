//! Finds out whether the successful requests of a node have fallen, and whether they fell when a *sign* of trouble rose. A sign is a value
//! such as the error rate, the refused logins or the response time.
//!
//! A fall or a sign alone proves little: requests also fall when a job ends, errors may be expected, and slow replies may come from the
//! exporter's own network. But if both begin together, clients suffer. For as long as the requests then stay low, the sign is not excused
//! as old, as usual, or as a problem of the exporter.

use serde::{Deserialize, Serialize};

use super::baseline::MIN_USUAL_REQUESTS;
use super::facts::{RequestFall, Successes};
use super::rate_before_fault::has_changed;
use rce_cluster::model::time::MonotonicTime;

/// A fall of the requests belongs to a rise of the sign only if it shows within this many seconds. It can take that long, because a rate
/// covers up to the last 45 seconds.
const MAX_DELAY_SECONDS: f64 = 60.0;
/// The requests are checked for a fall in at least this many measurements after a rise, even if slow polls make that take longer than
/// `MAX_DELAY_SECONDS`.
const MIN_COMPARISONS: u8 = 3;
/// If a sign grows by this factor while the requests are still watched, the time for watching starts again. That covers a sign that rises
/// in steps, as in a rolling deployment.
const CONTINUED_RISE: f64 = 1.1;
/// Once the time for watching has passed without a fall, the sign must grow by this factor to count as a new rise.
const NEW_RISE: f64 = 2.0;

/// Whether at most this `share` of the `usual` requests per second succeeds, and chance does not explain that.
pub fn has_fallen(usual: f64, now: Successes, share: f64) -> bool {
    usual >= MIN_USUAL_REQUESTS
        && now.per_second <= usual * share
        && has_changed(usual, now.per_second, now.seconds)
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Rise {
    /// The value of the sign when it last rose.
    size: f64,
    /// The successful requests per second before the rise.
    before: f64,
    /// The successful requests per second now, if they have fallen.
    fallen_to: Option<f64>,
    /// When the sign last rose, or when the requests were last seen low.
    seen_at: MonotonicTime,
    /// The measurements since `seen_at`.
    comparisons: u8,
}

impl Rise {
    fn is_compared(&self, now: MonotonicTime) -> bool {
        self.fallen_to.is_some()
            || self.comparisons < MIN_COMPARISONS
            || now.seconds_since(self.seen_at) <= MAX_DELAY_SECONDS
    }
}

/// Follows one sign of trouble on one node, and the successful requests next to it.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct FallWatch {
    rise: Option<Rise>,
}

impl FallWatch {
    /// Adds a measurement in which the sign has this `size`. `before` is the rate of successful requests up to now.
    pub(crate) fn add_sign(&mut self, size: f64, before: Option<f64>, now: MonotonicTime) {
        if let Some(rise) = &mut self.rise {
            if rise.is_compared(now) {
                if size > CONTINUED_RISE * rise.size {
                    *rise = Rise { size, seen_at: now, comparisons: 0, ..*rise };
                }
                return;
            }
            if size <= NEW_RISE * rise.size {
                return;
            }
        }

        let before = before.unwrap_or(0.0);
        self.rise = Some(Rise { size, before, fallen_to: None, seen_at: now, comparisons: 0 });
    }

    pub(crate) fn end_sign(&mut self) {
        self.rise = None;
    }

    /// Compares the requests with those before the rise. The requests have fallen if at most this `share` of them is left. They are back
    /// above the middle between that share and the earlier rate. For example, with a share of 70 %, 1000 requests per second have fallen at
    /// 700, and are back above 850.
    pub(crate) fn compare(&mut self, successes: Successes, share: f64, now: MonotonicTime) {
        let Some(rise) = self.rise.as_mut().filter(|rise| rise.is_compared(now)) else { return };
        let per_second = successes.per_second;

        let is_low = if rise.fallen_to.is_some() {
            per_second <= rise.before * (1.0 + share) / 2.0
        } else {
            has_fallen(rise.before, successes, share)
        };

        if is_low {
            *rise = Rise { fallen_to: Some(per_second), seen_at: now, comparisons: 0, ..*rise };
        } else {
            rise.fallen_to = None;
            rise.comparisons = rise.comparisons.saturating_add(1);
        }
    }

    /// Adds a measurement in which the sign cannot be the reason for missing requests.
    pub(super) fn skip_comparison(&mut self) {
        if let Some(rise) = &mut self.rise {
            rise.comparisons = rise.comparisons.saturating_add(1);
        }
    }

    pub(crate) fn has_sign(&self) -> bool {
        self.rise.is_some()
    }

    /// Whether the sign is there, and the node had enough requests before it to show a fall.
    pub(crate) fn can_show_fall(&self) -> bool {
        self.rise.is_some_and(|rise| rise.before >= MIN_USUAL_REQUESTS)
    }

    /// Whether the sign has risen so recently that the requests may still turn out to have fallen with it.
    pub(super) fn is_undecided(&self, now: MonotonicTime) -> bool {
        self.can_show_fall()
            && self.rise.is_some_and(|rise| rise.fallen_to.is_none() && rise.is_compared(now))
    }

    /// Returns the fall of the requests; `None` unless they fell as the sign rose, and are still low.
    pub(crate) fn find_fall(&self) -> Option<RequestFall> {
        let rise = self.rise?;
        Some(RequestFall { before: rise.before, now: rise.fallen_to? })
    }
}
