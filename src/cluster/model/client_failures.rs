//! What one poll shows about the requests that clients do not get served.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::gap_reason::{ByReason, GapReason};
use super::slots::{SLOT_COUNT, SlotSet};

/// An estimated number, with the lowest and the highest value that it can have.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Limited {
    pub least: f64,
    pub likely: f64,
    pub most: f64,
}

/// Slots that are not served at the moment of a poll.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Outage {
    pub slots: u32,
    #[serde(skip)]
    pub slots_by_reason: ByReason<u32>,
    /// Estimated requests per second that fail on these slots. No server counts them during the outage, so the estimate is the rate
    /// that the owners had before the fault.
    pub(crate) rate: f64,
    /// By how much `rate` may be too high. `above` is by how much `rate` may be too low.
    #[serde(default)]
    below: f64,
    #[serde(default)]
    above: f64,
}

impl Outage {
    pub fn add_slots(&mut self, reason: GapReason, slots: u32) {
        self.slots += slots;
        self.slots_by_reason[reason as usize] += slots;
    }

    pub fn add_rate(&mut self, rate: Limited) {
        self.rate += rate.likely;
        self.below += rate.likely - rate.least;
        self.above += rate.most - rate.likely;
    }

    pub fn to_limited(self) -> Limited {
        Limited { least: self.rate - self.below, likely: self.rate, most: self.rate + self.above }
    }
}

/// Short outages that were already over when the owners of the slots replied to the poll: stalls, short pauses and quick restarts.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct BriefGaps {
    pub slots: u32,
    /// The length of the longest gap, without the time that earlier polls have counted for it. This field and `unserved` can be
    /// negative: if a stall of 3 s made the node miss a poll that counted as 5 s, the value is -2.
    pub seconds: f64,
    /// For each reason, the number of unserved slots multiplied by the seconds for which they were not served.
    pub unserved: ByReason<f64>,
}

/// A set of shards as a bit mask, with one bit for each range of 256 slots. A shard is identified by the range of its first slot,
/// because a failover does not change that slot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shards(u64);

impl Shards {
    pub fn add_if(&mut self, is_added: bool, slots: &SlotSet) {
        if is_added && let Some(first) = slots.iter().next() {
            self.0 |= 1 << (first / (SLOT_COUNT / 64));
        }
    }

    pub fn extend(&mut self, other: Self) {
        self.0 |= other.0;
    }
}

/// The requests that have failed on nodes that reply, since their previous replies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FailedRequests {
    pub rate: f64,
    /// The part of `rate` that consists of reads which replicas refuse during a restart.
    #[serde(default)]
    pub passing_rate: f64,
    /// The errors that servers have counted, without those whose requests are estimated instead.
    pub counted: f64,
    /// All errors that servers have counted, such as the `CLUSTERDOWN` replies during an outage.
    #[serde(default)]
    pub errors: f64,
    /// The number of errors in `counted` that may be duplicates, because one request can cause several errors.
    #[serde(default)]
    pub repeats: f64,
    /// The requests that hang or do not arrive, estimated by comparison with the rate before the fault.
    pub missing: f64,
    /// The lower limit of `missing`.
    #[serde(default)]
    pub certain: f64,
    /// How many more requests than `missing` may be missing.
    pub margin: f64,
    /// Whether the errors were counted over more than one poll interval, so that they began before the previous poll. That happens
    /// because the counts by command are read only one poll after the first error.
    pub is_late: bool,
    /// Seconds before the previous poll in which these errors already occurred. It is set for redirects that look harmless at first,
    /// and that only this poll proves to be failures.
    #[serde(default)]
    pub earlier_seconds: f64,
}

impl FailedRequests {
    /// Adds errors that occurred at `rate` per second for `seconds`. At least the share `distinct` of these errors belong to
    /// different requests.
    pub fn add_counted(&mut self, rate: f64, seconds: f64, distinct: f64) {
        self.rate += rate;
        self.counted += rate * seconds;
        self.repeats += rate * seconds * (1.0 - distinct);
    }

    pub fn earlier_time(&self) -> Duration {
        Duration::try_from_secs_f64(self.earlier_seconds).unwrap_or_default()
    }

    /// Adds requests that hang or do not arrive, at an estimated `rate` per second for `seconds`.
    pub fn add_missing(&mut self, rate: Limited, seconds: f64) {
        self.rate += rate.likely;
        self.missing += rate.likely * seconds;
        self.certain += rate.least * seconds;
        self.margin += (rate.most - rate.likely) * seconds;
    }
}

/// Whether requests may have timed out, which no server counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Timeouts {
    pub are_possible: bool,
    /// Whether no upper bound for the number of timeouts is known, because the delays are lasting. If only stalls delay requests, the
    /// length of the stalls gives such a bound.
    pub are_unlimited: bool,
    /// The seconds that clients wait for the slowest node; 0 if only the network delays replies.
    #[serde(default)]
    pub wait_seconds: f64,
}

/// The failures in a whole cluster, in one poll.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ClientFailures {
    pub down: Outage,
    /// The slots whose owners do not reply to the exporter, while nothing else confirms an outage. The rate also includes the reads
    /// that went to replicas which are down.
    pub silent: Outage,
    pub failed: FailedRequests,
    /// Requests per second that succeed.
    pub successful: f64,
    /// Whether no owner serves any command.
    pub is_total: bool,
    /// Whether requests fail that cannot be counted, such as the requests of clients that cannot connect.
    pub is_uncounted: bool,
    #[serde(default)]
    pub timeouts: Timeouts,
    /// Whether the failures are confirmed, so that neither chance nor a late reply to the exporter explains them.
    pub is_confirmed: bool,
    /// The demand of the clients: commands per second on all nodes before the fault, or now if there is no fault.
    #[serde(default)]
    pub wanted: f64,
    /// The part of `wanted` that went to nodes whose failed requests are estimated instead of counted.
    #[serde(default)]
    pub assumed: f64,
    /// Whether many of the commands in `wanted` may be parts of scripts or transactions.
    #[serde(default)]
    pub has_scripts: bool,
    /// The shards whose owner does not reply to the exporter, and whose slots are in `silent`.
    #[serde(default)]
    pub silent_shards: Shards,
    /// The shards whose owner is now known to have served nobody while it was silent.
    #[serde(skip)]
    pub blocked: Shards,
    /// The shards whose silent owner has taken writes since the previous poll.
    #[serde(skip)]
    pub working: Shards,
    /// The short outages that this poll has detected after they ended.
    #[serde(skip)]
    pub brief: BriefGaps,
}

impl ClientFailures {
    /// Returns a copy in which nothing fails. Only `timeouts` is kept, because nothing rules out that requests have timed out.
    pub fn without_failures(self) -> Self {
        Self { timeouts: self.timeouts, ..Self::default() }
    }

    /// Whether slots or clients are without service at the moment of the poll, and not only before it.
    pub fn is_ongoing(&self) -> bool {
        self.down.slots > 0 || self.is_uncounted
    }

    pub fn is_harmful(&self) -> bool {
        self.is_ongoing() || self.failed.rate > 0.0
    }

    /// Whether the only failures are reads that replicas refuse during a restart.
    pub fn is_passing(&self) -> bool {
        !self.is_ongoing() && self.failed.passing_rate >= 0.99 * self.failed.rate
    }

    /// Whether the failures are not confirmed yet, so that a later poll must decide whether clients were affected.
    pub fn is_in_doubt(&self) -> bool {
        !self.is_confirmed && (self.is_harmful() || self.silent.slots > 0)
    }

    /// Whether a `later` poll proves that the silent owners have served nobody.
    pub fn was_blocked(&self, later: &Self) -> bool {
        let silent = self.silent_shards.0;
        let blocked = later.blocked.0;
        silent & blocked != 0 && silent & !(blocked | later.silent_shards.0) == 0
    }

    /// Whether a `later` poll proves that the silent owners have served their clients.
    pub fn was_working(&self, later: &Self) -> bool {
        self.silent_shards.0 != 0 && self.silent_shards.0 & !later.working.0 == 0
    }

    /// Confirms that the owners which did not reply were down: moves their slots and requests from `silent` to `down`.
    pub fn confirm_silence(&mut self) {
        let silent = std::mem::take(&mut self.silent);
        self.down.slots += silent.slots;
        self.down.add_rate(silent.to_limited());
        self.is_confirmed = true;
    }

    /// The share of the slots that are not served.
    pub fn share_of_slots(&self) -> f64 {
        (f64::from(self.down.slots.max(self.brief.slots)) / f64::from(SLOT_COUNT)).min(1.0)
    }

    /// The share of all requests that fail; `None` if requests fail or may time out, and none of them is counted.
    pub fn share_of_requests(&self) -> Option<f64> {
        let failing = self.down.rate + self.failed.rate;
        if failing <= 0.0 && !self.is_uncounted {
            (!self.timeouts.are_possible).then_some(0.0)
        } else if self.is_total {
            Some(1.0)
        } else {
            (failing > 0.0).then(|| failing / (failing + self.successful + self.silent.rate))
        }
    }
}
