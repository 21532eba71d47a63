//! Adds up the time in which slots were and were not served. It uses the same failures as the incidents, but also counts time outside of
//! any incident.
//!
//! The totals are exported as counters, which cannot be corrected downwards as a record can. So time counts only when it is proven, which
//! can be some polls later.

use std::time::Duration;

use super::PollFacts;
use super::total_outage::TotalOutage;
use rce_cluster::model::client_failures::{ClientFailures, Outage};
use rce_cluster::model::gap_reason::{ByReason, GapReason};
use rce_cluster::model::slots::SLOT_COUNT;
use rce_cluster::model::time::MonotonicTime;

/// Time with and without service, in slots times seconds. An outage of 100 slots for 3 s counts as 300.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SlotSeconds {
    /// The slot seconds of which the exporter knows whether they were served.
    pub(crate) observed: f64,
    pub(crate) unserved: ByReason<f64>,
}

impl SlotSeconds {
    fn add(&mut self, other: Self) {
        self.observed += other.observed;
        for (sum, more) in self.unserved.iter_mut().zip(other.unserved) {
            *sum += more;
        }
    }

    fn add_served(&mut self, slots: u32, seconds: f64) {
        self.observed += f64::from(slots) * seconds;
    }

    fn add_outage(&mut self, outage: &Outage, seconds: f64) {
        let unserved = outage.slots_by_reason.map(|slots| f64::from(slots) * seconds);
        self.add(Self { observed: f64::from(outage.slots) * seconds, unserved });
    }
}

/// A poll in which owners did not reply, and nothing showed whether they served their clients.
#[derive(Clone, Debug)]
struct SilentPoll {
    at: MonotonicTime,
    seconds: f64,
    failures: ClientFailures,
}

#[derive(Clone, Debug, Default)]
pub(super) struct ServiceTotals {
    pub(super) proven: SlotSeconds,
    silent: Vec<SilentPoll>,
    /// Slots times seconds since the last poll in which a node replied.
    unobserved: f64,
}

impl ServiceTotals {
    /// Adds a poll, which stands for the `seconds` before it. Peers notice within `max_silence` that an owner serves nobody.
    pub(super) fn add_poll(
        &mut self,
        poll: &PollFacts<'_>,
        seconds: f64,
        outage: Option<TotalOutage>,
        max_silence: Duration,
    ) {
        if let Some(outage) = outage {
            let mut all = Outage::default();
            all.add_slots(GapReason::NoOwner, SLOT_COUNT.into());
            self.proven.add_outage(&all, outage.period.seconds());
        }

        let is_observed = poll.summary.topology.had_slots() && poll.view.count_reachable() > 0;
        let failures = match poll.failures {
            Some(failures) if is_observed => failures,
            _ => {
                self.unobserved += f64::from(SLOT_COUNT) * seconds;
                self.silent.clear();
                return;
            }
        };

        // A stall of all nodes is measured only afterwards. That part of the time without replies then counts as observed.
        let observed = failures.brief.unserved.iter().sum::<f64>().clamp(0.0, self.unobserved);
        self.unobserved = 0.0;

        let served_slots = u32::from(SLOT_COUNT).saturating_sub(failures.down.slots + failures.silent.slots);
        let mut new = SlotSeconds { observed, unserved: failures.brief.unserved };
        new.add_outage(&failures.down, seconds);
        new.add_served(served_slots, seconds);

        let at = poll.view.polled_at;
        self.silent.retain(|earlier| at.duration_since(earlier.at) <= max_silence);
        self.decide_silent_polls(&failures, &mut new);
        if failures.silent.slots > 0 {
            self.silent.push(SilentPoll { at, seconds, failures });
        }

        self.proven.add(SlotSeconds { unserved: new.unserved.map(|time| time.max(0.0)), ..new });
    }

    /// Adds the time of earlier silent polls to `new`, if the present `failures` show whether the silent owners served their clients.
    /// The other silent polls are kept while a later poll may still show it.
    fn decide_silent_polls(&mut self, failures: &ClientFailures, new: &mut SlotSeconds) {
        for earlier in std::mem::take(&mut self.silent) {
            if earlier.failures.was_working(failures) {
                new.add_served(earlier.failures.silent.slots, earlier.seconds);
            } else if earlier.failures.was_blocked(failures) {
                new.add_outage(&earlier.failures.silent, earlier.seconds);
            } else if failures.silent.slots > 0 || failures.is_in_doubt() {
                self.silent.push(earlier);
            }
        }
    }
}
