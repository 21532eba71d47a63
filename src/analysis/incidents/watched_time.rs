//! Since when the exporter has watched a cluster, and when it was away. No incident and no event is known of any other time.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::harm::Period;
use rce_cluster::model::time::MonotonicTime;

/// Maximum number of absences that are kept. The oldest is dropped first.
const MAX_ABSENCES: usize = 32;

/// The seconds after an absence in which the checks that need rates get their first results.
const RESUME_SECONDS: f64 = 20.0;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct WatchedTime {
    /// The first poll. With a state file, it can be that of an earlier process.
    pub since: Option<MonotonicTime>,
    /// The times without polls, oldest first. After a crash of the exporter, such a time begins at the last save.
    pub absences: Arc<Vec<Period>>,
}

impl WatchedTime {
    /// Adds a poll, with the absence that it ends.
    pub(super) fn add_poll(&mut self, now: MonotonicTime, absence: Option<Period>) {
        self.since.get_or_insert(now);
        let Some(absence) = absence else { return };

        let absences = Arc::make_mut(&mut self.absences);
        if absences.len() == MAX_ABSENCES {
            absences.remove(0);
        }
        absences.push(absence);
    }

    /// Whether a finding that was open during this period may have ended in an absence. Checks need some polls after it to be clear.
    pub fn may_have_missed_end(&self, open: Period) -> bool {
        let is_just_before_end =
            |absence: &Period| (0.0..=RESUME_SECONDS).contains(&open.until.seconds_since(absence.until));
        self.absences.iter().any(|absence| open.from <= absence.from && is_just_before_end(absence))
    }

    /// Whether the poll at this time was the first after an absence. The events that it shows have happened at any time in that absence.
    pub fn is_return(&self, polled_at: MonotonicTime) -> bool {
        self.absences.iter().any(|absence| absence.until == polled_at)
    }
}
