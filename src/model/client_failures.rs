//! What one poll shows about the requests that clients do not get served.

use serde::{Deserialize, Serialize};

use super::slots::SLOT_COUNT;

/// Slots that are not served at the moment of a poll.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Outage {
    pub(crate) slots: u32,
    /// The requests per second that their owners usually get. No server counts them now.
    pub(crate) rate: f64,
}

/// The requests that have failed on nodes that reply, since their previous replies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct FailedRequests {
    pub(crate) rate: f64,
    /// Those that got an error.
    pub(crate) counted: f64,
    /// Those that hang or do not arrive, by comparison with the usual rate.
    pub(crate) missing: f64,
    /// By how much the missing ones may be wrong.
    pub(crate) margin: f64,
    /// Whether the errors began before the previous poll. The counts by command are read one poll after the first error.
    pub(crate) is_late: bool,
}

/// The failures in a whole cluster, in one poll.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct ClientFailures {
    pub(crate) down: Outage,
    /// The slots of owners that only the exporter misses so far.
    pub(crate) silent: Outage,
    pub(crate) failed: FailedRequests,
    /// Requests per second that succeed.
    pub(crate) successful: f64,
    /// Whether no owner serves any command.
    pub(crate) is_total: bool,
    /// Whether requests fail whose number nothing shows, such as those of clients that cannot connect.
    pub(crate) is_uncounted: bool,
    /// Whether more than chance or a late reply explains the failures.
    pub(crate) is_confirmed: bool,
}

impl ClientFailures {
    /// Whether clients are affected at the moment of the poll, and not only before it.
    pub(crate) fn is_ongoing(&self) -> bool {
        self.down.slots > 0 || self.is_uncounted
    }

    pub(crate) fn is_harmful(&self) -> bool {
        self.is_ongoing() || self.failed.rate > 0.0
    }

    /// Whether a later poll must show what these failures mean.
    pub(crate) fn is_in_doubt(&self) -> bool {
        !self.is_confirmed && (self.is_harmful() || self.silent.slots > 0)
    }

    /// Takes the failures for real, because a `later` poll proves the fault that they lead to.
    pub(crate) fn confirm(&mut self, later: &Self) {
        self.is_confirmed = true;
        if later.down.slots > 0 {
            let silent = std::mem::take(&mut self.silent);
            self.down = Outage { slots: self.down.slots + silent.slots, rate: self.down.rate + silent.rate };
        }
    }

    /// The share of the slots that are not served.
    pub(crate) fn share_of_slots(&self) -> f64 {
        (f64::from(self.down.slots) / f64::from(SLOT_COUNT)).min(1.0)
    }

    /// The share of all requests that fail; `None` if requests fail and none of them is counted.
    pub(crate) fn share_of_requests(&self) -> Option<f64> {
        let failing = self.down.rate + self.failed.rate;
        if self.is_total {
            Some(1.0)
        } else if failing > 0.0 {
            Some(failing / (failing + self.successful + self.silent.rate))
        } else {
            (!self.is_harmful()).then_some(0.0)
        }
    }
}
