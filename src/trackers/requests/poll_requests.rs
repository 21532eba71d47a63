//! Estimates the successful commands of applications in each poll. Only INFO commandstats shows them exactly, and on a node without
//! errors only slow polls read it. In the polls between, the estimate is all processed commands minus the usual rate of the commands that
//! are not requests.

use super::facts::RequestRates;
use super::rate_before_fault::Step;

/// Commands per second by which an estimate may exceed twice the known rate. A higher estimate may be the key count of another exporter. It
/// is left out, and the next poll reads the counts by command. For example, with 100 known commands per second, estimates of up to 220
/// count.
const MAX_JUMP: f64 = 20.0;

/// On a node that had no requests, an estimate below this many commands per second counts as 0, because it comes from timing alone.
const MIN_NEW_RATE: f64 = 1.0;

/// What the last counts by command have shown, per second.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PollRequests {
    /// The successful commands of applications. `CLUSTER SLOTS` and `CLUSTER SHARDS` are left out, because any node answers them.
    known: Option<f64>,
    /// The rate of the commands that are not requests, in each of the last two measurements.
    others: [f64; 2],
    /// A correction for the next poll, 0 or negative. It holds the exporter's own commands that were subtracted before the node had run
    /// them.
    early: f64,
}

impl PollRequests {
    /// The usual rate of the commands that are no requests.
    pub(super) fn estimate_others(&self) -> f64 {
        self.others[0].min(self.others[1]).max(0.0)
    }

    /// Estimates the successful commands of applications in a poll in which the node has run `processed` commands in all. `latest` has the
    /// exact rates if this poll has measured them.
    pub(super) fn estimate(
        &mut self,
        processed: f64,
        seconds: f64,
        latest: Option<&RequestRates>,
    ) -> Option<Step> {
        let early = std::mem::replace(&mut self.early, processed.min(0.0));
        let processed = processed + early;
        let usual_others = self.estimate_others();
        let estimate = (processed / seconds - usual_others).max(0.0);

        let rate = match (latest, self.known) {
            (Some(latest), known) => {
                let exact = (latest.successful - latest.slot_lookups).max(0.0);
                let others = latest.processed - exact;
                let earlier_others = if known.is_some() { self.others[0] } else { others };
                self.known = Some(exact);
                self.others = [others, earlier_others];

                let polls = latest.seconds / seconds;
                if known.is_none() || polls < 1.5 {
                    exact
                } else {
                    // The exact rate covers several polls, so a burst of commands that are not requests may lie in this poll or in an
                    // earlier one. The burst is subtracted from the estimate, but not below the exact rate.
                    let burst = (others - usual_others).max(0.0) * polls;
                    (estimate - burst).max(estimate.min(exact)).min(exact * polls)
                }
            }
            (None, Some(known)) if known <= 0.0 && estimate < MIN_NEW_RATE => 0.0,
            (None, Some(known)) if estimate <= 2.0 * known + MAX_JUMP => estimate,
            (None, _) => return None,
        };

        Some(Step { commands: (rate * seconds) as f32, seconds: seconds as f32 })
    }
}
