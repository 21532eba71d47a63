//! The failures of the last polls. Clients suffer before a check is certain, so an incident also takes those before its first finding.

use std::collections::VecDeque;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::model::client_failures::ClientFailures;
use crate::model::time::MonotonicTime;

/// How long a finding may follow the first failure. It covers the node timeout, and the window in which errors are judged.
pub(super) const LOOKBACK: Duration = Duration::from_secs(45);

/// The failures in one poll.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Sample {
    pub(super) at: MonotonicTime,
    /// `None` if the poll shows nothing about them.
    pub(super) failures: Option<ClientFailures>,
    /// Whether an incident has counted them.
    pub(super) is_taken: bool,
}

impl Sample {
    pub(super) fn is_in_doubt(&self) -> bool {
        self.failures.is_some_and(|failures| failures.is_in_doubt())
    }

    /// Drops failures that no later poll has confirmed. It stays unknown whether a silent owner served its clients.
    fn dismiss(&mut self) {
        let known = self.failures.filter(|failures| failures.silent.slots == 0);
        self.failures = known.map(|_| ClientFailures::default());
    }
}

/// The samples, oldest first. Only the newest ones can be in doubt.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Samples(pub(super) VecDeque<Sample>);

impl Samples {
    /// Adds a poll. It decides about the doubtful ones before it, unless it is in doubt, too.
    pub(super) fn add(&mut self, at: MonotonicTime, failures: Option<ClientFailures>) {
        let new = Sample { at, failures, is_taken: false };
        for earlier in self.0.iter_mut().filter(|earlier| earlier.is_in_doubt()) {
            let is_old = at.duration_since(earlier.at) >= LOOKBACK;
            match (&mut earlier.failures, failures) {
                (Some(doubtful), Some(later)) if later.is_confirmed && !is_old => doubtful.confirm(&later),
                _ if new.is_in_doubt() && !is_old => {}
                _ => earlier.dismiss(),
            }
        }
        self.0.push_back(new);
    }

    /// Removes the samples that every incident has seen.
    pub(super) fn remove_old(&mut self, now: MonotonicTime) {
        self.0.retain(|sample| now.duration_since(sample.at) < LOOKBACK);
    }
}
