//! Keeps the client failures of the latest polls as samples. Clients are affected before a check is certain, so an incident also counts the
//! samples from before its first finding. Samples with failures are kept for an hour, because a finding about repeated gaps in service
//! moves the start of its incident back to the first gap.

use std::collections::VecDeque;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use rce_cluster::model::client_failures::ClientFailures;
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::slots::MAX_GAP_AGE;

/// The longest time from the first failed request to the finding that reports it. It covers the node timeout, and the window over which
/// error rates are judged.
pub(super) const LOOKBACK: Duration = Duration::from_secs(45);

/// Number of samples that are kept beyond the recent ones, because they have failures or are next to such a sample.
const MAX_OLDER: usize = 120;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Sample {
    pub(super) at: MonotonicTime,
    /// The failures; `None` if the poll shows nothing about them.
    pub(super) failures: Option<ClientFailures>,
    /// Whether an incident has counted the failures.
    pub(super) is_taken: bool,
    /// Whether the samples before this one were removed because they had no failures.
    #[serde(default)]
    pub(super) follows_quiet_time: bool,
}

impl Sample {
    pub(super) fn is_in_doubt(&self) -> bool {
        self.failures.is_some_and(|failures| failures.is_in_doubt())
    }

    fn is_harmful(&self) -> bool {
        self.failures.is_some_and(|failures| failures.is_harmful() || failures.brief.slots > 0)
    }

    /// Decides whether the doubtful failures of this sample were real, from a `later` sample that is not in doubt itself.
    ///
    /// If a slot owner serves nobody, its peers notice that within `max_silence`. If they notice only later, this sample may just show that
    /// the exporter could not reach the owner, so its failures are not confirmed.
    fn decide(&mut self, later: &Self, max_silence: Duration) {
        let age = later.at.duration_since(self.at);
        match (&mut self.failures, &later.failures) {
            (Some(own), Some(later)) if own.was_working(later) => {
                self.failures = Some(own.without_failures());
            }
            (Some(own), Some(later)) if own.was_blocked(later) && age <= max_silence => {
                own.confirm_silence();
            }
            (Some(own), Some(later)) if later.is_confirmed && own.silent.slots == 0 && age < LOOKBACK => {
                own.is_confirmed = true;
            }
            _ if later.is_in_doubt() && age < LOOKBACK => {}
            // It stays unknown whether a silent owner served its clients.
            _ => {
                self.failures =
                    self.failures.filter(|own| own.silent.slots == 0).map(ClientFailures::without_failures);
            }
        }
    }
}

/// The samples, oldest first. Only the newest ones can be in doubt.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Samples(pub(super) VecDeque<Sample>);

impl Samples {
    /// Adds the sample of a poll, and uses it to confirm or rule out the failures of earlier samples that are in doubt.
    pub(super) fn add(&mut self, at: MonotonicTime, failures: Option<ClientFailures>, max_silence: Duration) {
        let new = Sample { at, failures, is_taken: false, follows_quiet_time: false };
        for earlier in self.0.iter_mut().filter(|earlier| earlier.is_in_doubt()) {
            earlier.decide(&new, max_silence);
        }
        self.0.push_back(new);
    }

    /// Marks the samples from shortly before `since` on as not counted, so that an incident can count them again. Returns whether one of
    /// them has failures no later than `slack` after `since`.
    pub(super) fn release_since(&mut self, since: MonotonicTime, slack: Duration) -> bool {
        let first = since.minus(LOOKBACK);
        for sample in &mut self.0 {
            if sample.at > first {
                sample.is_taken = false;
            }
        }

        self.0.iter().any(|sample| sample.is_harmful() && (first..=since.plus(slack)).contains(&sample.at))
    }

    /// Removes the samples that every incident has seen, except those with failures and their neighbours.
    pub(super) fn remove_old(&mut self, now: MonotonicTime) {
        let mut older = self.0.partition_point(|sample| now.duration_since(sample.at) >= LOOKBACK);
        for index in (0..older).rev() {
            let neighbours = index.saturating_sub(1)..self.0.len().min(index + 2);
            if self.0.range(neighbours).any(Sample::is_harmful) {
                continue;
            }

            let is_quiet = self.0.remove(index).is_some_and(|sample| sample.failures.is_some());
            if let Some(next) = self.0.get_mut(index) {
                next.follows_quiet_time = is_quiet;
            }
            older -= 1;
        }

        let expired = self.0.partition_point(|sample| now.duration_since(sample.at) > MAX_GAP_AGE + LOOKBACK);
        self.0.drain(..expired.max(older.saturating_sub(MAX_OLDER)));
    }
}
