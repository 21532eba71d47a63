//! Times in which slots were not served.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use rce_cluster::model::event_log::restart::Restart;
use rce_cluster::model::gap_reason::GapReason;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::sorting::Order;
use rce_cluster::model::time::MonotonicTime;

/// How long a gap is kept.
pub const MAX_GAP_AGE: Duration = Duration::from_secs(3600);

/// A stall is merged into a gap of the same owner if less than this many seconds lie between them.
const MIN_SERVICE: f64 = 0.5;

/// The most ended gaps that are remembered. The oldest is dropped first.
const MAX_GAPS: usize = 500;

/// A time in which some slots were not served.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Gap {
    /// The slots that were not served.
    pub slots: SlotSet,
    /// Label of the owner of the slots; `None` if they had no owner.
    pub owner: Option<Arc<str>>,
    /// The reason at the beginning of the gap.
    pub reason: GapReason,
    /// Time of the first poll that showed the gap, or the start of a stall.
    pub began_at: MonotonicTime,
    /// The length of the gap: from `began_at` to the first poll in which the slots were served again, without pauses of the exporter. If
    /// the gap is a stall, this is the measured duration of the stall.
    pub seconds: f64,
    /// The longest time for which polls in a row showed the slots as uncovered.
    pub uncovered: Duration,
    /// Whether the gap is certain. It is not if the only evidence is that the owner did not reply to the exporter in time.
    pub is_confirmed: bool,
    /// The seconds of the gap that checks cannot see, because the owner was serving again by the time it replied to the poll. They are
    /// passed on once, in [`ServiceRecord::brief_gaps`].
    #[serde(skip)]
    pub brief_seconds: f64,
}

impl Gap {
    /// Whether an owner of slots may have been down for a restart during this gap.
    pub fn overlaps(&self, restart: &Restart) -> bool {
        restart.last_seen.was_owner && restart.overlaps(self.began_at, self.began_at.plus(self.duration()))
    }

    pub fn duration(&self) -> Duration {
        Duration::try_from_secs_f64(self.seconds).unwrap_or_default()
    }
}

/// An owner of slots with the stalls that a poll has found.
#[derive(Clone, Debug)]
pub struct StalledOwner {
    pub(super) owner: Arc<str>,
    pub slots: SlotSet,
    pub seconds: f64,
    /// The first poll that the owner has missed because of the stalls.
    pub silent_since: Option<MonotonicTime>,
    /// The seconds that the missed polls cover. They are already counted as time without service.
    pub polled_seconds: f64,
    /// The start and the duration in seconds of each stall that is long enough to be a gap.
    pub long: Vec<(MonotonicTime, f64)>,
}

/// How well the slots have been served.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ServiceRecord {
    /// The observed time since the exporter started, in seconds multiplied by slots. In a `PollResult`, this total and `unserved`
    /// also include what only the checks can prove.
    #[serde(skip)]
    pub observed: f64,
    /// The part of `observed` without service, by reason, in the order of [`GapReason::ALL`].
    #[serde(skip)]
    pub unserved: [f64; GapReason::ALL.len()],
    /// The gaps of the last hour that have ended, oldest first.
    pub gaps: Arc<Vec<Gap>>,
    /// The confirmed gaps whose `brief_seconds` are new in this poll.
    #[serde(skip)]
    pub brief_gaps: Vec<Gap>,
    #[serde(skip)]
    pub stalled: Vec<StalledOwner>,
}

impl ServiceRecord {
    /// Adds the long stalls of an owner as gaps. They replace the gap that was recorded for the polls that the owner missed meanwhile.
    pub(super) fn add_stalls(&mut self, stalled: &StalledOwner) {
        let is_own = |gap: &Gap| gap.owner.as_ref() == Some(&stalled.owner);
        let mut uncovered = Duration::ZERO;
        if let Some(since) = stalled.silent_since {
            let is_explained = |gap: &Gap| gap.reason == GapReason::SlowOwner || !stalled.long.is_empty();
            let gaps = Arc::make_mut(&mut self.gaps);
            let polled = gaps.extract_if(.., |gap| is_own(gap) && gap.began_at >= since && is_explained(gap));
            uncovered = polled.map(|gap| gap.uncovered).max().unwrap_or_default();
        }

        for &(began_at, seconds) in &stalled.long {
            let is_touched = |gap: &Gap| {
                began_at.seconds_since(gap.began_at) < gap.seconds + MIN_SERVICE
                    && gap.began_at.seconds_since(began_at) < seconds + MIN_SERVICE
            };
            let mut gaps = Arc::make_mut(&mut self.gaps).iter_mut();
            match gaps.rfind(|gap| is_own(gap) && gap.is_confirmed && is_touched(gap)) {
                Some(last) => last.seconds += seconds,
                None => self.add_gap(Gap {
                    slots: stalled.slots.clone(),
                    owner: Some(stalled.owner.clone()),
                    reason: GapReason::SlowOwner,
                    began_at,
                    seconds,
                    uncovered,
                    is_confirmed: true,
                    brief_seconds: 0.0,
                }),
            }

            // Keeps the gaps sorted by their end, because the slow log can show a stall after later gaps were added.
            Arc::make_mut(&mut self.gaps).order_by_key(|gap| gap.began_at.plus(gap.duration()));
        }
    }

    pub(super) fn add_gap(&mut self, gap: Gap) {
        let gaps = Arc::make_mut(&mut self.gaps);
        gaps.push(gap);
        gaps.drain(..gaps.len().saturating_sub(MAX_GAPS));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stall_joins_only_a_gap_that_it_touches() {
        let mut record = ServiceRecord::default();

        record.add_stalls(&StalledOwner {
            owner: "m1".into(),
            slots: SlotSet::default(),
            seconds: 9.0,
            silent_since: None,
            polled_seconds: 0.0,
            // The slow log adds an older stall later.
            long: [100, 40, 103].map(|second| (MonotonicTime(second * 1_000_000), 3.0)).into(),
        });

        assert_eq!(Vec::from_iter(record.gaps.iter().map(|gap| gap.seconds)), [3.0, 6.0]);
    }
}
