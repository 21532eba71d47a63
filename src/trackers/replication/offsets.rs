//! The replication offsets of one node in the last polls, and the offset at any time between them.

use std::collections::VecDeque;

use crate::{MIN_RATE_WINDOW, RATE_WINDOW};
use rce_cluster::model::time::MonotonicTime;

/// Samples kept per node: ten minutes at the default poll interval.
const MAX_SAMPLES: usize = 120;

/// `settled_rate` is updated when the measured write rate differs from it by more than this share.
const SETTLED_TOLERANCE: f64 = 0.15;

#[derive(Clone, Copy, Debug)]
pub(super) struct OffsetSample {
    pub(super) at: MonotonicTime,
    pub(super) offset: u64,
}

/// Offsets of one node within one replication history, oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct OffsetSeries {
    pub(super) replid: String,
    samples: VecDeque<OffsetSample>,
    /// The lowest offset among this node's replicas in the last poll, of those that the samples reach back to. `push` keeps the samples
    /// around it.
    pub(super) replica_offset: Option<u64>,
    /// A rate that was measured lately and is close to the present one. This rate changes rarely, so a comparison with a limit does not
    /// flap.
    pub(super) settled_rate: Option<f64>,
}

impl OffsetSeries {
    pub(super) fn push(&mut self, replid: &str, sample: OffsetSample) {
        let has_decreased = self.samples.back().is_some_and(|last| sample.offset < last.offset);
        if self.replid != replid || has_decreased {
            self.samples.clear();
            replid.clone_into(&mut self.replid);
        }

        if self.samples.len() == MAX_SAMPLES {
            // Keeps the two samples around the offset of a lagging replica, so that the age of its data stays known for longer.
            let is_needed = self
                .replica_offset
                .is_some_and(|it| (self.samples[0].offset..self.samples[1].offset).contains(&it));
            self.samples.remove(if is_needed { 2 } else { 0 });
        }
        self.samples.push_back(sample);

        let rate = self.rate();
        let has_changed = match (rate, self.settled_rate) {
            (Some(rate), Some(settled)) => (rate - settled).abs() > SETTLED_TOLERANCE * rate,
            _ => true,
        };
        if has_changed {
            self.settled_rate = rate;
        }
    }

    /// The offset at a given time, by linear interpolation. After the last sample, the line through the last two is
    /// extended; before the first sample, that sample's offset is used.
    pub(super) fn offset_at(&self, at: MonotonicTime) -> Option<f64> {
        let after = self.samples.iter().position(|sample| sample.at >= at).unwrap_or(self.samples.len());
        let Some((a, b)) = self.segment(after) else { return self.samples.front().map(|s| s.offset as f64) };
        let rate = (b.offset - a.offset) as f64 / b.at.seconds_since(a.at).max(1e-6);
        Some((b.offset as f64 + rate * at.seconds_since(b.at)).max(a.offset as f64))
    }

    /// The write rate in bytes per second, over the last minute. It is averaged because a burst between two polls would overstate how large
    /// the backlog has to be.
    pub(super) fn rate(&self) -> Option<f64> {
        let last = self.samples.back()?;
        let old = self.samples.iter().rfind(|sample| last.at.seconds_since(sample.at) >= RATE_WINDOW);
        let first = old.or(self.samples.front())?;
        let span = last.at.seconds_since(first.at);
        (span >= MIN_RATE_WINDOW).then(|| (last.offset - first.offset) as f64 / span)
    }

    /// Finds the last time at which the node had this offset. Without writes, a node keeps one offset for hours, so the first time would
    /// overstate a lag. For an offset before all samples, it returns the time of the first sample.
    fn last_time_at(&self, offset: u64) -> Option<MonotonicTime> {
        let next =
            self.samples.iter().position(|sample| sample.offset > offset).unwrap_or(self.samples.len());
        let Some(a) = next.checked_sub(1).map(|last| self.samples[last]) else {
            return self.samples.front().map(|first| first.at);
        };
        let Some(b) = self.samples.get(next) else { return Some(a.at) };
        let fraction = (offset - a.offset) as f64 / (b.offset - a.offset) as f64;
        Some(MonotonicTime(a.at.0 + (b.at.duration_since(a.at).as_micros() as f64 * fraction) as u64))
    }

    pub(super) fn last(&self) -> Option<OffsetSample> {
        self.samples.back().copied()
    }

    /// The oldest sample that is beyond this offset.
    pub(super) fn first_after(&self, offset: u64) -> Option<OffsetSample> {
        self.samples.get(self.samples.partition_point(|sample| sample.offset <= offset)).copied()
    }

    /// Whether even the oldest sample is beyond this offset.
    pub(super) fn starts_after(&self, offset: u64) -> bool {
        self.samples.front().is_some_and(|first| first.offset > offset)
    }

    /// Returns the sample with the index `after` and the one before it, to interpolate between them. Beyond the end, it returns the
    /// last two samples.
    fn segment(&self, after: usize) -> Option<(OffsetSample, OffsetSample)> {
        let end = after.min(self.samples.len().checked_sub(1)?);
        let start = end.checked_sub(1)?;
        Some((self.samples[start], self.samples[end]))
    }
}

/// Seconds since the primary last had the `offset` that a replica has at `at`; 0 if the replica lags by no `bytes`.
pub(super) fn lag_seconds(primary_offsets: &OffsetSeries, offset: u64, at: MonotonicTime, bytes: u64) -> f64 {
    if bytes == 0 {
        return 0.0;
    }
    primary_offsets.last_time_at(offset).map_or(0.0, |last| at.seconds_since(last).max(0.0))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn at(seconds: f64) -> MonotonicTime {
        MonotonicTime::from_seconds(1000.0 + seconds)
    }

    fn track(samples: &[(f64, u64)]) -> OffsetSeries {
        let mut track = OffsetSeries::default();
        for (seconds, offset) in samples {
            track.push("a", OffsetSample { at: at(*seconds), offset: *offset });
        }
        track
    }

    #[test]
    fn age_of_a_stopped_replica_stays_known_beyond_the_kept_samples() {
        let mut track = OffsetSeries { replica_offset: Some(1000), ..OffsetSeries::default() };
        for poll in 0..500 {
            track.push("a", OffsetSample { at: at(poll as f64), offset: poll * 100 });
        }

        assert!(!track.starts_after(1000));
        assert!(track.starts_after(999));
        assert_eq!(lag_seconds(&track, 1000, at(500.0), 1), 490.0);
        assert_eq!(track.samples.len(), MAX_SAMPLES);
    }

    #[test]
    fn interpolates_offset_between_and_after_samples() {
        let track = track(&[(0.0, 1000), (1.0, 2000), (2.0, 4000)]);

        assert_eq!(track.offset_at(at(1.5)), Some(3000.0));
        assert_eq!(track.offset_at(at(2.5)), Some(5000.0));
        assert_eq!(track.offset_at(at(1.0)), Some(2000.0));
    }

    #[test]
    fn finds_when_an_offset_was_current() {
        let track = track(&[(0.0, 1000), (10.0, 2000)]);

        assert_eq!(track.last_time_at(1500), Some(at(5.0)));
        assert_eq!(track.last_time_at(500), Some(at(0.0)), "before the first sample");
    }

    #[test]
    fn idle_time_before_a_write_does_not_count_as_lag() {
        let idle = (0..=60).map(|seconds| (f64::from(seconds), 1000));
        let track = track(&idle.chain([(61.0, 1050), (62.0, 1050)]).collect::<Vec<_>>());

        assert_eq!(lag_seconds(&track, 1000, at(62.0), 50), 2.0);
        assert_eq!(lag_seconds(&track, 1025, at(62.0), 25), 1.5);
    }

    proptest! {
            /// Writes of any size come after pauses of any length, and every 5 seconds a poll reads the offset.
            #[test]
            fn age_is_that_of_the_first_missing_write_to_within_one_poll(
                writes in proptest::collection::vec((0.01..60.0, 1..1_000_000_u64), 1..20),
                received in any::<proptest::sample::Index>(),
            ) {
                const INTERVAL: f64 = 5.0;
                let mut written_at = 0.0;
    let mut offset = 1000;
                let mut history = vec![(written_at, offset)];
                for (pause, bytes) in writes {
                written_at += pause;
                offset += bytes;
                    history.push((written_at, offset));
                }

                let offset_after = |seconds| history.iter().rfind(|(at, _)| *at <= seconds).unwrap().1;
                let polls = (written_at / INTERVAL).ceil() as usize;
                prop_assume!(polls < MAX_SAMPLES);
                let times = (0..=polls).map(|poll| poll as f64 * INTERVAL);
                let track = track(&times.map(|at| (at, offset_after(at))).collect::<Vec<_>>());

                let now = polls as f64 * INTERVAL;
                let received = received.index(history.len() - 1);
                let lost = offset - history[received].1;
    let age = now - history[received + 1].0;
                let reported = lag_seconds(&track, history[received].1, at(now), lost);

                prop_assert!((reported - age).abs() <= INTERVAL + 1e-3, "{reported} for {age}");
            }
        }

    #[test]
    fn clears_samples_after_restart_or_change_of_replication_history() {
        let mut track = track(&[(0.0, 1000), (1.0, 2000)]);

        track.push("a", OffsetSample { at: at(2.0), offset: 5 });
        assert_eq!(track.samples.len(), 1);

        track.push("b", OffsetSample { at: at(3.0), offset: 6 });
        assert_eq!(track.samples.len(), 1);
    }
}
